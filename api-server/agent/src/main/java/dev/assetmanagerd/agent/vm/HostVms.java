package dev.assetmanagerd.agent.vm;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.util.concurrent.Striped;
import dev.assetmanagerd.agent.catalog.OfflineAnswers;
import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.settings.AgentSettings;
import dev.assetmanagerd.agent.snapshot.HostAssets;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.snapshot.inventory.VmDirectories;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.manifest.VmRequests;
import dev.assetmanagerd.model.VmText;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.PublishSnapshotResponse;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmResponse;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.locks.Lock;

/** Answers the calls of VmService that concern this host. Thread-safe; blocks. */
public final class HostVms {
  private static final Duration REPORT_INTERVAL = Duration.ofSeconds(1);
  private static final int MAX_KEYS = 4096;

  private final VmPlacement.Shared host;
  private final Snapshots snapshots;
  private final Ownership ownership;
  private final VmReports reports;
  private final ScheduledExecutorService threads;
  private final Striped<Lock> targets = Striped.lazyWeakLock(1 << 20);

  /** By idempotency key, so that a late repetition does not release the VM's next run. */
  private final Cache<List<Object>, VmResponse> releases =
      CacheBuilder.newBuilder().maximumSize(MAX_KEYS).expireAfterWrite(Duration.ofHours(1)).build();

  /**
   * @param threads send reports and releases
   */
  public HostVms(
      AgentSettings settings,
      Preparation preparation,
      HostAssets assets,
      Snapshots snapshots,
      Placement placement,
      ScheduledExecutorService threads)
      throws IOException {
    SnapshotJournal journal = snapshots.journal();
    Claims claims = new Claims(settings.directory().resolve("claims"), journal);
    this.host =
        new VmPlacement.Shared(
            preparation, assets, new VmDirectories(assets.directories(), placement), claims);
    this.snapshots = snapshots;
    this.threads = threads;
    this.ownership =
        new Ownership(
            settings.hostId(),
            claims,
            journal,
            new ClusterRegistry(snapshots.cluster(), assets.cluster().offline()),
            new SecureRandom());
    this.reports =
        new VmReports(ownership, claims, journal, snapshots.uploads()::refusal, Clock.systemUTC());
    claims.all().stream()
        .filter(Ownership::isHeld)
        .forEach(claim -> host.directories().recover(claim.getDirectory()));
  }

  public void start() {
    Threads.repeat(
        threads, REPORT_INTERVAL, REPORT_INTERVAL, () -> reports.due().forEach(this::report));
  }

  /** In an outage a release stays unsent, so that this host can still resume the VM. */
  private void report(String name) {
    if (snapshots.cluster().nodes().outage().isEmpty()) {
      reports.trySend(name);
    }
  }

  private CompletableFuture<Void> reportSoon(String name) {
    reports.watch(name);
    return CompletableFuture.runAsync(() -> report(name), threads);
  }

  /** The caller's next step may be on another host, but it does not wait long for the cluster. */
  private void reportNow(String name) {
    CompletableFuture<Void> sent = reportSoon(name);
    if (snapshots.cluster().nodes().outage().isEmpty()) {
      var unused = Await.failure(sent, OfflineAnswers.within(OfflineAnswers.WAIT));
    }
  }

  public PublishSnapshotResponse publish(PublishSnapshotRequest request, Metadata received) {
    PublishSnapshotResponse response = snapshots.publisher().publish(request, received);
    if (request.hasVm()) {
      reportNow(request.getVm().getName());
    }
    return response;
  }

  public PrepareVmResponse prepare(PrepareVmRequest request) throws IOException {
    VmPlacement placement = new VmPlacement(host, request);
    String name = request.getName();
    awaitPublished(name);
    Lock target = targets.get(Path.of(request.getTargetPath()));
    target.lock();
    try {
      Answers.checkAwaited();
      ownership.prepare(name, request.getTargetPath(), placement::place);
      if (placement.hasNewClaim()) {
        reports.claimed(name);
      } else {
        var unused = reportSoon(name);
      }
      return placement.response();
    } catch (IOException | RuntimeException e) {
      reportNow(name); // gives a new claim back
      throw e instanceof PlacementException refusal
          ? VmDirectory.refused("target_path", refusal)
          : explained(e);
    } finally {
      target.unlock();
    }
  }

  private static RuntimeException explained(Exception e) {
    return e instanceof IOException failure
        ? ApiErrors.unavailable(
            "this agent cannot use the VM's files: " + FileText.describe(failure))
        : ApiErrors.of(e);
  }

