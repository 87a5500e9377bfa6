package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The part of Firecracker's API that takes snapshots, with a guest that is only memory and open
 * drives. It is the only fake of Firecracker, and behaves as versions 1.16 to 1.19 do:
 *
 * <ul>
 *   <li>One request is handled at a time, so one that hangs blocks all connections.
 *   <li>A snapshot needs a paused guest. It writes the state first, and then the memory, whose file
 *       it truncates only if the size differs.
 *   <li>A successful snapshot of either kind clears the dirty pages, and a failed one keeps them.
 *   <li>It keeps the memory file that it has loaded mapped. From 1.19 on, it reports its path.
 *   <li>Pausing and resuming twice is no error. Unknown fields are, and so is a pause before the
 *       guest has started.
 * </ul>
 */
public final class FakeFirecracker implements AutoCloseable {
  public static final int PAGE = 4096;
  private static final Pattern FIELD = Pattern.compile("\"(\\w+)\"\\s*:\\s*\"?([^\",}]*)");

  /** What goes wrong with a request. */
  public enum Mishap {
    NONE,
    /** It is refused. A snapshot has written its state and half of its pages by then. */
    FAIL,
    /** It is carried out after {@link #unblock}, even if its client has gone. */
    HANG_BEFORE,
    /** It is carried out at once, and answered after {@link #unblock}. */
    HANG_AFTER,
    /** It is carried out, but the connection breaks before the answer. */
    DISCONNECT,
    /** The process is replaced by one that runs the guest from its first memory again. */
    RESTART
  }

  /** Writes the snapshots of a guest that is too large to keep in an array. */
  public interface LargeGuest {
    /**
     * Writes both files.
     *
     * @param flush whether they must reach the disk
     */
    void write(Path memory, Path state, boolean diff, boolean flush) throws IOException;
  }

  /** Carries out a request with these fields, or throws to refuse it. */
  public interface Route {
    void execute(Map<String, String> fields) throws IOException;
  }

  private final Path socket;
  private final byte[] firstMemory;
  private final Object api = new Object();
  private final Map<String, FileChannel> drives = new LinkedHashMap<>();
  private final Set<Closeable> sockets = ConcurrentHashMap.newKeySet();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final BitSet dirty = new BitSet();
  private final Arena mappings = Arena.ofShared();
  private @Nullable LargeGuest large;
  private long mebibytes;
  private byte[] memory;
  private boolean paused;
  private volatile CountDownLatch blocked = new CountDownLatch(0);

  /** Where it resolves relative paths. */
  public volatile Path workingDirectory;

  public volatile String version = "1.16.2";
  public volatile boolean tracksDirtyPages = true;

  /** The path by which it has loaded its memory; empty after a boot. */
  public volatile String loadedMemory = "";

  public volatile List<String> readOnlyDrives = List.of("/images/shared.ext4");

  /** Further requests that it accepts, such as "PUT /actions". */
  public final Map<String, Route> routes = new ConcurrentHashMap<>();

  /** What a snapshot writes into its state file. */
  public volatile byte[] state = "the state of the CPUs".getBytes(UTF_8);

  /**
   * Is asked for each request, such as "GET /", "PATCH /vm Paused" or "PUT /snapshot/create Diff".
   */
  public volatile Function<String, Mishap> mishaps = _ -> Mishap.NONE;

  /** May return other bytes for the whole answer to a request. */
  public volatile BinaryOperator<String> answers = (_, answer) -> answer;

  /** Runs before and after each request while the guest is not paused. */
  public volatile Runnable guest = () -> {};

  /**
   * Starts a running guest without dirty pages, as after the load of a snapshot. It has loaded the
   * directory's file "memory" if that has the same bytes.
   *
   * @param socket relative to the directory
   * @param memory empty for a Firecracker that has no guest until {@link #start}
   */
  public FakeFirecracker(Path directory, String socket, byte[] memory) throws IOException {
    this.workingDirectory = directory;
    this.socket = directory.resolve(socket);
    this.firstMemory = memory.clone();
    this.memory = firstMemory;
    start(memory);
    listen();
  }

