package dev.assetmanagerd.set;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.call.registry.SaveReadRights;
import dev.assetmanagerd.call.registry.VmReadAudit;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PromiseLease;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.ReserveQuota;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.StoredPacks;
import dev.assetmanagerd.settings.LeaseLimits;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.transfer.BlobContent;
import dev.assetmanagerd.transfer.BlobPlacement;
import dev.assetmanagerd.transfer.PackUploads;
import dev.assetmanagerd.transfer.QuotaReservation;
import dev.assetmanagerd.transfer.UploadCommitter;
import dev.assetmanagerd.transfer.Uploads;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * A set on its way into the registry. One command registers it with all its new files, so a failure
 * leaves no asset. For one thread at a time.
 */
final class SetRegistration implements AutoCloseable {
  /** What all drafts of a node share. */
  record Shared(
      RegistryAccess registry,
      Uploads uploads,
      BlobPlacement placement,
      UploadCommitter committer,
      PackUploads packs,
      AssetFiles files,
      AssetSettings settings,
      LeaseLimits leases,
      SignatureCheck signatures,
      RecoveryRecordWriter recoveryRecords,
      Supplier<String> ids) {}

  private final Shared node;
  private final CallScope scope;
  private final CreateSetRequest request;
  private final ResolvedSetRequest plan;
  private final List<ResolvedSetRequest.NewBlob> expected;
  private QuotaReservation quota = QuotaReservation.UNLIMITED;

  private final Map<Asset, BlobContent> uploaded = new LinkedHashMap<>();

  /** The reservations of the packs that a host has put into the bucket, and of the manifest. */
  private List<String> reservationIds = List.of();

  private SetRegistration(CallScope scope, ResolvedSetRequest plan) {
    this.node = plan.node();
    this.scope = scope;
    this.request = plan.request();
    this.plan = plan;
    this.expected = plan.newBlobs();
  }

  /** Validates a request. If a snapshot comes with a lease, this announces the lease in the log. */
  static SetRegistration begin(
      Shared node, CallScope scope, CreateSetRequest request, boolean snapshot) {
    ResolvedSetRequest plan = ResolvedSetRequest.of(node, request, snapshot);
    if (!snapshot) { // a scheduler may fork a VM, which gives it no bytes
      SaveReadRights rights = SaveReadRights.ofCaller(node.registry());
      plan.members().keySet().forEach(member -> rights.require("manifest", member));
    }
    RegisterSet command = plan.command();
    if (command.hasSnapshot() && command.hasLease()) {
      PromiseLease.Builder promise =
          PromiseLease.newBuilder()
              .setLeaseId(command.getLease().getLeaseId())
              .setAcquiredBy(command.getLease().getAcquiredBy());
      var _ =
          node.registry()
              .proposeAndWait(
                  scope,
                  Command.newBuilder().setPromiseLease(promise),
                  node.registry().deadlineAfterTransfer());
    }
    return new SetRegistration(scope, plan);
  }

  CheckSnapshotResponse check() {
    return plan.check(scope);
  }

  /**
   * Reserves quota for the new bytes. An earlier attempt at a node that has died may hold it
   * already.
   */
  @CanIgnoreReturnValue
  SetRegistration reserve() throws IOException {
    // The registry learns of a lost blob only with the next sweep, and the host is about to drop
    // its copy.
    if (plan.snapshot()
        && node.registry()
            .<Boolean>readLocal(view -> view.asset(plan.wanted().getId()).isEmpty())) {
      Asset member = node.packs().findLost(plan.members().keySet()).orElse(null);
      if (member != null) {
        node.files().suspect(member);
        throw ErrorReason.BASE_UNREADABLE.addTo(
            ApiErrors.failedPrecondition(
                "manifest: the store has lost the bytes of the set's member \""
                    + member.getId()
                    + '"'),
            member.getId());
      }
    }
    String id =
        request.getPublication().isEmpty()
            ? node.ids().get()
            : Manifests.checksum(
                ByteString.copyFromUtf8(scope.callerName() + " " + request.getPublication()));
    ReserveQuota.Builder draft = ReserveQuota.newBuilder().setReservationId(id);
    if (request.hasVm()) {
      draft.setSave(plan.command().toBuilder().clearAncestors());
    }
    quota =
        node.uploads()
            .openReservation(
                scope,
                plan.wanted().toBuilder().setSizeBytes(plan.newBytes()).build(),
                draft.build());
    return this;
  }

