package dev.assetmanagerd.registry.legacy;

import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Decides by revisions and times which VM an erasure applies to. */
public record LegacyErasureRows(ErasureRows rows) {
  public List<String> former(String vm) {
    return rows.sql()
        .list(
            "SELECT location FROM former_blobs WHERE vm = ? ORDER BY location",
            row -> row.text(1),
            vm);
  }

  /**
   * Whether another VM's erasure lists a blob that is still there. A recovery repeats erasures in
   * any order, so that of a fork can come while its origin still needs the blob.
   */
  public boolean isErasedByAnother(String vm, String location) {
    return othersNaming(vm, location)
        .anyMatch(erasure ->
            erasure.getLocationsList().contains(location)
                || erasure.getSparedLocationsList().contains(location));
  }

  /** Returns the erasures of other VMs that list a blob as erased, spared or kept. */
  public Stream<Erasure> othersNaming(String vm, String location) {
    // Thousands of VMs can share a template's blob, so SQLite searches their records first.
    return rows
        .list(
            "SELECT record FROM former_blobs CROSS JOIN erasures ON name = vm WHERE location = ?1 AND vm <> ?2 AND instr(record, CAST(?1 AS BLOB))",
            location,
            vm)
        .stream();
  }

  /** Whether a recovery record belongs to an erased VM. */
  public boolean covers(RecoveryRecord record) {
    return of(record.getName()).stream().anyMatch(erasure -> covers(erasure, record));
  }

  /**
   * Whether an erasure applies to a recovery record. The registry that erased the VM may have been
   * outdated, so the erasure also covers saves that it did not know, but not other VMs of that
   * name.
   */
  private boolean covers(Erasure erasure, RecoveryRecord record) {
    String name = record.getName();
    String uid = VmRows.uid(name, record.getRecord());
    if (!erasure.getUid().equals(uid)) {
      return covers(erasure, record.getRecord());
    }
    boolean continued =
        record.getSavesList().stream()
                .anyMatch(save -> save.getAsset().getCreatedAt() > erasure.getErasedAt())
            || vms().live(name).filter(vm -> VmRows.uid(name, vm).equals(uid)).isPresent();
    return !continued || covers(erasure, record.getRecord());
  }

  /** A warning if a VM still exists because it had been saved again when its erasure arrived. */
  public Optional<String> survival(String name) {
    return vms()
        .live(name)
        .map(vm -> VmRows.uid(name, vm))
        .filter(uid -> of(name).stream().anyMatch(erasure -> erasure.getUid().equals(uid)))
        .map(uid ->
            "the VM \"%s\" was erased, but has saves that the erasure did not know, so it was kept and may be damaged; to remove it, repeat \"vm delete --erase\""
                .formatted(name));
  }

  /**
   * Whether an erasure applies to this VM. The revision alone cannot decide that, because revisions
   * restart in a new cluster.
   */
  public static boolean covers(Erasure erasure, VmRecord vm) {
    return (erasure.getUid().isEmpty()
            || erasure.getUid().equals(VmRows.uid(erasure.getName(), vm)))
        && vm.getFirstNumber() < erasure.getRevision()
        && vm.getRevision() <= erasure.getRevision()
        && vm.getCreatedAt() <= erasure.getErasedAt();
  }

  /** Whether the VM that last had this name was erased. */
  public boolean isErased(String name, VmRecord vm) {
    // A recovery adds erasures in any order.
    return FormatFeature.LASTING_ERASURE.isIn(rows.formatLevel())
        ? of(name).stream().anyMatch(erasure -> covers(erasure, vm))
        : rows.lastOf(name)
            .filter(last -> vm.getDeleted() && last.getRevision() == vm.getDeletedRevision())
            .isPresent();
  }

  /** Whether an erasure of level 8, which has no uid, applies to this VM. */
  public boolean coversWithoutUid(String name, VmRecord vm) {
    return of(name).stream().anyMatch(erasure -> erasure.getUid().isEmpty() && covers(erasure, vm));
  }

  /** Whether such a VM has this blob as a leftover. */
  boolean hasFormerUser(String location, Predicate<String> wanted) {
    return rows.sql()
        .any(
            "SELECT vm FROM former_blobs WHERE location = ?",
            row -> wanted.test(row.text(1)),
            location);
  }

  private List<Erasure> of(String name) {
    return rows.list("SELECT record FROM erasures WHERE name = ?", name);
  }

  private VmRows vms() {
    return new VmRows(rows.sql(), rows.formatLevel(), rows.clockMillis());
  }
}
