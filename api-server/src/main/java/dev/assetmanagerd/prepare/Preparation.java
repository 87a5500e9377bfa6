package dev.assetmanagerd.prepare;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PrepareHeaders;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.lease.LeaseLimits;
import dev.assetmanagerd.lease.WorkingLeases;
import dev.assetmanagerd.log.v1.AcquireLeases;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.ChannelRows;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.FileAccess;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Places assets into a VM's directory on this host. Holds leases on the assets until all files are
 * in place.
 */
public final class Preparation {
  private static final Logger log = LoggerFactory.getLogger(Preparation.class);
  private static final String KERNEL_FILE = "vmlinux";
  private static final String ROOTFS_FILE = "rootfs.ext4";
  private static final String METADATA_FILE = "metadata.json";

  private final RegistryAccess registry;
  private final WorkingLeases working;
  private final KeptLeases kept;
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
   * @param working takes the leases that protect assets while they are placed
   * @param leases limits for the leases that callers keep
   * @param backend the backend that assets in the configured store are recorded with
   * @param blobs the configured store
   * @param ahead has copies made for further VMs
   * @param fetchers fetch the assets of one call in parallel; may run a task on the submitting
   *     thread
   */
  public Preparation(
      RegistryAccess registry,
      WorkingLeases working,
      LeaseLimits leases,
      StorageBackend backend,
      BlobReader blobs,
      AssetFiles files,
      Executor fetchers,
      Placement placement,
      CopiesAhead ahead,
      SignatureCheck signatures,
      PrepareOptions options,
      FailPoints failPoints) {
    this.signatures = signatures;
    this.registry = registry;
    this.working = working;
    this.kept = new KeptLeases(registry, leases);
    this.companions = new RootfsCompanion(backend, blobs, System::nanoTime);
    this.files = files;
    this.fetchers = fetchers;
    this.placement = placement;
    this.ahead = ahead;
    this.options = options;
    this.failPoints = failPoints;
  }

  /** Registers the metrics. */
  public void show(Meters meters) {
    counters.show(meters);
    ahead.show(meters);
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
    List<String> ids = PrepareRequests.ids(request);
    Path target = targetPath(request.getTargetPath());
    checkTarget(target);
    if (!options.remoteCallers() && !OwnHost.contains(scope.caller())) {
      throw ApiErrors.permissionDenied(
          "target_path: is a directory of this node's host, and the caller is on another; ask the"
              + " node on the caller's own host");
    }
    checkNamed(scope.prepare(), ids);
    FileAccess access = access(scope.prepare());
    Deadline fetchDeadline = fetchDeadline();
    Deadline deadline = registry.deadline();
    Optional<AcquireLeases> wanted = kept.wanted(scope, request.getPreparedFor(), deadline);
    List<String> taken =
        wanted.isPresent() && ids.stream().anyMatch(ChannelRows::isName)
            ? kept.assetsOfFirstCall(scope, deadline).orElse(ids)
            : ids;
    String purpose =
        request.getPreparedFor().isBlank() ? request.getTargetPath() : request.getPreparedFor();
    Map<String, String> fileNames;
    Map<String, String> channelAssets;
    // These leases protect the assets from being deleted. Taking them is the only step that reads
    // channels.
    try (WorkingLeases.Held held = working.take(scope, taken, purpose, deadline)) {
      channelAssets = channelAssets(ids, held.assets());
      Optional<AcquireLeases> leases = wanted.map(terms -> KeptLeases.on(terms, held.assets()));
      Set<String> signed = checkSigned(scope, held.assets(), deadline);
      failPoints.hit(FailPoint.PREPARE_AFTER_LEASES);
      try {
        fileNames =
            place(
                scope,
                scope.prepare().resolved(channelAssets),
                held.assets(),
                signed,
                target,
                access,
                fetchDeadline);
      } catch (IOException | RuntimeException e) {
        if (ApiErrors.isDataLoss(e)) {
          checkHeld(held);
        }
        throw e;
      }
      scope.done();
      failPoints.hit(FailPoint.PREPARE_AFTER_PLACE);
      Answers.checkAwaited();
      leases.ifPresent(command -> kept.take(scope, command, registry.deadlineAfterTransfer()));
    }
    Map<String, String> paths = new LinkedHashMap<>();
    fileNames.forEach((id, name) -> paths.put(id, target.resolve(name).toString()));
    return PrepareAssetsResponse.newBuilder()
        .putAllAssetPaths(paths)
        .putAllChannelAssets(channelAssets)
        .build();
  }

  private static Map<String, String> channelAssets(List<String> named, List<Asset> assets) {
    return IntStream.range(0, named.size())
        .filter(i -> ChannelRows.isName(named.get(i)))
        .boxed()
        .collect(Collectors.toMap(named::get, i -> assets.get(i).getId()));
  }