  /** The blob whose bytes come next. */
  Optional<ResolvedSetRequest.NewBlob> nextBlob() {
    return expected.stream().skip(uploaded.size()).findFirst();
  }

  /**
   * Adds the bytes of the next file. The file gets the set's labels, so that their quotas count it.
   *
   * @param baseChecksum tells hosts where they may find most of its blocks; may be empty
   */
  void add(SpooledFile bytes, String baseChecksum) throws IOException {
    BlobContent content = node.placement().contentOf(bytes, plan.snapshot());
    if (!plan.snapshot()) { // a guest may write anything to its disks
      SetFile file = nextBlob().orElseThrow().file();
      Optional<String> problem =
          content.inspect().problemInSet(file.getName(), content.sizeBytes());
      if (problem.isPresent()) {
        throw ApiErrors.failedPrecondition(SetMembers.field(file) + ": " + problem.get());
      }
    }
    add(content, baseChecksum);
  }

  private void add(BlobContent bytes, String baseChecksum) {
    Asset file =
        withBytes(bytes.sizeBytes(), bytes.digest().hex())
            .setId(node.ids().get())
            .setName(nextBlob().orElseThrow().file().getName())
            .setType(
                plan.snapshot()
                    ? AssetType.ASSET_TYPE_SNAPSHOT_FILE
                    : AssetType.ASSET_TYPE_SET_FILE)
            .setSourceImage(baseChecksum)
            .build();

    uploaded.put(file, bytes);
  }

  /** Takes all new files as packs that are in the bucket. */
  void addStored(StoredPacks stored) {
    if (!hasOnlyPacks() || !uploaded.isEmpty() || stored.getChecksumsCount() != expected.size()) {
      throw ApiErrors.invalid(
          "checksums", "need a snapshot whose new files are all packs, and one entry for each");
    }
    for (String checksum : stored.getChecksumsList()) {
      if (!Sha256.isDigest(checksum)) {
        throw ApiErrors.invalid("checksums", checksum, "needs 64 hexadecimal digits in lower case");
      }
      add(node.packs().inBucket(new Sha256(checksum), nextBlob().orElseThrow().sizeBytes()), "");
    }
    reservationIds = stored.getReservationIdsList();
  }

  private boolean hasOnlyPacks() {
    return plan.snapshot() && plan.newFiles().stream().allMatch(SetFile::hasPack);
  }

  /** Makes the checks of {@link #check}, so that no bytes are stored in vain. */
  SignSnapshotResponse sign(List<String> checksums, boolean resuming) throws IOException {
    if (!hasOnlyPacks()) {
      return SignSnapshotResponse.getDefaultInstance();
    }
    var _ = check();
    addStored(StoredPacks.newBuilder().addAllChecksums(checksums).build());
    ByteString json = Manifests.write(complete());
    SignSnapshotResponse signed =
        node.packs()
            .sign(
                scope,
                request.getVm().getName(),
                List.copyOf(uploaded.keySet()),
                withBytes(json.size(), Manifests.checksum(json)).build(),
                resuming);
    refuseIfErased();
    return signed;
  }

  private Asset.Builder withBytes(long sizeBytes, String checksum) {
    return plan.wanted().toBuilder().setSizeBytes(sizeBytes).setChecksum(checksum);
  }

  /** Returns the manifest with the checksums of all new files. */
  private Manifest complete() {
    Optional<SetFile> missing = nextBlob().map(ResolvedSetRequest.NewBlob::file);
    if (missing.isPresent()) {
      throw ApiErrors.invalid(
          SetMembers.field(missing.get()), "has neither an asset_id nor all its bytes");
    }
    Iterator<Asset> files = uploaded.keySet().iterator();
    return plan.stored(uploaded.keySet(), file -> SetMembers.uploaded(file, files));
  }

