package dev.assetmanagerd.storage.place;

import java.nio.file.Path;

/** Result of testing an allowed root with files from the blob directory. */
public sealed interface PlacementProbeResult {
  Path root();

  /**
   * Files can be placed.
   *
   * @param readOnly how read-only files are placed
   * @param writable how writable files are placed
   */
  record Usable(Path root, PlacementMethod readOnly, PlacementMethod writable)
      implements PlacementProbeResult {}

  /** The allowed root does not exist, and will be created on first use. */
  record Missing(Path root) implements PlacementProbeResult {}

  /**
   * No files can be placed there.
   *
   * @param reason kind of the problem
   * @param problem description of the problem
   */
  record Unusable(Path root, PlacementException.Reason reason, String problem)
      implements PlacementProbeResult {}
}
