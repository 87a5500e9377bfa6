package dev.assetmanagerd.storage.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class BackgroundWritebackTest {
  private static final long STEP = EarlyWriteback.STEP_BYTES;

  @Test
  void failedWritebackReachesTheWriter() throws IOException {
    // The kernel refuses writeback for a character device.
    try (BackgroundWriteback writeback = new BackgroundWriteback(Path.of("/dev/null"))) {
      writeback.wrote(0, STEP - 1);
      writeback.finish();

      writeback.wrote(STEP - 1, 1);
      writeback.wrote(STEP, STEP);

      assertThatIOException().isThrownBy(writeback::finish);
    }
  }

  @Test
  void abandonedCopyLeavesItsFileClosed(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("copy")).toRealPath();
    try (BackgroundWriteback writeback = new BackgroundWriteback(file)) {
      writeback.wrote(0, STEP);
      writeback.finish();
      assertThat(isOpen(file)).isTrue();

      for (int step = 1; step < 1000; step++) {
        writeback.wrote(step * STEP, STEP);
      }
    }

    assertThat(isOpen(file)).isFalse();
  }

  private static boolean isOpen(Path file) throws IOException {
    for (File descriptor : new File("/proc/self/fd").listFiles()) {
      if (descriptor.getCanonicalPath().equals(file.toString())) {
        return true;
      }
    }
    return false;
  }
}
