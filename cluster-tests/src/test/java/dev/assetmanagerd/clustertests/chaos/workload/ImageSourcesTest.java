package dev.assetmanagerd.clustertests.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ImageSourcesTest {
  private static final String VERSION = "unix:ino,size,mode,lastModifiedTime";

  @TempDir Path store;

  @Test
  void damageLeavesInodeSizeModeAndModificationTime() throws IOException {
    Path blob = Files.write(store.resolve("blob"), new byte[] {1, 2, 3});
    Files.setLastModifiedTime(blob, FileTime.fromMillis(1_234_567));
    Files.setPosixFilePermissions(blob, PosixFilePermissions.fromString("r--r--r--"));
    Map<String, Object> before = Files.readAttributes(blob, VERSION);

    ImageSources.inPlace(store, new ReentrantLock()).overwrite("blob", new byte[] {1, 9, 3}, 1);

    assertThat(blob).hasBinaryContent(new byte[] {1, 9, 3});
    assertThat(Files.readAttributes(blob, VERSION)).isEqualTo(before);
  }

  @Test
  void restoreDoesNotBringBackAPurgedBlob() throws IOException {
    ImageSources.inPlace(store, new ReentrantLock()).overwrite("blob", new byte[] {1}, 0);

    assertThat(store).isEmptyDirectory();
  }
}
