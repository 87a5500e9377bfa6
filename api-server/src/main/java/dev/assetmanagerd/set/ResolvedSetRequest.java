package dev.assetmanagerd.set;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.common.math.LongMath;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotLease;
import dev.assetmanagerd.settings.LeaseLimits;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * A valid request for a set, with its references resolved. Planning changes nothing.
 *
 * @param wanted the asset of the set, without size and checksum
 * @param members the members that exist already, with their signatures
 * @param command the registration, without the new files and the manifest
 */
record ResolvedSetRequest(
    SetRegistration.Shared node,
    CreateSetRequest request,
    boolean snapshot,
    Asset wanted,
    Manifest resolved,
    Map<Asset, List<ByteString>> members,
    RegisterSet command) {

  /** Makes all checks that depend neither on the new bytes nor on quotas. */
  static ResolvedSetRequest of(
      SetRegistration.Shared node, CreateSetRequest request, boolean snapshot) {
    Asset wanted = assetOf(node, request);
    Manifests.check(request.getManifest());
    checkChannel(request, snapshot);
    RegisterSet lease = leaseOf(node.leases(), request, snapshot);
    if (!snapshot && (request.hasVm() || request.getManifest().getProofsCount() > 0)) {
      throw ApiErrors.invalid(request.hasVm() ? "vm" : "proofs", "is only for snapshots");
    }
    SaveRequestChecks.check(request);
    node.signatures().announced(wanted, request.getSignaturesList());
    ResolvedSetRequest unresolved =
        new ResolvedSetRequest(
            node, request, snapshot, wanted, request.getManifest(), Map.of(), lease);
    ResolvedSetRequest plan =
        node.registry()
            .readLinearizableAndWait(node.registry().deadlineAfterTransfer(), unresolved::resolve);
    plan.checkFiles();
    return plan;
  }

  private static Asset assetOf(SetRegistration.Shared node, CreateSetRequest request) {
    String id =
        request.getId().isEmpty() ? node.ids().get() : FieldChecks.id("id", request.getId());
    return Asset.newBuilder()
        .setId(id)
        .setName(
            FieldChecks.requiredText(
                "name",
                request.getName().isEmpty() ? id : request.getName(),
                FieldChecks.MAX_NAME_CHARS))
        .setType(AssetType.ASSET_TYPE_SET)
        .setBackend(node.settings().backend())
        .putAllLabels(SaveFields.labels(node.registry(), request))
        .setCreatedBy(
            FieldChecks.text("created_by", request.getCreatedBy(), FieldChecks.MAX_NAME_CHARS))
        .build();
  }

  private static void checkChannel(CreateSetRequest request, boolean snapshot) {
    if (!request.getChannel().isEmpty()) {
      FieldChecks.channel("channel", request.getChannel());
      Caller caller = Caller.current();
      if (snapshot || !caller.moves(request.getChannel()) || caller.agentName().isPresent()) {
        throw ApiErrors.permissionDenied(
            "channel: only an operator may move a channel, by calling a node rather than"
                + " an agent, and not as part of a snapshot upload");
      }
    }
  }

  private static RegisterSet leaseOf(
      LeaseLimits limits, CreateSetRequest request, boolean snapshot) {
    RegisterSet.Builder command = RegisterSet.newBuilder();
    if (request.hasLease()) {
      if (!snapshot) {
        throw ApiErrors.invalid("lease", "is only for snapshots; use AcquireAsset");
      }
      SnapshotLease lease = request.getLease();
      command
          .getLeaseBuilder()
          .setLeaseId(FieldChecks.id("lease.lease_id", lease.getLeaseId()))
          .setAcquiredBy(
              FieldChecks.requiredText(
                  "lease.acquired_by", lease.getAcquiredBy(), FieldChecks.MAX_NAME_CHARS))
          .setTtlSeconds(limits.ttlSeconds("lease.ttl_seconds", lease.getTtlSeconds()));
    }
    return command.build();
  }

  private ResolvedSetRequest resolve(RegistryView view) {
    RegisterSet.Builder registration = command.toBuilder();
    if (snapshot) {
      registration.mergeFrom(SaveFields.of(request));
    }
    SetMembers.Resolved found =
        SetMembers.resolve(view, request.getManifest(), snapshot, node.settings().maxBytes());
    for (Asset member : found.members()) {
      registration.addMembersBuilder().setAssetId(member.getId()).setChecksum(member.getChecksum());
    }
    return new ResolvedSetRequest(
        node,
        request,
        snapshot,
        wanted,
        found.manifest(),
        Maps.toMap(found.members(), member -> view.signatures(member.getId())),
        registration.build());
  }

  private void checkFiles() {
    Manifests.check(resolved);
    if (!snapshot
        || !request.getNote().hasUses()
        || request.getNote().getUses().getMonitorCount() > 0) {
      Manifests.files(resolved).forEach(file -> Manifests.checkNotResized("files", file));
    }
    // One limit for all files, or a few bytes of request could buy hours of hashing.
    FieldChecks.size(
        "size_bytes of all new files",
        newBytes(),
        LongMath.saturatedMultiply(node.settings().maxBytes(), 4));
  }

  List<SetFile> newFiles() {
    return Manifests.files(resolved).stream().filter(Manifests::isNew).toList();
  }

  /** A blob to upload: a new layer of a file, or the file's own member. */
  record NewBlob(SetFile file, long sizeBytes) {}

  /** In the order of the upload. */
  List<NewBlob> newBlobs() {
    return newFiles().stream()
        .flatMap(file -> Manifests.newSizes(file).stream().map(size -> new NewBlob(file, size)))
        .toList();
  }

  long newBytes() {
    return newBlobs().stream().mapToLong(NewBlob::sizeBytes).sum();
  }

  /**
   * Older programs refuse a manifest with fields that they do not know, so it gets only those that
   * it needs.
   */
  Manifest stored(Set<Asset> uploaded, UnaryOperator<SetFile> ofNew) {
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
            || Sets.union(members.keySet(), uploaded).stream()
                .anyMatch(member -> node.signatures().policy().covers(wanted, member));
    return command.hasSnapshot() && needsProofs
        ? manifest
        : manifest.toBuilder().clearProofs().build();
  }

  void requireSigned(Asset set, Manifest manifest, Set<Asset> uploaded) {
    Map<Asset, List<ByteString>> signatures = new LinkedHashMap<>(members);
    uploaded.forEach(file -> signatures.put(file, List.of()));
    node.signatures()
        .requireNoRefusal(
            "signatures",
            set,
            node.signatures()
                .policy()
                .refusal(
                    set,
                    request.getSignaturesList(),
                    signatures,
                    member -> Manifests.proofsOf(manifest, member))
                .orElse(""));
  }

  /** Gives a new file checksums, so that the manifest has its final size. */
  private static SetFile withPlaceholders(SetFile file) {
    String unknown = "0".repeat(64);
    SetFile.Builder sized = file.toBuilder().setChecksum(unknown);
    if (file.hasPack()) {
      sized.getPackBuilder().getLayersBuilderList().forEach(layer -> layer.setChecksum(unknown));
    }
    return sized.build();
  }

  /** Makes the checks that an upload makes at its end, as far as they need no bytes. */
  CheckSnapshotResponse check(CallScope scope) {
    Manifest manifest = stored(Set.of(), ResolvedSetRequest::withPlaceholders);
    Asset set = wanted.toBuilder().setSizeBytes(Manifests.write(manifest).size()).build();
    requireSigned(set, manifest, Set.of());
    Map<Asset, String> owners = new HashMap<>(Map.of(set, scope.callerName()));
    newBlobs()
        .forEach(blob ->
            owners.put(
                wanted.toBuilder().setId(node.ids().get()).setSizeBytes(blob.sizeBytes()).build(),
                scope.callerName()));
    return node.registry()
        .readLocal(view -> {
          Optional<Asset> existing = view.asset(set.getId());
          if (existing.isEmpty()) {
            view.quotaRefusal(owners, SaveFields.withLikelyBases(view, command, newFiles()))
                .ifPresent(refusal -> {
                  var _ = RegistryAccess.accepted(refusal);
                });
          } else if (!SetWithManifest.isSet(existing.get())
              || existing.get().getStatus() != AssetStatus.ASSET_STATUS_ERROR) {
            throw ApiErrors.alreadyExists("id: asset " + ApiErrors.quoted(set.getId()) + " exists");
          }
          return SaveFields.verdict(view, command);
        });
  }
}
