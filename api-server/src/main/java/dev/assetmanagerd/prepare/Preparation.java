package dev.assetmanagerd.prepare;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.prepare.AssetSource.Found;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.ChannelRows;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Places assets into a VM's directory on this host.
 *
 * <p>A VM should not wait for the log. So a call first tries without leases: it reads the assets,
 * and places the bytes that this host has. A deletion meanwhile counts as later. If bytes are
 * missing or take long to copy, the call starts again under leases.
 */
public final class Preparation {
  private static final Logger log = LoggerFactory.getLogger(Preparation.class);

  /** How long a call waits for a copy without leases. The copying goes on while it takes them. */
  private static final Duration WAIT_WITHOUT_LEASES = Duration.ofSeconds(1);

  private final AssetSource cluster;
  private final RootfsCompanion companions;
  private final AssetFiles files;
  private final Executor fetchers;
  private final Placement placement;
  private final CopiesAhead ahead;
  private final SignatureCheck signatures;
  private final PrepareOptions options;
  private final FailPoints failPoints;
  private final PrepareCounters counters = new PrepareCounters();
  private final AtomicBoolean warnedOfOwner = new AtomicBoolean();

  /**
   * @param backend the backend that assets in the configured store are recorded with
   * @param blobs the configured store
   * @param ahead has copies made for further VMs
   * @param fetchers fetch the assets of one call in parallel; may run a task on the submitting
   *     thread
   */
  public Preparation(
      AssetSource cluster,
      StorageBackend backend,
      BlobReader blobs,
      AssetFiles files,
      Executor fetchers,
      Placement placement,
      CopiesAhead ahead,
      SignatureCheck signatures,
      PrepareOptions options,
      FailPoints failPoints) {
    this.cluster = cluster;
    this.signatures = signatures;
    this.companions = new RootfsCompanion(backend, blobs, System::nanoTime);
    this.files = files;
    this.fetchers = fetchers;
    this.placement = placement;
    this.ahead = ahead;
    this.options = options;
    this.failPoints = failPoints;
  }

  /** Registers the metrics. */
  public void registerMetrics(Meters meters) {
    counters.registerMetrics(meters);
    ahead.registerMetrics(meters);
  }

  /** Returns the counters of this node. */
  public PrepareCounters counters() {
    return counters;
  }

  /**
   * Places all files or none, and blocks until that is done. If the current call ends before the
   * files are placed, none is: the VM may no longer exist, or another call may have prepared it. If
   * the call ends later, its files replace no existing ones.
   */
  public PrepareAssetsResponse prepare(CallScope scope, PrepareAssetsRequest request)
      throws IOException {
    long begin = System.nanoTime();
    boolean done = false;
    try {
      PrepareAssetsResponse response = prepared(scope, request);
      done = true;
      return response;
    } finally {
      if (done) {
        counters.prepared(System.nanoTime() - begin);
      } else {
        counters.failures.increment();
      }
    }
  }

  private PrepareAssetsResponse prepared(CallScope scope, PrepareAssetsRequest request)
      throws IOException {
    List<String> references = PrepareRequests.ids(request);
    VmDirectory directory = new VmDirectory(placement, options, scope, request.getTargetPath());
    PrepareRequests.checkNamed(scope.prepare(), references);
    Call call = new Call(scope, references, directory, fetchDeadline());
    Optional<PrepareAssetsResponse> quick =
        scope.wantsLeases() ? Optional.empty() : withoutLeases(call);
    return quick.isPresent() ? quick.get() : underLeases(call, request);
  }

  /**
   * @param references ids and channels
   */
  private record Call(
      CallScope scope, List<String> references, VmDirectory directory, Deadline fetchDeadline) {}

  /** Returns empty if nothing was placed, and the call needs leases. */
  private Optional<PrepareAssetsResponse> withoutLeases(Call call) throws IOException {
    List<Found> found = cluster.resolve(call.scope(), call.references());
    if (!found.stream().map(Found::asset).allMatch(files::needsNoFetch)) {
      return Optional.empty();
    }
    failPoints.hit(FailPoint.PREPARE_AFTER_READ);
    Deadline limit = Deadline.after(WAIT_WITHOUT_LEASES.toNanos(), TimeUnit.NANOSECONDS);
    AtomicBoolean tookLong = new AtomicBoolean();
    BooleanSupplier awaited =
        () -> {
          tookLong.set(limit.isExpired());
          return Answers.isAwaited() && !tookLong.get();
        };
    try {
      return Optional.of(place(call, found, false, awaited));
    } catch (StatusRuntimeException e) {
      // Only leases can tell bytes that were deleted meanwhile from bytes that are lost.
      if (Answers.isAwaited() && (tookLong.get() || ApiErrors.isDataLoss(e))) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private PrepareAssetsResponse underLeases(Call call, PrepareAssetsRequest request)
      throws IOException {
    String holder = request.getPreparedFor();
    String purpose = holder.isBlank() ? request.getTargetPath() : holder;
    try (AssetSource.Leases leases =
        cluster.lease(call.scope(), call.references(), holder, purpose)) {
      failPoints.hit(FailPoint.PREPARE_AFTER_LEASES);
      PrepareAssetsResponse response;
      try {
        response = place(call, leases.assets(), true, Answers::isAwaited);
      } catch (IOException | RuntimeException e) {
        if (ApiErrors.isDataLoss(e)) {
          leases.checkHeld();
        }
        throw e;
      }
      leases.keep();
      return response;
    }
  }

  /** Must be called on the call's thread. */
  private Deadline fetchDeadline() {
    Deadline caller = Context.current().getDeadline();
    return caller == null
        ? Deadline.after(options.fetchTimeout().toNanos(), TimeUnit.NANOSECONDS)
        : caller;
  }

  private PrepareAssetsResponse place(
      Call call, List<Found> found, boolean leased, BooleanSupplier awaited) throws IOException {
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
            companions,
            assets,
            call.fetchDeadline(),
            leased ? fetchers : Runnable::run)) {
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
        Optional<PlacementSource> metadata = fetched.companion(i);
        if (metadata.isPresent()) {
          items.add(
              new PlacementItem(metadata.get(), names.claimMetadata(asset), PlacementMode.COPY));
        } else if (!leased && companions.mayHaveOne(asset)) {
          // A deletion removes the metadata before the blob.
          var unused = cluster.resolve(call.scope(), List.of(asset.getId()));
        }
      }
      Answers.checkAwaited();
      placeItems(call, assets, items, awaited);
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
        .filter(i -> ChannelRows.isName(named.get(i)))
        .boxed()
        .collect(Collectors.toMap(named::get, i -> assets.get(i).getId()));
  }

  /** Refuses assets that lack a signature, and returns the ids of those that need one. */
  private Set<String> requireSigned(List<Found> assets) {
    Set<String> signed = new HashSet<>();
    for (Found found : assets) {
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
