package dev.assetmanagerd.clustertests.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.client.Sha256Sum;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The process of the test stands for a node. */
final class HostFilesTest {
  private static final String OWNED = "a".repeat(64);
  private static final String PURGED = "b".repeat(64);
  private static final String JUST_PURGED = "c".repeat(64);

  @TempDir Path run;
  private HostFiles files;

  @BeforeEach
  void createDirectories() throws IOException {
    write("cache/index");
    files =
        new HostFiles(
            run, Files.createDirectory(run.resolve("jails")), Set.of(OWNED), Set.of(JUST_PURGED));
  }

  @Test
  void cacheMayKeepOnlyFilesOfAssetsAndItsIndex() throws IOException {
    write("cache/aa/" + OWNED);
    write("cache/cc/" + JUST_PURGED);
    write("cache/index");
    assertThat(unowned()).isEmpty();

    write("cache/bb/" + PURGED);
    write("cache/partial/1");
    assertThat(unowned())
        .satisfiesExactly(
            first -> assertThat(first).contains("no asset needs", PURGED),
            second -> assertThat(second).contains("unfinished", "partial/1"));
  }

  @Test
  void readyCopiesCountForTheProcessThatHasTheirLock() throws IOException {
    write("jails/.assetmanagerd-copies-0/" + PURGED + ".1f"); // of a node that has left
    write("jails/.assetmanagerd-copies-1/" + OWNED + ".2f");
    InputStream lock = Files.newInputStream(write("jails/.assetmanagerd-copies-1/lock"));
    try (lock) {
      assertThat(unowned()).isEmpty();

      write("jails/.assetmanagerd-copies-1/" + OWNED + ".3f.part");
      write("jails/.assetmanagerd-copies-1/" + JUST_PURGED + ".4f");
      assertThat(unowned())
          .satisfiesExactly(
              first -> assertThat(first).contains("unfinished ready copy"),
              second -> assertThat(second).contains("ready copy that no asset needs", JUST_PURGED));
    }
  }

  @Test
  void deletedFileHoldsSpaceUntilItIsClosed() throws IOException {
    Path blob = write("blob");
    InputStream open = Files.newInputStream(blob);
    try (open) {
      Files.delete(blob);
      assertThat(unowned()).singleElement().asString().contains("deleted file open", "blob");
    }
    assertThat(unowned()).isEmpty();
  }

  @Test
  void stagingFileIsExcusedOnlyIfAProcessHasEndedSince() throws IOException {
    Path staged = write("jails/vm/.assetmanagerd-1f.tmp/2f");
    Instant made = Files.getLastModifiedTime(staged.getParent()).toInstant();

    assertThat(files.staged(Instant.EPOCH)).singleElement().asString().contains(staged.toString());
    assertThat(files.staged(made.plusSeconds(1))).isEmpty();
  }

  @Test
  void onlyFilesThatAVmCanGetCountAsPlaced() throws IOException {
    Path kernel = write("jails/vm/vmlinux");
    write("jails/vm/.assetmanagerd-1f.tmp/2f");
    write("jails/.assetmanagerd-copies-0/" + OWNED + ".1f");

    assertThat(HostFiles.placed(run.resolve("jails")))
        .isEqualTo(Map.of(kernel, Sha256Sum.of(kernel)));
  }

  private List<String> unowned() throws IOException {
    return files.unowned(ProcessHandle.current().pid(), run.resolve("cache"));
  }

  private Path write(String name) throws IOException {
    Path file = run.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, name);
  }
}
