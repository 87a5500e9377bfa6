package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.management.ThreadMXBean;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import dev.assetmanagerd.storage.place.PlacementRequest.Created;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The owner of a target directory renames and replaces files at the worst moments. */
@EnabledOnOs(OS.LINUX)
@Timeout(60)
class HostileOwnerTest {
  private static final int READ_LEASE = 0;
  private static final int WRITE_LEASE = 1;

  @TempDir private Path temp;
  private final byte[] content = FilePlacerTest.content(3);

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path jails;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path target;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path blob;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path victim;

  @BeforeEach
  void makeFiles() throws IOException {
    jails = Files.createDirectories(temp.resolve("jails"));
    target = Files.createDirectories(jails.resolve("vm-1"));
    blob = Files.write(temp.resolve("blob"), content);
    victim = Files.writeString(temp.resolve("shadow"), "secret");
    Files.setPosixFilePermissions(victim, PosixFilePermissions.fromString("rw-------"));
  }

  @Test
  void linkReplacingTheStagedFileIsNotFollowed() throws IOException {
    Reflink swapping =
        (from, to) -> {
          Files.copy(from, to);
          Path staging = onlyStaging();
          Files.move(staging, target.resolve("gone"));
          Files.createDirectory(staging);
          Files.createSymbolicLink(staging.resolve(to.getFileName()), victim);
          return true;
        };

    place(swapping, new PlacementItem(blob, "rootfs.ext4", PlacementMode.COPY));

    assertThat(permissions(victim)).isEqualTo("rw-------");
    assertThat(victim).hasContent("secret");
    assertThat(target.resolve("rootfs.ext4")).hasBinaryContent(content);
    assertThat(permissions(target.resolve("rootfs.ext4"))).isEqualTo("rw-------");
    assertThat(target.resolve("gone")).as("the directory that was moved away").isEmptyDirectory();
  }

  @Test
  void linkReplacingTheTargetDirectoryIsNotFollowed() throws IOException {
    Path outside = Files.createDirectory(temp.resolve("outside"));
    Reflink swapping =
        (from, to) -> {
          Files.move(target, jails.resolve("moved"));
          Files.createSymbolicLink(target, outside);
          return false;
        };

    place(swapping, new PlacementItem(blob, "rootfs.ext4", PlacementMode.COPY));

    assertThat(outside).isEmptyDirectory();
    assertThat(jails.resolve("moved/rootfs.ext4")).hasBinaryContent(content);
  }

  @Test
  void fifoAtTheTargetIsReplaced() throws Exception {
    Path fifo = fifo(target.resolve("vm.json"));

    place(
        Reflink.UNSUPPORTED,
        new PlacementItem(
            new PlacementSource.OfBytes("bytes", content), "vm.json", PlacementMode.COPY));

    assertThat(fifo).isRegularFile().hasBinaryContent(content);
  }

  @Test
  void heldFileStaysReadableWhenReplaced() throws Exception {
    Path file = Files.write(target.resolve("file"), content);
    try (PathHandle held = PathHandle.of(file, file)) {
      Files.delete(file);
      fifo(file);

      assertThat(held.inode().isRegularFile()).isTrue();
      assertThat(held.inode().size()).isEqualTo(content.length);
      assertThat(held.path()).hasBinaryContent(content);
    }
    try (PathHandle held = PathHandle.of(file, file)) {
      assertThat(held.inode().isOther()).as("a FIFO").isTrue();
    }
    Path link = Files.createSymbolicLink(target.resolve("link"), Path.of("/dev/zero"));
    try (PathHandle held = PathHandle.of(link, link)) {
      assertThat(held.inode().isSymbolicLink()).isTrue();
    }
    assertThat(PathHandle.ofAny(target.resolve("nothing"), Path.of("nothing"))).isNull();
  }

  @Test
  void descriptorsAreClosed() throws IOException {
    place(Reflink.UNSUPPORTED, new PlacementItem(blob, "a", PlacementMode.COPY));
    place(Reflink.UNSUPPORTED, new PlacementItem(blob, "a", PlacementMode.COPY));

    // Staging directories are closed in the background.
    await()
        .ignoreException(NoSuchFileException.class)
        .untilAsserted(() -> assertThat(heldUnder(jails)).isEmpty());
  }

