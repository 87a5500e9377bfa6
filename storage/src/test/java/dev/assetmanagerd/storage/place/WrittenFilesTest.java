package dev.assetmanagerd.storage.place;

import static dev.assetmanagerd.storage.place.PlacementMode.COPY;
import static dev.assetmanagerd.storage.place.PlacementMode.LINK;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.assetmanagerd.storage.file.FileModes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a VM has written is lost only if the request asks for that. */
class WrittenFilesTest {
  @TempDir private Path temp;

  @Test
  void sameVmKeepsItsFile() throws IOException {
    place(item("image", COPY, "vm-1"));
    write();

    place(item("image", COPY, "vm-1"));

    assertThat(disk()).hasContent("guest");
  }

  @ParameterizedTest
  @CsvSource({
    "vm-1, image, COPY, vm-2",
    "vm-1, image, COPY, ''",
    "vm-1, image, LINK, ''",
    "'', image, COPY, ''",
    "'', image, COPY, vm-1",
    "'', other, COPY, ''",
    "'', other, LINK, ''"
  })
  void anyOtherRequestReplacesAFileOnlyIfItIsUnwrittenOrTheRequestSaysSo(
      String first, String content, PlacementMode mode, String second) throws IOException {
    PlacementItem next = item(content, mode, second);
    place(item("image", COPY, first));
    place(next);
    assertThat(disk()).hasContent(content);

    place(item("image", COPY, first));
    write();
    assertThatThrownBy(() -> place(next)).hasMessageContaining("is not overwritten");
    assertThat(disk()).hasContent("guest");

    place(next.repeatable(second, /* replace= */ true));
    assertThat(disk()).hasContent(content);
  }

  @Test
  void unwrittenFileBelongsToTheLastVmThatAskedForIt() throws IOException {
    place(item("image", COPY, "vm-1"));
    place(item("image", COPY, "vm-2"));
    write();

    place(item("image", COPY, "vm-2"));

    assertThatThrownBy(() -> place(item("image", COPY, "vm-1")))
        .hasMessageContaining("is not overwritten");
    assertThat(disk()).hasContent("guest");
  }

  @Test
  void linkToADiskThatWasMovedAwayIsNotReplaced() throws IOException {
    place(item("image", COPY, "vm-1"));
    write();
    Files.createSymbolicLink(disk(), Files.move(disk(), temp.resolve("larger-volume")));

    assertThatThrownBy(() -> place(item("image", COPY, "vm-1")))
        .hasMessageContaining("is not overwritten");
    assertThat(disk()).hasContent("guest");
  }

  @Test
  void directoryAdmitsTheOwnerOfTheLatestDisk() throws IOException {
    assumeThat(Inode.ownUid()).as("giving files away does not apply without root").isZero();
    place(item("image", COPY, ""));

    for (int id : List.of(1000, 1001)) {
      new FilePlacer(List.of(temp.resolve("jails")), Clock.systemUTC())
          .place(
              disk().getParent(),
              List.of(item("image", COPY, "")),
              FileOwnerAndMode.of(Optional.of(new FileOwner(id, id)), 0600),
              () -> true);
      new FilePlacer(List.of(temp.resolve("jails")), Clock.systemUTC())
          .place(
              disk().getParent(),
              List.of(new PlacementItem(temp.resolve("image"), "kernel", LINK)),
              FileOwnerAndMode.of(Optional.of(new FileOwner(900, 900)), 0600),
              () -> true);

      Inode directory = Inode.of(disk().getParent());
      assertThat(directory.gid()).isEqualTo(id);
      assertThat(directory.permissions()).isEqualTo(PosixFilePermissions.fromString("rwxr-x---"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"vm-1", ""})
  void writtenFileStaysProtectedIfItIsMadeReadOnly(String vm) throws IOException {
    place(item("image", COPY, vm));
    write();
    FileModes.setPermissions(disk(), "r--------");

    assertThatThrownBy(() -> place(item("other", COPY, "vm-2")))
        .hasMessageContaining("is not overwritten");
  }

  @Test
  void writeDuringTheRequestIsNoticed() throws IOException {
    place(item("image", COPY, "vm-1"));

    assertThatThrownBy(() -> place(item("other", COPY, "vm-2"), _ -> write()))
        .hasMessageContaining("is not overwritten");

    assertThat(disk()).hasContent("guest");
  }

  @Test
  void diskThatAVmmHasOpenIsNotReplacedBeforeItsFirstWrite() throws IOException {
    place(item("image", COPY, "vm-1"));

    try (FileChannel vmm = FileChannel.open(disk(), StandardOpenOption.WRITE)) {
      place(item("image", COPY, "vm-1"));
      for (String content : List.of("image", "other")) {
        assertThatThrownBy(() -> place(item(content, COPY, "vm-2")))
            .hasMessageContaining("is open for writing");
      }
      vmm.write(UTF_8.encode("guest"));
    }

    assertThat(disk()).hasContent("guest");
  }

  @Test
  void readerOfAnUnwrittenDiskKeepsNoVmFromStarting() throws IOException {
    place(item("image", COPY, "vm-1"));

    try (var _ = FileChannel.open(disk())) {
      place(item("other", COPY, "vm-2"));
    }

    assertThat(disk()).hasContent("other");
  }

  private Path disk() {
    return temp.resolve("jails/vm/disk");
  }

  private void write() {
    try {
      Files.writeString(disk(), "guest", StandardOpenOption.WRITE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private PlacementItem item(String content, PlacementMode mode, String vm) throws IOException {
    Path blob = temp.resolve(content);
    if (Files.notExists(blob)) {
      FileModes.seal(Files.writeString(blob, content));
    }
    return new PlacementItem(new PlacementSource.OfFile(blob, content), "disk", mode)
        .repeatable(vm, /* replace= */ false);
  }

  private void place(PlacementItem item) throws IOException {
    place(item, _ -> {});
  }

  private void place(PlacementItem item, Consumer<VmFiles> meanwhile) throws IOException {
    new FilePlacer(List.of(temp.resolve("jails")), Clock.systemUTC())
        .place(
            temp.resolve("jails/vm"),
            List.of(item),
            FileOwnerAndMode.DEFAULT,
            DirectoryUser.UNCHECKED,
            () -> true,
            meanwhile);
  }
}
