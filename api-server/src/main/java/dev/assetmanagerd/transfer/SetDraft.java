package dev.assetmanagerd.transfer;

import com.google.common.math.LongMath;
import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.lease.LeaseLimits;
import dev.assetmanagerd.log.v1.AssetRegistered;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.set.Manifests;
import dev.assetmanagerd.set.SetContent;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotLease;
import dev.assetmanagerd.storage.blob.Spool;
import dev.assetmanagerd.storage.blob.SpooledFile;
import io.grpc.Deadline;
import java.io.IOException;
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
final class SetDraft implements AutoCloseable {
  /** What all drafts of a node share. */
  record Shared(
      RegistryAccess registry,
      Uploads uploads,
      BlobPublisher publisher,
      AssetSettings settings,
      LeaseLimits leases,
      SignatureCheck signatures,
      Supplier<String> ids) {}

  private final Shared node;
  private final CallScope scope;
  private final CreateSetRequest request;
  private final boolean snapshot;
  private final Asset wanted;
  private final Manifest resolved;
  private final QuotaReservation room;
  private final RegisterSet.Builder command = RegisterSet.newBuilder();

  /** All members, with their signatures. */
  private final Map<Asset, List<ByteString>> members = new LinkedHashMap<>();

  private final Map<Asset, BlobPublisher.Content> uploaded = new LinkedHashMap<>();

  /** Checks all that does not depend on the new bytes, and reserves room for them. */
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
            .putAllLabels(Fields.labels("labels", request.getLabelsMap()))
            .setCreatedBy(Fields.text("created_by", request.getCreatedBy(), Fields.MAX_NAME_CHARS))
            .build();
    Manifests.check(request.getManifest());
    checkChannelAndLease();
    node.signatures().announced(wanted, request.getSignaturesList());
    this.resolved =
        node.registry()
            .readLinearizableAndWait(node.registry().deadlineAfterTransfer(), this::resolve);
    Manifests.check(resolved);
    long bytes = newFiles().stream().mapToLong(SetFile::getSizeBytes).sum();
    // One limit for all files, or a few bytes of request could buy hours of hashing.
    Fields.size(
        "size_bytes of all new files",
        bytes,
        LongMath.saturatedMultiply(node.settings().maxBytes(), 4));
    this.room = node.uploads().openRoom(scope, wanted.toBuilder().setSizeBytes(bytes).build());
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
    if (!view.has(Feature.SETS)) {
      throw ApiErrors.failedPrecondition(
          "sets need format level %d, and the cluster is at level %d; run `cluster upgrade`"
              .formatted(Feature.SETS.level(), view.formatLevel()));
    }
    return Manifests.map(request.getManifest(), file -> resolve(view, file));
  }

  private SetFile resolve(RegistryView view, SetFile file) {
    String field = field(file);
    if (file.getAssetId().isEmpty()) {
      Fields.size(
          field + ".size_bytes",
          file.getSizeBytes(),
          file.getEmpty() ? Long.MAX_VALUE : node.settings().maxBytes());
      if (file.getSecret() && !snapshot) {
        throw ApiErrors.invalid(field, "is secret, so it must be uploaded as a snapshot");
      }
      return file.toBuilder().setSecret(snapshot && !file.getEmpty()).build();
    }
    Asset member =
        AssetReads.found(
            view,
            field,
            AssetReads.resolved(view, field, Fields.idOrChannel(field, file.getAssetId())));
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
    return filled(file, member);
  }

  static String field(SetFile file) {
    return "files[" + ApiErrors.quoted(file.getName()) + "]";
  }

  private static SetFile filled(SetFile file, Asset member) {
    String expected = Fields.optionalChecksum(field(file), file.getChecksum());
    if (!expected.isEmpty() && !expected.equals(member.getChecksum())) {
      throw ApiErrors.invalid(
          field(file), "its checksum is " + member.getChecksum() + ", not " + expected);
    }
    return file.toBuilder()
        .setAssetId(member.getId())
        .setChecksum(member.getChecksum())
        .setSizeBytes(member.getSizeBytes())
        .setSecret(member.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE)
        .build();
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
    Asset file =
        withBytes(bytes)
            .setId(node.ids().get())
            .setName(nextFile().orElseThrow().getName())
            .setType(snapshot ? AssetType.ASSET_TYPE_SNAPSHOT_FILE : AssetType.ASSET_TYPE_SET_FILE)
            .setSourceImage(baseChecksum)
            .build();
    members.put(file, List.of());
    uploaded.put(file, node.publisher().once(node.publisher().spooled(bytes, snapshot)));
  }

  private Asset.Builder withBytes(SpooledFile bytes) {
    return wanted.toBuilder().setSizeBytes(bytes.sizeBytes()).setChecksum(bytes.digest().hex());
  }

  CreateSetResponse publish() throws IOException {
    Optional<SetFile> missing = nextFile();
    if (missing.isPresent()) {
      throw ApiErrors.invalid(field(missing.get()), "has neither an asset_id nor all its bytes");
    }
    Iterator<Asset> files = uploaded.keySet().iterator();
    ByteString json =
        Manifests.write(
            Manifests.map(
                resolved, file -> Manifests.isNew(file) ? filled(file, files.next()) : file));
    scope.asksFor(
        request,
        StringValue.of(
            uploaded.keySet().stream().map(Asset::getChecksum).collect(Collectors.joining())));
    Deadline deadline = node.registry().deadlineAfterTransfer();
    Optional<Outcome> before = node.registry().replayed(scope, deadline);
    return CreateSetResponse.newBuilder()
        .setAsset(
            (before.isPresent() ? before.get().getAssetRegistered() : register(json, deadline))
                .getAsset())
        .build();
  }

  private AssetRegistered register(ByteString json, Deadline deadline) throws IOException {
    BlobPublisher publisher = node.publisher();
    try (Spool spool = node.uploads().openSpool()) {
      spool.write(json.asReadOnlyByteBuffer());
      SpooledFile bytes = spool.finish();
      Asset set = withBytes(bytes).build();
      List<ByteString> signatures = request.getSignaturesList();
      node.signatures()
          .requireNoRefusal(
              "signatures",
              set,
              node.signatures().policy().refusal(set, signatures, members).orElse(""));
      publisher.checkId(set, deadline);
      return publisher.retry(
          deadline,
          () -> {
            command.clearFiles();
            for (var file : uploaded.entrySet()) {
              command.addFiles(publisher.put(scope, file.getKey(), List.of(), file.getValue()));
            }
            command.setSet(
                publisher
                    .put(scope, set, signatures, publisher.spooled(bytes))
                    .setQuotaReservationId(room.id())
                    .setBuilt(
                        Built.newBuilder().setMetadata(json).setChannel(request.getChannel())));
            Answers.checkAwaited();
            return publisher.register(scope, Command.newBuilder().setRegisterSet(command), room);
          });
    }
  }

  @Override
  public void close() {
    room.close();
  }
}
