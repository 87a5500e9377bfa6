package dev.assetmanagerd.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.scrub.CacheScrub;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import dev.assetmanagerd.storage.scrub.ScrubRateLimiter;
import dev.assetmanagerd.storage.stream.ContentDigests;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CacheScrubTest {
  private static final int SIZE = 300_000;

  private final byte[] first = CacheFixture.content(1, SIZE);
  private final byte[] second = CacheFixture.content(2, SIZE);
  private final ScrubCounters counters = new ScrubCounters();
  private final ScrubRateLimiter rate = ScrubRateLimiter.of(1L << 40);
  private final List<Sha256> asked = new ArrayList<>();

  @SuppressWarnings("NullAway.Init") // set before each test
  private CacheFixture fixture;

  @BeforeEach
  void fill(@TempDir Path directory) throws IOException {
    fixture = new CacheFixture(directory, 3 * SIZE);
    fixture.fill(first);
    fixture.fill(second);
  }

  @AfterEach
  void close() {
    fixture.close();
  }

  @Test
  void undamagedFilesAreCounted() throws IOException {
    scrub(digest -> false).run();

    assertThat(counters.blobs.sum()).isEqualTo(2);
    assertThat(counters.bytes.sum()).isEqualTo(2L * SIZE);
    assertThat(counters.corrupt.sum()).isZero();
    assertThat(counters.rounds.sum()).isEqualTo(1);
    assertThat(asked).isEmpty();
  }

  @Test
  void damagedFileIsFoundAndFetchedAgain() throws IOException {
    rot(first);

    scrub(
            digest -> {
              fixture.fill(first);
              return true;
            })
        .run();

    assertThat(asked).containsExactly(CacheFixture.digest(first));
    assertThat(counters.corrupt.sum()).isEqualTo(1);
    assertThat(counters.repaired.sum()).isEqualTo(1);
    assertThat(fixture.file(first)).hasBinaryContent(first);
    assertThat(fixture.file(second)).hasBinaryContent(second);
  }

  @Test
  void fileThatCannotBeRepairedIsFetchedOnDemand() throws IOException {
    rot(first);

    scrub(
            digest -> {
              throw new IOException("no source");
            })
        .run();

    assertThat(counters.repaired.sum()).isZero();
    assertThat(fixture.file(first)).doesNotExist();
    try (LocalBlob held = fixture.hold(first, TestSource.good(first))) {
      assertThat(held.path()).hasBinaryContent(first);
    }
  }

  @Test
  void scrubbingDoesNotPreventEviction() throws IOException {
    scrub(digest -> false).run();

    byte[] large = CacheFixture.content(3, 2 * SIZE);
    fixture.fill(large);

    assertThat(fixture.file(first)).as("the one least recently used").doesNotExist();
    assertThat(fixture.file(second)).exists();
  }

  @Test
  void closingTheRateStopsScrubbing() {
    rate.close();

    assertThatExceptionOfType(CancellationException.class)
        .isThrownBy(() -> scrub(digest -> false).run());
    assertThat(counters.rounds.sum()).isZero();
  }

  @Test
  void expandedFileThatIsReplacedBeforeItsTurnHasItsSuccessorChecked() throws IOException {
    fixture.cache.digests().forEach(fixture.cache::evict);
    List<Sha256> old = List.of(addExpanded("disk", second), addExpanded("memory", second));

    scrub(
            digest -> {
              if (old.contains(digest)) {
                old.forEach(fixture.cache::evict);
                var _ = addExpanded("successor", second);
              }
              return false;
            })
        .run();

    assertThat(asked).contains(Sha256.madeUp("successor"));
  }

  @Test
  void pageCacheHidesNoDamageThatAReflinkWouldGet(@TempDir Path directory) throws Exception {
    fixture.close();
    try (ScratchFileSystem xfs = ScratchFileSystem.xfs(directory);
        CacheFixture onXfs = new CacheFixture(xfs.directory().resolve("cache"), 3 * SIZE);
        RandomAccessFile drive = new RandomAccessFile(directory.resolve("image").toFile(), "rw")) {
      fixture = onXfs;
      Sha256 name = addExpanded("memory", first);
      byte[] block = new byte[4096];
      do {
        drive.readFully(block);
      } while (!Arrays.equals(block, 0, block.length, first, 0, block.length));
      drive.seek(drive.getFilePointer() - block.length);
      drive.write(~first[0]);

      scrub(digest -> false).run();

      assertThat(asked).containsExactly(name);
    }
  }

  /** Adds a file that is intact only if it has the bytes of {@link #first}. */
  private Sha256 addExpanded(String description, byte[] content) throws IOException {
    SparseCrc expected = new SparseCrc();
    expected.write(ByteBuffer.wrap(first));
    int crc = expected.finish();
    Sha256 name = Sha256.madeUp(description);
    try (CacheReservations space = fixture.cache.reservations()) {
      Path file = Files.write(space.newFile(), content);
      space.adopt(file, name, ContentDigests.ofCrc(crc), crc, /* secret= */ true).close();
    }
    return name;
  }

  private CacheScrub scrub(CacheScrub.Refetch refetch) {
    return new CacheScrub(
        fixture.cache,
        digest -> {
          asked.add(digest);
          return refetch.fetch(digest);
        },
        rate,
        counters,
        Clock.systemUTC(),
        Duration.ofDays(7));
  }

  /** Damages a file like a failing disk: its time does not change. */
  private void rot(byte[] content) throws IOException {
    Path file = fixture.file(content);
    FileTime time = Files.getLastModifiedTime(file);
    byte[] bytes = content.clone();
    bytes[SIZE / 2] ^= 1;
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    Files.write(file, bytes);
    Files.setLastModifiedTime(file, time);
  }
}
