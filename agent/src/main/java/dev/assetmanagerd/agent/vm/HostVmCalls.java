package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.PendingSaveAssetResolver;
import dev.assetmanagerd.agent.save.SaveRunner;
import dev.assetmanagerd.agent.save.inventory.VmDirectories;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.AnsweredCall;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.settings.AgentSettings;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.vm.v1.AcceptedSave;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers CreateVm, ReleaseVm and DeleteVm, and builds the handlers of the other VM calls, which
 * share this host's claims. Thread-safe; blocks.
 */
public final class HostVmCalls {
  private static final Logger log = LoggerFactory.getLogger(HostVmCalls.class);

  private static final Duration EXPIRY_INTERVAL = Duration.ofMinutes(1);
  private static final Duration RESUME_INTERVAL = Duration.ofSeconds(3);

  /** Keeps a report below the size that nodes accept. */
  private static final int MAX_REPORTED_CLAIMS = 5000;

  /** What the service takes from its process. See {@link VmReportSchedule} for the executors. */
  public record Environment(
      Clock clock,
      String bootId,
      JobThread jobs,
      Executor background,
      Executor awaited,
      Executor resuming) {}

  public final PrepareVmHandler prepares;
  public final SaveVmHandler saves;
  public final SaveAndReleaseWaiter waits;

  private final ClusterClient cluster;
  private final AssetPreparer preparation;
  private final SaveJournal journal;
  private final UploadQueue uploads;
  private final ClaimStore claims;
  private final VmDirectories directories;
  private final VmOwnership ownership;
  private final VmReportSchedule schedule;
  private final VmRunLifecycle runs;
  private final GuestResumer resumer;
  private final AnsweredSaves answered;

  public HostVmCalls(
      AgentSettings settings,
      ClusterClient cluster,
      ClusterAssetResolver durable,
      PendingSaveAssetResolver pendingOrDurable,
      AssetPreparer preparation,
      SaveRunner runner,
      SaveJournal journal,
      UploadQueue uploads,
      VmDirectoryRecords records,
      FilePlacer placement,
      Environment environment)
      throws IOException {
    this.cluster = cluster;
    this.preparation = preparation;
    this.journal = journal;
    this.uploads = uploads;
    this.directories = new VmDirectories(records, placement);
    DiskSpaceReserve disk = new DiskSpaceReserve(settings.directory().resolve("claims.reserve"));
    IdempotentResponseStore calls =
        new IdempotentResponseStore(
            settings.directory().resolve("calls"), disk, environment.clock());
    this.claims =
        new ClaimStore(settings.directory().resolve(ClaimStore.DIRECTORY), disk, journal, calls);
    ForeignClaims.of(claims.all(), settings.hostId())
        .ifPresent(
            found -> log.warn("{}; {}", found.problem(), ForeignClaims.remedy(found.host())));
    this.ownership =
        new VmOwnership(
            settings.hostId(),
            claims,
            journal,
            new OwnerServiceClient(cluster, durable.offline()),
            new SecureRandom());
    VmStateReporter reports =
        new VmStateReporter(ownership, claims, journal, uploads::refusal, environment.clock());
    this.schedule =
        new VmReportSchedule(
            reports,
            cluster::isConnected,
            environment.jobs(),
            environment.background(),
            environment.awaited());
    this.waits = new SaveAndReleaseWaiter(cluster, journal, uploads, ownership, claims, reports);
    this.runs = new VmRunLifecycle(ownership, calls, environment.bootId());
    var shared =
        new VmFilePlacement.Shared(
            preparation,
            pendingOrDurable,
            durable,
            journal,
            records,
            directories,
            claims,
            new TimedOutPrepares(directories));
    this.prepares = new PrepareVmHandler(cluster, shared, runs, waits, schedule, runner.bases);
    this.resumer =
        new GuestResumer(runner.guests, ownership, cluster::isConnected, environment.resuming());
    this.answered = new AnsweredSaves(settings.directory().resolve("answered-saves"), journal);
    var replays =
        new SaveReplays(journal, calls, answered, records, directories, waits, environment.clock());
    this.saves = new SaveVmHandler(runner, replays, uploads, claims, ownership, waits, schedule);
    claims.all().stream()
        .filter(VmOwnership::isHeld)
        .forEach(claim -> directories.recover(claim.getDirectory()));
  }