  /** Refuses assets that lack a signature, and returns the ids of those that need one. */
  private Set<String> checkSigned(CallScope scope, List<Asset> leased, Deadline deadline) {
    if (signatures.policy().isEmpty()) {
      return Set.of();
    }
    // The assets are read again, because a lease may be granted without their labels.
    return RegistryAccess.await(
        registry.readApplied(
            scope.writeIndex().orElseThrow(),
            view -> {
              Set<String> signed = new HashSet<>();
              for (Asset asset : leased) {
                Asset labelled =
                    asset.toBuilder()
                        .putAllLabels(
                            AssetReads.found(view, "asset_ids", asset.getId()).getLabelsMap())
                        .build();
                signatures.registered(view, "asset_ids", labelled);
                signatures.policy().ruleFor(labelled).ifPresent(rule -> signed.add(asset.getId()));
              }
              return signed;
            }),
        deadline);
  }

  /** Missing bytes are no data loss if the asset was deleted by force despite its lease. */
  private void checkHeld(WorkingLeases.Held held) {
    Optional<Asset> taken = held.taken(registry.deadline());
    if (taken.isPresent()) {
      throw ApiErrors.notFound(
          "asset_ids: asset "
              + ApiErrors.quoted(taken.get().getId())
              + " was deleted by force while its file was put in place");
    }
  }