  CreateSetResponse publish() throws IOException {
    Manifest manifest = complete();
    scope.asksFor(
        request,
        StringValue.of(
            uploaded.keySet().stream().map(Asset::getChecksum).collect(Collectors.joining())));
    Deadline deadline = node.registry().deadlineAfterTransfer();
    Optional<Outcome> before = node.registry().replayed(scope, deadline);
    if (before.isEmpty()) {
      VmReadAudit.recordUse(
          node.registry(), scope, request.getVm().getName(), plan.members().keySet());
    }
    Asset set =
        (before.isPresent() ? before.get() : register(plan.command(), manifest, deadline))
            .getAssetRegistered()
            .getAsset();
    node.recoveryRecords().await(request.getVm().getName());
    return CreateSetResponse.newBuilder().setAsset(set).build();
  }

  /** Registers a set without new files. The caller has looked for its idempotency key. */
  Outcome publishAs(NewHead head) throws IOException {
    return register(
        plan.command().toBuilder().setHead(head).build(),
        plan.stored(uploaded.keySet(), file -> file),
        node.registry().deadlineAfterTransfer());
  }

  private Outcome register(RegisterSet planned, Manifest manifest, Deadline deadline)
      throws IOException {
    ByteString json = Manifests.write(manifest);

    try (UploadSpool spool = node.uploads().openSpool()) {
      spool.write(json.asReadOnlyByteBuffer());
      SpooledFile bytes = spool.finish();
      Asset set = withBytes(bytes.sizeBytes(), bytes.digest().hex()).build();
      List<ByteString> signatures = request.getSignaturesList();
      plan.requireSigned(set, manifest, uploaded.keySet());
      node.committer().checkId(set, deadline);
      List<UploadCommitter.Blob> blobs = new ArrayList<>();
      uploaded.forEach(
          (file, content) -> blobs.add(new UploadCommitter.Blob(file, List.of(), content)));
      blobs.add(new UploadCommitter.Blob(set, signatures, node.placement().contentOf(bytes)));
      Optional<UploadCommitter.Packs> packs =
          hasOnlyPacks()
              ? Optional.of(new UploadCommitter.Packs(request.getVm().getName(), reservationIds))
              : Optional.empty();
      return node.committer()
          .commit(
              scope,
              deadline,
              quota,
              new UploadCommitter.Blobs(blobs, packs, this::refuseIfErased),
              stored -> makeCommand(planned, manifest, json, stored));
    }
  }

  /**
   * Returns the command that registers the set, unless the caller has given up.
   *
   * @param stored the registrations of the new files, and last that of the manifest
   */
  private Command.Builder makeCommand(
      RegisterSet planned, Manifest manifest, ByteString json, List<RegisterAsset.Builder> stored) {
    RegisterSet.Builder command = planned.toBuilder();
    stored.subList(0, uploaded.size()).forEach(command::addFiles);
    if (Manifests.files(manifest).stream().anyMatch(Manifests::isLayered)) {
      command
          .setFilesShareLabels(true)
          .getFilesBuilderList()
          .forEach(file -> file.getAssetBuilder().clearLabels());
    }
    command.setSet(
        stored
            .getLast()
            .setQuotaReservationId(quota.id())
            .setBuilt(Built.newBuilder().setMetadata(json).setChannel(request.getChannel())));
    UnaryResponses.checkAwaited();
    return Command.newBuilder().setRegisterSet(command);
  }

  /**
   * Throws if the VM has been erased. An erasure deletes only the blobs that were reserved before
   * it. The registry would reject a later save of that VM too, but its bytes would already be in
   * the store.
   */
  private void refuseIfErased() {
    if (!request.hasVm() || uploaded.isEmpty()) {
      return;
    }
    Optional<String> conflict =
        node.registry()
            .readLinearizableAndWait(
                node.registry().deadlineAfterTransfer(),
                view ->
                    view.erasures().lastOf(request.getVm().getName()).isPresent()
                            && view.asset(plan.wanted().getId()).isEmpty()
                        ? view.saves().conflict(plan.command())
                        : Optional.empty());
    if (conflict.isPresent()) {
      throw ApiErrors.rejected(
          Rejection.newBuilder()
              .setRule(Rejection.Rule.RULE_CHANGED)
              .setField("vm")
              .setMessage(conflict.get())
              .build());
    }
  }

  @Override
  public void close() {
    quota.close();
  }
}
