package dev.assetmanagerd.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.StagingOnly;
import dev.assetmanagerd.storage.blob.UploadSpool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OfferedUploadsTest {
  private static final int SIZE = 600 << 10;

  @TempDir private Path directory;

  @Test
  void uploadTakesOnlyFreeSpaceAndCanBeErased() throws IOException {
    try (BlobCache cache =
        BlobCache.open(
            BlobCacheOptions.of(directory.resolve("cache"), 1 << 20, 1, Duration.ofMinutes(1)),
            digests -> Set.of(),
            new Scheduler())) {
      Sha256 first = offer(cache, 1);
      Sha256 second = offer(cache, 2);
      assertThat(cache.verify(first)).isTrue();
      assertThat(cache.digests()).containsExactly(first);

      assertThat(cache.erase(List.of(first))).isTrue();
      try (Stream<Path> files = Files.walk(directory)) {
        assertThat(files).noneMatch(file -> file.toFile().length() == SIZE);
      }
      assertThat(offer(cache, 2)).isEqualTo(second);
      assertThat(cache.digests()).containsExactly(second);
    }
  }

  private Sha256 offer(BlobCache cache, int seed) throws IOException {
    byte[] bytes = new byte[SIZE];
    new Random(seed).nextBytes(bytes);
    try (UploadSpool spool =
        UploadSpool.open(new StagingOnly(directory), "n1", SIZE, Runnable::run)) {
      spool.write(ByteBuffer.wrap(bytes));
      SpooledFile file = spool.finish();
      cache.offer(file);
      return file.digest();
    }
  }
}
