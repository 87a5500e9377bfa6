package dev.assetmanagerd.storage.place;

import static dev.assetmanagerd.storage.place.PlacementMode.COPY;
import static dev.assetmanagerd.storage.place.PlacementMode.LINK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class FilePlacerTest {
  private static final int SIZE = 1_500_000;

  @TempDir private Path temp;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path jails;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path target;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path blob;

  @SuppressWarnings("NullAway.Init") // set before each test
  private FilePlacer placement;

  private final byte[] content = content(1);

  @BeforeEach
  void makeBlob() throws IOException {
    jails = temp.resolve("jails");
    target = jails.resolve("firecracker/vm-1/root");
    blob = blob("blob", content);
    placement = new FilePlacer(List.of(jails), Clock.systemUTC());
  }

  @Test
  void readOnlyFileIsAHardLink() throws IOException {
    List<PlacedFile> placed = placement.place(target, List.of(item("vmlinux", LINK)));

    assertThat(placed)
        .containsExactly(new PlacedFile(target.resolve("vmlinux"), PlacementMethod.LINKED, SIZE));
    assertThat(inode(target.resolve("vmlinux"))).isEqualTo(inode(blob));
    assertThat(mode(target.resolve("vmlinux"))).isEqualTo("r--r--r--");
    assertThat(names()).containsExactly("vmlinux");
  }

  @Test
  void writableFileIsSeparate() throws IOException {
    List<PlacedFile> placed = placement.place(target, List.of(item("rootfs.ext4", COPY)));

    Path file = target.resolve("rootfs.ext4");
    assertThat(placed).extracting(PlacedFile::path).containsExactly(file);
    assertThat(placed.getFirst().method()).isIn(PlacementMethod.REFLINKED, PlacementMethod.COPIED);
    assertThat(file).binaryContent().isEqualTo(content);
    assertThat(inode(file)).isNotEqualTo(inode(blob));
    assertThat(mode(file)).isEqualTo("rw-------");
    assertThat(names()).containsExactly("rootfs.ext4");
  }

  @Test
  void newDirectoryIsPrivateButThoseAboveItAreNot() throws IOException {
    placement.place(target, List.of(item("vmlinux", LINK)));

    assertThat(mode(target)).isEqualTo("rwx------");
    for (Path made = target.resolveSibling("");
        !made.equals(jails);
        made = made.resolveSibling("")) {
      assertThat(mode(made)).as(made.toString()).isEqualTo("rwxr-xr-x");
    }
  }

  @ParameterizedTest
  @EnumSource
  void repeatedRequestChangesNothing(PlacementMode mode) throws IOException {
    placement.place(target, List.of(item("file", mode)));
    Object before = inode(target.resolve("file"));

    for (int i = 0; i < 3; i++) {
      assertThat(placement.place(target, List.of(item("file", mode))))
          .extracting(PlacedFile::method)
          .containsExactly(PlacementMethod.UNCHANGED);
    }

    assertThat(inode(target.resolve("file"))).isEqualTo(before);
    assertThat(target.resolve("file")).binaryContent().isEqualTo(content);
    assertThat(blob).binaryContent().isEqualTo(content);
    assertThat(names()).containsExactly("file");
  }

  @Test
  void copyOverAHardLinkKeepsTheBlob() throws IOException {
    placement.place(target, List.of(item("rootfs.ext4", LINK)));
    assertThat(inode(target.resolve("rootfs.ext4"))).isEqualTo(inode(blob));

    placement.place(target, List.of(item("rootfs.ext4", COPY)));

    assertThat(blob).binaryContent().isEqualTo(content);
    assertThat(target.resolve("rootfs.ext4")).binaryContent().isEqualTo(content);
    assertThat(inode(target.resolve("rootfs.ext4")))
        .as("a guest that writes must not write to the blob")
        .isNotEqualTo(inode(blob));
  }

  @Test
  void otherContentOverAHardLinkKeepsTheBlob() throws IOException {
    byte[] otherContent = content(2);
    Path other = blob("other", otherContent);
    for (PlacementMode mode : PlacementMode.values()) {
      placement.place(target, List.of(item("file", LINK)));

      placement.place(
          target,
          List.of(new PlacementItem(new PlacementSource.OfFile(other, "other"), "file", mode)));

      assertThat(target.resolve("file")).binaryContent().isEqualTo(otherContent);
      assertThat(blob).binaryContent().isEqualTo(content);
    }
  }

  @Test
  void abandonedRequestReplacesNoFiles() throws IOException {
    List<PlacementItem> items = List.of(item("rootfs.ext4", COPY).repeatable("", true));
    placement.place(target, items, FileOwnerAndMode.DEFAULT, () -> false);
    Path file = target.resolve("rootfs.ext4");
    assertThat(file).binaryContent().isEqualTo(content);
    assertThat(placement.place(target, items))
        .as("result of the next attempt")
        .extracting(PlacedFile::method)
        .containsExactly(PlacementMethod.UNCHANGED);
    byte[] ofAGuest = content(2);
    Files.write(file, ofAGuest);

    assertThatThrownBy(() -> placement.place(target, items, FileOwnerAndMode.DEFAULT, () -> false))
        .hasMessageContaining("rootfs.ext4");

    assertThat(file).binaryContent().isEqualTo(ofAGuest);
    assertThat(names()).containsExactly("rootfs.ext4");

    List<PlacementItem> more = List.of(item("vmlinux", LINK), item("rootfs.ext4", COPY));
    assertThatThrownBy(() -> placement.place(target, more, FileOwnerAndMode.DEFAULT, () -> false))
        .hasMessageContaining("rootfs.ext4");
    assertThat(names()).as("none of them, or all").containsExactly("rootfs.ext4");
  }

  @Test
  void abandonedRequestKeepsAFileThatAppearsDuringItsConfirmation() {
    Path file = target.resolve("rootfs.ext4");
    byte[] ofAGuest = content(2);
    Consumer<VmFiles> otherProcess =
        files -> {
          try {
            Files.write(file, ofAGuest);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };
    List<PlacementItem> items = List.of(item("rootfs.ext4", COPY));

    assertThatThrownBy(() ->
            placement.place(
                target,
                items,
                FileOwnerAndMode.DEFAULT,
                DirectoryUser.UNCHECKED,
                () -> false,
                otherProcess))
        .hasMessageContaining("rootfs.ext4");

    assertThat(file).binaryContent().isEqualTo(ofAGuest);
  }

  @Test
  void guestWritesDoNotReachTheBlob() throws IOException {
    placement.place(target, List.of(item("rootfs.ext4", COPY)));
    Path other = jails.resolve("firecracker/vm-2/root");
    placement.place(other, List.of(item("rootfs.ext4", COPY)));

    Files.write(target.resolve("rootfs.ext4"), new byte[SIZE], StandardOpenOption.WRITE);

    assertThat(blob).binaryContent().isEqualTo(content);
    assertThat(other.resolve("rootfs.ext4")).binaryContent().isEqualTo(content);
  }

  @Test
  void changedWritableFileIsReplacedAtomicallyOnRequest() throws IOException {
    placement.place(target, List.of(item("rootfs.ext4", COPY)));
    Path file = target.resolve("rootfs.ext4");
    Files.write(file, new byte[SIZE], StandardOpenOption.WRITE);
    Path stillOpen = Files.createLink(temp.resolve("still-open"), file);

    placement.place(target, List.of(item("rootfs.ext4", COPY).repeatable("", true)));

    assertThat(file).binaryContent().isEqualTo(content);
    assertThat(stillOpen)
        .as("what a running guest has open")
        .binaryContent()
        .isEqualTo(new byte[SIZE]);
  }

  @Test
  void readOnlyFileOnAnotherFileSystemIsACopy() throws IOException {
    Path elsewhere = Path.of("/dev/shm");
    assumeTrue(
        Files.isWritable(elsewhere)
            && !Files.getFileStore(elsewhere).equals(Files.getFileStore(temp)),
        "needs /dev/shm on a file system of its own");
    Path root = Files.createTempDirectory(elsewhere, "jails");
    try {
      FilePlacer there = new FilePlacer(List.of(root), Clock.systemUTC());

      assertThat(there.place(root, List.of(item("vmlinux", LINK))))
          .containsExactly(new PlacedFile(root.resolve("vmlinux"), PlacementMethod.COPIED, SIZE));
      assertThat(root.resolve("vmlinux")).binaryContent().isEqualTo(content);
      assertThat(mode(root.resolve("vmlinux"))).isEqualTo("r--r--r--");

      assertThat(there.place(root, List.of(item("vmlinux", LINK))))
          .extracting(PlacedFile::method)
          .containsExactly(PlacementMethod.UNCHANGED);

      byte[] otherContent = content(3);
      Path other = blob("other", otherContent);
      there.place(root, List.of(new PlacementItem(other, "vmlinux", LINK)));
      assertThat(root.resolve("vmlinux")).binaryContent().isEqualTo(otherContent);
    } finally {
      deleteTree(root);
    }
  }

  @Test
  void writableSourceIsCopied() throws IOException {
    Files.setPosixFilePermissions(blob, PosixFilePermissions.fromString("rw-rw-r--"));

    assertThat(placement.place(target, List.of(item("vmlinux", LINK))))
        .extracting(PlacedFile::method)
        .doesNotContain(PlacementMethod.LINKED);

    assertThat(inode(target.resolve("vmlinux"))).isNotEqualTo(inode(blob));
    assertThat(mode(target.resolve("vmlinux"))).isEqualTo("r--r--r--");
  }

  @Test
  void warmUpLeavesNothingBehind() throws IOException {
    Path root = Files.createDirectory(temp.resolve("warm"));
    AtomicInteger rounds = new AtomicInteger();

    new FilePlacer(List.of(temp.resolve("missing"), root), Clock.systemUTC())
        .warmUp(() -> rounds.incrementAndGet() < 3);

    assertThat(rounds).hasValue(3);
    assertThat(root).isEmptyDirectory();
    assertThat(temp.resolve("missing")).doesNotExist();
  }

  @Test
  void laterStartRemovesWhatAKilledProbeOrWarmUpLeft() throws IOException {
    Path root = Files.createDirectory(temp.resolve("warm"));
    Path sources = Files.createDirectory(temp.resolve("sources"));
    for (Path staging :
        List.of(PlacedFileNames.temp(sources), PlacedFileNames.temp(PlacedFileNames.temp(root)))) {
      Files.writeString(Files.createDirectories(staging).resolve("half"), "half");
    }

    new FilePlacer(List.of(root), Clock.offset(Clock.systemUTC(), Duration.ofHours(2)))
        .probe(sources, FileOwnerAndMode.DEFAULT);

    assertThat(root).isEmptyDirectory();
    assertThat(sources).isEmptyDirectory();
  }

  @Test
  void filesAppearTogetherOrNotAtAll() throws IOException {
    PlacementItem bad = new PlacementItem(temp.resolve("missing"), "initrd", LINK);

    assertFails(Reason.SOURCE_MISSING, target, item("vmlinux", LINK), bad)
        .withMessageContaining("missing");

    assertThat(jails).as("nor a directory").doesNotExist();
  }

  @Test
  void directoryAtOneTargetStopsTheRequest() throws IOException {
    placement.place(target, List.of(item("vmlinux", LINK)));
    Files.createDirectory(target.resolve("zzz"));
    Path other = blob("other", content(4));

    assertFails(
            Reason.IN_THE_WAY,
            target,
            new PlacementItem(other, "vmlinux", LINK),
            item("new", COPY),
            item("zzz", COPY))
        .withMessageContaining("zzz");

    assertThat(target.resolve("vmlinux")).binaryContent().isEqualTo(content);
    assertThat(names()).containsExactlyInAnyOrder("vmlinux", "zzz");
  }

  @Test
  void failedCopyLeavesNothing() {
    Reflink breaks =
        (source, file) -> {
          throw new IOException("No space left on device");
        };
    FilePlacer failing =
        new FilePlacer(List.of(jails), Clock.systemUTC(), breaks, Optional.empty());

    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() -> failing.place(target, List.of(item("vmlinux", LINK), item("disk", COPY))))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(Reason.NO_SPACE))
        .withMessageContaining(target.toString());

    assertThat(jails).isEmptyDirectory();
  }

  @Test
  void truncatedCloneIsNotPlaced() throws IOException {
    Reflink shortens =
        (source, file) -> {
          Files.write(file, new byte[10]);
          return true;
        };
    FilePlacer wrong =
        new FilePlacer(List.of(jails), Clock.systemUTC(), shortens, Optional.empty());

    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() -> wrong.place(target, List.of(item("disk", COPY))))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(Reason.SOURCE_CHANGED));

    assertThat(jails).isEmptyDirectory();
  }

  @Test
  void duplicateNamesAreRefused() {
    assertFails(Reason.INVALID_NAME, target, item("rootfs.ext4", COPY), item("rootfs.ext4", LINK))
        .withMessageContaining("rootfs.ext4");
    assertThat(jails).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        ".",
        "..",
        ".hidden",
        "a/b",
        "/etc/passwd",
        "../x",
        "a\\b",
        "a\0b",
        "a\nb",
        "a\u007f"
      })
  void invalidFileNamesAreRefused(String name) {
    assertFails(Reason.INVALID_NAME, target, item(name, LINK));
    assertFails(Reason.INVALID_NAME, target, item("x".repeat(256), LINK));
    assertThat(jails).doesNotExist();
  }

  @Test
  void targetOutsideTheRootsIsRefused() throws IOException {
    for (Path outside :
        List.of(
            temp.resolve("elsewhere"),
            temp.resolve("jails-of-others/vm"),
            jails.resolve("../elsewhere"),
            jails.resolve("vm/../../elsewhere"),
            temp,
            Path.of("/"))) {
      assertFails(Reason.OUTSIDE_ROOTS, outside, item("vmlinux", LINK))
          .withMessageContaining(jails.toString());
      assertThatExceptionOfType(PlacementException.class)
          .isThrownBy(() -> placement.checkTarget(outside));
    }
    assertFails(Reason.INVALID_NAME, Path.of("jails/vm"), item("vmlinux", LINK));
    assertFails(Reason.INVALID_NAME, jails.resolve("a\nb"), item("vmlinux", LINK));
    assertThat(temp.resolve("elsewhere")).doesNotExist();
    assertThat(temp.resolve("jails-of-others")).doesNotExist();
  }

  @Test
  void dotsInsideTheRootsAreNormalised() throws IOException {
    List<PlacedFile> placed =
        placement.place(jails.resolve("x/../vm/./root"), List.of(item("vmlinux", LINK)));

    assertThat(placed)
        .extracting(PlacedFile::path)
        .containsExactly(jails.resolve("vm/root/vmlinux"));
    assertThat(jails.resolve("x")).doesNotExist();
  }

  @Test
  void symbolicLinksOutOfTheRootsAreRefused() throws IOException {
    Path outside = Files.createDirectories(temp.resolve("outside/sub"));
    Files.createDirectories(jails);
    Files.createSymbolicLink(jails.resolve("direct"), outside);
    Files.createSymbolicLink(jails.resolve("relative"), Path.of("../outside"));
    Files.createSymbolicLink(jails.resolve("chain"), jails.resolve("direct"));
    Files.createSymbolicLink(jails.resolve("dangling"), outside.resolve("nothing"));
    Files.createSymbolicLink(jails.resolve("loop"), jails.resolve("loop"));

    for (String way :
        List.of(
            "direct", "direct/new", "relative/sub", "chain", "dangling", "dangling/x", "loop")) {
      assertFails(Reason.OUTSIDE_ROOTS, jails.resolve(way), item("vmlinux", LINK))
          .withMessageContaining("symbolic link");
    }
    assertThat(outside).isEmptyDirectory();
  }

  @Test
  void symbolicLinksInsideTheRootsAreFollowed() throws IOException {
    Files.createDirectories(jails.resolve("real"));
    for (Path way : List.of(jails.resolve("real"), Path.of("real"), Path.of("../jails/real"))) {
      Path alias = Files.createSymbolicLink(jails.resolve("alias"), way);

      assertThat(placement.place(alias.resolve("vm"), List.of(item("vmlinux", LINK))))
          .extracting(PlacedFile::path)
          .containsExactly(alias.resolve("vm/vmlinux"));

      assertThat(jails.resolve("real/vm/vmlinux")).binaryContent().isEqualTo(content);
      Files.delete(jails.resolve("real/vm/vmlinux"));
      Files.delete(alias);
    }
  }

  @Test
  void symbolicLinksOfOtherUsersAreNotFollowed() throws IOException {
    assumeTrue(Inode.ownUid() == 0, "only root can give files away");
    Files.createDirectories(jails.resolve("vm-2"));
    Files.createDirectories(jails.resolve("vm-1"));
    Path link = Files.createSymbolicLink(jails.resolve("vm-1/disks"), Path.of("../vm-2"));
    Files.setAttribute(link, "unix:uid", 12_345, LinkOption.NOFOLLOW_LINKS);

    assertFails(Reason.OUTSIDE_ROOTS, link, item("vmlinux", LINK)).withMessageContaining("12345");

    Path trusted = Files.createSymbolicLink(jails.resolve("web"), jails.resolve("vm-1/disks"));
    assertFails(Reason.OUTSIDE_ROOTS, trusted, item("vmlinux", LINK))
        .withMessageContaining("other links");

    Files.setAttribute(jails.resolve("vm-1"), "unix:uid", 12_345);
    Path within = Files.createSymbolicLink(jails.resolve("vm-1/more"), jails.resolve("vm-2"));
    assertFails(Reason.OUTSIDE_ROOTS, within, item("vmlinux", LINK)).withMessageContaining("12345");
    assertThat(jails.resolve("vm-2")).isEmptyDirectory();
  }

  @Test
  void rootMayBeASymbolicLink() throws IOException {
    Files.createDirectories(temp.resolve("disk2/jails"));
    Path link = Files.createSymbolicLink(temp.resolve("srv"), temp.resolve("disk2/jails"));

    new FilePlacer(List.of(link), Clock.systemUTC())
        .place(link.resolve("vm"), List.of(item("vmlinux", LINK)));

    assertThat(temp.resolve("disk2/jails/vm/vmlinux")).binaryContent().isEqualTo(content);
  }

  @ParameterizedTest
  @EnumSource
  void symbolicLinkAtTheTargetIsReplaced(PlacementMode mode) throws IOException {
    Path victim = Files.writeString(temp.resolve("victim"), "untouched");
    Files.createDirectories(target);
    Files.createSymbolicLink(target.resolve("file"), victim);

    placement.place(target, List.of(item("file", mode).repeatable("", /* replace= */ true)));

    assertThat(Files.isSymbolicLink(target.resolve("file"))).isFalse();
    assertThat(target.resolve("file")).binaryContent().isEqualTo(content);
    assertThat(victim).hasContent("untouched");
  }

  @Test
  void fileInPlaceOfADirectoryIsReported() throws IOException {
    Files.createDirectories(jails);
    Files.writeString(jails.resolve("vm"), "x");

    assertFails(Reason.IN_THE_WAY, jails.resolve("vm/root"), item("vmlinux", LINK))
        .withMessageContaining(jails.resolve("vm").toString());
    assertThat(jails.resolve("vm")).hasContent("x");
  }

  @ParameterizedTest
  @EnumSource
  void sourceMustBeAFile(PlacementMode mode) throws IOException {
    Path link = Files.createSymbolicLink(temp.resolve("link"), blob);
    for (Path source : List.of(temp, link, Path.of("/dev/zero"), temp.resolve("missing"))) {
      assertFails(Reason.SOURCE_MISSING, target, new PlacementItem(source, "x", mode))
          .withMessageContaining(source.toString());
    }
    assertThat(jails).doesNotExist();
  }

  @Test
  void onlyOldTemporaryFilesAreRemoved() throws IOException {
    Files.createDirectories(target);
    Path temporary = Files.writeString(PlacedFileNames.temp(target), "half");

    placement.place(target, List.of(item("vmlinux", LINK)));
    assertThat(temporary).exists();

    Clock later = Clock.offset(Clock.systemUTC(), Duration.ofHours(2));
    new FilePlacer(List.of(jails), later).place(target, List.of(item("vmlinux", LINK)));
    assertThat(names()).containsExactly("vmlinux");
  }

  @Test
  void concurrentRequestsSucceed() throws Exception {
    List<Callable<List<PlacedFile>>> requests = new ArrayList<>();
    for (int i = 0; i < 16; i++) {
      requests.add(
          () -> placement.place(target, List.of(item("vmlinux", LINK), item("rootfs.ext4", COPY))));
    }
    ExecutorService threads = Executors.newFixedThreadPool(8);
    try {
      for (Future<List<PlacedFile>> done : threads.invokeAll(requests, 60, TimeUnit.SECONDS)) {
        assertThat(done.get()).hasSize(2);
      }
    } finally {
      threads.shutdownNow();
    }
    assertThat(names()).containsExactlyInAnyOrder("vmlinux", "rootfs.ext4");
    assertThat(inode(target.resolve("vmlinux"))).isEqualTo(inode(blob));
    assertThat(target.resolve("rootfs.ext4")).binaryContent().isEqualTo(content);
  }

  @Test
  void relativeRootIsRefused() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new FilePlacer(List.of(Path.of("jails")), Clock.systemUTC()));
  }

  private org.assertj.core.api.ThrowableAssertAlternative<PlacementException> assertFails(
      Reason reason, Path directory, PlacementItem... items) {
    return assertThatExceptionOfType(PlacementException.class)
        .as(directory.toString())
        .isThrownBy(() -> placement.place(directory, Arrays.asList(items)))
        .satisfies(e -> assertThat(e.reason()).isEqualTo(reason));
  }

  private PlacementItem item(String name, PlacementMode mode) {
    return new PlacementItem(blob, name, mode);
  }

  private Path blob(String name, byte[] bytes) throws IOException {
    Path file = Files.write(temp.resolve(name), bytes);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("r--r--r--"));
    return file;
  }

  private List<String> names() throws IOException {
    try (Stream<Path> files = Files.list(target)) {
      return files.map(file -> String.valueOf(file.getFileName())).toList();
    }
  }

  static byte[] content(long seed) {
    byte[] bytes = new byte[SIZE];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  static Object inode(Path file) throws IOException {
    return Files.getAttribute(file, "unix:ino", LinkOption.NOFOLLOW_LINKS);
  }

  static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  private static void deleteTree(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.sorted(java.util.Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
