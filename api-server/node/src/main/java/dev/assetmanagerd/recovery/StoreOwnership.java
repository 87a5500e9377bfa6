package dev.assetmanagerd.recovery;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.SetStoreOwner;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.storage.blob.BlobStore;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether this cluster owns its store. If it does not, the store may have newer VMs than
 * the registry. Then the cluster deletes no blob, and neither resumes nor changes a VM.
 *
 * <p>The leader compares the store's marker with the registry, and records what it finds. So other
 * nodes need not ask the store. Thread-safe.
 */
public final class StoreOwnership {
  private static final Logger log = LoggerFactory.getLogger(StoreOwnership.class);

  private static final String CURE = "; run \"assetmanagerd vm recover\"";
  private static final String RESTORED =
      "the cluster was restored, and its store may have newer VMs" + CURE;
  private static final Duration POLL = Duration.ofMillis(250);

  /** Below the format level of markers, the registry cannot record what the leader finds. */
  private static final Duration OWN_LOOK_INTERVAL = Duration.ofMinutes(1);

  private final RegistryAccess registry;
  private final BlobStore store;
  private final String clusterId;
  private final String lineage;

  /** Counts while the registry has no decision. */
  private volatile String ownFinding = "";

  private volatile boolean mayRefuse;

  public StoreOwnership(NodeContext node, BlobStore store, String clusterId, String lineage) {
    this.registry = node.registry();
    this.store = store;
    this.clusterId = clusterId;
    this.lineage = lineage;
    lookWhileUndecided();
    poll();
    Threads.repeat(node.threads(Threads.timer("store-owner")), POLL, POLL, this::poll);
    Threads.repeat(
        node.threads(Threads.timer("store-marker")),
        OWN_LOOK_INTERVAL,
        OWN_LOOK_INTERVAL,
        this::lookWhileUndecided);
    node.meters()
        .gauge(
            "assetmanager_store_owned",
            "0 while the cluster leaves its store and its VMs alone, until \"vm recover\"",
            () -> mayRefuse ? 0 : 1);
  }

  private void poll() {
    try {
      mayRefuse = refusal().isPresent();
    } catch (RegistryException e) {
      log.debug("the registry cannot be read", e);
    }
  }

  private void lookWhileUndecided() {
    try {
      if (recorded().isEmpty()) {
        ownFinding = foreign(notes());
      }
    } catch (IOException | RegistryException e) {
      log.debug("cannot read the marker of the store", e);
    }
  }

  public NoteFiles notes() throws IOException {
    return new NoteFiles(store.files());
  }

  Optional<StoreOwner> recorded() {
    return registry.readLocal(view -> view.notes().owner());
  }

  /** A hint for calls that must not wait for the registry. */
  public boolean mayRefuse() {
    return mayRefuse;
  }

  /** Why the cluster must leave the store and its VMs alone; empty if it need not. */
  public Optional<String> refusal() {
    return Optional.of(
            recorded()
                .map(owner -> owner.getLineage().equals(lineage) ? owner.getRefusal() : RESTORED)
                .orElse(ownFinding))
        .filter(text -> !text.isEmpty());
  }

  /** Throws unless the cluster owns its store. Blocks if that is not decided yet. */
  public void require() throws IOException {
    Optional<String> refusal = recorded().isEmpty() ? look() : refusal();
    if (refusal.isPresent()) {
      throw ApiErrors.failedPrecondition(refusal.get());
    }
  }

  /** For a cluster without a marker of its own; empty if nobody else has used the store. */
  private static String foreign(NoteFiles notes) throws IOException {
    Optional<String> marker = notes.owner();
    if (marker.isPresent()) {
      return "the store belongs to "
          + notes.describe(marker.get())
          + ", and may have newer VMs. If that cluster is gone"
          + CURE.replace(';', ',');
    }
    return notes.hasVms() ? "the store has the VMs of an earlier cluster" + CURE : "";
  }

