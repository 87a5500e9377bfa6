package dev.assetmanagerd.storage.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Most native calls have a slower fallback, which would hide that a unit forbids them. */
@Tag("slow")
final class SystemCallFilterTest {
  private static final int MIB = 1 << 20;
  private static final int EPERM = 1;

  @ParameterizedTest
  @ValueSource(strings = {"assetmanagerd", "assetmanagerd-agent"})
  void nativeCallsWorkUnderTheFilterOf(String unit, @TempDir Path temp) throws Exception {
    try (var xfs = ScratchFileSystem.xfs(temp)) {
      List<String> command = new ArrayList<>();
      command.add("../test-support/with-filter");
      command.add("../deploy/package/src/root/usr/lib/systemd/system/" + unit + ".service");
      command.addAll(TestJvm.command("-cp", System.getProperty("java.class.path")));
      command.addAll(List.of(Filtered.class.getName(), xfs.directory().toString()));
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      String output = new String(process.getInputStream().readAllBytes(), UTF_8);
      assertThat(process.waitFor()).as("%s", output).isZero();
    }
  }

  /** Runs in a JVM that has started under the filter. */
  static final class Filtered {
    private Filtered() {}

    public static void main(String[] arguments) throws IOException {
      assertThatExceptionOfType(LibC.Failure.class)
          .as("the filter is enforced")
          .isThrownBy(() -> LibC.ADJTIMEX.call(new long[64]))
          .matches(failure -> failure.errno() == EPERM)
          .withMessageStartingWith("[1] ");
      Path directory = Path.of(arguments[0]);
      Path file = Files.writeString(directory.resolve("file"), "x".repeat(3 * MIB));
      DurableFiles.syncFile(file);

      pageCache(file);
      reflinksAndHoles(file, directory.resolve("clone"));
      preallocation(directory.resolve("reserved"));
      unixSocket(directory.resolve("s"), file);
      pipe(directory.resolve("piped"));
      safePaths(file, Files.createDirectory(directory.resolve("jails")));
    }

    private static void pageCache(Path file) throws IOException {
      try (var descriptor = LibC.open(file, LibC.O_RDONLY);
          var writeback = new EarlyWriteback(file)) {
        writeback.wrote(0, EarlyWriteback.STEP_BYTES);
        assertThat(PageCache.drop(file)).isTrue();
        assertThat(PageCache.lacks(descriptor, 0)).isTrue();
        assertThat(Files.readString(file)).startsWith("x");
        assertThat(PageCache.lacks(descriptor, 0)).isFalse();
      }
    }

    private static void reflinksAndHoles(Path file, Path clone) throws IOException {
      assertThat(Reflink.ofPlatform().tryClone(file, clone)).isTrue();
      assertThat(Preallocation.tryPunchHole(clone, MIB, MIB)).isTrue();
      assertThat(SparseFiles.findData(clone))
          .containsExactly(new Data(0, MIB), new Data(2 * MIB, 3 * MIB));
      assertThat(FileExtents.differences(file, clone)).contains(List.of(new Data(MIB, 2 * MIB)));
    }

    private static void preallocation(Path file) throws IOException {
      assertThat(Preallocation.tryAllocate(file, MIB)).isTrue();
      assertThat(FileExtents.count(file)).isPositive();
    }

    private static void unixSocket(Path path, Path file) throws IOException {
      try (var server =
              ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                  .bind(UnixDomainSocketAddress.of(path));
          var client = new UnixConnection(path);
          var accepted = server.accept();
          var passed = LibC.open(file, LibC.O_RDONLY)) {
        client.write(new byte[] {1}, passed);
        accepted.write(ByteBuffer.allocate(2));
        assertThat(client.read(new byte[8], Duration.ofMinutes(1))).isEqualTo(2);
        assertThat((long) client.peerPid()).isEqualTo(ProcessHandle.current().pid());
      }
    }

    private static void pipe(Path file) throws IOException {
      try (var pipe = new Pipe();
          var target = LibC.open(Files.createFile(file), LibC.O_WRONLY)) {
        Files.writeString(Path.of("/proc/self/fd/" + pipe.writeEnd().number()), "stream");
        pipe.closeWriteEnd();
        assertThat(pipe.moveTo(target, 4, Duration.ofMinutes(1))).isEqualTo(4);
        assertThat(pipe.moveTo(target, 4, Duration.ofMinutes(1))).isEqualTo(2);
        assertThat(pipe.moveTo(target, 4, Duration.ofMinutes(1))).isEqualTo(-1);
      }
      assertThat(file).hasContent("stream");
    }

    private static void safePaths(Path file, Path jails) throws IOException {
      Path jail = jails.resolve("vm");
      FilePlacer placer = new FilePlacer(List.of(jails), Clock.systemUTC());
      var _ = placer.place(jail, List.of(new PlacementItem(file, "disk", PlacementMode.COPY)));
      Files.setPosixFilePermissions(
          jail.resolve("disk"), PosixFilePermissions.fromString("r--r--r--"));
      Files.createSymbolicLink(jail.resolve("link"), file);
      String inode = Files.getAttribute(jail, "unix:ino").toString();
      try (VmFiles files = placer.open(jail)) {
        assertThat(files.handle()).as("the kernel's handle").isNotEqualTo(inode);
        Path moved = Files.move(jail, jails.resolve("moved"));
        VmFile disk = files.file("disk");
        assertThat(disk.isUnused()).isTrue();
        assertThat(disk.linkTo(moved.resolve("second"))).isTrue();
        assertThatExceptionOfType(PlacementException.class).isThrownBy(() -> files.file("link"));
      }
    }
  }
}
