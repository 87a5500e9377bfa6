package dev.assetmanagerd.host.prepare;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.AssetResolver.Found;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.settings.PrepareSettings;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.place.DirectoryUser;
import dev.assetmanagerd.storage.place.DirectoryUser.Takeover;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the signatures of resolved assets, gets their bytes, and places them for a VM. */
final class AssetPlacer {
  private static final Logger log = LoggerFactory.getLogger(AssetPlacer.class);

  /**
   * @param vacate removes the files of an earlier run; empty if a VM may be using the directory
   * @param confirm runs before the files get their names, and throws to prevent that
   */
  record Call(
      CallScope scope,
      AssetResolver source,
      PrepareSpec spec,
      VmDirectory directory,
      Deadline fetchDeadline,
      Optional<Runnable> vacate,
      Runnable confirm) {
    Call confirmedBy(Runnable step) {
      return new Call(scope, source, spec, directory, fetchDeadline, vacate, step);
    }

    /** Whether the work on this host continues if the caller gives up. */
    boolean finishes() {
      return vacate.isPresent();
    }
  }

  private final AssetResolver cluster;

  private final PrepareGuard guard;
  private final AssetFiles files;
  private final Executor fetchers;
  private final FilePlacer placement;
  private final ReadyCopyPolicy ahead;
  private final SignatureCheck signatures;
  private final PrepareSettings options;
  private final FailPoints failPoints;
  private final PrepareCounters counters;
  private final Supplier<Optional<PreparedDirectories>> prepared;
  private final EmptyDisks emptyDisks = new EmptyDisks();
  private final Semaphore cacheSpaceLock = new Semaphore(1, true);
  private final AtomicBoolean warnedOfOwner = new AtomicBoolean();

  AssetPlacer(
      AssetResolver cluster,
      PrepareGuard guard,
      AssetFiles files,
      Executor fetchers,
      FilePlacer placement,
      ReadyCopyPolicy ahead,
      SignatureCheck signatures,
      PrepareSettings options,
      FailPoints failPoints,
      PrepareCounters counters,
      Supplier<Optional<PreparedDirectories>> prepared) {
    this.prepared = prepared;
    this.counters = counters;
    this.cluster = cluster;
    this.guard = guard;
    this.signatures = signatures;

    this.files = files;
    this.fetchers = fetchers;
    this.placement = placement;
    this.ahead = ahead;
    this.options = options;
    this.failPoints = failPoints;
  }

  /** Whether a wrong guess would waste no copy, grant no right, and count no refusal. */
  boolean isHarmless(VmDirectoryLayout guess) {
    return guess.entries.stream()
            .allMatch(entry ->
                entry.mode() == PlacementMode.LINK
                    && !entry.file().getSecret()
                    && files.needsNoFetch(entry.asset()))
        && guess.found.stream()
            .allMatch(found ->
                found.refusal().isEmpty() && found.refusalBy(signatures.policy()).isEmpty());
  }

  /**
   * @param leased whether leases protect the assets; only then are bytes fetched in parallel
   * @param awaited says whether to go on with a copy
   */
  PrepareAssetsResponse place(
      Call call, VmDirectoryLayout layout, boolean leased, BooleanSupplier awaited)
      throws IOException {
    Context context = call.finishes() ? Context.current().fork() : Context.current();
    Context callers = context.attach();
    try {
      do {
        Optional<PrepareAssetsResponse> placed = tryPlace(call, layout, leased, awaited);
        if (placed.isPresent()) {
          return placed.get();
        }
      } while (!call.fetchDeadline().isExpired());
      throw ApiErrors.deadlineExceeded(
          "this host has found damage on its drive, and must verify the files again");
    } finally {
      context.detach(callers);
    }
  }

