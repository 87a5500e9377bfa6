package dev.assetmanagerd.set;

import com.google.common.math.LongMath;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.lease.LeaseLimits;
import dev.assetmanagerd.log.v1.AssetRegistered;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PromiseLease;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.ReserveQuota;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetContent;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.recovery.VmNotes;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.SnapshotLease;
import dev.assetmanagerd.set.v1.StoredPacks;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.Spool;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.transfer.BlobPublisher;
import dev.assetmanagerd.transfer.QuotaReservation;
import dev.assetmanagerd.transfer.SetBlobs;
import dev.assetmanagerd.transfer.Uploads;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * A set on its way into the registry. One command registers it with all its new files, so a failure
 * leaves no asset. For one thread at a time.
 */
final class SetDraft implements AutoCloseable {
  /** What all drafts of a node share. */
  record Shared(
      RegistryAccess registry,
      Uploads uploads,
      BlobPublisher publisher,
      SetBlobs blobs,
      AssetFiles files,
      AssetSettings settings,
      LeaseLimits leases,
      SignatureCheck signatures,
      VmNotes notes,
      Supplier<String> ids) {}

  private final Shared node;
  private final CallScope scope;
  private final CreateSetRequest request;
  private final boolean snapshot;
  private final Asset wanted;
  private final Manifest resolved;
  private QuotaReservation room = QuotaReservation.UNLIMITED;
  private final RegisterSet.Builder command = RegisterSet.newBuilder();

  /** All members, with their signatures. */
  private final Map<Asset, List<ByteString>> members = new LinkedHashMap<>();

  private final Map<Asset, BlobPublisher.Content> uploaded = new LinkedHashMap<>();

  /** Those of packs that a host has put into the bucket, and of the manifest. */
  private List<String> reservationIds = List.of();

  /** Checks all that depends neither on the new bytes nor on quotas. */
  SetDraft(Shared node, CallScope scope, CreateSetRequest request, boolean snapshot) {
    this.node = node;
    this.scope = scope;
    this.request = request;
    this.snapshot = snapshot;
    String id = request.getId().isEmpty() ? node.ids().get() : Fields.id("id", request.getId());
    this.wanted =
        Asset.newBuilder()
            .setId(id)
            .setName(
                Fields.requiredText(
                    "name",
                    request.getName().isEmpty() ? id : request.getName(),
                    Fields.MAX_NAME_CHARS))
            .setType(AssetType.ASSET_TYPE_SET)
            .setBackend(node.settings().backend())
            .putAllLabels(SnapshotFields.labels(node.registry(), request))
            .setCreatedBy(Fields.text("created_by", request.getCreatedBy(), Fields.MAX_NAME_CHARS))
            .build();
    Manifests.check(request.getManifest());
    checkChannelAndLease();
    checkHistory();
    node.signatures().announced(wanted, request.getSignaturesList());
    this.resolved =
        node.registry()
            .readLinearizableAndWait(node.registry().deadlineAfterTransfer(), this::resolve);
    Manifests.check(resolved);
    if (!snapshot
        || !request.getNote().hasUses()
        || request.getNote().getUses().getMonitorCount() > 0) {
      Manifests.files(resolved).forEach(file -> Manifests.checkNotResized("files", file));
    }
    // One limit for all files, or a few bytes of request could buy hours of hashing.
    Fields.size(
        "size_bytes of all new files",
        newBytes(),
        LongMath.saturatedMultiply(node.settings().maxBytes(), 4));
    if (command.hasSnapshot() && command.hasLease()) {
      PromiseLease.Builder promise =
          PromiseLease.newBuilder()
              .setLeaseId(command.getLease().getLeaseId())
              .setAcquiredBy(command.getLease().getAcquiredBy());
      var unused =
          node.registry()
              .proposeAndWait(
                  scope,
                  Command.newBuilder().setPromiseLease(promise),
                  node.registry().deadlineAfterTransfer());
    }
  }

  private long newBytes() {
    return newFiles().stream().mapToLong(Manifests::storedBytes).sum();
  }

  /**
   * Reserves room for the new bytes. An earlier attempt at a node that has died may hold it
   * already.
   */
  @CanIgnoreReturnValue
  SetDraft reserve() throws IOException {
    // The registry learns of a lost blob only with the next sweep, and the host is about to drop
    // its copy.
    if (snapshot
        && node.registry().<Boolean>readLocal(view -> view.asset(wanted.getId()).isEmpty())) {
      Asset member = node.blobs().findLost(members.keySet()).orElse(null);
      if (member != null) {
        node.files().suspect(member);
        throw ErrorReason.BASE_UNREADABLE.addTo(
            ApiErrors.failedPrecondition(
                "manifest: the store has lost the bytes of the member \"" + member.getId() + '"'),
            member.getId());
      }
    }
    String id =
        request.getPublication().isEmpty()
            ? node.ids().get()
            : Manifests.checksum(
                ByteString.copyFromUtf8(scope.callerName() + " " + request.getPublication()));
    ReserveQuota.Builder draft = ReserveQuota.newBuilder().setReservationId(id);
    if (request.hasVm() && node.registry().<Boolean>readLocal(view -> view.has(Feature.VMS))) {
      draft.setSave(command.clone().clearAncestors());
    }
    room =
        node.uploads()
            .openRoom(scope, wanted.toBuilder().setSizeBytes(newBytes()).build(), draft.build());
    return this;
  }