  /** Reads the marker, and marks a store that has none. Returns the {@link #refusal}. Blocks. */
  @CanIgnoreReturnValue
  public synchronized Optional<String> look() throws IOException {
    registry.awaitLinearizable();
    NoteFiles notes = notes();
    if (!registry.<Boolean>readLocal(view -> view.has(Feature.VMS))) {
      ownFinding = foreign(notes);
      return refusal();
    }
    StoreOwner old = recorded().orElse(StoreOwner.getDefaultInstance());
    if (!hasMarker(old)) {
      String why = foreign(notes);
      StoreOwner.Builder next =
          why.isEmpty()
              ? following(old, Optional.empty())
              : StoreOwner.newBuilder()
                  .setLineage(lineage)
                  .setGeneration(old.getGeneration())
                  .setRefusal(why);
      old = record(old, next, false);
    }
    if (hasMarker(old)) {
      Optional<String> marker = notes.owner();
      if (marker.isEmpty() || marker.get().equals(old.getFormerMarker())) {
        // The store is new, has been emptied, or was moved.
        old = record(old, old.toBuilder(), marker.isEmpty() && !old.getRecovering());
        notes.mark(
            old.getMarker(), "the cluster \"%s\" of lineage \"%s\"".formatted(clusterId, lineage));
        marker = notes.owner();
      }
      boolean own = marker.orElse(old.getMarker()).equals(old.getMarker());
      if (!own || !old.getRecovering()) {
        record(old, old.toBuilder().clearRecovering().setRefusal(own ? "" : foreign(notes)), false);
      }
    }
    poll();
    return refusal();
  }

  /** Whether blobs without a record must wait for a sweep that somebody requests. */
  public boolean keepsOrphans() {
    return recorded().filter(StoreOwner::getKeepsOrphans).isPresent();
  }

  public synchronized void stopKeepingOrphans() {
    recorded().ifPresent(old -> record(old, old.toBuilder().clearKeepsOrphans(), false));
  }

  private boolean hasMarker(StoreOwner owner) {
    return owner.getLineage().equals(lineage) && !owner.getMarker().isEmpty();
  }

  private StoreOwner.Builder following(StoreOwner old, Optional<String> marker) {
    int generation =
        1 + Math.max(old.getGeneration(), marker.map(NoteFiles::generationOf).orElse(0));
    return StoreOwner.newBuilder()
        .setLineage(lineage)
        .setGeneration(generation)
        .setMarker(NoteFiles.marker(generation, UUID.randomUUID().toString()))
        .setFormerMarker(marker.orElse(""));
  }

  /** Replaces the marker, and refuses calls about VMs until a recovery has ended. Blocks. */
  synchronized void takeOver(String why) throws IOException {
    StoreOwner old = recorded().orElse(StoreOwner.getDefaultInstance());
    record(
        old,
        following(old, notes().owner())
            .setKeepsOrphans(true)
            .setRecovering(true)
            .setRefusal(why + CURE),
        true);
    look();
  }

  /** Returns the state that holds afterwards. Another node may have been first. */
  @CanIgnoreReturnValue
  StoreOwner record(StoreOwner old, StoreOwner.Builder next, boolean notesUnknown) {
    if (!notesUnknown && old.equals(next.build())) {
      return old;
    }
    var unused =
        registry.proposeRawAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder()
                .setSetStoreOwner(
                    SetStoreOwner.newBuilder()
                        .setExpected(old)
                        .setNext(next)
                        .setNotesUnknown(notesUnknown)),
            Deadlines.after(RegistryAccess.STEP_TIMEOUT));
    registry.awaitLinearizable();
    StoreOwner now = recorded().orElseThrow();
    if (!now.getRefusal().isEmpty() && !now.getRefusal().equals(old.getRefusal())) {
      log.warn("no blob is deleted, and no VM is resumed: {}", now.getRefusal());
    }
    poll();
    return now;
  }
}