  /** A claim would make losers of the VM's pending pauses from PublishSnapshot. */
  private void awaitPublished(String name) {
    for (Publication entry : snapshots.journal().pendingOf(name)) {
      if (!entry.hasSave()
          && !entry.getConflict()
          && new Lineage(snapshots.journal()).lost(entry).isEmpty()) {
        awaitDurable(entry);
      }
    }
  }

  private void awaitDurable(Publication entry) {
    CallScope.current().doing("the save " + entry.getSet().getId() + " is being uploaded");
    var unused = Cluster.await(snapshots.uploads().outcome(entry));
    CallScope.current().done();
  }

  public SaveVmResponse save(SaveVmRequest request, Metadata received) throws IOException {
    String name = Fields.id("name", request.getName());
    Publication entry =
        ownership.with(
            name,
            found -> {
              Optional<Claim> claim =
                  found
                      .filter(Ownership::isHeld)
                      .filter(held -> isOwner(held, request.getDirectory()));
              if (claim.isPresent()) {
                return snapshots.publisher().save(request, claim.get(), received);
              }
              host.directories().noteRefused(request);
              return snapshots
                  .publisher()
                  .repeated(request)
                  .orElseThrow(() -> notOwner(name, found));
            });
    var unused = snapshots.uploads().outcome(entry).thenCompose(durable -> reportSoon(name));
    if (request.getRelease()) {
      reportNow(name);
    } else {
      unused = reportSoon(name);
    }
    return SaveVmResponse.newBuilder()
        .setSaveId(entry.getToken())
        .addAllWarnings(entry.getResponse().getWarningsList())
        .build();
  }

  private static boolean isOwner(Claim claim, String directory) {
    return directory.isEmpty()
        || Path.of(Fields.text("directory", directory, Fields.MAX_LOCATION_CHARS))
            .equals(Path.of(claim.getDirectory().getPath()));
  }

  private StatusRuntimeException notOwner(String name, Optional<Claim> claim) {
    String why;
    if (claim.isPresent()) {
      why =
          Ownership.isHeld(claim.get())
              ? "its owner is the directory \"" + claim.get().getDirectory().getPath() + '"'
              : "this host has released it";
    } else if (snapshots.cluster().nodes().outage().isPresent()) {
      why = "this host does not own it";
    } else {
      Vm vm = get(name).getVm();
      why = vm.hasOwner() ? "its owner is " + VmText.owner(vm.getOwner()) : "it has no owner";
    }
    return ApiErrors.failedPrecondition(
        "name: only its owner can save or release the VM %s, and %s. To keep a directory as a VM, use \"vm create NAME --directory DIR\""
            .formatted(ApiErrors.quoted(name), why));
  }

  private VmResponse get(String name) {
    VmResponse.Builder response =
        snapshots
            .cluster()
            .ask(VmServiceGrpc.getGetVmMethod(), GetVmRequest.newBuilder().setName(name).build())
            .toBuilder();
    response.getVmBuilder().clearSaves();
    return response.build();
  }

  public VmResponse await(AwaitVmRequest request) throws IOException {
    String name = Fields.id("name", request.getName());
    // A former owner must hear that its last save is lost.
    Optional<Publication> last =
        ownership.with(
            name,
            claim ->
                claim.isPresent()
                    ? ownership.pendingSave(claim.get())
                    : snapshots
                        .journal()
                        .latest(entry -> entry.getSet().getVm().getName().equals(name))
                        .filter(SnapshotJournal::isPending));
    last.ifPresent(this::awaitDurable);
    if (ownership.with(name, claim -> claim.filter(one -> !Ownership.isHeld(one)).isPresent())) {
      var unused = get(name); // fails in an outage, before the release counts as sent
      reports.send(name);
    }
    VmResponse response = get(name);
    if (response.getVm().getHead().getDamaged()) {
      throw ApiErrors.dataLoss(
          "name: the store has lost bytes of the save "
              + ApiErrors.quoted(response.getVm().getHead().getId()));
    }
    if (response.getVm().getOwner().getReleasing()
        && ownership.with(name, claim -> claim.filter(Ownership::isHeld).isEmpty())) {
      throw ApiErrors.unchanged(
          "name: the release by "
              + VmText.owner(response.getVm().getOwner())
              + " is under way; call again");
    }
    return response.getVm().hasOwner() && ownership.with(name, Optional::isEmpty)
        ? ownedElsewhere(response)
        : response;
  }

