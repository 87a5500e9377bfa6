package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Runs a {@link FakeFirecracker} as a process in its working directory, for the example scripts.
 * Its guest is a web server that counts its visits in memory and on its disk, and fails if the two
 * counts differ.
 */
public final class FakeFirecrackerMain {
  private static final int COUNT = 5 * FakeFirecracker.PAGE;
  private static final Pattern DRIVE =
      Pattern.compile(
          "\"path_on_host\": \"([^\"]*)\", \"is_root_device\": (\\w+), \"is_read_only\": (\\w+)");

  private final FakeFirecracker vmm;
  private final List<String> disks = new ArrayList<>();

  private FakeFirecrackerMain(FakeFirecracker vmm) {
    this.vmm = vmm;
  }

  /**
   * Takes the guest's address and port, the API's socket, and for a boot the configuration file.
   */
  public static void main(String[] arguments) throws IOException {
    HttpServer web =
        HttpServer.create(new InetSocketAddress(arguments[0], Integer.parseInt(arguments[1])), 0);
    Path early = Path.of(arguments[2] + ".new"); // nobody finds the socket before all is set up
    var vmm = new FakeFirecracker(Path.of("").toAbsolutePath(), early.toString(), new byte[0]);
    FakeFirecrackerMain vm = new FakeFirecrackerMain(vmm);
    vmm.routes.put("PUT /snapshot/load", vm::load);
    vmm.routes.put(
        "PUT /actions",
        fields -> {
          require("SendCtrlAltDel".equals(fields.get("action_type")), "the action");
          Thread.ofPlatform().daemon(false).start(() -> web.stop(1)); // which ends this process
        });
    if (arguments.length > 3) {
      vm.start(Path.of(arguments[3]), memoryAfter(0));
    }
    web.createContext("/", vm::visit);
    web.start();
    Files.move(early, Path.of(arguments[2]));
  }

  private static byte[] memoryAfter(int visits) {
    byte[] memory = new byte[1 << 20];
    for (int i = 0; i < memory.length; i++) {
      memory[i] = (byte) i;
    }
    memory[COUNT] = (byte) visits;
    return memory;
  }

  private static void require(boolean condition, String what) throws IOException {
    if (!condition) {
      throw new IOException(what + " is wrong");
    }
  }

  /** The state of a snapshot is the configuration, which names the drives. */
  private void start(Path configuration, byte[] memory) throws IOException {
    List<String> readOnly = new ArrayList<>();
    for (MatchResult drive : DRIVE.matcher(Files.readString(configuration)).results().toList()) {
      String path = drive.group(1);
      require(Files.isReadable(Path.of(path)), "the permission of " + path);
      require(path.equals("rootfs.ext4") == drive.group(2).equals("true"), "the root device");
      (drive.group(3).equals("true") ? readOnly : disks).add(path);
    }
    for (String disk : disks) {
      vmm.attach(disk);
    }
    vmm.readOnlyDrives = readOnly;
    vmm.state = Files.readAllBytes(configuration);
    vmm.start(memory);
  }

  private void load(Map<String, String> fields) throws IOException {
    require(disks.isEmpty() && "true".equals(fields.get("resume_vm")), "the time of the load");
    vmm.tracksDirtyPages = "true".equals(fields.get("track_dirty_pages"));
    start(
        Path.of(Objects.requireNonNull(fields.get("snapshot_path"))),
        Files.readAllBytes(Path.of(Objects.requireNonNull(fields.get("backend_path")))));
  }

  private void visit(HttpExchange exchange) throws IOException {
    try (exchange;
        var disk = new RandomAccessFile(disks.getFirst(), "rw")) {
      int visits = disk.read();
      require(!vmm.isPaused() && Arrays.equals(vmm.memory(), memoryAfter(visits)), "the memory");
      vmm.write(COUNT, new byte[] {(byte) (visits + 1)});
      disk.seek(0);
      disk.write(visits + 1);
      byte[] page = "<h1>Welcome to nginx!</h1>\n".getBytes(UTF_8);
      exchange.sendResponseHeaders(200, page.length);
      exchange.getResponseBody().write(page);
    }
  }
}
