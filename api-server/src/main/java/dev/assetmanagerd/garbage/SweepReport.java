package dev.assetmanagerd.garbage;

import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse.OrphanBlob;
import java.util.Map;

/** The result of a sweep: complete counts, and the first entries of each kind. For one thread. */
final class SweepReport {
  private static final int MAX_LISTED = 1000;

  /** After a recovery, users search this list for their images. It takes under 2 MiB. */
  private static final int MAX_LISTED_ORPHANS = 20_000;

  private final SweepOrphansResponse.Builder response = SweepOrphansResponse.newBuilder();

  /** Adds the largest first, so that the small files of old saves do not crowd images out. */
  void orphans(Map<String, Long> sizes) {
    sizes.entrySet().stream()
        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
        .forEachOrdered(blob -> orphan(blob.getKey(), blob.getValue()));
  }

  void orphan(String location, long sizeBytes) {
    response
        .setOrphanBlobCount(response.getOrphanBlobCount() + 1)
        .setOrphanBytes(response.getOrphanBytes() + sizeBytes);
    if (response.getOrphanBlobsCount() < MAX_LISTED_ORPHANS) {
      response.addOrphanBlobs(
          OrphanBlob.newBuilder().setLocation(location).setSizeBytes(sizeBytes));
    }
  }

  void withoutBlob(String assetId) {
    response.setAssetWithoutBlobCount(response.getAssetWithoutBlobCount() + 1);
    if (response.getAssetsWithoutBlobCount() < MAX_LISTED) {
      response.addAssetsWithoutBlob(assetId);
    }
  }

  void foundAgain(String assetId) {
    if (response.getAssetsFoundAgainCount() < MAX_LISTED) {
      response.addAssetsFoundAgain(assetId);
    }
  }

  void warn(String text) {
    response.addWarnings(text);
  }

  void liftedHold() {
    response.setHoldLifted(true);
  }

  void uploads(int count) {
    response.setEndedUploadCount(count);
  }

  SweepOrphansResponse response() {
    return response.build();
  }
}
