package dev.assetmanagerd.recovery;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.rpc.Code;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.leader.Schedule;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ConfirmNotes;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.registry.command.AssetRecords;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.table.NoteRows;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a note of each VM in the store. The node that has changed a VM writes the note before it
 * answers. The leader writes those that are missing, and deletes older ones. Thread-safe; blocks.
 */
public final class VmNotes implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(VmNotes.class);

  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Duration LOOK_INTERVAL = Duration.ofSeconds(30);
  private static final Duration LOOK_BEFORE_DELETIONS = Duration.ofSeconds(1);

  /** Moving a VM between hosts must not wait long for the store. */
  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);

  private static final int PAGE = 256;
  private static final int THREADS = 16;
  private static final int CALL_THREADS = 64;

  private final NodeContext node;
  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final Executor background;
  private final Executor forCalls;

  private volatile Deadline lastLook = Deadlines.after(LOOK_INTERVAL.negated());

  // For the job's thread.
  private String lookedAtStore = "";
  private long notedRevocations;
  private String lastFailure = "";

  public VmNotes(NodeContext node, StoreOwnership ownership) {
    this.node = node;
    this.registry = node.registry();
    this.ownership = ownership;
    this.background = node.threads(Threads.pool("vm-notes-%d", THREADS));
    this.forCalls = node.threads(Threads.pool("vm-note-%d", CALL_THREADS));
    node.meters()
        .gauge(
            "assetmanager_vms_unnoted",
            "VMs whose last change the store may not know yet",
            () -> registry.<Long>readLocal(view -> view.notes().countUnnoted()));
  }

  public void start() {
    node.leaderJob("vm-notes", Schedule.every(INTERVAL)).start(this);
  }

  public StoreOwnership ownership() {
    return ownership;
  }

  Executor threads() {
    return background;
  }

  /** Returns when the store has the VM's present state. Does nothing without a name. */
  public void await(String name) {
    if (!name.isEmpty()) {
      failure(name, Deadlines.left(registry.deadlineAfterTransfer()))
          .ifPresent(
              why -> {
                throw ApiErrors.outcomeUnknown(
                    Code.UNAVAILABLE, why + "; repeat the call with the same idempotency key");
              });
    }
  }

  /** Waits only a moment. Returns a warning if the store lacks the note then. */
  public Optional<String> awaitBriefly(String name) {
    return failure(name, SHORT_WAIT);
  }

  private Optional<String> failure(String name, Duration timeout) {
    Future<?> written =
        Threads.submit(
            forCalls,
            () -> {
              registry.awaitLinearizable();
              Optional<VmNote> note = unconfirmed(name);
              if (note.isPresent()) {
                ownership.require();
                ownership.notes().put(note.get());
              }
              return name;
            });
    Optional<Throwable> failure = Await.failure(written, timeout);
    written.cancel(false);
    return failure.map(
        why ->
            "the cluster has changed the VM "
                + ApiErrors.quoted(name)
                + ", but the store does not know that yet: "
                + Objects.requireNonNullElse(why.getMessage(), "it does not answer"));
  }

  private Optional<VmNote> unconfirmed(String name) {
    return registry.readLocal(
        view ->
            view.notes()
                .state(name)
                .filter(state -> state.noted() < state.sequence())
                .flatMap(any -> new AssetRecords(view.context()).noteOf(name)));
  }

  /** Returns when the store has the present list. */
  public void putRevocations() throws IOException {
    ownership.require();
    ownership
        .notes()
        .put(
            registry.<Revocations>readLinearizableAndWait(
                registry.deadline(), view -> RevocationHandler.all(view.context())));
  }

  /**
   * Returns those of the condemned blobs that the leader may delete now. A recovery may need the
   * others.
   */
  public List<BlobRef> deletable(long term, List<BlobRef> blobs)
      throws BlobStoreUnavailableException {
    try {
      if (!owns(LOOK_BEFORE_DELETIONS)) {
        return List.of();
      }
    } catch (IOException e) {
      throw new BlobStoreUnavailableException(
          "the store", "its marker cannot be read: " + e.getMessage(), e);
    }
    Map<BlobRef, List<String>> naming =
        registry.readLocal(
            view -> Maps.toMap(blobs, blob -> view.notes().stillNaming(blob.location())));
    Set<String> failed =
        write(term, naming.values().stream().flatMap(List::stream).distinct().toList()).keySet();
    // A full store takes no note, and deleting a VM must still make room.
    return registry.readLocal(
        view ->
            blobs.stream()
                .filter(
                    blob ->
                        naming.getOrDefault(blob, List.of()).stream()
                            .noneMatch(
                                name ->
                                    failed.contains(name)
                                        && view.snapshots().vms().live(name).isPresent()))
                .toList());
  }

  private boolean owns(Duration maxAge) throws IOException {
    if (lastLook.offset(maxAge.toNanos(), TimeUnit.NANOSECONDS).isExpired()) {
      ownership.look();
      lastLook = Deadlines.after(Duration.ZERO);
    }
    return ownership.refusal().isEmpty();
  }

  @Override
  public void run(long term) {
    if (!registry.<Boolean>readLocal(view -> view.has(Feature.VMS))) {
      return;
    }
    String failure = "";
    try {
      tend(term);
    } catch (IOException e) {
      failure = String.valueOf(e.getMessage());
      if (lastFailure.isEmpty()) {
        log.warn("the store lacks the notes of some VMs; trying again: {}", failure);
      }
    }
    lastFailure = failure;
  }

  private void tend(long term) throws IOException {
    String store = storeId();
    Deadline before = lastLook;
    if (!owns(
        store.equals(lookedAtStore) && ownership.recorded().isPresent()
            ? LOOK_INTERVAL
            : Duration.ZERO)) {
      return;
    }
    lookedAtStore = store;
    long revocations = registry.readLocal(view -> RevocationHandler.sequence(view.context()));
    if (revocations != 0 && (revocations != notedRevocations || !before.equals(lastLook))) {
      putRevocations();
      notedRevocations = revocations;
    }
    IOException failure = null;
    List<String> page = unnoted("");
    while (!page.isEmpty() && node.leader().holds(term) && ownership.refusal().isEmpty()) {
      Map<String, IOException> failed = write(term, page);
      failure = Iterables.getFirst(failed.values(), failure);
      page = failed.size() == page.size() ? List.of() : unnoted(page.get(page.size() - 1));
    }
    if (failure != null) {
      throw failure;
    }
    forget(term);
  }

  private List<String> unnoted(String after) {
    return registry.readLocal(view -> view.notes().unnoted(after, PAGE));
  }

  private String storeId() {
    return registry.readLocal(view -> view.store().state().getStoreId());
  }

  /** Returns the failures by the names of their VMs. */
  private Map<String, IOException> write(long term, List<String> names) {
    ConfirmNotes.Builder confirmed = ConfirmNotes.newBuilder().setStoreId(storeId());
    Map<String, IOException> failed = new HashMap<>();
    Maps.toMap(names, name -> Threads.submit(background, () -> write(name)))
        .forEach(
            (name, task) -> {
              try {
                Await.result(task, Await.FOREVER, Await::asIoOrThrow)
                    .ifPresent(sequence -> confirmed.putSequences(name, sequence));
              } catch (IOException e) {
                failed.put(name, e);
              }
            });
    if (confirmed.getSequencesCount() > 0) {
      registry.proposeInTerm(term, Command.newBuilder().setConfirmNotes(confirmed));
    }
    return failed;
  }

  /** Returns the sequence that the store has now. */
  private Optional<Long> write(String name) throws IOException {
    NoteFiles notes = ownership.notes();
    List<NoteFiles.Name> stored = notes.of(name);
    long newest = stored.isEmpty() ? 0 : stored.get(stored.size() - 1).sequence();
    if (newest > sequence(name)) {
      registry.awaitLinearizable();
      if (newest > sequence(name)) {
        setBack(name);
        throw new IOException("the store has a newer state of the VM " + ApiErrors.quoted(name));
      }
    }
    if (newest < sequence(name)) {
      VmNote note =
          registry.readLocal(view -> new AssetRecords(view.context()).noteOf(name)).orElse(null);
      if (note == null) {
        return Optional.empty();
      }
      notes.put(note);
      newest = note.getSequence();
    }
    notes.deleteBefore(stored, newest);
    return Optional.of(newest);
  }

  private long sequence(String name) {
    return registry.readLocal(
        view -> view.notes().state(name).map(NoteRows.State::sequence).orElse(Long.MAX_VALUE));
  }

  /**
   * The disks of all nodes were put back to an earlier time, or notes have come late from a
   * replica.
   */
  private synchronized void setBack(String name) throws IOException {
    if (ownership.look().isEmpty()) {
      ownership.takeOver(
          "the store has a newer state of the VM " + ApiErrors.quoted(name) + " than the registry");
    }
  }

  private void forget(long term) throws IOException {
    ConfirmNotes.Builder forgotten = ConfirmNotes.newBuilder().setStoreId(storeId());
    registry
        .readLocal(
            view ->
                Maps.toMap(
                    view.notes().forgettable(PAGE),
                    name -> view.notes().state(name).orElseThrow().sequence()))
        .forEach(forgotten::putForgotten);
    for (var vm : forgotten.getForgottenMap().entrySet()) {
      ownership.notes().forget(vm.getKey(), vm.getValue());
    }
    if (forgotten.getForgottenCount() > 0) {
      registry.proposeInTerm(term, Command.newBuilder().setConfirmNotes(forgotten));
    }
  }
}
