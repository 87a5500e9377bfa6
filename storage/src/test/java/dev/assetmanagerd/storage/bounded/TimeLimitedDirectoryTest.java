package dev.assetmanagerd.storage.bounded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.NonBlobFiles;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class TimeLimitedDirectoryTest {
  /** Long enough for a real flush on a busy disk. */
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private static final Duration SOON = Duration.ofSeconds(20);

  private final TimeLimitedIoRunner steps =
      new TimeLimitedIoRunner("place X", 4, TIMEOUT, System::nanoTime);

  @TempDir private Path temp;

  @AfterEach
  void stop() {
    steps.close();
  }

  @Test
  void fileIsCompleteUntilDeleted() throws Exception {
    TimeLimitedDirectory directory = new TimeLimitedDirectory(temp, steps);
    byte[] content = content(3_000_001);
    put(directory, file(content), "x.tar.gz");
    assertThat(directory.size("x.tar.gz")).hasValue(content.length);
    try (InputStream in = directory.open("x.tar.gz")) {
      assertThat(in.readAllBytes()).isEqualTo(content);
    }
    assertThat(names(temp)).containsExactlyInAnyOrder("source", "x.tar.gz");
    directory.delete("x.tar.gz");
    directory.delete("x.tar.gz");
    assertThat(directory.size("x.tar.gz")).isEmpty();
    assertThatThrownBy(() -> directory.open("x.tar.gz")).isInstanceOf(NoSuchFileException.class);
  }

  @Test
  void failedSyncOfTheNameLeavesNoFile() throws Exception {
    Path source = file(content(10));
    Consumer<Path> failing =
        synced -> {
          if (synced.equals(temp)) {
            throw new IllegalStateException("the sync fails");
          }
        };
    DurableFiles.WATCHERS.add(failing);
    try {
      assertThatThrownBy(() -> put(new TimeLimitedDirectory(temp, steps), source, "x"))
          .hasMessage("the sync fails");
    } finally {
      DurableFiles.WATCHERS.remove(failing);
    }

    assertThat(names(temp)).containsExactly("source");
  }

  @Test
  void missingDirectoryIsAnError() {
    TimeLimitedDirectory missing = new TimeLimitedDirectory(temp.resolve("missing"), steps);
    assertThatThrownBy(missing::check).isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> put(missing, file(content(1)), "x"))
        .isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> missing.delete("x")).isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> missing.size("../x")).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void openingThatHangsIsReported() throws Exception {
    Path pipe = temp.resolve("pipe"); // opening it blocks until somebody writes
    assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor()).isZero();
    TimeLimitedDirectory directory = new TimeLimitedDirectory(temp, steps);
    assertThatThrownBy(() -> directory.open("pipe"))
        .isInstanceOf(StoreHangsException.class)
        .hasMessageContaining("place X");
    assertThat(steps.hanging()).isOne();
    Files.write(pipe, new byte[1]); // frees the thread
    await().atMost(SOON).until(() -> steps.running() == 0);
  }

  @Tag("root")
  @Test
  void callsEndInTimeOnFrozenFileSystemAndLeaveNothing() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.xfs(temp)) {
      TimeLimitedDirectory directory = new TimeLimitedDirectory(disk.directory(), steps);
      Path file = file(content(1_000_000));
      put(directory, file, "kept");
      disk.freeze();
      try {
        assertThatThrownBy(() -> put(directory, file, "new"))
            .isInstanceOf(StoreHangsException.class);
        assertThatThrownBy(() -> directory.delete("kept")).isInstanceOf(StoreHangsException.class);
      } finally {
        disk.thaw();
      }
      await()
          .atMost(SOON)
          .untilAsserted(
              () -> assertThat(names(disk.directory())).as("left").doesNotContain("new", "kept"));
      await().atMost(SOON).until(() -> steps.running() == 0);
      put(directory, file, "again");
      assertThat(names(disk.directory())).containsExactly("again");
    }
  }

  @Test
  void fileThatCannotBeLookedAtIsNotReportedAsMissing() throws Exception {
    Files.createSymbolicLink(temp.resolve("x.tar.gz"), temp.resolve("x.tar.gz"));

    assertThatThrownBy(() -> new TimeLimitedDirectory(temp, steps).size("x.tar.gz"))
        .isInstanceOf(IOException.class);
  }

  private static void put(NonBlobFiles files, Path file, String name) throws IOException {
    files.put(file, name, Hashing.sha256(file).digest(), Files.size(file));
  }

  private Path file(byte[] content) throws Exception {
    return Files.write(temp.resolve("source"), content);
  }

  private static byte[] content(int size) {
    byte[] bytes = new byte[size];
    new Random(1).nextBytes(bytes);
    return bytes;
  }

  private static Stream<String> names(Path directory) throws Exception {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(path -> path.getFileName().toString()).toList().stream();
    }
  }
}