  private static Path targetPath(String text) {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw ApiErrors.invalid("target_path", text, "is no path on this host");
    }
  }

  /** Checks the directory before anything is fetched or leased. */
  private void checkTarget(Path target) {
    if (placement.isRoot(target)) {
      throw ApiErrors.invalid(
          "target_path",
          target.toString(),
          "is where all VMs have their directories; name one VM's below it");
    }
    try {
      placement.checkTarget(target);
    } catch (PlacementException e) {
      throw refused(e);
    }
  }

  /**
   * Refuses names for assets that are not in this call, because a typing error would go unnoticed.
   */
  private static void checkNamed(PrepareHeaders headers, List<String> ids) {
    for (String id : headers.targetNames().keySet()) {
      if (!ids.contains(id)) {
        throw ApiErrors.invalid(
            PrepareHeaders.TARGET_NAMES_NAME, id, "is none of the asset_ids of the call");
      }
    }
  }

  /** Callers may choose root as the owner only if the operator has configured root. */
  private FileAccess access(PrepareHeaders headers) {
    if (headers.owner().isEmpty()) {
      return options.access();
    }
    FileOwner owner = headers.owner().get();
    Optional<FileOwner> configured = options.access().owner();
    boolean rootUser = configured.isPresent() && configured.get().uid() == 0;
    boolean rootGroup = configured.isPresent() && configured.get().gid() == 0;
    if ((owner.uid() == 0 && !rootUser) || (owner.gid() == 0 && !rootGroup)) {
      throw ApiErrors.invalid(
          PrepareHeaders.OWNER_NAME,
          owner.toString(),
          "must not name user or group 0, unless PREPARE_OWNER of this node does");
    }
    return new FileAccess(Optional.of(owner), options.access().permissions());
  }

  /** Must be called on the call's thread. */
  private Deadline fetchDeadline() {
    Deadline caller = Context.current().getDeadline();
    return caller == null
        ? Deadline.after(options.fetchTimeout().toNanos(), TimeUnit.NANOSECONDS)
        : caller;
  }

  /** Returns the file name of each asset id. */
  private Map<String, String> place(
      CallScope scope,
      PrepareHeaders headers,
      List<Asset> assets,
      Set<String> signed,
      Path target,
      FileAccess access,
      Deadline fetchDeadline)
      throws IOException {
    Map<String, String> names = new LinkedHashMap<>();
    Map<String, String> ownerOfName = new HashMap<>();
    for (Asset asset : assets) {
      String name = fileName(asset, headers);
      claim(ownerOfName, name, asset);
      names.put(asset.getId(), name);
    }
    List<PlacementItem> items = new ArrayList<>();
    Map<String, Asset> images = new HashMap<>();
    scope.doing("the bytes of the assets are being fetched to this host");
    try (FetchedFiles fetched =
        FetchedFiles.hold(
            (asset, timeout) ->
                signed.contains(asset.getId())
                    ? verified(asset, timeout)
                    : files.hold(asset, timeout),
            companions,
            assets,
            fetchDeadline,
            fetchers)) {
      for (int i = 0; i < assets.size(); i++) {
        Asset asset = assets.get(i);
        String file = fileName(asset, headers);
        items.add(
            new PlacementItem(
                new PlacementSource.OfFile(fetched.path(i), asset.getChecksum()),
                file,
                options.mode(asset.getType())));
        images.put(file, asset);
        Optional<PlacementSource> companion = fetched.companion(i);
        if (companion.isPresent()) {
          String name = companionName(asset, headers);
          claim(ownerOfName, name, asset);
          items.add(new PlacementItem(companion.get(), name, PlacementMode.COPY));
        }
      }
      Answers.checkAwaited();
      List<String> contents = assets.stream().map(Asset::getChecksum).toList();
      scope.doing(
          "the files are being copied",
          () -> placement.copies().map(ready -> ready.timeLeft(contents)).orElse(Duration.ZERO));
      int wanted = headers.ahead().orElse(options.ahead());
      for (PlacedFile placed : place(items, target, access)) {
        Asset image = images.get(String.valueOf(placed.path().getFileName()));
        if (image != null && isCopy(placed.method())) {
          ahead.want(image, target, wanted);
        }
      }
    }
    return names;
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

  private static void claim(Map<String, String> ownerOfName, String name, Asset asset) {
    String other = ownerOfName.putIfAbsent(name, asset.getId());
    if (other != null) {
      throw ApiErrors.invalid(
          "asset_ids",
          "assets "
              + ApiErrors.quoted(other)
              + " and "
              + ApiErrors.quoted(asset.getId())
              + " would both be the file "
              + name);
    }
  }

  private static String fileName(Asset asset, PrepareHeaders headers) {
    String wanted = headers.targetNames().get(asset.getId());
    if (wanted != null) {
      return wanted;
    }
    return switch (asset.getType()) {
      case ASSET_TYPE_KERNEL -> KERNEL_FILE;
      case ASSET_TYPE_ROOTFS -> ROOTFS_FILE;
      default -> baseName(asset);
    };
  }

  private static String baseName(Asset asset) {
    String path = asset.getLocation();
    if (asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP) {
      path = path.replaceFirst("[?#].*$", "");
    }
    String name = path.substring(path.lastIndexOf('/') + 1);
    try {
      Placement.checkFileName(name);
    } catch (PlacementException e) {
      throw ApiErrors.invalid(
          "asset_ids",
          "asset "
              + ApiErrors.quoted(asset.getId())
              + ": its location ends in no name for a file; give it one in "
              + PrepareHeaders.TARGET_NAMES_NAME);
    }
    return name;
  }

  /**
   * A root file system with its own name may share the directory with another, so its metadata also
   * gets a name of its own.
   */
  private static String companionName(Asset asset, PrepareHeaders headers) {
    String wanted = headers.targetNames().get(asset.getId());
    return wanted == null ? METADATA_FILE : wanted + "." + METADATA_FILE;
  }

  private static boolean isCopy(PlacementMethod method) {
    return method == PlacementMethod.COPIED || method == PlacementMethod.READY;
  }

  private List<PlacedFile> place(List<PlacementItem> items, Path target, FileAccess access) {
    try {
      List<PlacedFile> placed = placement.place(target, items, access, Answers::isAwaited);
      counters.placed(placed);
      if (access.owner().isEmpty()
          && !access.permissions().contains(PosixFilePermission.OTHERS_WRITE)
          && items.stream().anyMatch(item -> item.mode() == PlacementMode.COPY)
          && !warnedOfOwner.getAndSet(true)) {
        log.warn(
            "A JAILED VM CANNOT OPEN ITS DISK in {}, which belongs to this node's user. Set"
                + " UNKEY_ASSETMANAGERD_PREPARE_OWNER to the jailer's uid:gid, or send the header"
                + " Assetmanager-Owner, unless the caller changes the owner itself",
            target);
      }
      return placed;
    } catch (PlacementException e) {
      throw refused(e);
    }
  }

  private static StatusRuntimeException refused(PlacementException failure) {
    String message = "target_path: " + failure.getMessage();
    return switch (failure.reason()) {
      case INVALID_NAME -> ApiErrors.invalid("target_path", String.valueOf(failure.getMessage()));
      case OUTSIDE_ROOTS, PERMISSION -> ApiErrors.permissionDenied(message);
      case OWNER_REFUSED ->
          ApiErrors.failedPrecondition(
              PrepareHeaders.OWNER_NAME + ", PREPARE_OWNER: " + failure.getMessage());
      case IN_THE_WAY, READ_ONLY -> ApiErrors.failedPrecondition(message);
      case SOURCE_MISSING, SOURCE_CHANGED -> ApiErrors.dataLoss(message);
      case NO_SPACE -> ApiErrors.resourceExhausted(message);
      case IO -> ApiErrors.unavailable(message);
    };
  }
}
