package dev.assetmanagerd.registry;

import com.google.common.collect.LinkedHashMultimap;
import com.google.common.collect.SetMultimap;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.log.v1.PurgeAssets;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveSignatures;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.registry.ModelBlobs.Reservation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Assets and deletions in plain maps. */
final class ModelAssets {
  private static final AssetStatus AVAILABLE = AssetStatus.ASSET_STATUS_AVAILABLE;
  private static final AssetStatus DELETING = AssetStatus.ASSET_STATUS_DELETING;
  private static final AssetStatus ERROR = AssetStatus.ASSET_STATUS_ERROR;

  /** Without the reference count, which {@link ModelLeases} knows. */
  final Map<String, Asset.Builder> byId = new TreeMap<>();

  /** The cluster clock at the last use of each asset. */
  private final Map<String, Long> usedAt = new HashMap<>();

  final SetMultimap<String, ByteString> signatures = LinkedHashMultimap.create();

  final ModelBlobs blobs;
  private final Model model;

  ModelAssets(Model model) {
    this.model = model;
    this.blobs = new ModelBlobs(model, this);
  }

  String text(String id) {
    return Summaries.asset(existing(id).clone().setReferenceCount(model.leases.count(id)).build());
  }

  Asset.Builder existing(String id) {
    return Objects.requireNonNull(byId.get(id), id);
  }

  void use(String id) {
    Asset.Builder asset = existing(id);
    asset.setLastAccessedAt(Math.max(asset.getLastAccessedAt(), model.wall));
    noteUse(id);
  }

  void noteUse(String id) {
    usedAt.put(id, model.clock);
  }

  String register(RegisterAsset command, String caller) {
    return register(command, caller, true);
  }

  String register(RegisterAsset command, String caller, boolean alone) {
    Asset wanted = command.getAsset();
    if (wanted.getId().isEmpty()) {
      return Model.no(Rule.RULE_INVALID, "asset.id");
    }
    if (wanted.getTypeValue() == 0) {
      return Model.no(Rule.RULE_INVALID, "asset.type");
    }
    if (wanted.getBackendValue() == 0) {
      return Model.no(Rule.RULE_INVALID, "asset.backend");
    }
    if (wanted.getLocation().isEmpty()) {
      return Model.no(Rule.RULE_INVALID, "asset.location");
    }
    if (!command.getUploadId().isEmpty()) {
      String instead = model.uploads.instead(command);
      if (instead != null) {
        return instead;
      }
    }
    boolean upload = !command.getReservationId().isEmpty();
    Reservation reservation = blobs.live(command.getReservationId());
    Asset.Builder holder = byId.get(wanted.getId());
    String refused =
        holder != null
            ? taken(wanted, holder, upload)
            : refused(wanted, command.getReservationId(), reservation);
    String room =
        command.getUploadId().isEmpty() ? command.getQuotaReservationId() : command.getUploadId();
    if (refused == null && holder == null && alone && !model.quotas.fits(wanted, caller, room)) {
      refused = ModelQuotas.exceeded();
    }
    List<ByteString> carried =
        Stream.concat(Stream.of(command.getSignature()), command.getMoreSignaturesList().stream())
            .filter(signature -> !signature.isEmpty())
            .toList();
    if (refused == null && !fit(wanted.getId(), carried)) {
      refused = Model.no(Rule.RULE_TOO_MANY_SIGNATURES, "signature");
    }
    if (refused != null) {
      return refused;
    }
    model.quotas.release(room);
    if (holder == null) {
      model.quotas.owners.put(wanted.getId(), caller);
      model.deleted.replacedBy(wanted);
      byId.put(
          wanted.getId(),
          wanted.toBuilder()
              .setStatus(AVAILABLE)
              .setCreatedAt(model.wall)
              .setLastAccessedAt(model.wall));
      noteUse(wanted.getId());
    } else if (holder.getStatus() == ERROR && reservation != null && reservation.isFor(wanted)) {
      heal(holder, wanted.getLocation());
    }
    blobs.reservations.remove(command.getReservationId());
    if (!command.getUploadId().isEmpty()) {
      model.uploads.became(command.getUploadId(), wanted.getId());
    }
    boolean signed = signatures.putAll(wanted.getId(), carried);
    Asset.Builder now = existing(wanted.getId());
    boolean released = model.names.arrive(now, command, holder != null);
    if (now.getStatus() == AVAILABLE) {
      use(wanted.getId());
      model.builds.made(now);
    }
    // Registering again returns the registry's count of leases.
    return "registered "
        + text(wanted.getId())
        + (holder == null ? "" : signed ? " existed and signed" : " existed")
        + (released ? " and released" : "");
  }

