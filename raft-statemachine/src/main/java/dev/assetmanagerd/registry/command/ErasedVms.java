package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.legacy.LegacyErasureRows;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.BlobWriters;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Tables;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Says whether a VM was erased, by the rules of the registry's format level. */
public record ErasedVms(Tables tables) {
  /** A recovery repeats erasures in any order, so the last one of a name need not be the latest. */
  public static final int ERASURES_OF_NAME = 16;

  /** Whether a recovery record belongs to an erased VM. */
  public boolean covers(RecoveryRecord record) {
    return hasUids() ? isErased(record.getName(), record.getRecord()) : older().covers(record);
  }

  boolean isErased(String name, VmRecord vm) {
    return hasUids()
        ? tables.vms().uids().isErased(name, VmRows.uid(name, vm))
            || (!vm.getWritesRecorded() && older().coversWithoutUid(name, vm))
        : older().isErased(name, vm);
  }

  /** A warning if a VM has survived a late erasure, as it could below format level 11. */
  public Optional<String> survival(String name) {
    // A VM that was created at level 11 is spared the search through all erasures of its name.
    return tables.vms().get(name).getWritesRecorded() ? Optional.empty() : older().survival(name);
  }

  /**
   * The blobs that may have data of an erased VM's guest: those that it has written and, if that
   * record is incomplete, all that it has used and whose writer is unknown.
   */
  List<String> guestBlobs(String name, String uid) {
    if (!hasUids()) {
      return List.of();
    }
    BlobWriters writers = tables.writers();
    List<String> blobs = new ArrayList<>(writers.writtenBy(name, uid));
    if (!tables.vms().hasRecordedWrites(name, uid)) {
      tables.erasures().former(name, uid).stream()
          .filter(location -> uid.isEmpty() || writers.of(location).isEmpty())
          .forEach(blobs::add);
    }
    return List.copyOf(blobs);
  }

  /**
   * The blobs that an erasure had to leave, or has not known. {@code GetErasure} reports their
   * holders, and erasing again looks at the same ones.
   */
  public List<String> leftBy(Erasure erasure) {
    List<String> blobs = new ArrayList<>(erasure.getKeptLocationsList());
    ErasureRows.uids(erasure).forEach(uid -> blobs.addAll(guestBlobs(erasure.getName(), uid)));
    return blobs;
  }

  private boolean hasUids() {
    return tables.has(FormatFeature.BLOB_WRITERS);
  }

  private LegacyErasureRows older() {
    return new LegacyErasureRows(tables.erasures());
  }
}
