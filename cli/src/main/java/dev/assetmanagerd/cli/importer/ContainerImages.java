package dev.assetmanagerd.cli.importer;

import static java.util.Comparator.comparingLong;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.importer.olddaemon.OldDatabaseException;
import dev.assetmanagerd.importer.v1.ImportResult.Reason;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.importer.v1.OldAsset;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Imports the root file systems that have the label {@code docker_image}.
 *
 * <p>The old daemon's file has changed if a VM has booted from it, and has no metadata. So
 * builderd's original is preferred, which has its metadata beside it. If neither is intact, the
 * older assets of that name are skipped too: metald would run one of them instead of having the
 * image built again.
 */
final class ContainerImages {
  /** The directory in the store to which the operator copies builderd's files. */
  private static final String ORIGINALS = "builderd/";

  private static final String LABEL = "docker_image";
  private static final Set<Reason> NO_INTACT_FILE =
      EnumSet.of(Reason.REASON_BLOB_DIFFERS, Reason.REASON_BLOB_MISSING);

  private final ImportBatches batches;
  private final ImportReport report;
  private final Map<String, List<OldAsset>> byName = new TreeMap<>();

  ContainerImages(ImportBatches batches, ImportReport report) {
    this.batches = batches;
    this.report = report;
  }

  /** Keeps a row for {@link #importAll}. Returns false if it is not a container image. */
  boolean take(OldAsset row) {
    Asset asset = row.getAsset();
    boolean isImage =
        asset.getType() == AssetType.ASSET_TYPE_ROOTFS
            && asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
            && !nameOf(row).isEmpty();
    if (isImage) {
      byName.computeIfAbsent(nameOf(row), _ -> new ArrayList<>()).add(row);
    }
    return isImage;
  }

  void importAll() throws OldDatabaseException {
    List<OldAsset> newest = new ArrayList<>();
    for (List<OldAsset> rows : byName.values()) {
      rows.sort(comparingLong(row -> row.getAsset().getCreatedAt()));
      newest.add(rows.removeLast());
    }
    for (OldAsset lost : importRows(newest)) {
      skipName(lost);
    }
    var _ = importRows(byName.values().stream().flatMap(List::stream).toList());
  }

  /** Returns the rows that have no intact file. */
  private List<OldAsset> importRows(List<OldAsset> rows) throws OldDatabaseException {
    List<OldAsset> withoutOriginal = new ArrayList<>();
    for (OldAsset row : rows) {
      Asset asset = row.getAsset();
      // Only the checksum shows that a file of this name is the original.
      if (asset.getChecksum().isEmpty()
          || asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP) {
        withoutOriginal.add(row);
        continue;
      }
      batches.attempt(
          row.toBuilder().setAsset(asset.toBuilder().setLocation(originalOf(row))).build(),
          result -> {
            if (result.getVerdict() == Verdict.VERDICT_SKIPPED) {
              withoutOriginal.add(row);
            } else {
              batches.report(row, result);
            }
          });
    }
    batches.flush();
    List<OldAsset> lost = new ArrayList<>();
    for (OldAsset row : withoutOriginal) {
      batches.add(
          row,
          result -> {
            if (NO_INTACT_FILE.contains(result.getReason())) {
              lost.add(row);
            }
          });
    }
    batches.flush();
    return lost;
  }

  private void skipName(OldAsset newest) throws OldDatabaseException {
    String name = nameOf(newest);
    report.builtAgain(
        name,
        "is built again for its next VM. To keep it instead, copy builderd's original to %s in the store, and import again"
            .formatted(originalOf(newest)));
    for (OldAsset older : byName.getOrDefault(name, List.of())) {
      report.superseded(
          older.getAsset().getId(),
          "VMs would run this older build of %s, because %s was skipped"
              .formatted(name, newest.getAsset().getId()));
    }
    byName.remove(name);
  }

  private static String nameOf(OldAsset row) {
    return row.getAsset().getLabelsOrDefault(LABEL, "");
  }

  private static String originalOf(OldAsset row) {
    return ORIGINALS + row.getAsset().getName();
  }
}
