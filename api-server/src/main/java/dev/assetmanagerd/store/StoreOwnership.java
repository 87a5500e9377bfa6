package dev.assetmanagerd.store;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.SetStoreOwner;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether this cluster owns its store. If it does not, the store may have newer VMs than
 * the registry. Then the cluster deletes no blob, and neither resumes nor changes a VM.
 *
 * <p>The decision is recorded in the registry. Each node also polls the {@link StoreOwnerMarkers},
 * to answer a {@link StoreTakeover}, and confirms saves only for a short time after its last poll.
 * Thread-safe.
 */
public final class StoreOwnership {
  private static final Logger log = LoggerFactory.getLogger(StoreOwnership.class);

  private static final String RESTORED =
      "the cluster was restored, and its store may have newer VMs; " + StoreOwnerMarkers.FIX;

  /** All clusters must agree on it, so it is not an option. */
  public static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

  /** What operators must know while the cluster {@linkplain #keepsOrphans() keeps orphans}. */
  public static final String HOLD =
      "since a recovery, no older image is collected on schedule; to lift this hold, check \"gc sweep --dry-run --min-age 1s\" for images that you need, and then run \"gc sweep\"";

  private static final Duration HINT_INTERVAL = Duration.ofMillis(250);

  /** When the markers of a store last agreed with the registry. */
  private record Reading(String storeId, long nanos) {}

  private final Duration pollInterval;
  private final Scheduler scheduler;

  private final RegistryAccess registry;
  private final Clock clock;
  private final BlobStore store;
  private final StoreIdentity identity;
  private final String clusterId;
  private final String lineage;

  /** Counts while the registry has no decision. */
  private volatile String ownFinding = "";

  /** How often this node has lost its store or got it back. Odd while it is lost. */
  private final AtomicInteger lapses = new AtomicInteger();

  private volatile boolean mayRefuse;
  private volatile boolean displaced;
  private volatile @Nullable Reading reading;

  /** A marker that this process has recorded, but not yet written. Guarded by this. */
  private String unwritten = "";

  /** Guarded by this. */
  private boolean keptOnce;

  public StoreOwnership(
      NodeContext node,
      BlobStore store,
      StoreIdentity identity,
      String clusterId,
      String lineage,
      Duration pollInterval) {
    this.pollInterval = pollInterval;
    this.scheduler = node.scheduler();
    this.registry = node.registry();
    this.clock = node.clock();
    this.store = store;
    this.identity = identity;
    this.clusterId = clusterId;
    this.lineage = lineage;
    if (recorded().isEmpty()) {
      poll();
    }
    updateHint();
    node.every("store-owner", HINT_INTERVAL, this::updateHint);
    node.every("store-marker", pollInterval, this::poll);
    node.meters()
        .gauge(
            "assetmanager_store_owned",
            "0 while the cluster leaves its store and its VMs alone, until \"vm recover\"",
            () -> mayRefuse ? 0 : 1);
  }

  private void updateHint() {
    try {
      mayRefuse = refusal().isPresent();
      boolean lost = mayRefuse || identity.mismatch().isPresent();
      lapses.updateAndGet(count -> (count % 2 == 1) == lost ? count : count + 1);
    } catch (RegistryException e) {
      log.debug("the registry cannot be read", e);
    }
  }

  /** Records nothing. If the markers are not as expected, the next caller has to {@link #look}. */
  private void poll() {
    try {
      Reading begun = new Reading(storeId(), scheduler.nanoTime());
      StoreOwnerMarkers markers = markers();
      StoreOwner state = recorded().orElse(null);
      if (state == null) {
        ownFinding = markers.foreign(ownMove());
      } else if (hasMarker(state)
          && markers.isOwner(state.getMarker())
          && markers.isVerified()
          && markers.moved(ownMove()).isEmpty()) {
        if (!markers.startingWith(StoreOwnerMarkers.TAKEOVER).isEmpty()) {
          registry
              .awaitLinearizable(); // the survivors of a lost majority are not a running cluster
          StoreTakeover.answer(markers, state);
        }
        reading = state.getRefusal().isEmpty() ? begun : null;
      } else {
        reading = null;
        identity.check();
      }
    } catch (IOException | RegistryException | StatusRuntimeException e) {
      log.debug("cannot read the marker of the store", e);
    }
  }

  public Duration pollInterval() {
    return pollInterval;
  }

  /** When a pause of a job that works on the store ends. */
  public Deadline after(Duration pause) {
    return Deadlines.after(pause, scheduler);
  }

  /** How long a node relies on a reading of the markers. */
  public Duration lease() {
    return pollInterval.multipliedBy(2);
  }

  String cluster() {
    return "the cluster \"%s\" of lineage \"%s\"".formatted(clusterId, lineage);
  }

  /** The files beside the blobs. Throws for a wrong store. */
  public StoreMetadataFiles files() throws IOException {
    return store.files();
  }

