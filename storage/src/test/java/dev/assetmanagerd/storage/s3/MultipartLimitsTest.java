package dev.assetmanagerd.storage.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.storage.blob.BlobTooLargeException;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class MultipartLimitsTest {
  private final MultipartLimits limits = new MultipartLimits(4, 5, 9);

  @Test
  void partsOfEveryObjectAreWithinTheLimits() throws IOException {
    for (long size = 1; size <= 36; size++) {
      for (long wanted = 1; wanted <= 12; wanted++) {
        long part = limits.partBytes(size, wanted);
        assertThat(part).isBetween(5L, 9L);
        assertThat(4 * part).isGreaterThanOrEqualTo(size);
      }
    }
  }

  @Test
  void partsGrowOnlyWhenThereWouldBeTooMany() throws IOException {
    long wanted = 16 << 20;

    assertThat(MultipartLimits.S3.partBytes(10_000 * wanted, wanted)).isEqualTo(wanted);
    assertThat(MultipartLimits.S3.partBytes(10_000 * wanted + 1, wanted)).isEqualTo(wanted + 1);
  }

  @Test
  void objectBeyondTheLargestPartsIsRefused() {
    assertThatThrownBy(() -> limits.partBytes(37, 9)).isInstanceOf(BlobTooLargeException.class);
  }
}