  /** Makes the checks that an upload makes at its end, as far as they need no bytes. */
  CheckSnapshotResponse check() {
    String unknown = "0".repeat(64);
    Manifest manifest = stored(file -> file.toBuilder().setChecksum(unknown).build());
    Asset set = wanted.toBuilder().setSizeBytes(Manifests.write(manifest).size()).build();
    requireSigned(set, manifest);
    Map<Asset, String> owners = new HashMap<>(Map.of(set, scope.callerName()));
    newFiles()
        .forEach(
            file ->
                owners.put(
                    wanted.toBuilder()
                        .setId(node.ids().get())
                        .setSizeBytes(Manifests.storedBytes(file))
                        .build(),
                    scope.callerName()));
    return node.registry()
        .readLocal(
            view -> {
              Optional<Asset> existing = view.asset(set.getId());
              if (existing.isEmpty()) {
                view.quotaRefusal(
                        owners, SnapshotFields.withLikelyBases(view, command.build(), newFiles()))
                    .ifPresent(
                        refusal -> {
                          var unused = RegistryAccess.accepted(refusal);
                        });
              } else if (!SetContent.isSet(existing.get())
                  || existing.get().getStatus() != AssetStatus.ASSET_STATUS_ERROR) {
                throw ApiErrors.alreadyExists(
                    "id: asset " + ApiErrors.quoted(set.getId()) + " exists");
              }
              return SnapshotFields.verdict(view, command);
            });
  }

  private void checkHistory() {
    if (!snapshot && (request.hasVm() || request.getManifest().getProofsCount() > 0)) {
      throw ApiErrors.invalid(request.hasVm() ? "vm" : "proofs", "is only for snapshots");
    }
    SnapshotRequests.check(request);
  }

  private void checkChannelAndLease() {
    if (!request.getChannel().isEmpty()) {
      Fields.channel("channel", request.getChannel());
      Caller caller = Caller.current();
      if (snapshot || !caller.roles().contains(Role.OPERATOR) || caller.agentName().isPresent()) {
        throw ApiErrors.permissionDenied(
            "channel: only an operator who calls a node may move it, and not while uploading a snapshot");
      }
    }
    if (request.hasLease()) {
      if (!snapshot) {
        throw ApiErrors.invalid("lease", "is only for snapshots; use AcquireAsset");
      }
      SnapshotLease lease = request.getLease();
      command
          .getLeaseBuilder()
          .setLeaseId(Fields.id("lease.lease_id", lease.getLeaseId()))
          .setAcquiredBy(
              Fields.requiredText(
                  "lease.acquired_by", lease.getAcquiredBy(), Fields.MAX_NAME_CHARS))
          .setTtlSeconds(node.leases().ttlSeconds("lease.ttl_seconds", lease.getTtlSeconds()));
    }
  }

  private Manifest resolve(RegistryView view) {
    boolean packed =
        request.hasVm()
            || Manifests.files(request.getManifest()).stream().anyMatch(SetFile::hasPack);
    Feature needed = packed ? Feature.SNAPSHOTS : Feature.SETS;
    if (!view.has(needed)) {
      throw ApiErrors.failedPrecondition(
          "%s need format level %d, and the cluster is at level %d; run `cluster upgrade`"
              .formatted(packed ? "packs and VMs" : "sets", needed.level(), view.formatLevel()));
    }
    if (snapshot && view.has(Feature.SNAPSHOTS)) {
      command.mergeFrom(SnapshotFields.of(view, request));
    }
    return Manifests.map(request.getManifest(), file -> resolveBase(view, resolve(view, file)));
  }

  private SetFile resolveBase(RegistryView view, SetFile file) {
    Pack pack = file.getPack();
    if (pack.getBaseChecksum().isEmpty()) {
      return file;
    }
    Asset base = member(view, field(file) + ".pack.base_id", pack.getBaseId());
    requireChecksum(field(file) + ".pack.base_checksum", pack.getBaseChecksum(), base);
    return file.toBuilder().setSecret(file.getSecret() || isSecret(base)).build();
  }