  private @Nullable String taken(Asset wanted, Asset.Builder holder, boolean upload) {
    if (holder.getStatus() == DELETING) {
      boolean same =
          upload
              ? holder.getChecksum().equals(wanted.getChecksum())
              : holder.getLocation().equals(wanted.getLocation());
      return holder.getBackend() == wanted.getBackend() && same
          ? Model.no(Rule.RULE_LOCATION_BEING_DELETED, "asset.location")
          : Model.no(Rule.RULE_ASSET_NOT_AVAILABLE, "asset.id");
    }
    boolean same =
        holder.getName().equals(wanted.getName())
            && holder.getType() == wanted.getType()
            && holder.getBackend() == wanted.getBackend()
            && (upload || holder.getLocation().equals(wanted.getLocation()))
            && holder.getSizeBytes() == wanted.getSizeBytes()
            && holder.getChecksum().equals(wanted.getChecksum())
            && (holder.getLabelsMap().equals(wanted.getLabelsMap())
                || model.labels.revision(holder.getId()) > 0)
            && holder.getBuildId().equals(wanted.getBuildId())
            && holder.getSourceImage().equals(wanted.getSourceImage());
    return same ? null : Model.no(Rule.RULE_ASSET_EXISTS, "asset.id");
  }

  @Nullable String refused(Asset wanted, String reservationId, @Nullable Reservation reservation) {
    if (!reservationId.isEmpty()) {
      if (reservation == null) {
        return Model.no(Rule.RULE_RESERVATION_EXPIRED, "reservation_id");
      }
      if (!reservation.isFor(wanted)) {
        return Model.no(Rule.RULE_INVALID, "reservation_id");
      }
    }
    return blobs.condemned.contains(wanted.getLocation())
        ? Model.no(Rule.RULE_LOCATION_BEING_DELETED, "asset.location")
        : null;
  }

  String touch(TouchAssets command) {
    int touched = 0;
    for (String id : command.getAssetIdsList()) {
      Asset.Builder asset = byId.get(id);
      if (asset != null
          && asset.getStatus() == AVAILABLE
          && (asset.getLastAccessedAt() < model.wall
              || Objects.requireNonNull(usedAt.get(id)) < model.clock)) {
        use(id);
        touched++;
      }
    }
    return "touched " + touched;
  }

  String sign(AddSignature command) {
    Asset.Builder asset = byId.get(command.getAssetId());
    if (command.getSignature().isEmpty()) {
      return Model.no(Rule.RULE_INVALID, "signature");
    }
    if (asset == null || asset.getStatus() == DELETING) {
      return Model.no(Rule.RULE_ASSET_NOT_FOUND, "asset_id");
    }
    if (!fit(asset.getId(), List.of(command.getSignature()))) {
      return Model.no(Rule.RULE_TOO_MANY_SIGNATURES, "signature");
    }
    signatures.put(asset.getId(), command.getSignature());
    return "signed";
  }

  private boolean fit(String id, List<ByteString> more) {
    return Stream.concat(signatures.get(id).stream(), more.stream()).distinct().count() <= 16;
  }

  static String idOf(ByteString signature) {
    return Hashing.sha256().hashBytes(signature.toByteArray()).toString().substring(0, 16);
  }

  String unsign(RemoveSignatures command) {
    Asset.Builder asset = byId.get(command.getAssetId());
    if (command.getSignatureIdsList().isEmpty()) {
      return Model.no(Rule.RULE_INVALID, "signature_ids");
    }
    if (asset == null || asset.getStatus() == DELETING) {
      return Model.no(Rule.RULE_ASSET_NOT_FOUND, "asset_id");
    }
    Set<ByteString> present = signatures.get(asset.getId());
    if (Stream.concat(command.getSignatureIdsList().stream(), command.getRequiredIdsList().stream())
        .anyMatch(id -> present.stream().noneMatch(signature -> idOf(signature).equals(id)))) {
      return Model.no(Rule.RULE_CHANGED, "signature_ids");
    }
    present.removeIf(signature -> command.getSignatureIdsList().contains(idOf(signature)));
    return "signatures removed";
  }