  /** Only a host that has handed the VM on has something to confirm. */
  private VmResponse ownedElsewhere(VmResponse response) {
    Vm vm = response.getVm();
    String why =
        "this agent knows only its own saves, and the VM's owner is " + VmText.owner(vm.getOwner());
    if (snapshots
        .journal()
        .latest(entry -> entry.getSave().getName().equals(vm.getName()))
        .isEmpty()) {
      throw ApiErrors.failedPrecondition("name: " + why);
    }
    return response.toBuilder().addWarnings(why).build();
  }

  public VmResponse release(ReleaseVmRequest request, Metadata received) throws IOException {
    String name = Fields.id("name", request.getName());
    CallScope scope = CallScope.current();
    List<Object> key =
        List.of(
            scope.callerName(),
            scope.idempotencyKey().orElseGet(() -> UUID.randomUUID().toString()),
            request);
    VmResponse before = releases.getIfPresent(key);
    if (before != null) {
      scope.replayed();
      return before;
    }
    Optional<List<String>> unsaved =
        request.getForce()
            ? Optional.empty()
            : ownership.with(
                name,
                claim ->
                    claim.isPresent()
                        ? Optional.of(release(claim.get(), request))
                        : Optional.empty());
    if (unsaved.isEmpty()) {
      return forward(VmServiceGrpc.getReleaseVmMethod(), name, request, received);
    }
    reportNow(name);
    VmResponse.Builder response =
        VmResponse.newBuilder()
            .setVm(
                Vm.newBuilder()
                    .setName(name)
                    .setState(ownership.with(name, Optional::isPresent) ? "releasing" : "free"));
    unsaved
        .get()
        .forEach(
            file ->
                response.addWarnings(
                    "the changes to "
                        + ApiErrors.quoted(file)
                        + " since the last save are given up"));
    releases.put(key, response.build());
    return response.build();
  }

  /** Returns the files whose changes no save has. */
  private List<String> release(Claim claim, ReleaseVmRequest request) throws IOException {
    if (!Ownership.isHeld(claim)) {
      return List.of();
    }
    if (!isOwner(claim, request.getDirectory())) {
      throw notOwner(claim.getName(), Optional.of(claim));
    }
    Optional<DirectoryRecord> owner = host.directories().current(claim.getDirectory());
    List<String> unsaved = owner.isPresent() ? host.directories().unsaved(owner.get()) : List.of();
    ownership.release(claim);
    return unsaved;
  }

  public VmResponse create(CreateVmRequest request, Metadata received) throws IOException {
    VmOptions options = VmRequests.options(request);
    String name = request.getName();
    if (request.getDirectory().isEmpty()) {
      Optional<String> other = Fields.vmOf(request.getFrom());
      if (other.isPresent()) {
        ownership
            .with(other.get(), claim -> claim.flatMap(ownership::pendingSave))
            .ifPresent(this::awaitDurable);
      }
      return forward(VmServiceGrpc.getCreateVmMethod(), name, request, received);
    }
    awaitPublished(name);
    try {
      host.preparation().open(CallScope.current(), request.getDirectory()).close();
      DirectoryRecord record =
          host.directories()
              .find(request.getDirectory())
              .filter(DirectoryRecord::hasPrepared)
              .orElseThrow(
                  () ->
                      ApiErrors.failedPrecondition(
                          "directory: this agent has prepared no set there; publish its files with \"set publish\", and create the VM from that snapshot"));
      for (Claim other : host.claims().all()) {
        if (other.getDirectory().getInstance().equals(record.getInstance())) {
          ownership.confirm(other.getName());
        }
      }
      VmPlacement.requireNoOtherVm(host.claims(), "directory", record, name);
      return VmResponse.newBuilder().setVm(ownership.adopt(name, record, options)).build();
    } catch (PlacementException e) {
      throw VmDirectory.refused("directory", e);
    } catch (NoSuchFileException e) {
      throw ApiErrors.notFound("directory: " + e.getFile() + " does not exist");
    } finally {
      reportNow(name);
    }
  }

  public VmResponse delete(DeleteVmRequest request, Metadata received) throws IOException {
    return forward(
        VmServiceGrpc.getDeleteVmMethod(), Fields.id("name", request.getName()), request, received);
  }

  /** Passes on a call that may end this host's claim. */
  private <Q> VmResponse forward(
      MethodDescriptor<Q, VmResponse> method, String name, Q request, Metadata received)
      throws IOException {
    var reply =
        Cluster.await(
            snapshots.cluster().call(method, request, Cluster.passedOn(method, received)));
    if (reply.headers().containsKey(CallHeaders.REPLAYED)) {
      CallScope.current().replayed();
    }
    ownership.confirm(name);
    return reply.message();
  }
}