  public StoreOwnerMarkers markers() throws IOException {
    return identity.markers();
  }

  public StoreIdentity identity() {
    return identity;
  }

  /** The number of this cluster among the owners of its store; 0 if it has never owned one. */
  public int generation() {
    return recorded().map(StoreOwner::getGeneration).orElse(0);
  }

  public Optional<StoreOwner> recorded() {
    return registry.readLocal(view -> view.recoveryRecords().owner());
  }

  public String storeId() {
    return registry.readLocal(view -> view.store().state().getStoreId());
  }

  /** The id of this cluster's current move; empty if the registry is from a backup. */
  public String ownMove() {
    return recorded().filter(this::hasMarker).isPresent()
        ? registry.readLocal(view -> view.store().state().getMoveId())
        : "";
  }

  /**
   * Changes whenever the store may have missed a change of this cluster, or got one of another:
   * with each move and each takeover, and when this node loses the store or gets it back.
   */
  public String tenure() {
    return storeId() + "/" + recorded().map(StoreOwner::getMarker).orElse("") + "/" + lapses.get();
  }

  public boolean isRecovering() {
    return recorded().filter(this::hasMarker).filter(StoreOwner::getRecovering).isPresent();
  }

  /** Whether a recovery takes the store back from a cluster that took it from this one. */
  public boolean isTakingBack() {
    return refusal().isPresent()
        && (displaced || recorded().filter(StoreOwner::getTakingBack).isPresent());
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

  /** The {@link #refusal}, by a reading of the markers that is at most this old. May block. */
  public Optional<String> refusal(Duration maxAge) throws IOException {
    Reading last = reading;
    boolean fresh =
        last != null
            && identity.mismatch().isEmpty()
            && scheduler.nanoTime() - last.nanos() < maxAge.toNanos()
            && last.storeId().equals(storeId());
    return fresh && recorded().isPresent() ? refusal() : look();
  }

  /** Throws unless the cluster owns its store. Asks the store only if the polls have failed. */
  public void require() throws IOException {
    Optional<String> refusal = refusal(lease());
    if (refusal.isPresent()) {
      throw ErrorReason.STORE_NOT_OWNED.error(refusal.get());
    }
  }

  /** Like {@link #require}, but also notices a store that was swapped since the last poll. */
  public void requireSameStore() throws IOException {
    identity.check();
    require();
  }

  /**
   * Reads the markers, and marks the cluster's store if it has none. Returns the {@link #refusal},
   * or why this node has the wrong store. Blocks.
   */
  @CanIgnoreReturnValue
  public synchronized Optional<String> look() throws IOException {
    registry.awaitLinearizable();
    Reading begun = new Reading(storeId(), scheduler.nanoTime());
    StoreOwner state = recorded().orElse(StoreOwner.getDefaultInstance());
    StoreOwnerMarkers markers = markers();
    if (!begun.storeId().equals(storeId())) {
      return look();
    }
    if (!(hasMarker(state) && state.getMarker().equals(unwritten))
        && identity.check().isPresent()) {
      reading = null;
      updateHint();
      return markers.owner().isEmpty() && identity.isClusterUnused()
          ? adopt(state)
          : identity.mismatch();
    }
    if (hasMarker(state)) {
      compare(state, markers);
    } else if (hasMarker(adoptIfUnused(state, markers))) {
      return look(); // another node may have been first, with another store
    }
    reading = begun;
    updateHint();
    return refusal();
  }

  /** For {@code store repair}: adopts this node's store if it is empty. Throws if it is foreign. */
  public synchronized void adoptIfEmpty(boolean dryRun) throws IOException {
    Optional<String> mismatch = identity.check();
    if (mismatch.isPresent()) {
      if (markers().owner().isPresent()) {
        throw ApiErrors.failedPrecondition(mismatch.get());
      }
      identity.requireAdoptable();
      if (dryRun) {
        return;
      }
      adopt(recorded().orElse(StoreOwner.getDefaultInstance()));
    }
  }

  /** The marker is new, so that no node accepts the former store if that comes back. */
  @CanIgnoreReturnValue
  private Optional<String> adopt(StoreOwner old) throws IOException {
    record(old, following(old, Optional.empty()).setKeepsOrphans(old.getKeepsOrphans()), true);
    return look();
  }

  private StoreOwner adoptIfUnused(StoreOwner old, StoreOwnerMarkers markers) throws IOException {
    String why = markers.foreign(ownMove());
    if (why.isEmpty()
        && old.getGeneration() > 0
        && !registry.<Boolean>readLocal(view -> view.recoveryRecords().all("", 1).isEmpty())) {
      why =
          "the cluster was restored, but its store has no recovery records. Check the store's path, bucket and prefix. If they are right, "
              + StoreOwnerMarkers.FIX;
    }
    return record(
        old,
        why.isEmpty()
            ? following(old, Optional.empty())
            : StoreOwner.newBuilder()
                .setLineage(lineage)
                .setGeneration(old.getGeneration())
                .setFormerMarker(
                    old.getMarker().isEmpty() ? old.getFormerMarker() : old.getMarker())
                .setRefusal(why),
        false);
  }

  private void compare(StoreOwner recorded, StoreOwnerMarkers found) throws IOException {
    StoreOwner state = recorded;
    StoreOwnerMarkers markers = found;
    if (markers.owner().isEmpty()
        || (state.getRecovering() && markers.isOwner(state.getFormerMarker()))) {
      // The store is new, has lost only its marker, or is being taken over.
      state = record(state, state.toBuilder(), !state.getRecovering());
      markers.put(
          state.getMarker(),
          cluster(),
          "The file with the highest number names the cluster that owns this store. Keep it.");
      identity.adopted();
      markers = StoreOwnerMarkers.read(markers.files());
    }
    unwritten = "";
    if (markers.owner().isPresent() && !markers.isOwner(state.getMarker())) {
      displaced = markers.names().contains(state.getMarker());
      record(
          state, state.toBuilder().clearRecovering().setRefusal(markers.foreign(ownMove())), false);
      return;
    }
    StoreTakeover.answer(markers, state);
    markers.markVerified(state.getMarker());
    if (!state.getRecovering()) {
      displaced = false;
      record(state, state.toBuilder().setRefusal(markers.moved(ownMove()).orElse("")), false);
    }
  }

  /** Whether blobs without a record must wait for a sweep that somebody requests. */
  public boolean keepsOrphans() {
    return recorded().filter(StoreOwner::getKeepsOrphans).isPresent();
  }

  /**
   * Each new sign of an outdated registry renews the time of the recovery, at most once a second.
   * Call it before anything that removes the sign, because it throws if the hold is not recorded.
   */
  public synchronized void keepOrphans(boolean keep) {
    StoreOwner old = recorded().orElse(null);
    if (old == null) {
      return;
    }
    StoreOwner.Builder next = old.toBuilder().setKeepsOrphans(keep);
    // A running recovery would take the change for another cluster's takeover.
    if (!old.getRecovering() && old.getRecoveredAt() < clock.instant().getEpochSecond()) {
      next.clearRecoveredAt();
    }
    if (!record(old, next, false).getKeepsOrphans() && keep) {
      throw ApiErrors.unavailable("the owner of the store has just changed; try again");
    }
  }

  /**
   * For a sign that each reconciliation finds again. Renewing the hold each time would keep every
   * later save as well, and another rollback needs another process.
   */
  public synchronized void keepOrphansOnce() {
    if (!keptOnce || !keepsOrphans()) {
      keepOrphans(true);
      keptOnce = true;
    }
  }

  public boolean hasMarker(StoreOwner owner) {
    return owner.getLineage().equals(lineage) && !owner.getMarker().isEmpty();
  }

  private StoreOwner.Builder following(StoreOwner old, Optional<String> marker) {
    int generation =
        1 + Math.max(old.getGeneration(), marker.map(StoreOwnerMarkers::generationOf).orElse(0));
    unwritten = StoreOwnerMarkers.newMarker(generation);
    return StoreOwner.newBuilder()
        .setLineage(lineage)
        .setGeneration(generation)
        .setMarker(unwritten)
        .setFormerMarker(marker.orElse(""));
  }

  /** Replaces the marker, and refuses calls about VMs until a recovery has ended. Blocks. */
  public synchronized void takeOver(String why) throws IOException {
    StoreOwner old = recorded().orElse(StoreOwner.getDefaultInstance());
    record(
        old,
        following(old, markers().owner())
            .setKeepsOrphans(true)
            .setRecovering(true)
            .setTakingBack(isTakingBack())
            .setRefusal(why + "; " + StoreOwnerMarkers.FIX),
        true);
    look();
  }

  /** Returns the state that holds afterwards. Another node may have been first. */
  @CanIgnoreReturnValue
  public StoreOwner record(StoreOwner old, StoreOwner.Builder next, boolean rewriteRecords) {
    if (!rewriteRecords && old.equals(next.build())) {
      return old;
    }
    var _ =
        registry.proposeRawAndWait(
            CallScope.ofThisNode(),
            Command.newBuilder()
                .setSetStoreOwner(
                    SetStoreOwner.newBuilder()
                        .setExpected(old)
                        .setNext(next)
                        .setNotesUnknown(rewriteRecords)),
            Deadlines.after(RegistryAccess.STEP_TIMEOUT));
    registry.awaitLinearizable();
    StoreOwner now = recorded().orElseThrow();
    if (!now.getRefusal().isEmpty() && !now.getRefusal().equals(old.getRefusal())) {
      log.warn("no blob is deleted, and no VM is resumed: {}", now.getRefusal());
    }
    updateHint();
    return now;
  }
}