  @Test
  void failureBetweenRenamesRemovesNewFiles() throws IOException {
    Reflink obstructing =
        (from, to) -> {
          if (!Files.exists(target.resolve("second"))) {
            Files.createDirectories(target.resolve("second/full"));
          }
          return false;
        };

    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() ->
            place(
                obstructing,
                new PlacementItem(
                    new PlacementSource.OfBytes("bytes", content), "first", PlacementMode.COPY),
                new PlacementItem(blob, "second", PlacementMode.COPY)))
        .extracting(PlacementException::reason)
        .isEqualTo(Reason.IO);

    assertThat(names()).containsExactly("second");
  }

  @Test
  void failureKeepsFilesOfOtherRequests() throws IOException {
    Path ours = Files.write(target.resolve("a"), new byte[1]);
    Created made = new Created(ours, Inode.read(ours, Set.of(LinkOption.NOFOLLOW_LINKS)));
    Files.move(ours, target.resolve("b"));
    Files.write(ours, content);

    PlacementRequest.remove(made);
    assertThat(ours).hasBinaryContent(content);

    PlacementRequest.remove(new Created(target.resolve("b"), made.inode()));
    assertThat(target.resolve("b")).doesNotExist();
  }

  @Test
  void leasedFileIsRefusedAtOnceByAllThatWouldOpenIt() throws Exception {
    Path file = Files.write(target.resolve("disk"), content);
    DiskOriginAttribute.put(file, "a copy");
    LibC.Descriptor holder = LibC.open(file, LibC.O_RDONLY);
    try (VmFiles files = placer().open(target)) {
      VmFile disk = files.file("disk");
      assertThat(lease(holder, WRITE_LEASE)).isTrue();

      assertThat(disk.isOwnDisk()).isTrue();
      assertThat(disk.isUnused()).isFalse();
      for (ThrowingCallable use :
          List.<ThrowingCallable>of(
              () -> disk.head(1),
              disk::data,
              disk::extents,
              disk::findExactHoles,
              disk::nonZeroBytes,
              disk::crc,
              disk::flush,
              () -> disk.hasBytesOf(blob),
              () -> disk.cloneTo(temp.resolve("clone")),
              () -> disk.copyTo(temp.resolve("copy")),
              () -> VmFile.keepOpen(file),
              () ->
                  place(
                      Reflink.UNSUPPORTED, new PlacementItem(blob, "disk", PlacementMode.COPY)))) {
        assertThatExceptionOfType(PlacementException.class)
            .isThrownBy(use)
            .extracting(PlacementException::reason, PlacementException::fileName)
            .containsExactly(Reason.LEASED, "disk");
      }
    } finally {
      holder.close();
    }
  }

  @Test
  void noLeaseCanBeginBetweenTwoOpens() throws Exception {
    Path file = Files.write(target.resolve("disk"), content);
    LibC.Descriptor holder;
    try (VmFiles files = placer().open(target)) {
      assertThat(files.file("disk").isUnused()).isTrue();
      holder = LibC.open(file, LibC.O_RDONLY);
      assertThat(lease(holder, WRITE_LEASE)).isFalse();
    }
    Runnable close = VmFile.keepOpen(file);
    assertThat(lease(holder, READ_LEASE)).isFalse();
    close.run();
    assertThat(lease(holder, WRITE_LEASE)).isTrue();
    holder.close();
  }

  /** Asks for SIGURG, because SIGIO would end this process when the lease is broken. */
  private static boolean lease(LibC.Descriptor fd, int type) {
    return LibC.FCNTL.succeeds(fd, 10, 23) && LibC.FCNTL.succeeds(fd, 1024, type);
  }

  @Test
  void temporaryDirectoryThatTurnsIntoAFifoBlocksNothing() throws Exception {
    Path fifo = fifo(target.resolve("fifo"));
    Path directory = Files.createDirectories(target.resolve("directory/kept")).getParent();
    Path swapped = PlacedFileNames.temp(target);
    AtomicBoolean done = new AtomicBoolean();
    AtomicInteger swaps = new AtomicInteger();
    Thread owner =
        Threads.start(
            "owner",
            () -> {
              while (!done.get()) {
                for (Path one : List.of(directory, fifo)) {
                  var _ =
                      one.toFile().renameTo(swapped.toFile())
                          && swapped.toFile().renameTo(one.toFile());
                }
                swaps.incrementAndGet();
              }
            });
    try {
      while (swaps.get() < 10_000) {
        StagingDirectory.sweep(target, FileTime.fromMillis(0));
      }
    } finally {
      done.set(true);
      owner.join();
    }

    assertThat(names()).containsExactlyInAnyOrder("fifo", "directory");
  }

  @Test
  void usedVolumeIsToldFromAnIncompleteOneInLittleMemory() throws IOException {
    int size = 4 << 20;
    var empty =
        new PlacementSource.OfBlocks(size, Map.of(size - 2L, ByteBuffer.wrap(new byte[] {1, 2})));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    byte[] bytes = new byte[size];
    bytes[size - 2] = 1;
    for (byte last : new byte[] {0, 2, 3}) {
      bytes[size - 1] = last;
      Inode volume = FileStager.source(Files.write(target.resolve("volume"), bytes));
      assertThat(EmptyDiskFiles.isPartOf(empty, volume)).isEqualTo(last == 0);

      long before = threads.getCurrentThreadAllocatedBytes(); // the classes are loaded by now
      var _ = EmptyDiskFiles.isPartOf(empty, volume);
      assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(size / 4);
    }
  }

  @Test
  void filesShareTheMemoryForTheirRangesAndAreStillCopiedExactly() throws IOException {
    Path first = target.resolve("first");
    try (RandomAccessFile out = new RandomAccessFile(first.toFile(), "rw")) {
      for (long page = 0; page < 600; page++) {
        out.seek((2 * page + page / 10 * 16) * SparseFiles.BLOCK_BYTES);
        out.write(1);
      }
    }
    assumeTrue(SparseFiles.findData(first).size() == 600, "needs holes of one page");
    Files.createLink(target.resolve("second"), first);

    try (VmFiles files = placer().open(target)) {
      files.limitRanges(400, count -> true);
      files.file("first").requireAllHoles();
      VmFile second = files.file("second");

      assertThat(second.data()).hasSize(60);
      assertThat(second.dataBytes()).isEqualTo(files.file("first").dataBytes());
      assertThatThrownBy(second::requireAllHoles).hasMessageContaining("more holes");
      assertThatThrownBy(second::findExactHoles).isInstanceOf(PlacementException.class);
      second.copyTo(temp.resolve("copy"));
      assertThat(temp.resolve("copy")).hasSameBinaryContentAs(first);
    }
  }

  private FilePlacer placer() {
    return new FilePlacer(List.of(jails), Clock.systemUTC());
  }

  private void place(Reflink reflink, PlacementItem... items) throws PlacementException {
    var _ =
        new FilePlacer(List.of(jails), Clock.systemUTC(), reflink, Optional.empty())
            .place(target, List.of(items));
  }

  private Path onlyStaging() throws IOException {
    try (DirectoryStream<Path> all = Files.newDirectoryStream(target, ".assetmanagerd-*")) {
      return all.iterator().next();
    }
  }

  private List<String> names() throws IOException {
    try (Stream<Path> files = Files.list(target)) {
      return files.map(file -> file.getFileName().toString()).toList();
    }
  }

  private static List<Path> heldUnder(Path directory) throws IOException {
    List<Path> held = new ArrayList<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
      for (Path descriptor : all) {
        if (Files.isSymbolicLink(descriptor)
            && Files.readSymbolicLink(descriptor).startsWith(directory)) {
          held.add(descriptor);
        }
      }
    }
    return held;
  }

  private static String permissions(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  private static Path fifo(Path path) throws Exception {
    Process mkfifo = new ProcessBuilder("mkfifo", path.toString()).inheritIO().start();
    assertThat(mkfifo.waitFor(10, TimeUnit.SECONDS)).as("mkfifo ended").isTrue();
    assertThat(mkfifo.exitValue()).as("mkfifo").isZero();
    return path;
  }
}