  /** Starts a running guest that has loaded the directory's file "memory", if there is one. */
  public FakeFirecracker(Path directory, String socket, long mebibytes, LargeGuest guest)
      throws IOException {
    this(directory, socket, new byte[0]);
    synchronized (this) {
      this.large = guest;
      this.mebibytes = mebibytes;
      if (Files.exists(directory.resolve("memory"))) {
        mapMemoryFile();
      }
    }
  }

  /** Gives the guest its first memory. */
  public synchronized void start(byte[] first) throws IOException {
    memory = first.clone();
    mebibytes = first.length >> 20;
    Path file = workingDirectory.resolve("memory");
    if (Files.isRegularFile(file)
        && Files.size(file) == first.length
        && Arrays.equals(Files.readAllBytes(file), first)) {
      mapMemoryFile();
    }
  }

  private void mapMemoryFile() throws IOException {
    try (FileChannel file = FileChannel.open(workingDirectory.resolve("memory"))) {
      var _ = file.map(FileChannel.MapMode.READ_ONLY, 0, file.size(), mappings);
    }
    loadedMemory = "memory";
  }

  /** The address of a socket has at most 108 bytes, so it is bound through a short link. */
  private void listen() throws IOException {
    Path parent = Files.createDirectories(Objects.requireNonNull(socket.getParent()));
    Path link = Files.createSymbolicLink(Path.of("/tmp", "vmm-" + UUID.randomUUID()), parent);
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    sockets.add(server);
    try {
      Files.deleteIfExists(socket);
      server.bind(UnixDomainSocketAddress.of(link.resolve(String.valueOf(socket.getFileName()))));
    } finally {
      Files.delete(link);
    }
    Thread.ofPlatform().daemon().start(() -> accept(server));
  }

  /** Opens a writable drive, unless it has it. Its path is reported as it is given. */
  public synchronized void attach(String path) throws IOException {
    if (!drives.containsKey(path)) {
      drives.put(path, FileChannel.open(workingDirectory.resolve(path), StandardOpenOption.WRITE));
    }
  }

  /** Writes into the guest's memory, and marks those pages as dirty. */
  public synchronized void write(int offset, byte[] bytes) {
    System.arraycopy(bytes, 0, memory, offset, bytes.length);
    dirty.set(offset / PAGE, Math.ceilDiv(offset + bytes.length, PAGE));
  }

  public synchronized byte[] memory() {
    return memory.clone();
  }

  public synchronized boolean isPaused() {
    return paused;
  }

  /** Pauses or resumes the guest, as another client would. */
  public synchronized void setPaused(boolean value) {
    paused = value;
  }

  /** The requests so far, in the form that {@link #mishaps} gets. */
  public List<String> requests() {
    return List.copyOf(requests);
  }

  /** Lets a request that hangs continue. */
  public void unblock() {
    blocked.countDown();
  }

  public boolean isBlocked() {
    return blocked.getCount() > 0;
  }

  private void accept(ServerSocketChannel server) {
    try {
      while (true) {
        SocketChannel client = server.accept();
        sockets.add(client);
        Thread.ofPlatform().daemon().start(() -> serve(client));
      }
    } catch (IOException e) {
      // The process has ended.
    }
  }

