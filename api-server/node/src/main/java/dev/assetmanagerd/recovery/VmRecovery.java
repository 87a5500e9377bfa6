package dev.assetmanagerd.recovery;

import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.ClusterOperation;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoverVm;
import dev.assetmanagerd.log.v1.Revoke;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.log.v1.VmNoteOrBuilder;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveredVm;
import dev.assetmanagerd.registry.command.AssetRecords;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.table.VmRows;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.BlobReader;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Rebuilds VMs from their notes, a few parts in each call. Thread-safe; blocks. */
public final class VmRecovery {
  private static final Duration CALL_TIME = Duration.ofSeconds(2);

  /** Keeps a command far below the size of a log entry. */
  private static final int SAVES_PER_COMMAND = 100;

  private static final int PARTS_AT_ONCE = 4;
  private static final int MAX_SEEN = 10_000;

  private final RegistryAccess registry;
  private final VmNotes vmNotes;
  private final StoreOwnership ownership;
  private final BlobReader blobs;
  private final Supplier<StorageBackend> backend;

  public VmRecovery(
      RegistryAccess registry,
      VmNotes vmNotes,
      BlobReader blobs,
      Supplier<StorageBackend> backend) {
    this.registry = registry;
    this.vmNotes = vmNotes;
    this.ownership = vmNotes.ownership();
    this.blobs = blobs;
    this.backend = backend;
  }

  synchronized RecoverVmsResponse run(CallScope scope, RecoverVmsRequest request)
      throws IOException {
    if (request.getPartsDone() < 0 || request.getPartsDone() > NoteFiles.PARTS) {
      throw ApiErrors.invalid(
          "parts_done", "is " + request.getPartsDone() + "; must be from 0 to " + NoteFiles.PARTS);
    }
    RecoverVmsResponse.Builder response =
        RecoverVmsResponse.newBuilder().setParts(NoteFiles.PARTS).setPartsDone(NoteFiles.PARTS);
    Optional<String> reason = ownership.look();
    if (reason.isEmpty()) {
      return response.build();
    }
    StoreOwner state =
        ownership
            .recorded()
            .orElseThrow(
                () ->
                    ApiErrors.failedPrecondition(
                        "a recovery needs format level "
                            + Feature.VMS.level()
                            + "; run `cluster upgrade`"));
    if (!request.getDryRun() && !state.getRecovering()) {
      ownership.takeOver("a recovery has begun, and has not ended");
      audit(scope);
      state =
          ownership
              .recorded()
              .filter(StoreOwner::getRecovering)
              .orElseThrow(
                  () ->
                      ApiErrors.failedPrecondition(
                          "another cluster has taken the store at the same time"));
    }
    int done = request.getDryRun() ? request.getPartsDone() : state.getPartsDone();
    NoteFiles notes = ownership.notes();
    if (done == 0) {
      recoverRevocations(notes, request);
    }
    Map<String, Boolean> seen =
        CacheBuilder.newBuilder().maximumSize(MAX_SEEN).<String, Boolean>build().asMap();
    for (Deadline end = Deadlines.after(CALL_TIME); done < NoteFiles.PARTS && !end.isExpired(); ) {
      List<Integer> parts =
          IntStream.range(done, Math.min(NoteFiles.PARTS, done + PARTS_AT_ONCE)).boxed().toList();
      List<NoteFiles.Name> names =
          all(parts, notes::newestIn).stream().flatMap(List::stream).toList();
      response.addAllVms(all(names, name -> recover(notes, name, request, seen)));
      done += parts.size();
    }
    if (!request.getDryRun()) {
      StoreOwner.Builder next = state.toBuilder().setPartsDone(done);
      if (done == NoteFiles.PARTS) {
        next.clearRecovering().clearRefusal().clearPartsDone();
      }
      if (!ownership.record(state, next, false).equals(next.build())) {
        throw ApiErrors.failedPrecondition("another cluster has taken the store meanwhile");
      }
    }
    return response.setReason(reason.get()).setPartsDone(done).build();
  }

  private void audit(CallScope scope) {
    var unused =
        registry.proposeAndWait(
            scope,
            scope.withOrigin(
                Command.newBuilder().setClusterOperation(ClusterOperation.getDefaultInstance())),
            registry.deadline());
  }

  private interface Work<A, R> {
    R run(A argument) throws IOException;
  }

  private <A, R> List<R> all(List<A> arguments, Work<A, R> work) throws IOException {
    List<Future<R>> tasks =
        arguments.stream()
            .map(one -> Threads.submit(vmNotes.threads(), () -> work.run(one)))
            .toList();
    tasks.forEach(task -> Await.failure(task, Await.FOREVER)); // none may overlap the next call
    List<R> results = new ArrayList<>();
    for (Future<R> task : tasks) {
      results.add(Await.result(task, Await.FOREVER, Await::asIoOrThrow));
    }
    return results;
  }

