package dev.assetmanagerd.agent.snapshot;

import com.google.common.util.concurrent.Striped;
import com.google.protobuf.Message;
import dev.assetmanagerd.agent.catalog.ClusterAssets;
import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.lease.LeaseQueue;
import dev.assetmanagerd.agent.snapshot.capture.SnapshotCopy;
import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.inventory.Findings;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.upload.UploadAttempt;
import dev.assetmanagerd.agent.snapshot.upload.UploadQueue;
import dev.assetmanagerd.agent.snapshot.validate.VmHistory;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.AssetSource.Found;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetContent;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.PublishSnapshotResponse;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.Lock;

/**
 * Takes the files of PublishSnapshot and SaveVm. It refuses all that it can while the VM is still
 * paused, because an accepted snapshot is a promise. Thread-safe; blocks.
 */
public final class SnapshotPublisher {
  private static final Duration KEY_LIFE = Duration.ofHours(1);
  private static final String AFTER_REFUSAL =
      ". If the VM goes on before this call has succeeded, take a full snapshot next";

  private final ClusterAssets assets;
  private final Preparation preparation;
  private final SnapshotJournal journal;
  private final DirectoryRecords directories;
  private final UploadQueue uploads;
  private final SignatureCheck signatures;
  private final Clock clock;
  private final Ulids ids = new Ulids(new SecureRandom());
  private final Striped<Lock> turns = Striped.lazyWeakLock(4096);

  public SnapshotPublisher(
      ClusterAssets assets,
      Preparation preparation,
      SnapshotJournal journal,
      DirectoryRecords directories,
      UploadQueue uploads,
      SignatureCheck signatures,
      Clock clock) {
    this.clock = clock;
    this.assets = assets;
    this.preparation = preparation;
    this.journal = journal;
    this.directories = directories;
    this.uploads = uploads;
    this.signatures = signatures;
  }

  private interface Step<T> {
    Publication of(T input) throws IOException;
  }

  public PublishSnapshotResponse publish(PublishSnapshotRequest request, Metadata received) {
    return inDirectory(
            request.getDirectory(),
            request,
            directory ->
                take(
                    request,
                    Offer.of(request, directory),
                    received,
                    record -> Publication.getDefaultInstance()))
        .getResponse();
  }

  /** Saves the VM of a claim. */
  public Publication save(SaveVmRequest request, Claim claim, Metadata received) {
    DirectoryRecord owner = claim.getDirectory();
    return inDirectory(
        owner.getPath(),
        request,
        directory -> {
          DirectoryRecord record =
              directories
                  .find(directory)
                  .filter(now -> now.getInstance().equals(owner.getInstance()))
                  .orElseThrow(
                      () ->
                          Findings.refused(
                              "name: the VM was prepared in %s, but that directory has been replaced",
                              owner.getPath()));
          VmSave save = VmSave.of(request, claim, directory, record);
          return take(request, save.offer(), received, save::fields);
        });
  }

  private Publication inDirectory(String path, Message request, Step<VmFiles> step) {
    // A repeated call has the same directory, so it waits here for the first.
    Lock turn = turns.get(path);
    turn.lock();
    try (VmFiles directory = preparation.open(CallScope.current(), path)) {
      return step.of(directory);
    } catch (IOException e) {
      return repeated(request)
          .orElseThrow(() -> explained(e)); // the VM may have ended since the first call
    } finally {
      turn.unlock();
    }
  }

  /**
   * @param fields gives those of the entry that the offer does not have
   */
  private Publication take(
      Message request, Offer offer, Metadata received, Step<DirectoryRecord> fields)
      throws IOException {
    DirectoryRecord record = directories.note(offer);
    try {
      Optional<Publication> before = repeated(request);
      Publication entry =
          before.isPresent()
              ? before.get()
              : accept(
                  CallScope.current(),
                  draft(fields.of(record), offer.request(), received),
                  offer,
                  record);
      uploads.wake();
      return entry;
    } catch (StatusRuntimeException e) {
      throw record.getSkippedDiffsCount() == 0 || !record.hasLast()
          ? e
          : e.getStatus()
              .withDescription(e.getStatus().getDescription() + AFTER_REFUSAL)
              .asRuntimeException(e.getTrailers());
    }
  }