  private void serve(SocketChannel client) {
    try (client) {
      var in = new BufferedReader(Channels.newReader(client, UTF_8));
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        int length = 0;
        for (String header = in.readLine();
            header != null && !header.isEmpty();
            header = in.readLine()) {
          if (header.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
            length = Integer.parseInt(header.substring(header.indexOf(':') + 1).strip());
          }
        }
        StringBuilder body = new StringBuilder();
        while (body.length() < length) {
          body.append((char) in.read());
        }
        Map<String, String> fields = new HashMap<>();
        FIELD.matcher(body).results().forEach(one -> fields.put(one.group(1), one.group(2)));
        String answer = handle(line.replaceFirst(" HTTP/1\\.[01]$", ""), fields);
        Channels.newOutputStream(client).write(answer.getBytes(UTF_8));
      }
    } catch (IOException | InterruptedException e) {
      // The client or the process has gone.
    } finally {
      sockets.remove(client);
    }
  }

  private String handle(String route, Map<String, String> fields)
      throws IOException, InterruptedException {
    String detail = fields.getOrDefault("state", fields.getOrDefault("snapshot_type", ""));
    String request = (route + " " + detail).strip();
    synchronized (api) {
      requests.add(request);
      Mishap mishap = mishaps.apply(request);
      if (mishap == Mishap.RESTART) {
        restart();
        throw new EOFException();
      }
      blockIf(mishap == Mishap.HANG_BEFORE);
      runGuest();
      String answer = execute(route, fields, mishap == Mishap.FAIL);
      runGuest();
      blockIf(mishap == Mishap.HANG_AFTER);
      if (mishap == Mishap.DISCONNECT) {
        throw new EOFException();
      }
      return answers.apply(request, answer);
    }
  }

  private void blockIf(boolean hangs) throws InterruptedException {
    if (hangs) {
      CountDownLatch latch = new CountDownLatch(1);
      blocked = latch;
      latch.await();
    }
  }

  private synchronized void runGuest() {
    if (!paused) {
      guest.run();
    }
  }

  /** Replaces the process, and so its socket. */
  public synchronized void restart() throws IOException {
    List<Closeable> old = List.copyOf(sockets);
    memory = firstMemory.clone();
    dirty.clear();
    paused = false;
    listen();
    for (Closeable one : old) {
      one.close();
    }
  }

  private synchronized String execute(String route, Map<String, String> fields, boolean fails) {
    if (!hasStarted() && Set.of("PATCH /vm", "PUT /snapshot/create").contains(route)) {
      return refusal("The requested operation is not supported before starting the microVM.");
    }
    if (route.equals("PUT /snapshot/create")) {
      return snapshot(fields, fails);
    }
    if (fails) {
      return refusal("Internal VMM error");
    }
    return switch (route) {
      case "GET /" ->
          answer(
              200,
              "{\"id\":\"vm\",\"state\":\"%s\",\"vmm_version\":\"%s\",\"app_name\":\"Firecracker\"}"
                  .formatted(phase(), version));
      case "GET /vm/config" -> answer(200, config());
      case "PATCH /vm" -> {
        if (fields.size() != 1 || !fields.getOrDefault("state", "").matches("Paused|Resumed")) {
          yield refusal("An error occurred when deserializing the json body of a request");
        }
        paused = fields.containsValue("Paused");
        yield answer(204, "");
      }
      default -> executeFurther(route, fields);
    };
  }

  private boolean hasStarted() {
    return memory.length > 0 || large != null;
  }

  private boolean isAtLeast(String release) {
    return version.compareTo(release) >= 0;
  }

  private String phase() {
    if (!hasStarted()) {
      return "Not started";
    }
    return paused ? "Paused" : "Running";
  }

  private String executeFurther(String request, Map<String, String> fields) {
    Route route = routes.get(request);
    if (route == null) {
      return refusal("Invalid request method and/or path: " + request.replace(" /", " ") + ".");
    }
    try {
      route.execute(fields);
      return answer(204, "");
    } catch (IOException e) {
      return refusal(e.toString());
    }
  }

  private String config() {
    String drive =
        "{\"drive_id\":\"d%d\",\"partuuid\":null,\"is_root_device\":false,\"cache_type\":\"Unsafe\",\"is_read_only\":%b,\"path_on_host\":\"%s\",\"rate_limiter\":null,\"io_engine\":\"Sync\",\"socket\":null}";
    List<String> all = new ArrayList<>();
    readOnlyDrives.forEach(path -> all.add(drive.formatted(all.size(), true, path)));
    drives.keySet().forEach(path -> all.add(drive.formatted(all.size(), false, path)));
    String backend =
        isAtLeast("1.19") && !loadedMemory.isEmpty()
            ? ",\"mem_backend\":{\"backend_path\":\"%s\",\"backend_type\":\"File\"}"
                .formatted(loadedMemory)
            : "";
    return "{\"balloon\":null,\"drives\":[%s],\"machine-config\":{\"vcpu_count\":1,\"mem_size_mib\":%d,\"smt\":false,\"track_dirty_pages\":%b,\"huge_pages\":\"None\"%s},\"pmem\":[],\"memory-hotplug\":null}"
        .formatted(String.join(",", all), mebibytes, tracksDirtyPages, backend);
  }

  private String snapshot(Map<String, String> fields, boolean fails) {
    String statePath = fields.get("snapshot_path");
    String memoryPath = fields.get("mem_file_path");
    String type = fields.getOrDefault("snapshot_type", "Full");
    boolean flush = !isAtLeast("1.17") || !"false".equals(fields.remove("sync_snapshot_files"));
    if (statePath == null
        || memoryPath == null
        || !type.matches("Full|Diff")
        || !Set.of("snapshot_path", "mem_file_path", "snapshot_type")
            .containsAll(fields.keySet())) {
      return refusal("An error occurred when deserializing the json body of a request");
    }
    if (!paused) {
      return refusal(
          "Create snapshot error: Cannot save the microVM state: Operation not allowed: save/restore unavailable while running");
    }
    Path memoryFile = workingDirectory.resolve(memoryPath);
    Path stateFile = workingDirectory.resolve(statePath);
    try {
      if (large != null) {
        large.write(memoryFile, stateFile, type.equals("Diff"), flush);
      } else {
        Files.write(stateFile, state);
        writePages(memoryFile, type.equals("Diff"), fails);
      }
    } catch (IOException e) {
      return refusal("Create snapshot error: Cannot perform open on the memory backing file");
    }
    if (fails) {
      return refusal("Create snapshot error: Cannot write memory file: No space left on device");
    }
    dirty.clear();
    return answer(204, "");
  }

  private void writePages(Path target, boolean diff, boolean half) throws IOException {
    BitSet pages = (BitSet) dirty.clone();
    if (!diff) {
      pages.set(0, memory.length / PAGE);
    }
    try (var file = new RandomAccessFile(target.toFile(), "rw")) {
      if (file.length() != memory.length) {
        file.setLength(0);
      }
      file.setLength(memory.length);
      for (int page : pages.stream().limit(pages.cardinality() / (half ? 2 : 1)).toArray()) {
        file.seek((long) page * PAGE);
        file.write(memory, page * PAGE, PAGE);
      }
    }
  }

  private static String refusal(String message) {
    return answer(400, "{\"fault_message\":\"" + message + "\"}");
  }

  /** The bytes of an answer, as Firecracker writes them. */
  public static String answer(int status, String body) {
    return "HTTP/1.1 %d \r\nServer: Firecracker API\r\nConnection: keep-alive\r\n%s\r\n%s"
        .formatted(
            status,
            body.isEmpty()
                ? ""
                : "Content-Type: application/json\r\nContent-Length: " + body.length() + "\r\n",
            body);
  }

  /** Ends the process. Like the real one, it leaves its socket file behind. */
  @Override
  public synchronized void close() throws IOException {
    for (Closeable one : sockets) {
      one.close();
    }
    for (FileChannel drive : drives.values()) {
      drive.close();
    }
    if (mappings.scope().isAlive()) {
      mappings.close();
    }
    unblock();
  }
}