  private static boolean isSecret(Asset member) {
    return member.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  private SetFile resolve(RegistryView view, SetFile file) {
    String field = field(file);
    if (file.getAssetId().isEmpty()) {
      Fields.size(
          field + ".size_bytes",
          Manifests.storedBytes(file),
          file.getEmpty() ? Long.MAX_VALUE : node.settings().maxBytes());
      if (file.getSecret() && !snapshot) {
        throw ApiErrors.invalid(field, "is secret, so it must be uploaded as a snapshot");
      }
      return file.toBuilder().setSecret(snapshot && !file.getEmpty()).build();
    }
    return filled(file.toBuilder().clearSecret().build(), member(view, field, file.getAssetId()));
  }

  private Asset member(RegistryView view, String field, String reference) {
    Asset member =
        AssetReads.found(
            view, field, AssetReads.resolved(view, field, Fields.idOrChannel(field, reference)));
    if (SetContent.isSet(member) || member.getChecksum().isEmpty()) {
      throw ApiErrors.invalid(
          field,
          member.getId(),
          SetContent.isSet(member)
              ? "is a set, and sets do not nest"
              : "has no checksum; upload it again");
    }
    members.put(member, view.signatures(member.getId()));
    command.addMembersBuilder().setAssetId(member.getId()).setChecksum(member.getChecksum());
    return member;
  }

  static String field(SetFile file) {
    return "files[" + ApiErrors.quoted(file.getName()) + "]";
  }

  private static void requireChecksum(String field, String given, Asset member) {
    String expected = Fields.optionalChecksum(field, given);
    if (!expected.isEmpty() && !expected.equals(member.getChecksum())) {
      throw ApiErrors.invalid(
          field, "its checksum is " + member.getChecksum() + ", not " + expected);
    }
  }

  private static SetFile filled(SetFile file, Asset member) {
    requireChecksum(field(file), file.getChecksum(), member);
    return file.toBuilder()
        .setAssetId(member.getId())
        .setChecksum(member.getChecksum())
        .setSizeBytes(file.hasPack() ? file.getSizeBytes() : member.getSizeBytes())
        .setSecret(file.getSecret() || isSecret(member))
        .build();
  }

  /**
   * Older programs refuse a manifest with fields that they do not know, so it gets only those that
   * it needs.
   */
  private Manifest stored(UnaryOperator<SetFile> ofNew) {
    Manifest manifest =
        Manifests.map(
            resolved,
            file ->
                (Manifests.isNew(file) ? ofNew.apply(file) : file)
                    .toBuilder()
                        .setInherited(
                            file.getInherited() && file.getSecret() && command.hasSnapshot())
                        .build());
    boolean needsProofs =
        request.getKeepProofs()
            || members.keySet().stream()
                .anyMatch(member -> node.signatures().policy().covers(wanted, member));
    return command.hasSnapshot() && needsProofs
        ? manifest
        : manifest.toBuilder().clearProofs().build();
  }

  private void requireSigned(Asset set, Manifest manifest) {
    node.signatures()
        .requireNoRefusal(
            "signatures",
            set,
            node.signatures()
                .policy()
                .refusal(
                    set,
                    request.getSignaturesList(),
                    members,
                    member -> Manifests.proofsOf(manifest, member))
                .orElse(""));
  }

  private List<SetFile> newFiles() {
    return Manifests.files(resolved).stream().filter(Manifests::isNew).toList();
  }

  /** The file whose bytes come next. */
  Optional<SetFile> nextFile() {
    return newFiles().stream().skip(uploaded.size()).findFirst();
  }

  /**
   * Takes its bytes. It gets the set's labels, so that their quotas count it.
   *
   * @param baseChecksum tells hosts where they may find most of its blocks; may be empty
   */
  void add(SpooledFile bytes, String baseChecksum) {
    add(node.publisher().once(node.publisher().spooled(bytes, snapshot)), baseChecksum);
  }

  private void add(BlobPublisher.Content bytes, String baseChecksum) {
    Asset file =
        withBytes(bytes.sizeBytes(), bytes.digest().hex())
            .setId(node.ids().get())
            .setName(nextFile().orElseThrow().getName())
            .setType(snapshot ? AssetType.ASSET_TYPE_SNAPSHOT_FILE : AssetType.ASSET_TYPE_SET_FILE)
            .setSourceImage(baseChecksum)
            .build();
    members.put(file, List.of());
    uploaded.put(file, bytes);
  }

  /** Takes all new files as packs that are in the bucket. */
  void addStored(StoredPacks stored) {
    if (!hasOnlyPacks() || !uploaded.isEmpty() || stored.getChecksumsCount() != newFiles().size()) {
      throw ApiErrors.invalid(
          "checksums", "need a snapshot whose new files are all packs, and one entry for each");
    }
    for (String checksum : stored.getChecksumsList()) {
      if (!Sha256.isDigest(checksum)) {
        throw ApiErrors.invalid("checksums", checksum, "needs 64 hexadecimal digits in lower case");
      }
      add(
          node.blobs()
              .inBucket(new Sha256(checksum), Manifests.storedBytes(nextFile().orElseThrow())),
          "");
    }
    reservationIds = stored.getReservationIdsList();
  }

  private boolean hasOnlyPacks() {
    return snapshot
        && newFiles().stream().allMatch(SetFile::hasPack)
        && node.registry().<Boolean>readLocal(view -> view.has(Feature.UNIQUE_LOCATIONS));
  }

  /** Makes the checks of {@link #check}, so that no bytes are stored in vain. */
  SignSnapshotResponse sign(List<String> checksums) throws IOException {
    if (!hasOnlyPacks()) {
      return SignSnapshotResponse.getDefaultInstance();
    }
    var unused = check();
    addStored(StoredPacks.newBuilder().addAllChecksums(checksums).build());
    ByteString json = Manifests.write(complete());
    return node.blobs()
        .sign(
            scope,
            request.getVm().getName(),
            List.copyOf(uploaded.keySet()),
            withBytes(json.size(), Manifests.checksum(json)).build());
  }

  private Asset.Builder withBytes(long sizeBytes, String checksum) {
    return wanted.toBuilder().setSizeBytes(sizeBytes).setChecksum(checksum);
  }

  /** Returns the manifest with the checksums of all new files. */
  private Manifest complete() {
    Optional<SetFile> missing = nextFile();
    if (missing.isPresent()) {
      throw ApiErrors.invalid(field(missing.get()), "has neither an asset_id nor all its bytes");
    }
    Iterator<Asset> files = uploaded.keySet().iterator();
    return stored(file -> filled(file, files.next()));
  }

  CreateSetResponse publish() throws IOException {
    Manifest manifest = complete();
    scope.asksFor(
        request,
        StringValue.of(
            uploaded.keySet().stream().map(Asset::getChecksum).collect(Collectors.joining())));
    Deadline deadline = node.registry().deadlineAfterTransfer();
    Optional<Outcome> before = node.registry().replayed(scope, deadline);
    Asset set =
        (before.isPresent() ? before.get().getAssetRegistered() : register(manifest, deadline))
            .getAsset();
    node.notes().await(request.getVm().getName());
    return CreateSetResponse.newBuilder().setAsset(set).build();
  }

  /** Registers a set without new files. The caller has looked for its idempotency key. */
  void publishAs(NewHead head) throws IOException {
    command.setHead(head);
    var unused = register(stored(file -> file), node.registry().deadlineAfterTransfer());
  }

  private AssetRegistered register(Manifest manifest, Deadline deadline) throws IOException {
    ByteString json = Manifests.write(manifest);
    BlobPublisher publisher = node.publisher();
    try (Spool spool = node.uploads().openSpool()) {
      spool.write(json.asReadOnlyByteBuffer());
      SpooledFile bytes = spool.finish();
      Asset set = withBytes(bytes.sizeBytes(), bytes.digest().hex()).build();
      List<ByteString> signatures = request.getSignaturesList();
      requireSigned(set, manifest);
      publisher.checkId(set, deadline);
      List<SetBlobs.Part> parts = new ArrayList<>();
      uploaded.forEach((file, content) -> parts.add(new SetBlobs.Part(file, List.of(), content)));
      parts.add(new SetBlobs.Part(set, signatures, publisher.spooled(bytes)));
      return publisher.retry(
          deadline,
          () -> {
            List<RegisterAsset.Builder> put = put(parts);
            command.clearFiles();
            put.subList(0, uploaded.size()).forEach(command::addFiles);
            command.setSet(
                put.get(uploaded.size())
                    .setQuotaReservationId(room.id())
                    .setBuilt(
                        Built.newBuilder().setMetadata(json).setChannel(request.getChannel())));
            Answers.checkAwaited();
            return publisher.register(scope, Command.newBuilder().setRegisterSet(command), room);
          });
    }
  }

  private List<RegisterAsset.Builder> put(List<SetBlobs.Part> parts) throws IOException {
    if (hasOnlyPacks()) {
      List<String> ids = reservationIds;
      reservationIds = List.of(); // a retry needs new ones
      return node.blobs().put(scope, request.getVm().getName(), parts, ids);
    }
    List<RegisterAsset.Builder> put = new ArrayList<>();
    for (SetBlobs.Part part : parts) {
      put.add(node.publisher().put(scope, part.asset(), part.signatures(), part.bytes()));
    }
    return put;
  }

  @Override
  public void close() {
    room.close();
  }
}
