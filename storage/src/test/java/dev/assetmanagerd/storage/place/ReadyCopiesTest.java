package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.stream.StreamDigester;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class ReadyCopiesTest {
  private static final int LARGE = (int) ReadyCopies.LARGE_BYTES + 1000;

  @TempDir private Path temp;

  private final byte[] content = content();
  private final ThreadPoolExecutor threads =
      new ThreadPoolExecutor(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>());

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path jails;

  @SuppressWarnings("NullAway.Init") // set before each test
  private PlacementSource.OfFile image;

  @SuppressWarnings("NullAway.Init") // set before each test
  private ReadyCopies copies;

  @BeforeEach
  void makeImage() throws IOException {
    image =
        new PlacementSource.OfFile(Files.write(temp.resolve("image"), content), sha256(content));
    use(Files.createDirectory(temp.resolve("jails")));
  }

  @AfterEach
  void stop() {
    copies.close();
  }

  @Test
  void vmGetsACopyThatWasMadeBefore() throws IOException {
    copies.keep(2, vm("any"), image);
    assertThat(copies.all()).hasSize(2);

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.READY);
    assertThat(place("vm-2")).isEqualTo(PlacementMethod.READY);
    assertThat(place("vm-3")).isEqualTo(PlacementMethod.COPIED);

    assertThat(copies.all()).isEmpty();
    for (String vm : List.of("vm-1", "vm-2", "vm-3")) {
      assertThat(Arrays.mismatch(Files.readAllBytes(disk(vm)), content)).isEqualTo(-1);
      assertThat(FilePlacerTest.mode(disk(vm))).isEqualTo("rw-------");
    }
  }

  @Test
  void guestChangesItsOwnDiskAlone() throws IOException {
    copies.keep(1, vm("any"), image);
    assertThat(place("vm-1")).isEqualTo(PlacementMethod.READY);
    copies.keep(1, vm("any"), image);

    Files.write(disk("vm-1"), new byte[LARGE], StandardOpenOption.WRITE);

    assertThat(Arrays.mismatch(Files.readAllBytes(image.path()), content)).isEqualTo(-1);
    assertThat(place("vm-2")).isEqualTo(PlacementMethod.READY);
    assertThat(Arrays.mismatch(Files.readAllBytes(disk("vm-2")), content)).isEqualTo(-1);
  }

  @Test
  void nextCallerGetsTheCopyOfOneWhoGaveUp() throws Exception {
    CountDownLatch busy = new CountDownLatch(1);
    threads.execute(() -> {
      try {
        busy.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    });
    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(
            () -> placement().place(vm("vm-1"), items(), FileOwnerAndMode.DEFAULT, () -> false));
    assertThat(copies.waiting()).isZero();
    assertThat(vm("vm-1")).as("directory of the first VM").doesNotExist();

    busy.countDown();
    place("vm-2");

    assertThat(Arrays.mismatch(Files.readAllBytes(disk("vm-2")), content)).isEqualTo(-1);
    Awaitility.await()
        .untilAsserted(
            () -> assertThat(threads.getActiveCount() + threads.getQueue().size()).isZero());
    assertThat(copies.all()).as("one copy was made for both").isEmpty();
  }

  @Test
  void repeatedRequestKeepsTheFile() throws IOException {
    place("vm-1");
    Object inode = FilePlacerTest.inode(disk("vm-1"));

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.UNCHANGED);
    assertThat(FilePlacerTest.inode(disk("vm-1"))).isEqualTo(inode);

    Files.write(disk("vm-1"), new byte[1], StandardOpenOption.WRITE);
    assertThatThrownBy(() -> place("vm-1")).hasMessageContaining("is not overwritten");
    assertThat(FilePlacerTest.inode(disk("vm-1"))).isEqualTo(inode);
  }

  @Test
  void copyThatSomebodyChangedIsNotUsed() throws IOException {
    copies.keep(1, vm("any"), image);
    Files.write(copies.all().getFirst().file(), new byte[1], StandardOpenOption.WRITE);

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.COPIED);

    assertThat(Arrays.mismatch(Files.readAllBytes(disk("vm-1")), content)).isEqualTo(-1);
    assertThat(copies.all()).isEmpty();
  }

  @Test
  void filesOfAFewMiBGetReadyCopiesToo() throws IOException {
    byte[] few = Arrays.copyOf(content, (int) ReadyCopies.MIN_BYTES);
    image = new PlacementSource.OfFile(Files.write(image.path(), few), sha256(few));

    copies.keep(1, vm("any"), image);

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.READY);
    assertThat(place("vm-1")).isEqualTo(PlacementMethod.UNCHANGED);
    assertThat(place("vm-2")).isEqualTo(PlacementMethod.COPIED);
  }

  @Test
  void smallFilesAreCopiedAtOnce() throws IOException {
    Files.write(image.path(), new byte[] {1});

    copies.keep(1, vm("any"), image);

    assertThat(copies.all()).isEmpty();
    assertThat(place("vm-1")).isEqualTo(PlacementMethod.COPIED);
  }

  @Test
  void nextStartDeletesUnfinishedCopiesAndKeepsFinishedOnes() throws IOException {
    copies.keep(1, vm("any"), image);
    Path finished = copies.all().getFirst().file();
    Path half = Files.write(finished.resolveSibling("abc.half.part"), new byte[LARGE]);

    Path staging = Files.createDirectories(PlacedFileNames.temp(vm("vm-1")));
    Files.write(staging.resolve("not-yet-renamed"), content);
    var _ = copies.directoryOf(jails).recordStaging(staging);
    copies.close();

    ReadyCopies next = new ReadyCopies(List.of(jails));
    next.start();

    assertThat(half).doesNotExist();
    assertThat(vm("vm-1")).isEmptyDirectory();
    assertThat(next.all()).hasSize(1);
    next.close();
  }

  @Test
  void nodesOnOneHostHaveTheirOwnCopies() throws IOException {
    copies.keep(1, vm("any"), image);
    ReadyCopies other = new ReadyCopies(List.of(jails));
    other.start();

    assertThat(other.all()).isEmpty();
    assertThat(copies.all()).hasSize(1);
    other.close();
  }

  @Test
  void directoryOfSomebodyElseIsLeftAlone() throws IOException {
    Path foreign = Files.createDirectories(vm("foreign"));
    Files.createSymbolicLink(jails.resolve(ReadyCopyDirectory.PREFIX + 0), foreign);

    copies.keep(1, vm("any"), image);

    assertThat(copies.all()).hasSize(1);
    assertThat(foreign).isEmptyDirectory();
  }

  @Test
  void directoryOfTheCopiesIsNoTarget() throws IOException {
    copies.keep(1, vm("any"), image);
    Path ours = copies.all().getFirst().file().resolveSibling("");

    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() -> placement().place(ours, items()))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(PlacementException.Reason.INVALID_NAME));
  }

  @Test
  @Tag("root")
  void copiesGiveWayToAVmOnAFullDisk() throws Exception {
    try (ScratchFileSystem disk = diskWithCopies();
        ReadyCopies open = copies) {
      fillUpTo(disk, LARGE / 2);

      assertThat(place("vm-1")).isEqualTo(PlacementMethod.READY);
      PlacementSource.OfFile next =
          new PlacementSource.OfFile(
              Files.write(temp.resolve("next"), filled(LARGE)), sha256(filled(LARGE)));
      placement().place(vm("vm-2"), List.of(new PlacementItem(next, "disk", PlacementMode.COPY)));

      assertThat(Arrays.mismatch(Files.readAllBytes(disk("vm-2")), filled(LARGE))).isEqualTo(-1);
      assertThat(open.all()).isEmpty();
      open.keep(1, vm("any"), image);
      assertThat(open.all()).as("copies on a disk that is nearly full").isEmpty();
    }
  }

  @Test
  @Tag("root")
  void copiesGiveWayToOtherFilesBeforeTheDiskIsFull() throws Exception {
    try (ScratchFileSystem disk = diskWithCopies();
        ReadyCopies open = copies) {
      open.giveWay(Instant.MAX);
      assertThat(open.all()).hasSize(3);

      fillUpTo(disk, LARGE / 2);
      open.giveWay(Instant.MAX);

      assertThat(open.all()).hasSizeLessThan(3);
    }
  }

  @Test
  @Tag("root")
  void copiesTakeAtMostAQuarterOfTheDisk() throws Exception {
    try (ScratchFileSystem disk = diskWithCopies();
        ReadyCopies open = copies) {
      open.keep(100, vm("any"), image);

      assertThat(open.all())
          .hasSize((int) (Files.getFileStore(disk.directory()).getTotalSpace() / 4 / LARGE));
    }
  }

  @Test
  @Tag("root")
  void readyCopiesAreWholeAfterAPowerLoss() throws Exception {
    try (ScratchFileSystem disk =
        ScratchFileSystem.ext4(Files.createDirectory(temp.resolve("x")))) {
      use(disk.directory());
      try (ReadyCopies open = copies) {
        open.keep(1, vm("any"), image);
      }
      DurableFiles.syncFile(Files.createFile(disk.directory().resolve("commits-the-journal")));

      disk.losePower();

      try (ReadyCopies next = new ReadyCopies(List.of(jails))) {
        next.start();
        assertThat(next.all()).hasSize(1);
        assertThat(Arrays.mismatch(Files.readAllBytes(next.all().getFirst().file()), content))
            .isEqualTo(-1);
      }
    }
  }

  @Test
  @Tag("root")
  void smallDiskThatWasCopiedAtOnceIsWholeAfterAPowerLoss() throws Exception {
    byte[] few = Arrays.copyOf(content, 100_000);
    image = new PlacementSource.OfFile(Files.write(image.path(), few), sha256(few));
    try (ScratchFileSystem disk =
        ScratchFileSystem.ext4(Files.createDirectory(temp.resolve("x")))) {
      use(disk.directory());
      assertThat(place("vm-1")).isEqualTo(PlacementMethod.COPIED);
      copies.close();
      DurableFiles.syncFile(Files.createFile(disk.directory().resolve("commits-the-journal")));

      disk.losePower();

      assertThat(disk("vm-1")).hasBinaryContent(few);
    }
  }

  @Test
  void requestForSeveralFilesCopiesOnlyWhatItNeeds() throws IOException {
    Files.setPosixFilePermissions(image.path(), PosixFilePermissions.fromString("r--r--r--"));
    copies.keep(1, vm("any"), image);

    List<PlacedFile> placed =
        placement()
            .place(
                vm("vm-1"),
                List.of(
                    new PlacementItem(image, "kernel", PlacementMode.LINK),
                    new PlacementItem(image, "a", PlacementMode.COPY),
                    new PlacementItem(image, "b", PlacementMode.COPY)));

    assertThat(placed)
        .extracting(PlacedFile::method)
        .containsExactly(PlacementMethod.LINKED, PlacementMethod.READY, PlacementMethod.COPIED);
    assertThat(copies.all()).isEmpty();
  }

  @Test
  void copiesAreMadeAgainAfterSomebodyEmptiedTheRoot() throws IOException {
    copies.keep(1, vm("any"), image);
    Files.move(jails, temp.resolve("gone"));

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.COPIED);
    copies.keep(1, vm("any"), image);
    assertThat(place("vm-2")).isEqualTo(PlacementMethod.READY);
  }

  @Test
  void noCopyOfADamagedBlobWaitsForAVm() throws IOException {
    overwriteKeepingTheTime(filled(LARGE));

    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() -> copies.keep(1, vm("any"), image))
        .withMessageContaining("does not have its checksum");

    assertThat(copies.all()).isEmpty();
  }

  @Test
  void fileFromADamagedBlobIsReplacedAfterItsRepair() throws IOException {
    overwriteKeepingTheTime(filled(LARGE));
    place("vm-1");

    overwriteKeepingTheTime(content);

    assertThat(place("vm-1")).isEqualTo(PlacementMethod.COPIED);
    assertThat(Arrays.mismatch(Files.readAllBytes(disk("vm-1")), content)).isEqualTo(-1);
  }

  @Test
  void copyingEndsAlthoughNoCopyStays() throws IOException {
    AtomicInteger made = new AtomicInteger();
    ThreadPoolExecutor losing =
        new ThreadPoolExecutor(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>()) {
          @Override
          protected void beforeExecute(Thread thread, Runnable task) {
            if (made.incrementAndGet() < 6) { // a limit, so that a failing test ends
              copies.all().forEach(copies::delete);
            }
          }
        };
    copies = new ReadyCopies(List.of(jails), Reflink.UNSUPPORTED, losing);

    copies.keep(2, vm("any"), image);

    assertThat(made).hasValue(2);
  }

  @Test
  @Tag("root")
  void copiesMadeAheadDoNotTakeEachOthersLastInode() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=400m,nr_inodes=6")) {
      use(disk.directory());
      try (ReadyCopies open = copies) {
        assumeTrue(
            ContentIdAttribute.isPossibleIn(jails),
            "does not apply before Linux 6.6: tmpfs lacks extended attributes");
        assertTimeoutPreemptively(
            Duration.ofSeconds(20),
            () -> assertThatIOException().isThrownBy(() -> open.keep(4, vm("any"), image)));
        assertThat(open.all()).isNotEmpty();
      }
    }
  }

  /** Like a failing disk, or a restore with {@code cp -p}. */
  private void overwriteKeepingTheTime(byte[] bytes) throws IOException {
    FileTime time = Files.getLastModifiedTime(image.path());
    Files.setLastModifiedTime(Files.write(image.path(), bytes), time);
  }

  private static String sha256(byte[] bytes) {
    return HexFormat.of().formatHex(StreamDigester.newSha256().digest(bytes));
  }

  private ScratchFileSystem diskWithCopies() throws Exception {
    ScratchFileSystem disk = ScratchFileSystem.ext4(Files.createDirectory(temp.resolve("x")));
    use(disk.directory());
    copies.keep(3, vm("any"), image);
    assertThat(copies.all()).hasSize(3);
    return disk;
  }

  private static void fillUpTo(ScratchFileSystem disk, int bytesLeft) throws IOException {
    long free = Files.getFileStore(disk.directory()).getUnallocatedSpace();
    Files.write(disk.directory().resolve("others"), filled((int) free - bytesLeft));
  }

  private void use(Path root) {
    jails = root;
    copies = new ReadyCopies(List.of(root), Reflink.UNSUPPORTED, threads);
  }

  private PlacementMethod place(String vm) throws IOException {
    return placement().place(vm(vm), items()).getFirst().method();
  }

  private FilePlacer placement() {
    return new FilePlacer(
        List.of(jails), Clock.systemUTC(), Reflink.UNSUPPORTED, Optional.of(copies));
  }

  private List<PlacementItem> items() {
    return List.of(new PlacementItem(image, "disk", PlacementMode.COPY));
  }

  private Path vm(String name) {
    return jails.resolve(name);
  }

  private Path disk(String vm) {
    return vm(vm).resolve("disk");
  }

  private static byte[] content() {
    byte[] bytes = new byte[LARGE];
    new Random(1).nextBytes(bytes);
    return bytes;
  }

  private static byte[] filled(int length) {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, (byte) 'x');
    return bytes;
  }
}
