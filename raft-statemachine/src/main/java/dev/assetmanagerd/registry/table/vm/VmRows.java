package dev.assetmanagerd.registry.table.vm;

import com.google.common.base.Splitter;
import com.google.common.collect.Lists;
import com.google.common.io.Files;
import com.google.common.math.LongMath;
import dev.assetmanagerd.log.v1.ClaimResult;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.log.v1.VmRecordOrBuilder;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.prefetch.v1.PendingVm;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.PendingSave;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Reads and writes VM records, including deleted ones. Empty if the format level predates VMs. */
public record VmRows(Sql sql, int formatLevel, long clockMillis) {
  public static final int DEFAULT_KEEP = 2;

  /** The table of VMs. A VM that predates it has an empty record until the VM next changes. */
  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.VMS,
          "vms",
          "SELECT name, ends_at, pending, record, owner, host, sequence, noted FROM vms ORDER BY name",
          "TIIBTTII",
          """
          CREATE TABLE vms (
            name TEXT NOT NULL PRIMARY KEY,
            ends_at INTEGER NOT NULL,
            pending INTEGER NOT NULL,
            record BLOB NOT NULL,
            owner TEXT NOT NULL DEFAULT '',
            host TEXT NOT NULL DEFAULT '',
            sequence INTEGER NOT NULL DEFAULT 1,
            noted INTEGER NOT NULL DEFAULT 0
          ) STRICT
          """,
          "CREATE INDEX vms_by_end ON vms (ends_at, name)",
          "CREATE INDEX vms_pending ON vms (name) WHERE pending > 0",
          "CREATE INDEX vms_by_owner ON vms (owner, name) WHERE owner <> ''",
          "CREATE INDEX vms_unnoted ON vms (name) WHERE sequence > noted",
          "INSERT INTO vms (name, ends_at, pending, record) SELECT vm, max(expires_at), 0, x'' FROM snapshots WHERE vm <> '' GROUP BY vm");

  public static final TableDefinition LABELS =
      TableDefinition.table(
          FormatFeature.VMS,
          "vm_labels",
          "SELECT name, key, value FROM vm_labels ORDER BY name, key",
          "TTT",
          "CREATE TABLE vm_labels (name TEXT NOT NULL REFERENCES vms (name) ON DELETE CASCADE, key TEXT NOT NULL, value TEXT NOT NULL, PRIMARY KEY (name, key)) STRICT, WITHOUT ROWID",
          "CREATE INDEX vm_labels_by_label ON vm_labels (key, value, name)",
          """
          INSERT INTO vm_labels SELECT name, key, value FROM vms CROSS JOIN asset_labels
            ON asset_id = (SELECT id FROM snapshots WHERE vm = name ORDER BY number DESC, id DESC LIMIT 1)
          """);

  private static final int MAX_ENDED_CLAIMS = 32;

  public SaveRows saves() {
    return new SaveRows(sql, formatLevel, clockMillis);
  }

  public VmUidRows uids() {
    return new VmUidRows(sql, formatLevel, clockMillis);
  }

  public RecoveryRecordRows recoveryRecords() {
    return new RecoveryRecordRows(sql, formatLevel, clockMillis);
  }

  /** Returns a VM's record, even if the VM is deleted. */
  public Optional<VmRecord> find(String name) {
    return stored(name).map(vm -> completed(name, vm));
  }

  private Optional<VmRecord> stored(String name) {
    return !FormatFeature.VMS.isIn(formatLevel)
        ? Optional.empty()
        : sql.first(
            "SELECT record, ends_at FROM vms WHERE name = ?",
            row ->
                ProtobufColumns.decoded(VmRecord.parser(), row.bytes(1)).toBuilder()
                    .setEndsAt(row.integer(2))
                    .build(),
            name);
  }

  private VmRecord completed(String name, VmRecord stored) {
    boolean hasExpired =
        stored.getManaged() && !stored.getDeleted() && stored.getEndsAt() <= clockMillis;
    if (stored.hasOptions() && !hasExpired) {
      return stored;
    }
    VmRecord.Builder vm = stored.toBuilder();
    if (!vm.hasOptions()) {
      fillFromSaves(name, vm);
    }
    if (hasExpired) {
      markDeleted(vm);
    }
    return vm.build();
  }

  private void fillFromSaves(String name, VmRecord.Builder vm) {
    VmOptions.Builder options = vm.getOptionsBuilder().setKeep(saves().kept(name).size());
    sql.each(
        "SELECT key, value FROM vm_labels WHERE name = ?",
        row -> options.putLabels(row.text(1), row.text(2)),
        name);
    for (String id : Lists.reverse(saves().of(name))) {
      SaveRecord snapshot = saves().find(id).orElseThrow();
      options.setTtlSeconds(snapshot.getTtlMillis() / 1000);
      vm.setRevision(snapshot.getNumber());
      if (vm.getCreatedAt() == 0) {
        // The asset may be gone, because a deletion removes it before the save's row.
        AssetRows.find(sql, id).ifPresent(set -> vm.setCreatedAt(set.getCreatedAt()));
      }
    }
  }

  public Optional<VmRecord> live(String name) {
    return find(name).filter(vm -> vm.getEndsAt() > clockMillis);
  }

  /** Returns a VM's record, or an empty record if the name is unknown. */
  public VmRecord get(String name) {
    return find(name).orElse(VmRecord.getDefaultInstance());
  }

  /** Whether a VM has ever had this name. A record that only lists ended claims does not count. */
  public boolean hasExisted(String name) {
    return find(name).filter(vm -> hasExisted(vm)).isPresent();
  }

  public static boolean hasExisted(VmRecord vm) {
    return !vm.getDeleted() || vm.getDeletedRevision() != 0;
  }

  /** Returns a VM's revision. It is at least 1, because callers send 0 for "unknown". */
  public long revision(String name) {
    return Math.max(1, get(name).getRevision());
  }

  /** Explains why a VM is in use, by an owner or a pending save; empty if it is not. */
  public static Optional<String> busy(String name, VmRecord vm) {
    return VmLocationText.busy(name, vm.getOwner(), pending(vm));
  }

  public static List<PendingSave> pending(VmRecordOrBuilder vm) {
    return vm.getPendingList().stream()
        .map(reported -> {
          boolean unclaimed =
              vm.getManaged()
                  ? !vm.hasOwner() || reported.getClaim() != vm.getClaim()
                  : reported.getClaim() != 0;
          return reported.getSave().toBuilder()
              .setLost(reported.getSave().getLost() || unclaimed)
              .build();
        })
        .toList();
  }

  /** Returns the sorted names of the matching VMs, starting after the request's page token. */
  public List<String> names(ListVmsRequest filter, Visibility visibility, int limit) {
    List<Object> arguments = new ArrayList<>();
    boolean mayBeMany =
        filter.getOwner().isEmpty() && !filter.getPending() && visibility.equals(Visibility.ALL);
    StringBuilder query =
        new StringBuilder("SELECT name FROM ")
            .append(
                withLabels("vms", "vm_labels", "name", filter.getLabelsMap(), mayBeMany, arguments))
            .append(" AND name > ? AND +ends_at " + (filter.getDeleted() ? "<=" : ">"))
            .append(" ? AND instr(lower(name), lower(?)) > 0");
    arguments.addAll(List.of(filter.getPageToken(), clockMillis, filter.getSearch()));
    if (mayBeMany && !filter.getDeleted() && FormatFeature.BOUNDED_WORK.isIn(formatLevel)) {
      query.append(" AND ended = 0");
    }
    if (!filter.getOwner().isEmpty()) {
      query.append(" AND owner <> '' AND owner = ?");
      arguments.add(filter.getOwner());
    }
    if (filter.hasOwned()) {
      query.append(filter.getOwned() ? " AND owner <> ''" : " AND owner = ''");
    }
    query.append(" AND ").append(visibility.showsVm(Visibility.appendingTo(arguments)));
    arguments.add(limit);
    return sql.texts(
        query + (filter.getPending() ? " AND pending > 0" : "") + " ORDER BY name LIMIT ?",
        arguments.toArray());
  }

  /**
   * A table, and the beginning of a WHERE clause that selects its rows with all the labels.
   *
   * @param byLabel whether to walk the index of one label, which is in the order of {@code column}
   */
  static String withLabels(
      String table,
      String labelTable,
      String column,
      Map<String, String> labels,
      boolean byLabel,
      List<Object> arguments) {
    StringBuilder text = new StringBuilder(table + " WHERE TRUE");
    boolean walks = byLabel;
    for (Map.Entry<String, String> label : new TreeMap<>(labels).entrySet()) {
      if (walks) {
        text.replace(
            0,
            text.length(),
            "%s CROSS JOIN %s USING (%s) WHERE key = ? AND value = ?"
                .formatted(labelTable, table, column));
      } else {
        text.append(
            " AND (SELECT l.value FROM %s AS l WHERE l.%s = %s.%2$s AND l.key = ?) = ?"
                .formatted(labelTable, column, table));
      }
      walks = false;
      arguments.addAll(List.of(label.getKey(), label.getValue()));
    }
    return text.toString();
  }

  /** Whether any host runs a VM in a directory with this path. Reads all owned VMs. */
  public boolean isOwnedAt(Path directory) {
    return FormatFeature.VMS.isIn(formatLevel)
        && sql
            .texts(
                "SELECT name FROM vms INDEXED BY vms_by_owner WHERE owner <> '' AND instr(record, CAST(? AS BLOB))",
                String.valueOf(directory.getFileName()))
            .stream()
            .anyMatch(name ->
                Files.simplifyPath(get(name).getOwner().getDirectory())
                    .equals(directory.toString()));
  }

  /** The number of VMs that are neither deleted nor expired. */
  public long count() {
    return FormatFeature.VMS.isIn(formatLevel)
        ? sql.integer("SELECT count(*) FROM vms WHERE ends_at > ?", clockMillis)
        : 0;
  }

  /** The number of assets that are saves of VMs. */
  public long countSaves() {
    return FormatFeature.SNAPSHOTS.isIn(formatLevel)
        ? sql.integer(
            "SELECT count(*) FROM snapshots CROSS JOIN assets USING (id) WHERE vm > '' AND status <> {DELETING}")
        : 0;
  }

  /** How many VMs each host owns. */
  public Map<String, Integer> owners() {
    Map<String, Integer> counts = new TreeMap<>();
    if (FormatFeature.VMS.isIn(formatLevel)) {
      sql.each(
          "SELECT owner, count(*) FROM vms INDEXED BY vms_by_owner WHERE owner <> '' GROUP BY owner",
          row -> counts.put(row.text(1), row.small(2)));
    }
    return counts;
  }

  /** Lists the VMs with a pending save that can still become durable, oldest first. */
  public List<PendingVm> pendingOnHosts() {
    if (!FormatFeature.VMS.isIn(formatLevel)) {
      return List.of();
    }
    List<PendingVm> all = new ArrayList<>();
    for (String name : sql.texts("SELECT name FROM vms INDEXED BY vms_pending WHERE pending > 0")) {
      Map<String, Long> oldest = new TreeMap<>();
      pending(get(name)).stream()
          .filter(save -> !save.getLost())
          .forEach(save -> oldest.merge(save.getHost(), save.getAcceptedAt(), Math::min));
      oldest.forEach((host, time) ->
          all.add(PendingVm.newBuilder().setHost(host).setVm(name).setAcceptedAt(time).build()));
    }
    all.sort(Comparator.comparingLong(PendingVm::getAcceptedAt));
    return List.copyOf(all);
  }

  /**
   * Returns the initial record for a new VM, and expires the saves of any earlier VM with this
   * name. The earlier VM's revision numbers, ended claims and former owners carry over.
   */
  public VmRecord.Builder begin(String name, long wallSeconds) {
    VmRecord old = get(name);
    long revision = Math.max(1, old.getRevision());
    sql.update("UPDATE snapshots SET expires_at = 0 WHERE vm = ?", name);

    return VmRecord.newBuilder()
        .setRevision(revision)
        .setFirstNumber(Math.max(revision + 1, clockMillis))
        .setDeletedRevision(old.getDeletedRevision())
        .addAllEndedClaims(old.getEndedClaimsList())
        .addAllFormerOwners(old.getFormerOwnersList())
        .setCreatedAt(wallSeconds)
        .setWritesRecorded(FormatFeature.BLOB_WRITERS.isIn(formatLevel))
        .setEndsAt(Long.MAX_VALUE)
        .setOptions(VmOptions.getDefaultInstance());
  }

  /** Returns an id that distinguishes a VM from earlier and later ones of the same name. */
  public static String uid(String name, VmRecordOrBuilder vm) {
    return VmLocationText.uid(name, vm.getFirstNumber(), vm.getCreatedAt());
  }

  /** The uid of the VM that has, or last had, a name. */
  public String uid(String name) {
    return uid(name, get(name));
  }

  /** Finds a VM that had this name before the present one. */
  public Optional<VmUidRows.Known> earlier(String name, String uid) {
    return uids().find(name, uid).filter(vm -> !uid.equals(uid(name)));
  }

  /** Whether all that the guest of a present or earlier VM has saved has it as its writer. */
  public boolean hasRecordedWrites(String name, String uid) {
    return uid.equals(uid(name))
        ? get(name).getWritesRecorded()
        : uids().find(name, uid).filter(vm -> vm.record().getWritesRecorded()).isPresent();
  }

  /** What this registry remembers of a host's claim. */
  public ClaimHistory history(HostState state) {
    String name = state.getName();
    VmRecord vm = get(name);
    VmVersionVector ancestry = recoveryRecords().ancestry().of(name);
    boolean truncated = vm.getEndedClaimsCount() >= MAX_ENDED_CLAIMS;
    // Old claims drop out of the list of ended claims. A claim that is not current has also ended
    // if the VM descends from a version in which that claim was held.
    boolean forgotten =
        truncated
            && vm.getClaim() != state.getClaim()
            && state.getHeldEpoch() != 0
            && ancestry.includes(
                VmVersionVector.version(state.getHeldEpoch(), state.getHeldSequence()));
    ClaimResult result =
        vm.getResultsList().stream()
            .filter(one -> state.getClaim() == 0 || one.getClaim() == state.getClaim())
            .findFirst()
            .orElse(ClaimResult.getDefaultInstance());
    return ClaimHistory.newBuilder()
        .setSaveNumber(
            vm.getClaim() == state.getClaim() ? vm.getSaveNumber() : result.getSaveNumber())
        .setCutShort(result.getCutShort())
        .setEnded(forgotten || vm.getEndedClaimsList().contains(state.getClaim()))
        .setTruncated(truncated)
        .setEpoch(ancestry.versions().isEmpty() ? 0 : ancestry.latest().getEpoch())
        .setRegistry(recoveryRecords().owner().map(StoreOwner::getMarker).orElse(""))
        .setSequence(
            recoveryRecords().state(name).map(RecoveryRecordRows.State::sequence).orElse(0L))
        .setFirstRevision(vm.getDeletedRevision())
        .setSupportsRuns(FormatFeature.VM_RUNS.isIn(formatLevel))
        .build();
  }

  /** Returns the reason if a forced release does not match the VM's current owner. */
  public static Optional<String> otherOwner(ForceRelease command, VmRecord vm) {
    Owner owner = vm.getOwner();
    boolean meant =
        OwnershipTokens.permits(command.getOwnershipToken(), vm.getClaim(), owner.getRun())
            && (command.getDirectory().isEmpty()
                || components(command.getDirectory()).equals(components(owner.getDirectory())));
    return meant || !vm.hasOwner()
        ? Optional.empty()
        : Optional.of(
            "the run that this release names has ended. The owner of the VM \"%s\" is now %s"
                .formatted(command.getName(), VmLocationText.owner(owner)));
  }

  private static List<String> components(String path) {
    return Splitter.on('/').omitEmptyStrings().splitToList(path);
  }

  /** The hosts that own a VM, or were the last to own one. */
  public List<String> hosts() {
    return sql.texts(
        "SELECT DISTINCT iif(owner = '', host, owner) FROM vms WHERE host <> '' AND ends_at > ?",
        clockMillis);
  }

  /**
   * Records what became of the saves of a VM's owner, if it has one. Call it before that claim
   * ends.
   *
   * @param cutShort whether its host may have accepted a save that is not durable
   */
  public void recordResult(VmRecord.Builder vm, boolean cutShort) {
    if (vm.hasOwner() && FormatFeature.CLAIM_RESULTS.isIn(formatLevel)) {
      var result = ClaimResult.newBuilder().setClaim(vm.getClaim()).setCutShort(cutShort);
      vm.addResults(0, result.setSaveNumber(vm.getSaveNumber()));
      if (vm.getResultsCount() > MAX_ENDED_CLAIMS) {
        vm.removeResults(MAX_ENDED_CLAIMS);
      }
    }
  }

  /** Records that a claim has ended, and clears the VM's owner if it was the current claim. */
  public static void endClaim(VmRecord.Builder vm, long claim) {
    if (claim == vm.getClaim()) {
      vm.clearOwner().clearClaim().clearSaveNumber();
    }
    if (claim != 0 && !vm.getEndedClaimsList().contains(claim)) {
      List<Long> earlier = vm.getEndedClaimsList().stream().limit(MAX_ENDED_CLAIMS - 1).toList();
      vm.clearEndedClaims().addEndedClaims(claim).addAllEndedClaims(earlier);
    }
  }

  /**
   * Deletes a VM. Its saves get the expiry time -1, to distinguish them from replaced saves (0).
   */
  public void delete(String name) {
    VmRecord.Builder vm = get(name).toBuilder();
    sql.update(
        "UPDATE snapshots SET expires_at = -1 WHERE vm = ? AND expires_at > ?", name, clockMillis);
    recordResult(vm, /* cutShort= */ true);
    markDeleted(vm);
    put(name, vm.setEndsAt(clockMillis));
  }

  public static void markDeleted(VmRecord.Builder vm) {
    long revision = Math.max(1, vm.getRevision()) + 1;
    endClaim(vm, vm.getClaim());
    vm.setDeleted(true).setRevision(revision).setDeletedRevision(revision).clearPending();
  }

  /** Returns the record with its deletion undone, so that its hosts' saves are accepted again. */
  public static VmRecord.Builder undeleted(VmRecord vm) {
    return vm.toBuilder()
        .clearDeleted()
        .clearDeletedSaves()
        .setDeletedRevision(vm.getDeleted() ? vm.getFirstNumber() : vm.getDeletedRevision());
  }

  /** Stores a VM and restarts its TTL. A VM does not expire while it has an owner. */
  public void renew(String name, VmRecord.Builder vm) {
    long ttl =
        vm.hasOwner() ? 0 : LongMath.saturatedMultiply(vm.getOptions().getTtlSeconds(), 1000);
    long end = ttl > 0 ? LongMath.saturatedAdd(clockMillis, ttl) : Long.MAX_VALUE;
    saves().keepUntil(name, end);
    put(name, vm.setEndsAt(end));
  }

  /**
   * Stores a VM. An unmanaged VM (a name that only PublishSnapshot has used) exists only as long as
   * it has a retained or pending save.
   */
  public void put(String name, VmRecord.Builder vm) {
    long end = vm.getEndsAt();
    if (!vm.getManaged() && !vm.getDeleted()) {
      end = sql.integer("SELECT coalesce(max(expires_at), 0) FROM snapshots WHERE vm = ?", name);
      if (end <= clockMillis) {
        end = pending(vm).stream().allMatch(PendingSave::getLost) ? clockMillis : Long.MAX_VALUE;
      }
    }
    Map<String, String> labels = vm.getOptionsBuilder().getLabelsMap();
    Optional<VmRecord> row = stored(name);
    VmRecord before = row.map(old -> completed(name, old)).orElse(VmRecord.getDefaultInstance());
    if (FormatFeature.BLOB_WRITERS.isIn(formatLevel)
        && (before.getFirstNumber() != vm.getFirstNumber()
            || before.getCreatedAt() != vm.getCreatedAt())) {
      if (hasExisted(name)) {
        uids().retire(name, before);
      }
      uids().reinstate(uid(name, vm));
    }
    boolean relabelled = !before.getOptions().getLabelsMap().equals(labels);
    VmRecord stored = vm.clone().clearEndsAt().build();
    boolean sameNote =
        row.filter(old ->
                RecoveryRecordRows.essentials(old).equals(RecoveryRecordRows.essentials(stored)))
            .isPresent();
    sql.update(
        "INSERT INTO vms (name, ends_at, pending, record, owner, host) VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO UPDATE SET ends_at = ?2, pending = ?3, record = ?4, owner = ?5, host = ?6",
        name,
        end,
        vm.getPendingCount(),
        ProtobufColumns.encoded(stored),
        vm.getOwner().getHost(),
        vm.getHost());
    if (FormatFeature.BOUNDED_WORK.isIn(formatLevel)) {
      sql.update(
          "UPDATE vms SET ended = ?1 WHERE name = ?2 AND ended <> ?1",
          end <= clockMillis ? 1 : 0,
          name);
    }
    if (!sameNote) {
      recoveryRecords().changed(name);
    }
    if (relabelled) {
      sql.update("DELETE FROM vm_labels WHERE name = ?", name);
      labels.forEach((key, value) ->
          sql.updateOne("INSERT INTO vm_labels VALUES (?, ?, ?)", name, key, value));
    }
  }
}
