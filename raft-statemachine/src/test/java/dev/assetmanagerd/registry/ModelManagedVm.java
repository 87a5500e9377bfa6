package dev.assetmanagerd.registry;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.HostState.Step;
import java.util.List;
import java.util.TreeMap;

/** One VM with owners. It gets its saves from recovery records. */
final class ModelManagedVm {
  static final String NAME = "managed";
  static final String DONE = "VM changed";
  static final String NEW_OWNER = "VM changed its owner";
  static final String UNKNOWN = Model.no(Rule.RULE_VM_NOT_FOUND, "name");
  static final String REPLACED = Model.no(Rule.RULE_VM_REPLACED, "uid");

  /** Only the fields that the rules read. */
  final VmRecord.Builder state = VmRecord.newBuilder().setRevision(1).setDeleted(true);

  /** 0 until the registry has heard of the name. */
  long sequence;

  private final TreeMap<Integer, ByteString> pieces = new TreeMap<>();
  private final Model model;

  ModelManagedVm(Model model) {
    this.model = model;
  }

  static String uid(VmRecord vm) {
    return VmLocationText.uid(NAME, vm.getFirstNumber(), vm.getCreatedAt());
  }

  String uid() {
    return uid(state.build());
  }

  static String text(long sequence, VmRecord vm, List<String> saves) {
    return sequence == 0
        ? "unknown"
        : List.of(
                sequence,
                vm.getFirstNumber(),
                vm.getCreatedAt(),
                vm.getRevision(),
                vm.getDeleted(),
                vm.getDiverged(),
                vm.getClaim(),
                vm.getOwner().getHost(),
                vm.getOwner().getSince(),
                vm.getOwner().getRun(),
                vm.getEndedClaimsList(),
                saves)
            .toString();
  }

  String text() {
    return text(sequence, state.build(), model.vms.kept(NAME));
  }

  /** Empty without a save. */
  String head() {
    return model.vms.kept(NAME).stream().findFirst().orElse("");
  }

  /** The store needs a new recovery record. */
  void changed() {
    sequence = Math.max(Math.max(1, sequence) + 1, model.clock);
  }

  String sync(HostState host) {
    long claim = host.getClaim();
    if (claim == 0 && host.getStep() != Step.STEP_REPORT) {
      return Model.no(Rule.RULE_INVALID, "state");
    }
    long before = state.getClaim();
    boolean isNew = claim != before && !state.getEndedClaimsList().contains(claim);
    switch (host.getStep()) {
      case STEP_CLAIM, STEP_ADOPT -> {
        if (isNew) {
          claim(host);
        }
      }
      case STEP_RECLAIM -> {
        if (isNew && !state.getDeleted() && host.getUid().equals(uid()) && !hasMovedOn(host)) {
          state.setClaim(claim).setOwner(host.getOwner());
        }
      }
      case STEP_RELEASE -> {
        if (claim != before || List.of("", head()).contains(host.getLastSave())) {
          end(claim);
        }
      }
      default -> {
        if (state.hasOwner() && claim == before) {
          state
              .getOwnerBuilder()
              .setRun(Math.max(state.getOwner().getRun(), host.getOwner().getRun()));
        }
      }
    }
    if (state.getClaim() != before || (sequence == 0 && state.getEndedClaimsCount() > 0)) {
      changed();
    }
    return state.getClaim() == before ? DONE : NEW_OWNER;
  }

  private void claim(HostState host) {
    boolean adopts = host.getStep() == Step.STEP_ADOPT;
    boolean fits =
        head().isEmpty() ? adopts : (!adopts || host.getAncestorsList().contains(head()));
    if (!fits || state.hasOwner() || (state.getDiverged() && !state.getDeleted())) {
      end(host.getClaim());
      return;
    }
    if (state.getDeleted()) {
      VmRecord old = state.build();
      long first = Math.max(nextRevision(), model.clock);
      state
          .clearDeleted()
          .clearDiverged()
          .clearDeletedSaves()
          .setFirstNumber(first)
          .setRevision(first)
          .setWritesRecorded(true)
          .setCreatedAt(model.wall);
      expire(model.vms.of(NAME), ModelVms.REPLACED);
      retire(old);
    }
    state.setClaim(host.getClaim()).setOwner(host.getOwner().toBuilder().setSince(model.wall));
  }

  boolean hasExisted() {
    return hasExisted(state.build());
  }

  private static boolean hasExisted(VmRecord vm) {
    return !vm.getDeleted() || vm.getDeletedRevision() != 0;
  }

  /** Remembers the earlier VM if another one has taken the name. */
  private void retire(VmRecord old) {
    if (!uid(old).equals(uid())) {
      if (hasExisted(old)) {
        model.uids.add(NAME, uid(old)).writesRecorded = old.getWritesRecorded();
      }
      if (!model.uids.isErased(uid())) {
        model.uids.byUid.remove(uid());
      }
    }
  }

  private boolean hasMovedOn(HostState host) {
    long since = host.getOwner().getSince();
    return state.getOwner().getSince() >= since
        || (!List.of("", host.getLastSave()).contains(head())
            && model.assets.existing(head()).getCreatedAt() >= since);
  }

  private void end(long claim) {
    if (claim == state.getClaim()) {
      state.clearClaim().clearOwner();
    }
    List<Long> earlier = List.copyOf(state.getEndedClaimsList());
    if (claim != 0 && !earlier.contains(claim)) {
      state.clearEndedClaims().addEndedClaims(claim).addAllEndedClaims(earlier);
    }
  }

