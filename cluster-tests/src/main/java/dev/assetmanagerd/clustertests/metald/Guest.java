package dev.assetmanagerd.clustertests.metald;

import static com.google.gson.FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES;
import static org.awaitility.Awaitility.await;

import com.google.gson.GsonBuilder;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn.Vm;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A VM that is booted as metald boots it, but under QEMU. Only with a metadata.json does it get an
 * init, a command, variables, a working directory and a forwarded port.
 */
public final class Guest implements AutoCloseable {
  private static final Duration BOOT_MAX = Duration.ofMinutes(3);
  private static final Duration REQUEST_MAX = Duration.ofSeconds(5);

  /** metald passes no initrd, and NVMe is the only disk that Debian's kernel has built in. */
  private static final String QEMU =
      "qemu-system-x86_64 -m 128 -no-reboot -nodefaults -display none -serial stdio"
          + " -device nvme,drive=root,serial=1 -device virtio-net-pci,netdev=net,romfile=";

  private static final String KERNEL_ARGUMENTS =
      "console=ttyS0 quiet no_timer_check panic=-1 root=/dev/nvme0n1 rootwait rw";

  /** The fields of metadata.json that metald reads. */
  private record Container(
      List<String> entrypoint,
      List<String> command,
      String workingDir,
      Map<String, String> env,
      List<String> exposedPorts) {}

  private final FreePorts ports = new FreePorts();
  private final int port = ports.next();
  private final Path console;
  private final ChildProcess qemu;

  /** Starts to boot. Like metald, it knows the files by their names, not from the answer. */
  public Guest(Vm vm) throws IOException {
    Path disk = vm.root().resolve("rootfs.ext4");
    Path metadata = vm.root().resolve("metadata.json");
    List<String> arguments = new ArrayList<>(List.of(KERNEL_ARGUMENTS));
    String network = "user,id=net,restrict=on";
    if (Files.exists(metadata)) {
      Container container =
          new GsonBuilder()
              .setFieldNamingPolicy(LOWER_CASE_WITH_UNDERSCORES)
              .create()
              .fromJson(Files.readString(metadata), Container.class);
      writeCommand(container, disk);
      arguments.add("init=/usr/bin/metald-init workdir=" + container.workingDir());
      container.env().forEach((name, value) -> arguments.add("env." + name + "=" + value));
      network += ",hostfwd=tcp:127.0.0.1:" + port + "-:" + container.exposedPorts().getFirst();
    }
    List<String> command = new ArrayList<>(List.of(QEMU.split(" ", -1)));
    command.addAll(List.of("-kernel", vm.root().resolve("vmlinux").toString()));
    command.addAll(List.of("-append", String.join(" ", arguments), "-netdev", network));
    command.addAll(List.of("-drive", "id=root,if=none,format=raw,file=" + disk));
    console = vm.root().resolve("console.log");
    qemu = ChildProcess.start(vm.id(), command, Map.of(), console);
  }

  /** metald changes the disk before each boot. It mounts it, but debugfs needs no root. */
  private static void writeCommand(Container container, Path disk) throws IOException {
    Path file =
        Files.write(
            disk.resolveSibling("container.cmd"),
            Stream.concat(container.entrypoint().stream(), container.command().stream()).toList());
    var _ =
        Shell.run(
            List.of(
                "/sbin/debugfs", "-w", "-R", "write " + file + " container.cmd", disk.toString()));
  }

  /** Waits until the container answers at its forwarded port, and returns the answer. */
  public String get(String path) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
            .timeout(REQUEST_MAX)
            .build();
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      return await("the container answers")
          .atMost(BOOT_MAX)
          .ignoreExceptionsInstanceOf(IOException.class)
          .failFast(this::checkThatItRuns)
          .until(() -> http.send(request, HttpResponse.BodyHandlers.ofString()), _ -> true)
          .body();
    }
  }

  private void checkThatItRuns() throws IOException {
    if (!qemu.isRunning()) {
      throw new AssertionError("the VM has ended; its console has: " + Files.readString(console));
    }
  }

  @Override
  public void close() {
    qemu.close();
    ports.close();
  }
}
