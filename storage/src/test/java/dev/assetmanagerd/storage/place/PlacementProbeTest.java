package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.place.PlacementException.Reason;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PlacementProbeTest {
  @TempDir private Path temp;

  @SuppressWarnings("NullAway.Init") // set before each test
  private Path blobs;

  @BeforeEach
  void makeBlobDirectory() throws IOException {
    blobs = Files.createDirectory(temp.resolve("blobs"));
  }

  @Test
  void rootOnTheSameFileSystemGetsLinks() throws IOException {
    Path root = Files.createDirectory(temp.resolve("jails"));

    List<PlacementProbeResult> reports =
        new FilePlacer(List.of(root), Clock.systemUTC(), Reflink.UNSUPPORTED, Optional.empty())
            .probe(blobs, FileOwnerAndMode.DEFAULT);

    assertThat(reports)
        .containsExactly(
            new PlacementProbeResult.Usable(root, PlacementMethod.LINKED, PlacementMethod.COPIED));
    assertThat(root).isEmptyDirectory();
    assertThat(blobs).isEmptyDirectory();
  }

  @Test
  @Tag("root")
  void rootOnAnotherFileSystemGetsCopies() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.xfs(temp)) {
      Path inside = Files.createDirectory(disk.directory().resolve("jails"));
      FilePlacer placement = new FilePlacer(List.of(inside), Clock.systemUTC());

      assertThat(placement.probe(blobs, FileOwnerAndMode.DEFAULT))
          .containsExactly(
              new PlacementProbeResult.Usable(
                  inside, PlacementMethod.COPIED, PlacementMethod.COPIED));
      assertThat(placement.probe(disk.directory(), FileOwnerAndMode.DEFAULT))
          .containsExactly(
              new PlacementProbeResult.Usable(
                  inside, PlacementMethod.LINKED, PlacementMethod.REFLINKED));
      assertThat(inside).isEmptyDirectory();
    }
  }

  @Test
  @Tag("root")
  void readOnlyRootIsUnusable() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=1m,ro")) {
      assertUnusable(disk.directory(), Reason.IO, FileOwnerAndMode.DEFAULT);
    }
  }

  @Test
  void missingRootIsNotCreated() {
    Path root = temp.resolve("jails");

    assertThat(probe(root, FileOwnerAndMode.DEFAULT))
        .isEqualTo(new PlacementProbeResult.Missing(root));
    assertThat(root).doesNotExist();
  }

  @Test
  void rootMustBeADirectory() throws IOException {
    assertUnusable(
        Files.createFile(temp.resolve("file")), Reason.IN_THE_WAY, FileOwnerAndMode.DEFAULT);
    assertUnusable(
        Files.createSymbolicLink(temp.resolve("link"), temp.resolve("nothing")),
        Reason.IN_THE_WAY,
        FileOwnerAndMode.DEFAULT);
  }

  @Test
  void refusedOwnerIsReported() throws IOException {
    assumeFalse(Inode.ownUid() == 0, "does not apply to root, who may give files away");
    assertUnusable(
        Files.createDirectory(temp.resolve("jails")),
        Reason.OWNER_REFUSED,
        new FileOwnerAndMode(
            Optional.of(new FileOwner(61234, 61234)),
            PosixFilePermissions.fromString("rw-r--r--")));
  }

  private void assertUnusable(Path root, Reason reason, FileOwnerAndMode access) {
    assertThat(probe(root, access))
        .isInstanceOfSatisfying(
            PlacementProbeResult.Unusable.class,
            report -> assertThat(report.reason()).as("%s", report).isEqualTo(reason));
  }

  private PlacementProbeResult probe(Path root, FileOwnerAndMode access) {
    return new FilePlacer(List.of(root), Clock.systemUTC()).probe(blobs, access).getFirst();
  }
}
