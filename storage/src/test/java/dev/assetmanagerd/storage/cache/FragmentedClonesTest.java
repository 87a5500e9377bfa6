package dev.assetmanagerd.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.place.DiffRanges;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FragmentedClonesTest {
  private static final long PAGE = 4096;
  private static final int SIZE = 72 << 20;

  @Test
  void cloneIsPartlyRewrittenAboveHalfTheLimitOfExtentsAndRefusedAboveIt(@TempDir Path directory)
      throws Exception {
    try (ScratchFileSystem xfs = ScratchFileSystem.xfs(directory);
        CacheFixture fixture = new CacheFixture(xfs.directory().resolve("cache"), SIZE);
        CacheReservations cache = fixture.cache.reservations()) {
      Path original = Files.write(cache.newFile(), CacheFixture.content(1, SIZE));
      Path patched = cache.newClone(original).orElseThrow();

      writeEveryOtherPage(patched, 0, 7_000);
      assertThat(unsharedBytes(patched, cache.newClone(patched).orElseThrow())).isZero();

      writeEveryOtherPage(patched, 7_000, 10_000);
      Path clone = cache.newClone(patched).orElseThrow();
      assertThat(unsharedBytes(patched, clone)).isBetween(SIZE / 16L, SIZE / 10L);
      assertThat(FileExtents.count(clone)).isLessThan(FileExtents.count(patched) - 1_000);
      assertThat(Files.mismatch(patched, clone)).isEqualTo(-1);

      PageCache.drop(patched); // some kernels write a large cached page back as a whole
      writeEveryOtherPage(patched, 10_000, 18_000);
      assertThat(cache.newClone(patched)).isEmpty();
    }
  }

  /** In a reflink, each page of the range then is an extent. */
  private static void writeEveryOtherPage(Path file, int from, int to) throws IOException {
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      byte[] bytes = CacheFixture.content(2, (int) PAGE);
      for (int page = from; page < to; page += 2) {
        out.seek(page * PAGE);
        out.write(bytes);
      }
      out.getFD().sync();
    }
  }

  private static long unsharedBytes(Path source, Path clone) {
    return DiffRanges.bytes(FileExtents.differences(source, clone).orElseThrow());
  }
}
