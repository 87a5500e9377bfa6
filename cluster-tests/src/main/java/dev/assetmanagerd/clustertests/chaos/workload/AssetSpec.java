package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.api.v1.AssetType;
import java.util.List;

/**
 * An id that clients work on, and the asset that they create under it. The asset has one of two
 * contents, never both at the same time.
 *
 * @param id of the asset
 * @param group number of its group, for lists
 * @param type kernels are read-only when they are prepared; disk images are then written to
 * @param uploaded whether clients upload its bytes each time; otherwise they register it for
 *     existing bytes
 * @param steady whether it is never deleted by force
 * @param contents the usual content first
 */
record AssetSpec(
    String id,
    int group,
    AssetType type,
    boolean uploaded,
    boolean steady,
    List<Content> contents) {
  /** Content of an asset, generated from a seed. */
  record Content(long seed, long size, String sha256) {}

  AssetSpec {
    contents = List.copyOf(contents);
  }

  boolean isKernel() {
    return type == AssetType.ASSET_TYPE_KERNEL;
  }

  /**
   * Whether deletions have {@code now}. An id that gets those gets no others, because a deletion
   * with {@code now} also succeeds for a missing asset that can be undeleted, and the model of an
   * asset does not know those.
   */
  boolean isDeletedForGood() {
    return group % 3 != 0;
  }

  boolean canBe(String sha256) {
    return contents.stream().anyMatch(content -> content.sha256().equals(sha256));
  }
}
