package dev.assetmanagerd.prepare;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.connect.limits.CallMemory;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.lease.InternalReadLeases;
import dev.assetmanagerd.log.v1.AcquireLeases;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.AssetStatusMessages;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.settings.LeaseLimits;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Takes the assets to prepare from this node's registry. */
public final class RegistryAssetResolver implements AssetResolver {
  /** A use is not recorded if the last one is younger than this. */
  private static final Duration RECENT = Duration.ofSeconds(30);

  /** The caller waits for the record of its use if the last one is older than this. */
  private static final Duration OLD = Duration.ofHours(1);

  /** Both times are at most this part of the age at which assets become garbage. */
  private static final int PART_OF_MAX_AGE = 4;

  /** Throws unless the registry has the save from which a VM should continue. */
  public interface HeadCheck {
    void require(String vm) throws IOException;
  }

  private final RegistryAccess registry;
  private final HeadCheck heads;
  private final InternalReadLeases working;
  private final PrepareLeases kept;
  private final RootfsSidecarFinder companions;
  private final long recentSeconds;
  private final long oldSeconds;
  private final Clock clock;

  /** Uses that are on their way to the log, so that many VMs at once write one command. */
  private final Map<List<String>, CompletableFuture<Outcome>> recording = new ConcurrentHashMap<>();

  /**
   * @param unrecorded ids of the assets whose last use is not recent
   * @param old whether the last use of one of them is old
   */
  private record Resolved(List<Found> assets, List<String> unrecorded, boolean old) {}

  /**
   * @param working takes the leases that protect assets while they are fetched or copied
   * @param limits for the leases that callers keep
   * @param maxAge how long an asset must be unused to be garbage
   * @param blobs the configured store
   * @param clock wall time
   */
  public RegistryAssetResolver(
      RegistryAccess registry,
      InternalReadLeases working,
      LeaseLimits limits,
      Duration maxAge,
      BlobReader blobs,
      HeadCheck heads,
      Clock clock) {
    this.heads = heads;
    this.companions = new RootfsSidecarFinder(blobs, System::nanoTime);
    this.registry = registry;
    this.working = working;
    this.kept = new PrepareLeases(registry, limits);
    this.recentSeconds = Math.min(RECENT.toSeconds(), maxAge.toSeconds() / PART_OF_MAX_AGE);
    this.oldSeconds = Math.min(OLD.toSeconds(), maxAge.toSeconds() / PART_OF_MAX_AGE);
    this.clock = clock;
  }

  @Override
  public List<Found> resolve(CallScope scope, List<String> references) {
    references.forEach(reference -> FieldChecks.vmOf(reference).ifPresent(this::checkHead));
    Deadline deadline = registry.deadline();
    Resolved read = read(scope, references, deadline);
    if (read.unrecorded().isEmpty()) {
      return read.assets();
    }
    CompletableFuture<Outcome> use = recordUse(read.unrecorded());
    if (read.old()
        && RegistryAccess.await(use, deadline).getAssetsTouched().getCount()
            < read.unrecorded().size()) {
      return read(scope, references, deadline).assets(); // a collection may have come first
    }
    return read.assets();
  }

