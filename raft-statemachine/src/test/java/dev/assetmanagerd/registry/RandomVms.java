package dev.assetmanagerd.registry;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.HostState.Step;
import dev.assetmanagerd.vm.v1.Owner;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Random commands about the {@link ModelManagedVm}. Like hosts and nodes, it builds them from a
 * state that may be outdated by the time they are applied.
 */
final class RandomVms {
  private static final String NAME = ModelManagedVm.NAME;
  private static final int CLAIMS = 24;
  private static final List<Step> STEPS =
      List.of(
          Step.STEP_CLAIM,
          Step.STEP_ADOPT,
          Step.STEP_RECLAIM,
          Step.STEP_RECLAIM,
          Step.STEP_RELEASE,
          Step.STEP_REPORT);

  private final Random random;
  private final Model seen;
  private final ModelManagedVm vm;
  private final List<MergeVm> lastPieces = new ArrayList<>();
  private int names;

  RandomVms(Random random, Model seen) {
    this.random = random;
    this.seen = seen;
    this.vm = seen.managed;
  }

  private boolean oneIn(int times) {
    return random.nextInt(times) == 0;
  }

  private long claim() {
    return vm.state.hasOwner() && oneIn(2) ? vm.state.getClaim() : random.nextInt(CLAIMS);
  }

  private long recently() {
    return Math.max(TestRegistry.START, seen.wall) + 2 - random.nextInt(6);
  }

  private String mostly(String right) {
    return oneIn(5) ? "other" : oneIn(5) ? "" : right;
  }

  private Owner owner(long claim) {
    return Owner.newBuilder()
        .setHost("host-" + claim % 3)
        .setDirectory("/" + claim)
        .setRun(random.nextInt(3))
        .setSince(recently())
        .build();
  }

  private int backend() {
    return oneIn(30) ? 0 : Commands.asset("").getBackendValue();
  }

  Command.Builder sync() {
    long claim = claim();
    HostState.Builder state =
        HostState.newBuilder()
            .setName(NAME)
            .setStep(STEPS.get(random.nextInt(STEPS.size())))
            .setClaim(claim)
            .setOwner(owner(claim))
            .setUid(mostly(vm.uid()))
            .setLastSave(mostly(vm.head()))
            .addAncestors(mostly(vm.head()));
    return Command.newBuilder().setSyncVm(SyncVm.newBuilder().setState(state));
  }

  Command.Builder force() {
    return Command.newBuilder()
        .setForceRelease(
            ForceRelease.newBuilder()
                .setName(NAME)
                .setExpectedHead(mostly(vm.head()))
                .setDirectory(mostly(vm.state.getOwner().getDirectory()))
                .setOwnershipToken(
                    oneIn(2) ? "" : OwnershipTokens.ofRun(claim(), random.nextInt(3))));
  }

  Command.Builder deleteOrUndelete() {
    String uid = oneIn(2) ? "" : oneIn(2) ? anyUid() : mostly(vm.uid());
    return switch (random.nextInt(3)) {
      case 0 ->
          Command.newBuilder()
              .setRemoveVm(RemoveVm.newBuilder().setName(NAME).setUid(uid).setForce(oneIn(2)));
      case 1 ->
          Command.newBuilder()
              .setEraseVm(
                  EraseVm.newBuilder()
                      .setName(NAME)
                      .setUid(uid)
                      .setForce(oneIn(2))
                      .setBackendValue(backend()));
      default -> Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName(NAME));
    };
  }

  /** That of the present VM, or of an earlier one. */
  private String anyUid() {
    List<String> uids = seen.uids.of(NAME);
    return uids.isEmpty() ? vm.uid() : uids.get(random.nextInt(uids.size()));
  }

  Command.Builder recoverErasure() {
    Erasure.Builder erasure =
        Erasure.newBuilder()
            .setName(NAME)
            .setUid(mostly(vm.uid()))
            .setRevision(vm.state.getRevision() - 1 + random.nextInt(4))
            .setErasedAt(recently());
    if (!erasure.getUid().isEmpty() && oneIn(2)) {
      erasure.addUids(anyUid());
    }
    for (String save : seen.vms.of(NAME)) {
      if (!oneIn(3)) {
        erasure
            .addLocations(Commands.asset(save).getLocation())
            .addLocations(Commands.asset(save + ".file").getLocation());
      }
    }
    return Command.newBuilder()
        .setRecoverErasure(
            RecoverErasure.newBuilder().setErasure(erasure).setBackendValue(backend()));
  }

  Command.Builder merge() {
    if (!lastPieces.isEmpty() && !oneIn(4)) {
      return Command.newBuilder().setMergeVm(lastPieces.remove(0));
    }
    ByteString bytes = oneIn(40) ? ByteString.copyFromUtf8("torn") : record().toByteString();
    MergeVm.Builder merge =
        MergeVm.newBuilder()
            .setName(NAME)
            .setStoreId(oneIn(40) ? "former" : "")
            .setExpectedSequence(vm.sequence)
            .setChanged(oneIn(2))
            .setPiece(bytes)
            .setSha256(Hashing.sha256().hashBytes(bytes.toByteArray()).toString());
    if (oneIn(5)) {
      int cut = random.nextInt(bytes.size());
      lastPieces.add(merge.clone().setNumber(1).setPiece(bytes.substring(cut)).build());
      merge.setPiece(bytes.substring(0, cut)).clearSha256();
    }
    return Command.newBuilder().setMergeVm(merge);
  }

  private RecoveryRecord record() {
    RecoveryRecord.Builder record =
        RecoveryRecord.newBuilder()
            .setName(NAME)
            .setSequence(vm.sequence + (oneIn(30) ? -1 : 1 + random.nextInt(2000)))
            .addFormerLocations("blobs/former-" + names++);
    VmRecord.Builder state =
        record
            .getRecordBuilder()
            .setManaged(true)
            .setFirstNumber(vm.state.getFirstNumber())
            .setCreatedAt(oneIn(6) ? recently() : vm.state.getCreatedAt())
            .addAllEndedClaims(vm.state.getEndedClaimsList());
    state.getOptionsBuilder().setKeep(2);
    if (oneIn(8)) {
      long revision = vm.state.getRevision() + random.nextInt(2);
      state.setDeleted(true).setRevision(revision).setDeletedRevision(revision);
      return record.build();
    }
    state.setRevision(vm.state.getRevision() + 1).setDiverged(oneIn(5));
    long claim = claim();
    if (claim != 0 && oneIn(2)) {
      state.setClaim(claim).setOwner(owner(claim));
    }
    addSave(record, "save-" + names++, state.getRevision());
    for (String id : seen.vms.kept(NAME)) {
      if (oneIn(2)) {
        addSave(record, id, seen.vms.records.get(id).getNumber());
      }
    }
    return (oneIn(30) ? record.clearMembers() : record).build();
  }

  private void addSave(RecoveryRecord.Builder record, String id, long number) {
    Asset file = asset(id + ".file", AssetType.ASSET_TYPE_SNAPSHOT_FILE);
    record.addMembersBuilder().setAsset(file);
    record
        .addSavesBuilder()
        .setAsset(asset(id, AssetType.ASSET_TYPE_SET))
        .addMembers(ModelSets.member(file))
        .getSnapshotBuilder()
        .setVm(NAME)
        .setNumber(number);
  }

  private Asset asset(String id, AssetType type) {
    return Commands.asset(id).toBuilder()
        .setType(type)
        .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
        .setCreatedAt(recently())
        .build();
  }
}
