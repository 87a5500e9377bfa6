package dev.assetmanagerd.set;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.connect.limits.CallMemory;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.ListSetsRequest;
import dev.assetmanagerd.set.v1.ListSetsResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.settings.LeaseLimits;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.transfer.PackUploads;
import dev.assetmanagerd.transfer.TransferModule;
import dev.assetmanagerd.transfer.UploadChunks;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Clock;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Makes and describes sets.
 *
 * @param threads wait for the store; may refuse a call
 */
public record SetService(
    SetRegistration.Shared node,
    StoreOwnership ownership,
    UploadChunks.Shared chunks,
    Executor threads) {
  public static SetService of(
      RegistryAccess registry,
      TransferModule.Intake intake,
      PackUploads packs,
      AssetSettings assets,
      LeaseLimits leases,
      SignatureCheck signatures,
      StoreOwnership ownership,
      RecoveryRecordWriter recoveryRecords,
      Clock clock) {
    Ulids ids = new Ulids(new SecureRandom());
    var node =
        new SetRegistration.Shared(
            registry,
            intake.uploads(),
            intake.placement(),
            intake.committer(),
            packs,
            intake.chunks().files(),
            assets,
            leases,
            signatures,
            recoveryRecords,
            () -> ids.next(clock.millis()));
    return new SetService(node, ownership, intake.chunks(), intake.threads());
  }

  public AssetFiles files() {
    return node.files();
  }

  /** Makes a VM's head of members that exist. Blocks. */
  public Outcome addHead(CallScope scope, CreateSetRequest set, NewHead head) throws IOException {
    try (SetRegistration draft = SetRegistration.begin(node, scope, set, true).reserve()) {
      return draft.publishAs(head);
    } catch (StatusRuntimeException e) {
      // This caller uploads nothing, so it cannot send the lost bytes again.
      throw ErrorReason.of(e) == ErrorReason.BASE_UNREADABLE
          ? ErrorReason.ASSET_UNUSABLE.addTo(e)
          : e;
    }
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(SetServiceGrpc.getCreateSetMethod(), threads, "manifest", this::createSet);
    rpcs.receiving(SetServiceGrpc.getUploadSetMethod(), this::uploadSet);
    rpcs.receiving(SetServiceGrpc.getUploadSnapshotMethod(), this::uploadSnapshot);
    rpcs.async(SetServiceGrpc.getGetSetMethod(), this::getSet);
    rpcs.refuse(SetServiceGrpc.getListPendingSnapshotsMethod(), SetService::notAnAgent);
    rpcs.refuse(SetServiceGrpc.getDiscardSnapshotMethod(), SetService::notAnAgent);
    rpcs.blocking(SetServiceGrpc.getCheckSnapshotMethod(), this::checkSnapshot);
    rpcs.blocking(SetServiceGrpc.getSignSnapshotMethod(), this::signSnapshot);
    rpcs.blocking(SetServiceGrpc.getListSetsMethod(), this::listSets);
  }

  private CreateSetResponse createSet(CallScope scope, CreateSetRequest request)
      throws IOException {
    try (SetRegistration draft = SetRegistration.begin(node, scope, request, false).reserve()) {
      return draft.publish();
    }
  }

  private StreamObserver<UploadSetRequest> uploadSet(StreamObserver<CreateSetResponse> response) {
    return node.uploads()
        .start(
            response,
            () -> new SetUploadCall(node, new UploadChunks(chunks, CallScope.current()), false));
  }

  private StreamObserver<UploadSetRequest> uploadSnapshot(
      StreamObserver<CreateSetResponse> response) {
    return node.uploads()
        .start(response, () -> new SetUploadCall(node, UploadChunks.ofSave(chunks), true));
  }

  private CompletableFuture<GetSetResponse> getSet(CallScope scope, GetSetRequest request) {
    return node.registry()
        .read(
            scope,
            node.registry().deadline(),
            view -> describe(view, "id", FieldChecks.idChannelOrVm("id", request.getId())));
  }

  public static GetSetResponse describe(RegistryView view, String field, String reference) {
    Asset set = AssetReads.found(view, field, AssetReads.resolved(view, field, reference));
    if (!SetWithManifest.isSet(set) || set.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      throw ErrorReason.ASSET_NOT_FOUND.error(
          field
              + ": asset "
              + ApiErrors.quoted(set.getId())
              + (SetWithManifest.isSet(set) ? " is being deleted" : " is not a set"));
    }
    List<Asset> members = view.sets().members(set, CallMemory::keep);
    SetWithManifest content =
        SetWithManifest.of(
            set,
            view.metadata(set.getId()).orElse(ByteString.EMPTY),
            SetWithManifest.idsOf(members));
    GetSetResponse.Builder response = GetSetResponse.newBuilder();
    view.saves().info(set.getId()).ifPresent(response::setSnapshot);
    return response
        .setAsset(set)
        .addAllMembers(members)
        .setManifest(
            Manifests.map(content.manifest(), file -> Manifests.withIds(file, content.memberIds())))
        .build();
  }

  private CheckSnapshotResponse checkSnapshot(CallScope scope, CreateSetRequest request) {
    if (request.hasVm() && ownership.refusal().isPresent()) {
      return CheckSnapshotResponse
          .getDefaultInstance(); // the pause waits on its host, as in an outage
    }
    Manifest manifest =
        node.registry()
            .readLinearizableAndWait(
                node.registry().deadline(),
                view -> Manifests.map(request.getManifest(), file -> newIfLost(view, file)));
    try (SetRegistration draft =
        SetRegistration.begin(
            node, scope, request.toBuilder().setManifest(manifest).build(), true)) {
      return draft.check();
    }
  }

  private SignSnapshotResponse signSnapshot(CallScope scope, SignSnapshotRequest request)
      throws IOException {
    try (SetRegistration draft = SetRegistration.begin(node, scope, request.getSet(), true)) {
      return draft.sign(request.getChecksumsList(), request.getResuming());
    }
  }

  /** An agent uploads the inherited files that the cluster has lost. */
  private static SetFile newIfLost(RegistryView view, SetFile file) {
    return file.getAssetId().isEmpty() || Manifests.hasMembers(file, view::asset)
        ? file
        : file.toBuilder().clearAssetId().clearPack().setSizeBytes(0).build();
  }

  private ListSetsResponse listSets(CallScope scope, ListSetsRequest request) {
    return node.registry()
        .readAndWait(scope, node.registry().deadline(), view -> SetListing.list(view, request));
  }

  private static RuntimeException notAnAgent() {
    return ApiErrors.failedPrecondition(
        "this is a node; call the agent of the VM's host (port 8093). Without an agent, use \"set upload --snapshot\"");
  }
}