  /** Starts the uploads and the reports, and resumes the guests that a save has left paused. */
  public void start() {
    resumer.tryAll();
    schedule.jobs().every("agent-paused-guests", RESUME_INTERVAL, resumer::tryAll);
    uploads.start(ownership::requireKnown);
    schedule.start();
    schedule.jobs().every("agent-vm-calls", EXPIRY_INTERVAL, runs.calls()::forgetExpired);
  }

  /** Writes which saves have been answered, for the next start. */
  public void flushAnswers() {
    answered.flush();
  }

  /** The claims for the agent's periodic report, by VM name. */
  public Map<String, HostState> claims() {
    return ownership.activeClaims(MAX_REPORTED_CLAIMS);
  }

  /** The uid of the VM for which a claim was granted, while this host has that claim. */
  public Optional<String> uidOf(long claim) {
    return claims.all().stream()
        .filter(one -> one.getId() == claim)
        .map(one -> one.getGrant().getUid())
        .filter(uid -> !uid.isEmpty())
        .findAny();
  }

  /** Answers a node that is about to fork a VM. It does not wait for a save that is in progress. */
  public AcceptedSave acceptedSave(String name) {
    AcceptedSave.Builder answer = AcceptedSave.newBuilder();
    claims
        .find(name)
        .flatMap(ownership::pendingSave)
        .ifPresent(save ->
            answer.setSaveId(save.getSet().getId()).setSaveNumber(save.getSet().getSaveNumber()));
    return answer.build();
  }

  /** Checks in the background the claims that a node has doubted. */
  public void confirmClaims(List<String> names) {
    names.forEach(schedule::checkSoon);
  }

  /** The {@code instance} of the directory record in each claim of this host. */
  public Set<String> ownerDirectories() {
    return claims.all().stream()
        .map(claim -> claim.getDirectory().getInstance())
        .collect(Collectors.toSet());
  }

  public Set<String> claimedVms() {
    return claims.all().stream().map(Claim::getName).collect(Collectors.toSet());
  }

  public VmResponse release(ReleaseVmRequest request, Metadata received) throws IOException {
    String name = FieldChecks.id("name", request.getName());
    String token = VmRequestChecks.ownershipToken(request.getOwnershipToken());
    var method = VmServiceGrpc.getReleaseVmMethod();
    if (request.getForce()) {
      return forward(
          method,
          name,
          request,
          received,
          claim -> VmRunLifecycle.mismatch(claim, request.getDirectory(), token).isEmpty());
    }
    CallScope scope = CallScope.current();
    Optional<VmResponse> released = runs.release(scope, request, this::unsavedChanges);
    if (released.isEmpty()) {
      VmResponse response = forward(method, name, request, received, claim -> false);
      runs.rememberRelease(scope, request, "", response);
      return response;
    }
    VmResponse.Builder response = released.get().toBuilder();
    schedule.announceRelease(name).ifPresent(warning -> Warnings.add(response, warning));
    if (claims.find(name).filter(claim -> !VmOwnership.isHeld(claim)).isEmpty()) {
      response.getVmBuilder().setState("free");
    }
    return response.build();
  }

  private List<Warning> unsavedChanges(Claim claim) throws IOException {
    List<String> files;
    try {
      Optional<DirectoryRecord> owner = directories.current(claim.getDirectory());
      if (directories.isCopyOf(claim.getDirectory(), claim.getDirectory().getPath())) {
        return List.of(
            WarningReason.CHANGES_DISCARDED.of(
                "any changes since the last save are discarded; the agent cannot check for them in a copy of the directory"));
      }
      files = owner.isPresent() ? directories.unsaved(owner.get()) : List.of();
    } catch (IOException e) { // a VM's user must not be able to prevent its release
      return List.of(
          WarningReason.CHANGES_DISCARDED.of(
              "any changes since the last save are discarded; the agent cannot check for them: "
                  + FileText.describe(e)));
    }
    return files.stream()
        .map(file ->
            WarningReason.CHANGES_DISCARDED.of(
                "the changes to " + ApiErrors.quoted(file) + " since the last save are discarded",
                Map.of("file", file)))
        .toList();
  }

