package dev.assetmanagerd.set;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.RegisterSetOrBuilder;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import io.grpc.StatusRuntimeException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** The parts of a set's registration that only a snapshot has. */
final class SaveFields {

  /** Bounds the work for a member that very many saves have. */
  private static final int MAX_HOLDERS = 32;

  private SaveFields() {}

  static RegisterSet of(CreateSetRequest request) {
    String vm = request.getVm().getName();
    RegisterSet.Builder command =
        RegisterSet.newBuilder()
            .addAllAncestors(request.hasVm() ? request.getAncestorsList() : List.of())
            .setKeep(request.getVm().getKeep());
    SaveRecord.Builder snapshot =
        command
            .getSnapshotBuilder()
            .setVm(vm)
            .setParent(
                request.getAncestorsList().stream()
                    .findFirst()
                    .map(SaveRequestChecks::idOf)
                    .orElse(""))
            .setTtlMillis(request.getVm().getTtlSeconds() * 1000);
    command
        .setSeenRevision(request.getSeenRevision())
        .setClaim(request.getClaim())
        .setSaveNumber(request.getSaveNumber());
    snapshot
        .setNote(SaveRequestChecks.noteOf(request))
        .setPublication(SaveRequestChecks.markOf(request.getPublication()));
    return command.build();
  }

  /**
   * An agent first asks with the largest sizes that its packs can have, and without their digests
   * and bases. A quota must not credit what may become a base or a layer.
   */
  static RegisterSet withLikelyBases(RegistryView view, RegisterSet command, List<SetFile> files) {
    List<String> estimated =
        files.stream()
            .filter(file ->
                file.getPack().getSizeBytes() > 0
                    && file.getPack().getSparseDigest().equals("0".repeat(64)))
            .map(SetFile::getName)
            .toList();
    RegisterSet.Builder save = command.toBuilder();
    view.saves().newest(command.getSnapshot().getVm()).stream()
        .flatMap(
            head -> Manifests.files(SetService.describe(view, "vm", head).getManifest()).stream())
        .filter(file -> estimated.contains(file.getName()))
        .flatMap(file -> Manifests.ids(file).stream())
        .forEach(id -> save.addMembersBuilder().setAssetId(id));
    return save.build();
  }

  /** The labels of a save are those that its VM has now. */
  static Map<String, String> labels(RegistryAccess registry, CreateSetRequest request) {
    return request.getClaim() == 0
        ? FieldChecks.labels("labels", request.getLabelsMap())
        : registry.readLinearizableAndWait(
            registry.deadlineAfterTransfer(),
            view -> view.saves().vms().get(request.getVm().getName()).getOptions().getLabelsMap());
  }

  /**
   * Says whether a snapshot can become its VM's newest. Where a VM has owners, a conflict is an
   * error.
   */
  static CheckSnapshotResponse verdict(RegistryView view, RegisterSetOrBuilder command) {
    String name = command.getSnapshot().getVm();
    VmRows vms = view.saves().vms();
    if (command.getClaim() != 0
        && !vms.get(name).hasOwner()
        && !vms.get(name).getEndedClaimsList().contains(command.getClaim())) {
      // A recovery may still restore this claim, so the save waits on its host, as in an outage.
      return CheckSnapshotResponse.getDefaultInstance();
    }
    Optional<String> conflict = view.saves().conflict(command);
    if (conflict.isPresent()
        && (command.getClaim() != 0 || vms.live(name).filter(VmRecord::getManaged).isPresent())) {
      StatusRuntimeException error =
          ApiErrors.failedPrecondition(
              "vm: "
                  + conflict.get()
                  + ". To keep this directory as a VM, release it with \"vm release NAME --force\" if it is still the owner, and use \"vm create NEW --directory DIR\"");
      throw command.getClaim() == 0 || command.getClaim() == vms.get(name).getClaim()
          ? (command.getClaim() == 0 ? ErrorReason.NOT_OWNER : ErrorReason.CHANGED_MEANWHILE)
              .addTo(error)
          : ErrorReason.CLAIM_REJECTED.addTo(error);
    }
    // Tests lower the limit, because so many saves take minutes.
    int maxSaves = Integer.getInteger("assetmanagerd.maxSaves", SaveRequestChecks.MAX_SAVES);
    if (!command.getSnapshot().getNote().getCheckpoint().isEmpty()
        && view.saves().kept(name).size() >= maxSaves) {
      throw ErrorReason.TOO_MANY_CHECKPOINTS.addTo(
          ApiErrors.invalid(
              "checkpoint", "the VM keeps " + maxSaves + " saves; remove some checkpoints first"));
    }
    return CheckSnapshotResponse.newBuilder()
        .setConflict(conflict.orElse(""))
        .setRevision(vms.revision(name))
        .setUid(vms.live(name).map(any -> vms.uid(name)).orElse(""))
        .addAllPinnedIds(pinned(view, command))
        .build();
  }

  private static List<String> pinned(RegistryView view, RegisterSetOrBuilder command) {
    Map<String, Boolean> expiring = new HashMap<>();
    Function<String, Boolean> expires =
        set ->
            view.saves()
                .find(set)
                .filter(save ->
                    save.getVm().equals(command.getSnapshot().getVm())
                        && save.getNote().getCheckpoint().isEmpty())
                .isPresent();
    return command.getMembersList().stream()
        .flatMap(member -> view.asset(member.getAssetId()).stream())
        .filter(member ->
            member.getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE
                || !view.sets().holders(member.getId(), MAX_HOLDERS).stream()
                    .allMatch(set -> expiring.computeIfAbsent(set, expires)))
        .map(Asset::getId)
        .toList();
  }
}
