package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.base.Ascii;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.UUID;

/**
 * Answers Firecracker's API in a VM's directory, and times the guest's pause. Unlike the tests'
 * FakeFirecracker, it does not hold the guest's memory, which can be too large. Thread-safe.
 */
final class SimulatedVmm implements Closeable {
  static final String SOCKET = "api.socket";

  /** What the VMM asks of its guest. */
  interface Snapshots {
    /**
     * Writes a snapshot.
     *
     * @param flush whether the files must reach the disk
     */
    void write(Path memory, Path state, boolean diff, boolean flush) throws IOException;
  }

  /**
   * How long the guest was paused.
   *
   * @param writing the part that the VMM has spent on the snapshot
   */
  record Pause(Duration whole, Duration writing) {}

  private final Path directory;
  private final long memoryMib;
  private final Snapshots guest;
  private final FileChannel disk;
  private final ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
  private boolean paused;
  private long pausedAt;
  private long resumedAt;
  private Duration writing = Duration.ZERO;

  SimulatedVmm(Path directory, long memoryMib, Snapshots guest) throws IOException {
    this.memoryMib = memoryMib;
    this.directory = directory;
    this.guest = guest;
    this.disk = FileChannel.open(directory.resolve("disk"), StandardOpenOption.WRITE);
    Files.deleteIfExists(directory.resolve(SOCKET));
    // The address of a socket has at most 107 bytes.
    Path link = Path.of("/tmp", "vmm-" + UUID.randomUUID());
    Files.createSymbolicLink(link, directory.toAbsolutePath());
    try {
      server.bind(UnixDomainSocketAddress.of(link.resolve(SOCKET)));
    } finally {
      Files.delete(link);
    }
    Thread.startVirtualThread(this::accept);
  }

  private void setPaused(boolean wanted) {
    if (wanted && !paused) {
      pausedAt = System.nanoTime();
    } else if (paused && !wanted) {
      resumedAt = System.nanoTime();
    }
    paused = wanted;
  }

  /** Returns the times of the last pause, which may still last. */
  synchronized Pause lastPause() {
    return new Pause(
        Duration.ofNanos((paused ? System.nanoTime() : resumedAt) - pausedAt), writing);
  }

  private void accept() {
    try {
      while (true) {
        SocketChannel client = server.accept();
        Thread.startVirtualThread(() -> serve(client));
      }
    } catch (IOException _) {
      // The VMM has ended.
    }
  }

  private void serve(SocketChannel client) {
    try (var in = new BufferedReader(Channels.newReader(client, ISO_8859_1))) {
      for (String request = in.readLine(); request != null; request = in.readLine()) {
        int length = 0;
        for (String line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
          if (Ascii.toLowerCase(line).startsWith("content-length:")) {
            length = Integer.parseInt(line.substring(line.indexOf(':') + 1).strip());
          }
        }
        StringBuilder body = new StringBuilder();
        while (body.length() < length) {
          body.append((char) in.read());
        }
        client.write(ISO_8859_1.encode(answer(request.replace(" HTTP/1.1", ""), body.toString())));
      }
    } catch (IOException _) {
      // The agent was killed.
    }
  }

  private synchronized String answer(String request, String body) {
    try {
      switch (request) {
        case "GET /" -> {
          return json(
              200,
              "{'id': 'vm', 'state': '%s', 'vmm_version': '1.18.0', 'app_name': 'Firecracker'}"
                  .formatted(paused ? "Paused" : "Running"));
        }
        case "GET /vm/config" -> {
          return json(
              200,
              "{'drives': [{'drive_id': 'd', 'path_on_host': 'disk', 'is_read_only': false}], 'machine-config': {'mem_size_mib': %d, 'track_dirty_pages': true}}"
                  .formatted(memoryMib));
        }
        case "PATCH /vm" -> setPaused(body.contains("Paused"));
        case "PUT /snapshot/create" -> snapshot(JsonParser.parseString(body).getAsJsonObject());
        default -> throw new IOException("Invalid request method and/or path: " + request);
      }
      return "HTTP/1.1 204 \r\nServer: Firecracker API\r\n\r\n";
    } catch (IOException e) {
      return json(400, "{'fault_message': '%s'}".formatted(e.getMessage()));
    }
  }

  private void snapshot(JsonObject options) throws IOException {
    if (!paused || !server.isOpen()) {
      throw new IOException("the guest is not paused");
    }
    long begin = System.nanoTime();
    guest.write(
        directory.resolve(options.get("mem_file_path").getAsString()),
        directory.resolve(options.get("snapshot_path").getAsString()),
        String.valueOf(options.get("snapshot_type")).contains("Diff"),
        !String.valueOf(options.get("sync_snapshot_files")).equals("false"));
    writing = Duration.ofNanos(System.nanoTime() - begin);
  }

  private static String json(int status, String body) {
    return "HTTP/1.1 %d \r\nServer: Firecracker API\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
        .formatted(status, body.length(), body.replace('\'', '"'));
  }

  /** Leaves the socket's file behind, as Firecracker does. */
  @Override
  public synchronized void close() throws IOException {
    server.close();
    disk.close();
  }
}