  public VmResponse create(CreateVmRequest request, Metadata received) throws IOException {
    VmOptions options = VmRequestChecks.options(request);
    String name = request.getName();
    if (request.getDirectory().isEmpty()) {
      Optional<String> other = FieldChecks.vmOf(request.getFrom());
      if (other.isPresent()) {
        waits.awaitSaved(other.get());
      }
      return forward(VmServiceGrpc.getCreateVmMethod(), name, request, received, claim -> false);
    }
    waits.awaitPublished(name);
    try {
      preparation.open(CallScope.current(), request.getDirectory()).close();
      ownership.with(name, found -> adoptIfCopy(found, request));
      DirectoryRecord record =
          directories
              .find(request.getDirectory())
              .filter(DirectoryRecord::hasPrepared)
              .orElseThrow(() ->
                  ErrorReason.DIRECTORY_UNUSABLE.error(
                      "directory: this agent has prepared no set there; pause the guest, take a full snapshot, and rename it to \"memory\" in place of the old memory file. Then store the files with \"set upload DIR --snapshot\", and pass that id to \"vm create NAME --from ID\""));
      for (Claim other : claims.all()) {
        if (other.getDirectory().getInstance().equals(record.getInstance())) {
          ownership.confirm(other.getName());
        }
      }
      VmFilePlacement.requireNoOtherVm(claims, "directory", record, name);
      directories.flush(record);
      return runs.start(
              CallScope.current(),
              name,
              request,
              () -> {
                Vm vm = ownership.adopt(name, record, options);
                return AnsweredCall.newBuilder()
                    .setOwnershipToken(vm.getOwnershipToken())
                    .setVm(VmResponse.newBuilder().setVm(vm))
                    .build();
              })
          .getVm();
    } catch (PlacementException e) {
      throw VmDirectory.refused("directory", e);
    } catch (NoSuchFileException e) {
      throw ErrorReason.FILE_NOT_FOUND.error(
          "directory: " + e.getFile() + " does not exist",
          Map.of("file", String.valueOf(e.getFile())));
    } finally {
      schedule.sendNow(name);
    }
  }

  /** Returns whether the directory was a copy of the owner's, and has taken its place. */
  private boolean adoptIfCopy(Optional<Claim> found, CreateVmRequest request) throws IOException {
    String path = request.getDirectory();
    Claim claim = found.filter(VmOwnership::isHeld).orElse(null);
    if (claim == null || !directories.isCopyOf(claim.getDirectory(), path)) {
      return false;
    }
    if (directories.current(claim.getDirectory()).isPresent()) {
      throw OwnershipErrors.originalRemains(claim);
    }
    DirectoryRecord copy =
        directories.recordOfCopy(claim.getDirectory(), path, request.getAssumeComplete());
    ownership.moveTo(claim, copy); // first, because a start restores the record from the claim
    directories.adopted(copy);
    return true;
  }

  public VmResponse delete(DeleteVmRequest request, Metadata received) {
    String name = FieldChecks.id("name", request.getName());
    VmResponse response =
        forward(VmServiceGrpc.getDeleteVmMethod(), name, request, received, claim -> true);
    if (request.getErase() || !response.getVm().getState().equals("deleted")) {
      return response;
    }
    // The cluster names only the pending saves that this host has already reported.
    String named = String.join(" ", response.getWarningsList());
    return ApiErrors.afterChange(() ->
        Warnings.add(
                response.toBuilder(),
                journal.pendingOf(name).stream()
                    .filter(save -> !named.contains(save.getSet().getId()))
                    .filter(ownership::isOfDeletedVm) // a replay may find those of a successor
                    .map(SaveAndReleaseWaiter::leftBehind)
                    .toList())
            .build());
  }

  /**
   * Passes on a call that may end this host's claim.
   *
   * @param ends whether the caller means to end a claim, even one that the cluster does not know
   */
  private <Q> VmResponse forward(
      MethodDescriptor<Q, VmResponse> method,
      String name,
      Q request,
      Metadata received,
      Predicate<Claim> ends) {
    Optional<Claim> ended = claims.find(name).filter(VmOwnership::isActive).filter(ends);
    var reply =
        ClusterClient.await(
            cluster.call(method, request, ClusterClient.passedOn(method, received)));
    return ApiErrors.afterChange(() -> {
      if (reply.headers().containsKey(CallHeaders.REPLAYED)) {
        CallScope.current().replayed();
      } else if (ended.isPresent()) {
        ownership.abandon(ended.get());
      }
      ownership.confirm(name);
      return reply.message();
    });
  }
}