  private static String callerKey() {
    CallScope scope = CallScope.current();
    return scope.idempotencyKey().map(given -> scope.callerName() + " " + given).orElse("");
  }

  /** Returns what an earlier call with this idempotency key has got. */
  public Optional<Publication> repeated(Message request) {
    String key = callerKey();
    long oldest = clock.instant().minus(KEY_LIFE).getEpochSecond();
    Optional<Publication> before =
        journal.latest(
            entry ->
                !key.isEmpty()
                    && key.equals(entry.getCallerKey())
                    && (SnapshotJournal.isPending(entry) || entry.getAcceptedAt() > oldest));
    before.ifPresent(
        entry -> {
          if (!request.equals(entry.hasSave() ? entry.getSave() : entry.getRequest())) {
            throw ApiErrors.invalid("header Idempotency-Key", "was used for another request");
          }
          if (entry.getDiscarded()) {
            throw UploadQueue.discarded(entry);
          }
          CallScope.current().replayed();
        });
    return before;
  }

  /** Checks the request by itself. */
  private Publication.Builder draft(
      Publication fields, PublishSnapshotRequest request, Metadata received) {
    String token = newId();
    String id = request.getId().isEmpty() ? token : Fields.id("id", request.getId());
    // No channel: it may have moved since the VM started.
    Fields.optionalId("parent", request.getParent());
    received.discardAll(CallHeaders.SESSION); // a snapshot outlives it
    Publication.Builder entry =
        fields.toBuilder()
            .setCallerKey(callerKey())
            .setToken(token)
            .setRequest(request)
            .setAcceptedAt(clock.instant().getEpochSecond())
            .putAllHeaders(
                LeaseQueue.keep(
                    Cluster.passedOn(SetServiceGrpc.getUploadSnapshotMethod(), received)));
    CreateSetRequest.Builder set =
        entry
            .getSetBuilder()
            .setId(id)
            .setPublication(token)
            .setName(Fields.text("name", request.getName(), Fields.MAX_NAME_CHARS))
            .putAllLabels(Fields.labels("labels", request.getLabelsMap()))
            .setKeepProofs(UploadAttempt.isPacked(entry) || !signatures.policy().isEmpty());
    if (request.hasVm()) {
      set.setVm(request.getVm());
    }
    if (request.hasLease()) {
      set.setLease(request.getLease().toBuilder().setLeaseId(newId()));
    }
    SnapshotRequests.check(set.build());
    Map<String, String> requires = new HashMap<>(HostFacts.machine());
    requires.put(HostFacts.MONITOR, request.getMonitor());
    requires.putAll(request.getRequiresMap());
    requires.values().removeIf(String::isEmpty);
    Variant.Builder named =
        entry
            .getContentBuilder()
            .setId(id)
            .addHistory(id)
            .addMarks(token)
            .setPublication(token)
            .getVariantBuilder()
            .putAllRequires(requires)
            .clone();
    for (SnapshotFile file : request.getFilesList()) {
      if (file.getDiff() && file.getFull()) {
        throw ApiErrors.invalid("files", file.getName(), "cannot be both diff and full");
      }
      if (request.getOmitList().contains(file.getName())) {
        throw ApiErrors.invalid("omit", file.getName(), "is among the files to publish");
      }
      named.addFilesBuilder().setName(file.getName());
    }
    Manifests.check(Manifest.newBuilder().addVariants(named).build());
    entry.getResponseBuilder().setId(id).setLeaseId(set.getLease().getLeaseId());
    return entry;
  }

  private String newId() {
    return ids.next(clock.millis());
  }