  private void checkHead(String vm) {
    try {
      heads.require(vm);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public boolean mayHaveMetadata(Asset asset) {
    return companions.mayHaveOne(asset);
  }

  @Override
  public Optional<PlacementSource> metadata(Asset asset) throws IOException {
    return companions.of(asset);
  }

  private Resolved read(CallScope scope, List<String> references, Deadline deadline) {
    return registry.readLinearizableAndWait(
        deadline,
        view -> {
          scope.wrote(view.applied().index());
          long now = clock.instant().getEpochSecond();
          List<Found> assets = available(view, references);
          List<Asset> unrecorded =
              assets.stream()
                  .map(Found::asset)
                  .filter(asset -> view.isIdle(asset, IdleThreshold.at(now, recentSeconds)))
                  .toList();
          return new Resolved(
              assets,
              unrecorded.stream().map(Asset::getId).toList(),
              unrecorded.stream()
                  .anyMatch(asset -> view.isIdle(asset, IdleThreshold.at(now, oldSeconds))));
        });
  }

  /** Refuses what a command for leases refuses, with the same errors. */
  private static List<Found> available(RegistryView view, List<String> references) {
    List<Found> assets = new ArrayList<>();
    Set<String> ids = new HashSet<>();
    for (String reference : references) {
      String field = "asset_ids[" + assets.size() + "]";
      String id = AssetReads.resolved(view, field, reference);
      String quoted = '"' + id + '"';
      Asset asset =
          view.asset(id)
              .orElseThrow(() ->
                  ErrorReason.ASSET_NOT_FOUND.error(field + ": no asset has the id " + quoted));
      if (asset.getStatus() == AssetStatus.ASSET_STATUS_ERROR) {
        String vm = view.saves().find(id).map(SaveRecord::getVm).orElse("");
        if (!vm.isEmpty()) {
          throw ErrorReason.SAVE_DAMAGED.addTo(
              ApiErrors.failedPrecondition(
                  "%s: the save %s of the VM \"%s\" has the status ASSET_STATUS_ERROR, because the store lacks its bytes; run \"store repair\", or go back with \"vm restore\""
                      .formatted(field, quoted, vm)),
              Map.of("save_id", id));
        }
      }
      if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
        throw ErrorReason.ASSET_UNUSABLE.error(
            field + ": " + AssetStatusMessages.notAvailable(id, asset.getStatus()));
      }
      if (!ids.add(id)) {
        throw ApiErrors.invalid(
            field, "the asset " + quoted + " is named twice, through a channel");
      }
      assets.add(found(view, asset));
    }
    return assets;
  }

  private CompletableFuture<Outcome> recordUse(List<String> ids) {
    CompletableFuture<Outcome> use =
        recording.computeIfAbsent(
            ids,
            same ->
                registry.proposeToAnswer(
                    CallScope.ofThisNode(),
                    Command.newBuilder()
                        .setTouchAssets(TouchAssets.newBuilder().addAllAssetIds(ids)),
                    // Other callers may join, with more time than this one.
                    Deadline.after(
                        UnaryResponses.DEFAULT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)));
    // If this fails, the next VM finds the same last use and tries again.
    var _ = use.whenComplete((outcome, failure) -> recording.remove(ids, use));
    return use;
  }

  @Override
  public Leases lease(CallScope scope, List<String> references, String holder, String purpose) {
    Deadline deadline = registry.deadline();
    Optional<AcquireLeases> wanted = kept.wanted(scope, holder, deadline);
    List<String> taken =
        wanted.isPresent()
            ? RepeatedPrepare.atNode(registry, scope, references, deadline).orElse(references)
            : references;
    InternalReadLeases.Held held = working.take(scope, taken, purpose, deadline);
    try {
      return new Taken(
          scope,
          held,
          wanted.map(terms -> PrepareLeases.on(terms, held.assets())),
          RegistryAccess.await(
              registry.readApplied(
                  scope.writeIndex().orElseThrow(),
                  view -> held.assets().stream().map(asset -> complete(view, asset)).toList()),
              deadline));
    } catch (RuntimeException e) {
      held.close();
      throw e;
    }
  }

  /** A lease may be granted without the labels of its asset, which decide about signatures. */
  private static Found complete(RegistryView view, Asset leased) {
    Asset now = AssetReads.found(view, "asset_ids", leased.getId());
    return found(view, leased.toBuilder().putAllLabels(now.getLabelsMap()).build());
  }

  /** Returns an asset with all that a host needs to know of it. It counts as memory of the call. */
  public static Found found(RegistryView view, Asset asset) {
    CallMemory.keep(asset);
    return described(view, asset);
  }

  private static Found described(RegistryView view, Asset asset) {
    boolean built = asset.getType() == AssetType.ASSET_TYPE_ROOTFS && !asset.getBuildId().isEmpty();
    Optional<ByteString> json =
        built || SetWithManifest.isSet(asset) ? view.metadata(asset.getId()) : Optional.empty();
    return new Found(
        asset,
        view.signatures(asset.getId()),
        json.map(bytes -> new PlacementSource.OfBytes("metadata.json", bytes.toByteArray())),
        "",
        view.sets().members(asset, CallMemory::keep).stream()
            .map(member -> described(view, member))
            .toList(),
        (SetWithManifest.isSet(asset)
                ? view.saves().info(asset.getId())
                : Optional.<SnapshotDetails>empty())
            .orElse(SnapshotDetails.getDefaultInstance()),
        view.context().standings().described(asset),
        Optional.empty());
  }

  private final class Taken implements Leases {
    private final CallScope scope;
    private final InternalReadLeases.Held held;
    private final Optional<AcquireLeases> toKeep;
    private final List<Found> assets;

    Taken(
        CallScope scope,
        InternalReadLeases.Held held,
        Optional<AcquireLeases> toKeep,
        List<Found> assets) {
      this.scope = scope;
      this.held = held;
      this.toKeep = toKeep;
      this.assets = assets;
    }

    @Override
    public List<Found> assets() {
      return assets;
    }

    @Override
    public void checkHeld() {
      Optional<Asset> deleted = held.taken(registry.deadline());
      if (deleted.isPresent()) {
        throw ErrorReason.ASSET_NOT_FOUND.error(
            "asset_ids: asset "
                + ApiErrors.quoted(deleted.get().getId())
                + " was deleted by force while its file was put in place");
      }
    }

    @Override
    public void keep() {
      toKeep.ifPresent(command -> kept.take(scope, command, registry.deadlineAfterTransfer()));
    }

    @Override
    public void close() {
      held.close();
    }
  }
}
