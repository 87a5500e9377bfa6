package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.cache.CacheFixture.digest;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CacheFilesTest {
  @Test
  void cacheOpensWhileThePreviousProcessStillDeletesFiles(@TempDir Path root) throws Exception {
    for (boolean partial : List.of(true, false)) {
      List<Path> leftovers = new ArrayList<>();
      try (CacheFiles files = CacheFiles.open(root)) {
        for (int i = 0; i < 1000; i++) {
          Sha256 digest = new Sha256("%064x".formatted(i));
          files.makeDirectoryOf(digest);
          leftovers.add(partial ? files.newPartial() : Files.createFile(files.path(digest)));
        }
      }
      var previous = CompletableFuture.runAsync(() -> leftovers.forEach(DurableFiles::discard));

      try (CacheFiles files = CacheFiles.open(root)) {
        assertThat(files.scan()).hasSizeLessThanOrEqualTo(leftovers.size());
        previous.join();
        assertThat(files.scan()).isEmpty();
      }
    }
  }
}
