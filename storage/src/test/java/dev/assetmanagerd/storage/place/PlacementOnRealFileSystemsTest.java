package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uses real file systems, which only root can mount. */
@Tag("root")
class PlacementOnRealFileSystemsTest {
  @TempDir private Path temp;

  @Test
  void writableFileIsAReflinkOnXfs() throws Exception {
    byte[] content = FilePlacerTest.content(1);
    try (ScratchFileSystem disk = ScratchFileSystem.xfs(temp)) {
      Path blob = Files.write(disk.directory().resolve("blob"), content);
      Path file = disk.directory().resolve("vm/disk");

      assertThat(place(disk, blob, PlacementMode.COPY))
          .containsExactly(new PlacedFile(file, PlacementMethod.REFLINKED, content.length));

      assertThat(Arrays.mismatch(Files.readAllBytes(file), content)).isEqualTo(-1);
      assertThat(FilePlacerTest.mode(file)).isEqualTo("rw-------");
      assertThat(FilePlacerTest.inode(file)).isNotEqualTo(FilePlacerTest.inode(blob));
      Files.write(file, new byte[content.length], StandardOpenOption.WRITE);
      assertThat(Arrays.mismatch(Files.readAllBytes(blob), content))
          .as("after the guest wrote")
          .isEqualTo(-1);
    }
  }

  @Test
  void holesStayHoles() throws Exception {
    byte[] content = new byte[64 << 20];
    Arrays.fill(content, 10 << 20, 12 << 20, (byte) 1);
    Path blob = Files.write(temp.resolve("blob"), content);
    try (ScratchFileSystem xfs = ScratchFileSystem.xfs(Files.createDirectory(temp.resolve("a")));
        ScratchFileSystem ext4 = ScratchFileSystem.ext4(Files.createDirectory(temp.resolve("b")))) {
      for (ScratchFileSystem disk : List.of(xfs, ext4)) {
        long before = Files.getFileStore(disk.directory()).getUsableSpace();

        place(disk, blob, PlacementMode.COPY);

        assertThat(
                Arrays.mismatch(Files.readAllBytes(disk.directory().resolve("vm/disk")), content))
            .isEqualTo(-1);
        assertThat(before - Files.getFileStore(disk.directory()).getUsableSpace())
            .as("space that 2 MiB of data take in 64 MiB")
            .isLessThan((2 << 20) * 105 / 100);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"xfs, 4", "xfs, 20", "ext4, 4", "ext4, 20"})
  void requestAfterAPowerLossTakesNoHalfFileForAWholeOne(String type, int mebibytes)
      throws Exception {
    byte[] content = new byte[mebibytes << 20];
    new Random(1).nextBytes(content);
    Path blob = Files.write(temp.resolve("blob"), content);
    List<PlacementItem> items =
        List.of(
            new PlacementItem(
                new PlacementSource.OfFile(blob, "digest"), "disk", PlacementMode.COPY));
    try (ScratchFileSystem disk =
        type.equals("xfs") ? ScratchFileSystem.xfs(temp) : ScratchFileSystem.ext4(temp)) {
      FilePlacer placement = new FilePlacer(List.of(disk.directory()), Clock.systemUTC());
      Path vm = disk.directory().resolve("vm");
      placement.place(vm, items);
      DurableFiles.syncDirectory(vm); // names and attributes reach the disk, the bytes need not

      disk.losePower();
      placement.place(vm, items);

      assertThat(Files.mismatch(vm.resolve("disk"), blob)).isEqualTo(-1);
    }
  }

  @Test
  void fullFileSystemIsReportedAndUnchanged() throws Exception {
    Path blob = Files.write(temp.resolve("blob"), FilePlacerTest.content(2)); // larger than 1 MiB
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=1m")) {
      assertFails(Reason.NO_SPACE, disk, blob);

      assertThat(disk.directory()).isEmptyDirectory();
    }
  }

  @Test
  void lackOfInodesIsReported() throws Exception {
    Path blob = Files.write(temp.resolve("blob"), new byte[1]);
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=4m,nr_inodes=1")) {
      assertThatExceptionOfType(PlacementException.class)
          .isThrownBy(() -> place(disk, blob, PlacementMode.COPY))
          .withMessageContaining("no inodes left");
    }
  }

  @Test
  void readOnlyFileSystemIsReported() throws Exception {
    Path blob = Files.write(temp.resolve("blob"), FilePlacerTest.content(3));
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=4m,ro")) {
      assertFails(Reason.READ_ONLY, disk, blob);
    }
  }

  private static List<PlacedFile> place(ScratchFileSystem disk, Path blob, PlacementMode mode)
      throws PlacementException {
    return new FilePlacer(List.of(disk.directory()), Clock.systemUTC())
        .place(disk.directory().resolve("vm"), List.of(new PlacementItem(blob, "disk", mode)));
  }

  private static void assertFails(Reason reason, ScratchFileSystem disk, Path blob) {
    assertThatExceptionOfType(PlacementException.class)
        .isThrownBy(() -> place(disk, blob, PlacementMode.COPY))
        .satisfies(e -> assertThat(e.reason()).as(e.toString()).isEqualTo(reason))
        .withMessageContaining(disk.directory().resolve("vm").toString());
  }
}
