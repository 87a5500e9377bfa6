package dev.assetmanagerd.clustertests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.testsupport.QemuVersion;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.awaitility.core.ConditionFactory;

/**
 * One QEMU process with the guest of {@code pull/self-check}. Unlike the manual's script, it keeps
 * the memory of a resumed guest in a file, so that saves can store its changed pages.
 */
final class SelfCheckingGuest implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  /** The agent's socket, in the VM's directory. */
  static final String SOCKET = "qmp.socket";

  /**
   * QEMU punches holes where the guest writes zeros. A newer QEMU loads a save only into the same
   * version of the machine.
   */
  private static final String QEMU =
      """
      if [ "$1" ]; then cp --no-preserve=mode memory copy && mv -f copy memory; fi
      exec "$2" -m 128 -no-reboot -nodefaults -display none -serial stdio \
        -qmp "unix:$0,server=on,wait=off" -qmp unix:test.socket,server=on,wait=off \
        -machine pc-i440fx-7.2,memory-backend=m -object "memory-backend-file,id=m,size=128M,mem-path=memory,share=on" \
        -kernel vmlinux -initrd initrd -append 'console=ttyS0 quiet no_timer_check panic=-1' \
        -drive file=rootfs.ext4,format=raw,if=virtio,readonly=on \
        -drive file=disk,format=raw,if=virtio,discard=unmap,detect-zeroes=unmap -drive file=data.img,format=raw,if=virtio $1
      """;

  /** The newest QEMU may be unpacked in root's home directory. */
  private static final List<String> MAY_READ_ALL =
      List.of(
          "--securebits=+no_setuid_fixup",
          "--inh-caps=+dac_read_search",
          "--ambient-caps=+dac_read_search");

  private final Path console;
  private final Path socket;
  private final Process qemu;
  private int answers;

  /**
   * Starts QEMU in a prepared directory, as its owner.
   *
   * @param scratch a directory for the console
   * @param incoming whether QEMU waits for {@link #loadState} instead of booting
   */
  SelfCheckingGuest(Path directory, QemuVersion version, Path scratch, boolean incoming)
      throws IOException {
    this.console = scratch.resolve("self-check.log");
    this.socket = directory.resolve("test.socket");
    List<String> command = new ArrayList<>();
    command.addAll(List.of("setpriv", "--reuid=" + Files.getAttribute(directory, "unix:uid")));
    command.addAll(version == QemuVersion.NEWEST ? MAY_READ_ALL : List.of());
    command.addAll(
        List.of("sh", "-c", QEMU, SOCKET, incoming ? "-incoming defer" : "", version.program()));
    this.qemu =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(console.toFile())
            .start();
  }

  /** Returns the next line that the guest prints. */
  String nextAnswer() {
    Pattern answer = Pattern.compile("self-check: (.*)\\R");
    int seen = answers++;
    return awaitWhileRunning("the guest answers")
        .until(
            () -> answer.matcher(Files.readString(console)).results().skip(seen).findFirst(),
            Optional::isPresent)
        .orElseThrow()
        .group(1);
  }

  /** Lets the guest verify and change its memory and disk, and returns its answer. */
  String playRound() throws IOException {
    qemu.getOutputStream().write('\n');
    qemu.getOutputStream().flush();
    return nextAnswer();
  }

  /** Without this, the state would contain the memory. */
  void keepMemoryInItsFile() {
    String capability = "'capabilities': [{'capability': 'x-ignore-shared', 'state': true}]";
    awaitWhileRunning("QEMU listens")
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(() -> monitor("migrate-set-capabilities", capability));
  }

  void loadState() throws IOException {
    monitor("migrate-incoming", "'uri': 'exec:cat state'");
    awaitWhileRunning("the state is loaded")
        .until(() -> monitor("query-migrate", "").contains("\"completed\""));
    monitor("cont", "");
  }

  boolean isRunning() throws IOException {
    return monitor("query-status", "").contains("\"running\": true");
  }

  @CanIgnoreReturnValue
  private String monitor(String command, String arguments) throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
        BufferedReader replies = new BufferedReader(Channels.newReader(channel, UTF_8))) {
      channel.write(
          UTF_8.encode(
              "{'execute': 'qmp_capabilities'} {'execute': '%s', 'arguments': {%s}, 'id': 'wanted'}"
                  .formatted(command, arguments)));
      String reply =
          replies.lines().filter(line -> line.contains("\"wanted\"")).findFirst().orElse("");
      assertThat(reply)
          .as("%s; the console has: %s", command, Files.readString(console))
          .contains("\"return\"");
      return reply;
    }
  }

  private ConditionFactory awaitWhileRunning(String condition) {
    return await(condition)
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(20))
        .failFast(() -> {
          assertThat(qemu.isAlive())
              .as("QEMU runs; the console has: %s", Files.readString(console))
              .isTrue();
        });
  }

  @Override
  public void close() {
    qemu.destroyForcibly().onExit().join();
  }
}