  String force(ForceRelease c) {
    if (state.getDeleted()) {
      return UNKNOWN;
    }
    if (!List.of("", head()).contains(c.getExpectedHead())) {
      return Model.no(Rule.RULE_CHANGED, "expected_head");
    }
    if (state.hasOwner()) {
      if (!OwnershipTokens.permits(
              c.getOwnershipToken(), state.getClaim(), state.getOwner().getRun())
          || !List.of("", state.getOwner().getDirectory()).contains(c.getDirectory())) {
        return Model.no(Rule.RULE_VM_STATE, "name");
      }
      end(state.getClaim());
      changed();
    }
    return DONE;
  }

  /** A command without a uid means whichever VM has the name. */
  boolean isMeantBy(String uid) {
    return uid.isEmpty() || uid.equals(uid());
  }

  String remove(RemoveVm c) {
    return state.getDeleted() || isMeantBy(c.getUid()) ? remove(c.getForce()) : REPLACED;
  }

  String remove(boolean force) {
    if (state.getDeleted()) {
      return UNKNOWN;
    }
    if (state.hasOwner() && !force) {
      return Model.no(Rule.RULE_VM_STATE, "name");
    }
    delete();
    return DONE;
  }

  /** A recovery record may have no revision, which counts as 1. */
  private long nextRevision() {
    return Math.max(1, state.getRevision()) + 1;
  }

  void delete() {
    expire(model.vms.kept(NAME), ModelVms.DELETED);
    end(state.getClaim());
    long revision = nextRevision();
    state.setDeleted(true).setRevision(revision).setDeletedRevision(revision);
    changed();
  }

  /** The saves that were deleted with the VM and still exist, the newest first. */
  List<String> deletedSaves() {
    return model.vms.of(NAME).stream()
        .filter(id -> model.vms.expiry.get(id) == ModelVms.DELETED)
        .toList();
  }

  String undelete() {
    if (!state.getDeleted()) {
      return Model.no(Rule.RULE_VM_EXISTS, "name");
    }
    List<String> saves = deletedSaves();
    if (saves.isEmpty()
        || model.erasures.cover(state.build())
        || state.getDeletedSavesMap().values().stream()
            .anyMatch(purged -> purged > model.vms.records.get(saves.getFirst()).getNumber())) {
      return UNKNOWN;
    }
    expire(saves, Long.MAX_VALUE);
    state.clearDeleted().clearDeletedSaves();
    changed();
    return DONE;
  }

  private void expire(List<String> saves, long at) {
    saves.forEach(id -> model.vms.expiry.put(id, at));
  }

  String merge(MergeVm c) {
    if (!c.getStoreId().isEmpty()) {
      return Model.no(Rule.RULE_STORE_LEFT, "store_id");
    }
    if (c.getExpectedSequence() != sequence) {
      return Model.no(Rule.RULE_CHANGED, "expected_sequence");
    }
    if (c.getSha256().isEmpty()) {
      pieces.put(c.getNumber(), c.getPiece());
      return DONE;
    }
    byte[] bytes =
        ByteString.copyFrom(pieces.headMap(c.getNumber()).values())
            .concat(c.getPiece())
            .toByteArray();
    if (!Hashing.sha256().hashBytes(bytes).toString().equals(c.getSha256())) {
      return Model.no(Rule.RULE_CHANGED, "sha256");
    }
    RecoveryRecord record;
    try {
      record = RecoveryRecord.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      return Model.no(Rule.RULE_INVALID, "piece");
    }
    if (record.getSequence() < sequence) {
      return Model.no(Rule.RULE_INVALID, "piece");
    }
    if (record.getMembersCount() < record.getSavesCount()) {
      return Model.no(Rule.RULE_INVALID, "note");
    }
    if (record.getSavesCount() > 0 && model.erasures.cover(record.getRecord())) {
      return Model.no(Rule.RULE_CHANGED, "name");
    }
    pieces.clear();
    become(record);
    if (c.getChanged()) {
      changed();
    }
    return DONE;
  }

  private void become(RecoveryRecord record) {
    VmRecord old = state.build();
    state.clear().mergeFrom(record.getRecord());
    if (old.hasOwner() && old.getClaim() == state.getClaim()) {
      state.setOwner(old.getOwner());
    }
    if (!old.getDeleted() || !state.getDeleted() || old.getRevision() != state.getRevision()) {
      expire(model.vms.of(NAME), ModelVms.REPLACED);
    }
    record.getMembersList().forEach(this::add);
    record.getSavesList().forEach(this::add);
    model.erasures.formerBlobs.putAll(uid(), record.getFormerLocationsList());
    retire(old);
    sequence = record.getSequence();
  }

  private void add(DeletedRecord part) {
    String id = part.getAsset().getId();
    if (model.assets.byId.putIfAbsent(id, part.getAsset().toBuilder()) == null) {
      model.assets.use(id);
      model.quotas.owners.put(id, part.getOwner());
    }
    if (part.hasSnapshot()) {
      part.getMembersList().forEach(file -> model.sets.members.put(id, file.getAssetId()));
      model.vms.records.put(id, part.getSnapshot().toBuilder().setUid(uid()).build());
      expire(List.of(id), Long.MAX_VALUE);
    }
  }
}
