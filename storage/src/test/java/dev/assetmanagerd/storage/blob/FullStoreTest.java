package dev.assetmanagerd.storage.blob;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.assetmanagerd.base.DiskReserve;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FullStoreTest {
  private static final int MIB = 1 << 20;

  @TempDir private Path temp;

  @Test
  void copiesAndStreamsLeaveTheReserveOnlyOnADataDisk() throws Exception {
    byte[] bytes = new byte[15 * MIB / 2];
    Arrays.fill(bytes, (byte) 1);
    Path source = Files.write(temp.resolve("source"), bytes);
    try (var disk = ScratchFileSystem.tmpfs(temp, "size=8m")) {
      Path target = disk.directory().resolve("target");
      try (var _ = DiskReserve.protect(disk.directory())) {
        assertThatIOException()
            .isThrownBy(() -> SparseFiles.copy(source, target))
            .withMessageContaining("reserve");
        try (var out = DiskReserve.newOutputStream(target)) {
          assertThatIOException()
              .isThrownBy(() -> Files.copy(source, out))
              .withMessageContaining("reserve");
        }
        assertThat(disk.directory().toFile().getUsableSpace()).isGreaterThan(MIB * 9L / 10);
      }

      Files.delete(target);
      assertThat(SparseFiles.copy(source, target)).isEqualTo(bytes.length);
    }
  }

  @Test
  void uploadLeavesAReserveForOtherFilesOnItsDisk() throws Exception {
    byte[] bytes = new byte[MIB];
    Arrays.fill(bytes, (byte) 1);
    try (var disk = ScratchFileSystem.tmpfs(temp, "size=32m");
        var spool =
            UploadSpool.openPart(
                SharedDirectoryBlobStore.open(disk.directory(), "n1"),
                "n1",
                Long.MAX_VALUE,
                Runnable::run)) {
      IOException failure =
          catchThrowableOfType(
              IOException.class,
              () -> {
                for (int i = 0; i < 30; i++) {
                  spool.write(ByteBuffer.wrap(bytes));
                }
                spool.finishFile();
              });

      assertThat(DiskFailure.of(failure)).isEqualTo(DiskFailure.NO_SPACE);
      assertThat(disk.directory().toFile().getUsableSpace()).isBetween(4L * MIB, 6L * MIB);
    }
  }
}
