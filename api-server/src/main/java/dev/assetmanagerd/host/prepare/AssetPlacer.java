package dev.assetmanagerd.host.prepare;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.AssetSource.Found;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the signatures of resolved assets, gets their bytes, and places them for a VM. */
final class AssetPlacer {
  private static final Logger log = LoggerFactory.getLogger(AssetPlacer.class);

  /**
   * @param references ids and channels
   */
  record Call(
      CallScope scope, List<String> references, VmDirectory directory, Deadline fetchDeadline) {}

  private final AssetSource cluster;

  private final AssetFiles files;
  private final Executor fetchers;
  private final Placement placement;
  private final CopiesAhead ahead;
  private final SignatureCheck signatures;
  private final PrepareOptions options;
  private final FailPoints failPoints;
  private final PrepareCounters counters;
  private final Semaphore roomTurn = new Semaphore(1, true);
  private final AtomicBoolean warnedOfOwner = new AtomicBoolean();

  AssetPlacer(
      AssetSource cluster,
      AssetFiles files,
      Executor fetchers,
      Placement placement,
      CopiesAhead ahead,
      SignatureCheck signatures,
      PrepareOptions options,
      FailPoints failPoints,
      PrepareCounters counters) {
    this.counters = counters;
    this.cluster = cluster;
    this.signatures = signatures;

    this.files = files;
    this.fetchers = fetchers;
    this.placement = placement;
    this.ahead = ahead;
    this.options = options;
    this.failPoints = failPoints;
  }

  /**
   * @param leased whether leases protect the assets; only then are bytes fetched in parallel
   * @param awaited says whether to go on with a copy
   */
  PrepareAssetsResponse place(Call call, List<Found> found, boolean leased, BooleanSupplier awaited)
      throws IOException {
    Set<String> signed = requireSigned(found);
    List<Asset> assets = found.stream().map(Found::asset).toList();
    Map<String, String> channelAssets = channelAssets(call.references(), assets);
    FileNames names = new FileNames(call.scope().prepare().resolved(channelAssets).targetNames());
    List<String> fileNames = assets.stream().map(names::claimFile).toList();
    call.scope()
        .doing("the bytes of the assets are being fetched to this host", files.timeLeft(assets));
    try (FetchedFiles fetched =
        FetchedFiles.hold(
            (asset, timeout) ->
                signed.contains(asset.getId())
                    ? verified(asset, timeout)
                    : files.hold(asset, timeout),
            cluster,
            assets,
            call.fetchDeadline(),
            leased ? fetchers : Runnable::run,
            roomTurn)) {
      List<PlacementItem> items = new ArrayList<>();
      for (int i = 0; i < assets.size(); i++) {
        Asset asset = assets.get(i);
        items.add(
            new PlacementItem(
                new PlacementSource.OfFile(fetched.path(i), asset.getChecksum()),
                fileNames.get(i),
                options.mode(asset.getType())));
      }
      for (int i = 0; i < assets.size(); i++) {
        Asset asset = assets.get(i);
        Optional<PlacementSource> metadata = fetched.companion(i).or(found.get(i)::metadata);
        if (metadata.isPresent()) {
          items.add(
              new PlacementItem(metadata.get(), names.claimMetadata(asset), PlacementMode.COPY));
        } else if (!leased && cluster.mayHaveMetadata(asset)) {
          // A deletion removes the metadata before the blob.
          var unused = cluster.resolve(call.scope(), List.of(asset.getId()));
        }
      }
      Answers.checkAwaited();
      try {
        placeItems(call, assets, items, awaited);
      } catch (StatusRuntimeException e) {
        if (leased
            && ApiErrors.isDataLoss(e)
            && IntStream.range(0, assets.size())
                .anyMatch(i -> files.isCached(assets.get(i)) && Files.notExists(fetched.path(i)))) {
          return place(call, found, leased, awaited); // the file has just left the cache
        }
        throw e;
      }
    }
    call.scope().done();
    failPoints.hit(FailPoint.PREPARE_AFTER_PLACE);
    Answers.checkAwaited();
    PrepareAssetsResponse.Builder response = PrepareAssetsResponse.newBuilder();
    for (int i = 0; i < assets.size(); i++) {
      response.putAssetPaths(
          assets.get(i).getId(), call.directory().path().resolve(fileNames.get(i)).toString());
    }
    return response.putAllChannelAssets(channelAssets).build();
  }

  /**
   * @param items begins with the files of the assets, in their order
   */
  private void placeItems(
      Call call, List<Asset> assets, List<PlacementItem> items, BooleanSupplier awaited)
      throws IOException {
    VmDirectory directory = call.directory();
    List<String> contents = assets.stream().map(Asset::getChecksum).toList();
    call.scope()
        .doing(
            "the files are being copied",
            () -> placement.copies().map(ready -> ready.timeLeft(contents)).orElse(Duration.ZERO));
    List<PlacedFile> placed = directory.place(items, awaited);
    counters.placed(placed);
    int wanted = call.scope().prepare().ahead().orElse(options.ahead());
    for (int i = 0; i < assets.size(); i++) {
      PlacementMethod method = placed.get(i).method();
      if (method == PlacementMethod.COPIED || method == PlacementMethod.READY) {
        ahead.want(assets.get(i), directory.path(), wanted);
      }
    }
    if (directory.locksOutGuest()
        && items.stream().anyMatch(item -> item.mode() == PlacementMode.COPY)
        && !warnedOfOwner.getAndSet(true)) {
      log.warn(
          "A JAILED VM CANNOT OPEN ITS DISK in {}, which belongs to this node's user. Set"
              + " UNKEY_ASSETMANAGERD_PREPARE_OWNER to the jailer's uid:gid, or send the header"
              + " Assetmanager-Owner, unless the caller changes the owner itself",
          directory.path());
    }
  }

  private static Map<String, String> channelAssets(List<String> named, List<Asset> assets) {
    return IntStream.range(0, named.size())
        .filter(i -> Fields.isChannel(named.get(i)))
        .boxed()
        .collect(Collectors.toMap(named::get, i -> assets.get(i).getId()));
  }

  /** Refuses assets that lack a signature, and returns the ids of those that need one. */
  private Set<String> requireSigned(List<Found> assets) {
    Set<String> signed = new HashSet<>();
    for (Found found : assets) {
      signatures.requireNoRefusal("asset_ids", found.asset(), found.refusal());
      signatures.requireSigned("asset_ids", found.asset(), found.signatures());
      signatures
          .policy()
          .ruleFor(found.asset())
          .ifPresent(rule -> signed.add(found.asset().getId()));
    }
    return signed;
  }

  /**
   * A signature says nothing of bytes that nobody has compared with the checksum. Reading a local
   * file goes on if the caller gives up, or no call would ever get a large one.
   */
  private LocalBlob verified(Asset asset, Duration timeout) throws IOException {
    if (files.isCached(asset)) {
      return files.hold(asset, timeout);
    }
    Context lasting = Context.current().fork();
    Context callers = lasting.attach();
    try {
      return files.holdVerified(asset, options.fetchTimeout());
    } finally {
      lasting.detach(callers);
    }
  }
}