  private Publication accept(
      CallScope scope, Publication.Builder entry, Offer offer, DirectoryRecord record) {
    PublishSnapshotRequest request = entry.getRequest();
    try {
      VmHistory history =
          new VmHistory(offer, record, journal::current, () -> namedParent(scope, request));
      journal.requireRoomAfter(history.parent);
      PendingFiles files = journal.begin(entry.getToken(), entry.getSet().getId());
      try (SnapshotCopy copy =
          new SnapshotCopy(journal, offer.directory(), history, files, entry)) {
        copy(copy, entry, files, history);
        entry
            .setDirectory(history.after(entry.getContent()))
            .getResponseBuilder()
            .addAllWarnings(history.findings.warnings());
        return journal.accept(entry, files);
      } catch (IOException | RuntimeException e) {
        boolean full =
            e instanceof IOException failure
                && DiskFailure.of(failure, files.directory(), 0) == DiskFailure.NO_SPACE;
        if (journal.find(entry.getToken()).isEmpty()) {
          files.release();
        }
        if (full || e instanceof CacheFullException) {
          throw ApiErrors.resourceExhausted(
              "files: MAX_CACHE_SIZE or the disk of the cache leaves no room for them: "
                  + e.getMessage()
                  + pendingNote());
        }
        throw e;
      }
    } catch (IOException e) {
      throw explained(e);
    }
  }

  private String pendingNote() {
    int count = journal.pending().size();
    return count == 0
        ? ""
        : ". Snapshots that wait for their upload take room too; \"set pending\" lists these "
            + count;
  }

  private static StatusRuntimeException explained(IOException e) {
    if (e instanceof PlacementException refusal) {
      return VmDirectory.refused("directory", refusal);
    }
    if (e instanceof NoSuchFileException missing) {
      return ApiErrors.notFound("directory: " + missing.getFile() + " does not exist");
    }
    return ApiErrors.failedPrecondition(
        (e instanceof AccessDeniedException
                ? "files: this agent may not read or copy them; for those of another user, it needs CAP_DAC_OVERRIDE: "
                : "files: cannot copy them to the cache: ")
            + FileText.describe(e));
  }

  private void copy(
      SnapshotCopy copy, Publication.Builder entry, PendingFiles files, VmHistory history)
      throws IOException {
    copy.choose();
    if (!entry.hasSave()) {
      Lineage.dropped(entry.getRequest(), history.parent).ifPresent(history.findings::remark);
    } else if (!history.findings.doubts().isEmpty()) {
      throw ApiErrors.failedPrecondition("files: " + history.findings.doubts().get(0).getReason());
    }
    entry
        .getSetBuilder()
        .setSeenRevision(Lineage.seen(history.parent, entry.getSet().getVm().getName()))
        .getNoteBuilder()
        .setHostKernel(HostFacts.kernel())
        .addAllDoubts(history.findings.doubts());
    ClusterCheck cluster = new ClusterCheck(assets, journal);
    CheckSnapshotResponse verdict;
    boolean mayNotFit = false;
    try {

      verdict =
          cluster.check(
              entry, ClusterCheck.announced(entry, name -> Packs.maxBytes(copy.dataBytes(name))));
    } catch (StatusRuntimeException e) {
      if (!UploadAttempt.isPacked(entry)) {
        throw e;
      }
      verdict = cluster.check(entry, ClusterCheck.announced(entry, name -> 0));
      mayNotFit = true;
    }
    new Lineage(journal)
        .place(entry, history.parent, verdict)
        .ifPresent(text -> history.findings.remark(text + ", so it stays pending"));
    copy.copy();
    // Close to a limit, only the packs themselves can tell. Their base must be durable for that.
    if (mayNotFit && journal.pending(history.parent.getId()).isEmpty()) {
      try (UploadAttempt upload = new UploadAttempt(assets, journal, entry.build(), files)) {
        upload.askCluster();
        var unused = cluster.check(entry, entry.setPlan(upload.newPlan()).getPlan());
      }
    }
  }

  private KnownSet namedParent(CallScope scope, PublishSnapshotRequest request) {
    return journal
        .pending(request.getParent())
        .map(Publication::getContent)
        .orElseGet(
            () -> {
              Found parent = assets.resolve(scope, List.of(request.getParent())).get(0);
              if (!SetContent.isSet(parent.asset())) {
                throw ApiErrors.invalid("parent", request.getParent(), "is not a set");
              }
              return KnownSets.of(
                  parent, parent.content().variant(preparation.host(), request.getMonitor()));
            });
  }
}