  String mark(MarkDeleting command) {
    if (command.getUndeleteMillis() < 0) {
      return Model.no(Rule.RULE_INVALID, "undelete_millis");
    }
    if (command.getMinIdleSeconds() < 0) {
      return Model.no(Rule.RULE_INVALID, "min_idle_seconds");
    }
    List<String> marked = new ArrayList<>();
    List<String> refused = new ArrayList<>();
    long freed = 0;
    boolean purged = false;
    Deque<String> named = new ArrayDeque<>(command.getAssetIdsList());
    Deque<String> files = new ArrayDeque<>();
    MarkDeleting ofFiles = MarkDeleting.newBuilder().setReason(command.getReason()).build();
    long ofNamed = 0;
    while (!named.isEmpty() || !files.isEmpty()) {
      boolean withItsSet = !files.isEmpty();
      String id = withItsSet ? files.remove() : named.remove();
      String why = whyNot(id, withItsSet ? ofFiles : command);
      if (withItsSet && why != null) {
        continue;
      }
      long window = withItsSet ? ofNamed : command.getUndeleteMillis();
      if (withItsSet || command.getReason() == MarkDeleting.Reason.REASON_GARBAGE) {
        window = Math.max(window, model.deleted.neededMillis(id));
      }
      ofNamed = withItsSet ? ofNamed : window;
      if (command.getPurgeDeleted()
          && window == command.getUndeleteMillis()
          && (why == null || !byId.containsKey(id) || existing(id).getStatus() == DELETING)) {
        purged |= model.deleted.purgeAllOf(id);
      }
      if (why != null) {
        refused.add(id + " " + why);
        continue;
      }
      Asset.Builder asset = existing(id);
      model.leases.endAll(id);
      if (command.getReason() == MarkDeleting.Reason.REASON_GARBAGE) {
        model.imports.collected(id);
      }
      boolean kept = window > 0;
      if (kept) {
        model.deleted.add(asset.build(), window);
      }
      model.names.remove(asset, command.getReason() == MarkDeleting.Reason.REASON_GARBAGE);
      asset.setStatus(DELETING);
      marked.add(text(id));
      if (kept) {
        forget(id);
      }
      if (kept
          ? command.getUndeleteMillis() > 0 && blobs.goesLater(asset.getLocation())
          : blobs.condemnUnlessNeeded(asset.getLocation())) {
        freed += asset.getSizeBytes();
      }
      files.addAll(model.sets.dissolve(id));
    }
    return "marked "
        + marked
        + " not "
        + refused
        + " freed "
        + freed
        + (purged ? " and purged" : "");
  }

  private @Nullable String whyNot(String id, MarkDeleting command) {
    Asset.Builder asset = byId.get(id);
    if (asset == null) {
      return "WHY_NOT_FOUND 0";
    }
    if (asset.getStatus() == DELETING) {
      return "WHY_DELETING 0";
    }
    if (model.channels.keeps(id, command.getReason() == MarkDeleting.Reason.REASON_GARBAGE)) {
      return "WHY_IN_CHANNEL 0";
    }
    if (model.sets.members.containsValue(id)) {
      return "WHY_IN_SET 0";
    }
    if (command.getReason() == MarkDeleting.Reason.REASON_GARBAGE && model.vms.keeps(id)) {
      return "WHY_KEPT_FOR_VM 0";
    }
    int holding = model.leases.holding(id);
    if (holding > 0 && !command.getEndLeases()) {
      return "WHY_LEASED " + holding;
    }
    if (command.hasCheck()
        && (holding > 0
            || model.channels.keeps(id, true)
            || model.vms.keeps(id)
            || model.names.keeps(asset)
            || model.retention.keeps(asset, command))) {
      return "WHY_KEPT 0";
    }
    long wanted = command.getMinIdleSeconds();
    long byWallClock = model.wall - asset.getLastAccessedAt();
    double counted = (model.clock - Objects.requireNonNull(usedAt.get(id))) / 1000.0;
    boolean idle = counted >= wanted || (counted >= wanted / 2.0 && byWallClock >= wanted);
    return wanted == 0 || (idle && model.leases.count(id) == 0) ? null : "WHY_TOO_YOUNG 0";
  }

  String purge(PurgeAssets command) {
    List<String> purged = new ArrayList<>();
    for (String id : command.getAssetIdsList()) {
      Asset.Builder asset = byId.get(id);
      if (asset != null && asset.getStatus() == DELETING) {
        forget(id);
        blobs.deleted(asset.getLocation());
        purged.add(id);
      }
    }
    return "purged " + purged;
  }

  private void forget(String id) {
    byId.remove(id);
    usedAt.remove(id);
    model.retention.forget(id);
    signatures.removeAll(id);
    model.labels.revisions.remove(id);
    model.quotas.owners.remove(id);
  }

  String note(NoteBlobs command) {
    int missing = move(command.getMissingAssetIdsList(), AVAILABLE, ERROR);
    int found = move(command.getFoundAssetIdsList(), ERROR, AVAILABLE);
    return "noted " + missing + " " + found;
  }

  private int move(List<String> ids, AssetStatus from, AssetStatus to) {
    int moved = 0;
    for (String id : ids) {
      Asset.Builder asset = byId.get(id);
      if (asset != null
          && asset.getStatus() == from
          && (to == ERROR || !model.sets.lacksMember(id))) {
        asset.setStatus(to);
        var _ = move(model.sets.holders(id), from, to);
        moved++;
      }
    }
    return moved;
  }

  private void heal(Asset.Builder asset, String location) {
    String left = asset.getLocation();
    var _ = move(List.of(asset.setLocation(location).getId()), ERROR, AVAILABLE);
    blobs.keepUnlessUsed(left);
  }

  void healWith(RegisterAsset file) {
    Asset stored = file.getAsset();
    Reservation reservation = blobs.live(file.getReservationId());
    for (Asset.Builder asset : byId.values()) {
      if (reservation != null
          && reservation.isFor(stored)
          && asset.getStatus() == ERROR
          && asset.getChecksum().equals(stored.getChecksum())
          && asset.getBackend() == stored.getBackend()
          && asset.getSizeBytes() == stored.getSizeBytes()) {
        heal(asset, stored.getLocation());
      }
    }
  }
}