  private void recoverRevocations(NoteFiles notes, RecoverVmsRequest request) throws IOException {
    Optional<Revocations> stored = notes.revocations();
    if (stored.isEmpty() && !request.getSkipDamaged()) {
      throw damaged("the list of revoked certificates");
    }
    if (!request.getDryRun() && stored.isPresent() && stored.get().getSequence() != 0) {
      registry.proposeInTerm(
          0, Command.newBuilder().setRevoke(Revoke.newBuilder().setRecovered(stored.get())));
    }
  }

  private static StatusRuntimeException damaged(String what) {
    return ApiErrors.dataLoss(
        what
            + " is damaged in the store; restore that file, or go on without it by --skip-damaged");
  }

  private RecoveredVm recover(
      NoteFiles notes, NoteFiles.Name name, RecoverVmsRequest request, Map<String, Boolean> seen)
      throws IOException {
    RecoveredVm.Builder result = RecoveredVm.newBuilder().setName(name.vm());
    VmNote.Builder note = notes.read(name).map(VmNote::toBuilder).orElse(null);
    if (note == null) {
      if (!request.getSkipDamaged() && !request.getDryRun()) {
        throw damaged("the note " + name.file());
      }
      if (!request.getDryRun()) {
        notes.setAside(name);
      }
      return result.setResult("skipped").build();
    }
    Optional<VmNote> known =
        registry.readLocal(view -> new AssetRecords(view.context()).noteOf(name.vm()));
    boolean same = known.filter(own -> own.getSequence() == name.sequence()).isPresent();
    // A replica of the store may be older than the backup.
    if (known.isPresent()
        && known.get().getSequence() > name.sequence()
        && known.get().getRecord().getRevision() > note.getRecord().getRevision()) {
      note = known.get().toBuilder();
      same = true;
    }
    VmRecord.Builder record = note.getRecordBuilder();
    boolean frees = request.getRelease() && record.hasOwner();
    boolean changed = frees || note.getSequence() != name.sequence();
    if (frees) {
      VmRows.endClaim(record, record.getClaim());
    }
    for (DeletedRecord.Builder part :
        Iterables.concat(note.getSavesBuilderList(), note.getMembersBuilderList())) {
      check(part.getAssetBuilder(), seen);
    }
    if (!request.getDryRun() && !(same && record.getDeleted())) {
      register(note.build(), changed);
    }
    note.getSavesList().stream()
        .findFirst()
        .ifPresent(head -> result.setHead(head.getAsset().getId()));
    return result
        .setOwner(record.getOwner().getHost())
        .setResult(
            record.getDeleted()
                ? "deleted"
                : isDamaged(note) ? "damaged" : same ? "unchanged" : "recovered")
        .build();
  }

  /** The store may be a copy, also of another kind. */
  private void check(Asset.Builder asset, Map<String, Boolean> seen) throws IOException {
    if (asset.getBackend() != StorageBackend.STORAGE_BACKEND_HTTP) {
      Boolean there = seen.get(asset.getLocation());
      if (there == null) {
        there = blobs.has(asset.getLocation(), asset.getSizeBytes());
        seen.put(asset.getLocation(), there);
      }
      asset
          .setBackend(backend.get())
          .setStatus(there ? AssetStatus.ASSET_STATUS_AVAILABLE : AssetStatus.ASSET_STATUS_ERROR);
    }
  }

  private static boolean isDamaged(VmNoteOrBuilder note) {
    List<DeletedRecord> head = note.getSavesList().stream().limit(1).toList();
    return Stream.concat(head.stream(), membersOf(note, head).stream())
        .anyMatch(part -> part.getAsset().getStatus() == AssetStatus.ASSET_STATUS_ERROR);
  }

  private static List<DeletedRecord> membersOf(VmNoteOrBuilder note, List<DeletedRecord> saves) {
    Set<String> ids =
        saves.stream()
            .flatMap(save -> save.getMembersList().stream())
            .map(SetMember::getAssetId)
            .collect(Collectors.toSet());
    return note.getMembersList().stream()
        .filter(member -> ids.contains(member.getAsset().getId()))
        .toList();
  }

  private void register(VmNote note, boolean changed) {
    List<List<DeletedRecord>> pages =
        note.getSavesCount() == 0
            ? List.of(List.of())
            : Lists.partition(note.getSavesList(), SAVES_PER_COMMAND);
    for (int i = 0; i < pages.size(); i++) {
      registry.proposeInTerm(
          0,
          Command.newBuilder()
              .setRecoverVm(
                  RecoverVm.newBuilder()
                      .setNote(
                          note.toBuilder()
                              .clearSaves()
                              .clearMembers()
                              .addAllSaves(pages.get(i))
                              .addAllMembers(membersOf(note, pages.get(i))))
                      .setFirst(i == 0)
                      .setLast(i == pages.size() - 1)
                      .setChanged(changed)));
    }
  }
}
