package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.save.capture.DiffUnusableException;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A VM decides how many holes its files have. Here the agent has memory for fewer than 5,000. */
class FragmentedFilesTest extends SaveFixture {
  private static final int RANGES = 5000;

  @BeforeEach
  void fragmentMemory() throws IOException {
    prepare(FIRECRACKER);
    pauseFull();
    fragment("saved");
  }

  private void fragment(String name) throws IOException {
    Files.deleteIfExists(vm.resolve(name));
    try (RandomAccessFile out = new RandomAccessFile(vm.resolve(name).toFile(), "rw")) {
      for (long range = 1; range <= RANGES; range++) {
        out.seek(2 * range * PAGE - 1);
        out.write(1);
      }
    }
    touch(name);
  }

  @Test
  void fileWithTooManyHolesIsSavedOnlyIfTheyAreZeros() throws IOException {
    save(paused());
    assertThatThrownBy(() -> save(diff()))
        .isInstanceOf(DiffUnusableException.class)
        .hasMessageContaining("more holes");
    fragment("disk");

    SaveEntry save = save(paused());

    for (String name : List.of("memory", "disk")) {
      try (LocalBlob stored = journal.saved().hold(save.getContent(), name)) {
        assertThat(Files.mismatch(stored.path(), vm.resolve("disk"))).isEqualTo(-1);
      }
    }
  }

  @Test
  void smallSaveDoesNotWaitForMemoryAndALargeOneReturnsWhatItHasTaken() throws IOException {
    SaveHeapLimiter limiter = new SaveHeapLimiter(1024);
    for (int round = 0; round < 2; round++) {
      try (VmFiles large = placement.open(vm);
          VmFiles small = placement.open(vm)) {
        Runnable release = limiter.acquire(large, List.of()); // an estimate that is too low
        assertThat(large.file("saved").data()).hasSize(RANGES);

        limiter.acquire(small, List.of(file("state").build())).run();
        assertThat(small.file("saved").data()).hasSizeLessThan(RANGES);
        release.run();
      }
    }
  }
}