  /** Empty if damage was found meanwhile, which a file that is already held may share. */
  private Optional<PrepareAssetsResponse> tryPlace(
      Call call, VmDirectoryLayout layout, boolean leased, BooleanSupplier awaited)
      throws IOException {
    layout.found.stream().filter(Found::isSecret).forEach(guard::requireReadable);
    for (Found found : layout.found) {
      signatures.requireNoRefusal("asset_ids", found.asset(), found.refusal());
      signatures.requireNoRefusal("asset_ids", found.asset(), found.refusalBy(signatures.policy()));
    }
    List<Asset> assets = layout.assets();
    List<PlacementItem> items = new ArrayList<>(layout.manifest.stream().toList());
    GuestSetup guest;
    call.scope()
        .doing("the bytes of the assets are being fetched to this host", files.timeLeft(assets));
    int damagedBefore = damagedFiles();
    try (FetchedFiles fetched =
        FetchedFiles.hold(
            (asset, timeout) -> hold(call, layout, asset, timeout),
            cluster,
            assets,
            call.fetchDeadline(),
            call.finishes() ? options.fetchTimeout() : Duration.ZERO,
            leased ? fetchers : Runnable::run,
            cacheSpaceLock)) {
      failPoints.hit(FailPoint.PREPARE_AFTER_FETCH);
      if (damagedFiles() != damagedBefore) {
        return Optional.empty();
      }
      for (int i = 0; i < assets.size(); i++) {
        items.add(layout.entries.get(i).item(call.spec(), fetched.path(i), fetched.isMovable(i)));
      }
      guest = new GuestSetup(call.spec(), layout, fetched);
      layout.emptyDisks.forEach((name, bytes) ->
          items.add(
              call.spec()
                  .repeatable(emptyDisks.item(name, bytes, guest.isMounted(name)), "empty")));
      if (call.spec().settings().isPresent()) {
        items.add(guest.settings());
      }
      for (int i = 0; i < assets.size(); i++) {
        Asset asset = assets.get(i);
        if (layout.entries.get(i).isMember()) {
          layout.metadataOfMember(layout.entries.get(i)).ifPresent(items::add);
          continue;
        }
        Optional<PlacementSource> metadata =
            fetched.companion(i).or(layout.entries.get(i).named()::metadata);
        if (metadata.isPresent()) {
          items.add(
              new PlacementItem(
                  metadata.get(), layout.names.claimMetadata(asset), PlacementMode.COPY));
        } else if (!leased && cluster.mayHaveMetadata(asset)) {
          // A deletion removes the metadata before the blob.
          var _ = cluster.resolve(call.scope(), List.of(asset.getId()));
        }
      }
      UnaryResponses.checkAwaited();
      call.vacate().ifPresent(Runnable::run);
      Optional<AssetResolver.Placement> grants =
          call.directory().owner().map(owner -> cluster.placingFor(owner, items));
      try {
        guest.warnings.addAll(placeItems(call, layout, items, awaited));
        grants.ifPresent(all -> all.ended(true));
      } catch (RuntimeException e) {
        grants.ifPresent(all -> all.ended(false));
        throw e;
      } catch (PlacementException e) {
        grants.ifPresent(all -> all.ended(false));
        if (!blamesSource(e) || fetched.areIntact()) {
          throw VmDirectory.refused(e);
        }
        if (!leased) { // the caller then takes leases, and tries again
          throw ApiErrors.dataLoss("a file has just left the cache");
        }
        return Optional.empty();
      }
    }
    call.scope().done();
    failPoints.hit(FailPoint.PREPARE_AFTER_PLACE);
    UnaryResponses.checkAwaited();
    return Optional.of(
        Warnings.add(layout.response(call.directory().path(), items), guest.warnings).build());
  }

  private static boolean blamesSource(PlacementException e) {
    return e.reason() == PlacementException.Reason.SOURCE_MISSING
        || e.reason() == PlacementException.Reason.SOURCE_CHANGED
        || DiskFailure.of(e) == DiskFailure.IO_ERROR;
  }

  private int damagedFiles() {
    return files.cache().map(BlobCache::damagedFiles).orElse(0);
  }

  /**
   * Returns warnings.
   *
   * @param items begins with the manifest, if any, and the entries
   */
  private List<Warning> placeItems(
      Call call, VmDirectoryLayout layout, List<PlacementItem> items, BooleanSupplier awaited)
      throws IOException {
    List<Asset> assets = layout.assets();
    VmDirectory directory = call.directory();
    List<String> contents = assets.stream().map(Asset::getChecksum).toList();
    call.scope()
        .doing(
            "the files are being copied",
            () -> placement.copies().map(ready -> ready.timeLeft(contents)).orElse(Duration.ZERO));
    List<Warning> warnings = new ArrayList<>();
    List<Runnable> afterwards = new ArrayList<>();
    // Staging gives the files' owner copies, even if the call then fails. For PrepareVm,
    // the trail has the claim of the VM.
    if (!call.scope().isOfVmService()) {
      layout.found.stream()
          .filter(Found::isSecret)
          .forEach(save -> guard.audit(call.scope(), save));
    }
    List<PlacedFile> placed =
        directory.place(
            items,
            call.scope().isOfVmService()
                ? new DirectoryUser("", Takeover.OF_SET)
                : new DirectoryUser(
                    call.spec().holder(), call.spec().replace() ? Takeover.ALWAYS : Takeover.NEVER),
            awaited,
            made -> {
              if (guard.restrictsCaller()) {
                directory.requireNoVm(guard);
              }
              if (layout.chosen.isPresent()) {
                var set =
                    new AssetResolver.PlacedSet(
                        call.spec(),
                        directory.owner(),
                        layout.chosen.get().getKey(),
                        layout.chosen.get().getValue(),
                        items.subList(0, 1 + assets.size() + layout.emptyDisks.size()));
                warnings.addAll(ResumeCheck.of(layout, items.subList(1, 1 + assets.size()), made));
                afterwards.add(cluster.placing(set, made));
              }
              // Here the directory is locked, so this cannot overtake a later prepare.
              if (made.hasOnlyStagedFiles()) {
                prepared.get().ifPresent(all -> all.forget(directory.path()));
              }
              call.confirm().run();
            });
    counters.placed(items, placed);
    prepared.get().ifPresent(all -> all.add(directory.path(), layout.assetsInUse()));
    afterwards.forEach(Runnable::run);
    int wanted = call.scope().prepare().ahead().orElse(options.ahead());
    for (int i = 0; i < assets.size(); i++) {
      PlacementMethod method = placed.get(layout.manifest.isPresent() ? i + 1 : i).method();
      if (layout.entries.get(i).hasChecksum()
          && (method == PlacementMethod.COPIED || method == PlacementMethod.READY)) {
        ahead.want(assets.get(i), directory.path(), wanted);
      }
    }
    if (directory.locksOutGuest()
        && items.stream().anyMatch(item -> item.mode() == PlacementMode.COPY)
        && !warnedOfOwner.getAndSet(true)) {
      log.info(
          "the disks in {} belong to this program's user, which is right for a VMM that runs as root,"
              + " as metald's does. If a jailer runs yours as another user, set"
              + " UNKEY_ASSETMANAGERD_PREPARE_OWNER to that uid:gid, or send the header Assetmanager-Owner",
          directory.path());
    }
    return warnings;
  }

  private LocalBlob hold(Call call, VmDirectoryLayout layout, Asset asset, Duration timeout)
      throws IOException {
    List<VmDirectoryLayout.Entry> uses =
        layout.entries.stream()
            .filter(entry ->
                entry.asset().getId().equals(asset.getId())
                    && entry.asset().getChecksum().equals(asset.getChecksum()))
            .toList();
    var save = uses.getFirst().named().saveDetails();
    return save.hasVm()
        ? files
            .vmFilesInUse()
            .hold(save.getVm().getName(), () -> holdFor(call, uses, asset, timeout))
        : holdFor(call, uses, asset, timeout);
  }

  /**
   * A signature says nothing of bytes that nobody has compared with the checksum. Reading a local
   * file goes on if the caller gives up, or no call would ever get a large one.
   */
  private LocalBlob holdFor(
      Call call, List<VmDirectoryLayout.Entry> uses, Asset asset, Duration timeout)
      throws IOException {
    Found named = uses.getFirst().named();
    SetFile file = uses.getFirst().file();
    // The clones of a template share its expanded files. A VM's own disk is needed only once.
    boolean once = named.saveDetails().hasVm() && uses.size() == 1 && !file.getShared();
    if (once && call.vacate().isPresent()) {
      Optional<LocalBlob> kept =
          new DiskReuse(files, placement).find(call.directory(), named, file, timeout);
      if (kept.isPresent()) {
        return kept.get();
      }
    }
    if (named.pending().isPresent()) {
      return named.pending().get().hold(file.getName());
    }
    SetFiles stored =
        new SetFiles(
            files,
            Optional.of(call.directory().path()),
            files.lastVersions().find(named.saveDetails(), file));
    stored.checkBeforeResume(file);
    if (file.hasPack()) {
      LocalBlob plain = stored.hold(file, checksum -> named.member(file, checksum), timeout, once);
      files.lastVersions().remember(named.asset(), named.saveDetails(), file);
      return plain;
    }
    boolean signed =
        uses.stream().anyMatch(entry -> signatures.policy().covers(entry.named().asset(), asset));
    // A monitor that runs as root can write to a shared file. The cache notices that by itself.
    boolean exposed =
        uses.stream()
            .anyMatch(
                entry -> entry.file().getShared() && (entry.isMember() || isVerifiableDisk(asset)));
    if (files.isCached(asset) || !(signed || exposed)) {
      return files.hold(asset, timeout, signed);
    }
    Context lasting = Context.current().fork();
    Context callers = lasting.attach();
    try {
      return files.holdVerified(asset, options.fetchTimeout(), signed);
    } finally {
      lasting.detach(callers);
    }
  }

  private static boolean isVerifiableDisk(Asset asset) {
    return !asset.getChecksum().isEmpty()
        && (asset.getType() == AssetType.ASSET_TYPE_ROOTFS
            || asset.getType() == AssetType.ASSET_TYPE_DISK_IMAGE);
  }
}
