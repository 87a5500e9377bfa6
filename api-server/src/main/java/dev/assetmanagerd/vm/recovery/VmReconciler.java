package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Comparators;
import com.google.common.collect.ImmutableMap;
import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import com.google.common.collect.Streams;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ConfirmNotes;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Revoke;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.BlobListing;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.FingerprintSet;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.erasure.ErasureReconciler;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.v1.Erasure;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link VmReconciliation} over many VMs. The leader reconciles the whole store when its
 * term begins and after a recovery or a move, and then at growing intervals. Thread-safe; blocks.
 */
public final class VmReconciler implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(VmReconciler.class);

  private static final int THREADS = 16;
  private static final int BATCH = 256;
  private static final Duration LONGEST_PAUSE = Duration.ofHours(1);

  /** Records may still be arriving from a replica. */
  private static final Duration LONGEST_PAUSE_AFTER_RECOVERY = Duration.ofMinutes(5);

  /** A repetition waits one poll interval for so many VMs, so the leader is mostly idle. */
  private static final int NAMES_PER_POLL = 5000;

  /** With more erasures than this, all deletions are postponed. */
  private static final int MAX_POSTPONED = 4096;

  /** Likewise if they list more blobs than this. */
  private static final int MAX_POSTPONED_BLOBS = 200_000;

  /** The results for some VMs, and why the records of some could not be written. */
  record Batch(List<VmReconciliation.Result> results, Map<String, IOException> unwritten) {}

  /** What the reconciliation of a whole store has found. */
  public static final class Report {
    private VmReconciliation.@Nullable Result unreadable;
    private @Nullable IOException unwritten;

    private void add(Batch batch) {
      unwritten = Iterables.getFirst(batch.unwritten().values(), unwritten);
      for (VmReconciliation.Result result : batch.results()) {
        if (!result.unreadable().isEmpty()) {
          log.error(
              "the recovery record {} is damaged; see \"vm recover --dry-run\"",
              result.unreadable().getFirst().file());
          unreadable = unreadable == null ? result : unreadable;
        }
      }
    }

    /** Throws if a record is unreadable, and could name any blob. */
    public void requireReadable() {
      if (unreadable != null) {
        unreadable.requireReadable();
      }
    }

    /** Throws unless the store has the current record of each VM. */
    public void requireWritten() throws IOException {
      if (unwritten != null) {
        throw unwritten;
      }
    }
  }

  /** Finds the records of a VM. */
  interface Records {
    List<RecoveryRecordFiles.Name> of(String name) throws IOException;
  }

  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final BlobStore store;
  private final Supplier<StorageBackend> backend;
  private final Executor threads;
  private final ErasureReconciler erasures;
  private final LogPositionMarker position;
  private final Clock clock;

  /** The {@link StoreOwnership#tenure} of the last complete reconciliation by this process. */
  private volatile String reconciled = "";

  /** The number of the last erasure before a reconciliation that could read all records. */
  private volatile long reconciledErasure;

  /** The earliest time of a repetition, unless records may be arriving after a recovery. */
  private volatile Deadline rested = Deadlines.after(Duration.ZERO);

  private volatile boolean mergedRevocations;

  // For the job's thread.
  private String scheduled = "";
  private Duration pause = Duration.ZERO;
  private Deadline next = Deadlines.after(Duration.ZERO);

  VmReconciler(
      NodeContext node,
      StoreOwnership ownership,
      BlobStore store,
      Supplier<StorageBackend> backend) {
    this.registry = node.registry();
    this.ownership = ownership;
    this.store = store;
    this.backend = backend;
    this.position = new LogPositionMarker(registry, ownership, store);
    this.clock = node.clock();
    this.threads = node.threads(Threads.pool("vm-reconcile-%d", THREADS));
    this.erasures =
        new ErasureReconciler(
            new ErasureRecords(registry, store, backend), threads, FingerprintSet.CAPACITY);
  }

  @Override
  public void run(long term) {
    if (ownership.recorded().isEmpty() || ownership.refusal().isPresent()) {
      return;
    }
    position.recordIfDue();
    String tenure = term + " " + ownership.tenure();
    if (!tenure.equals(scheduled)) {
      scheduled = tenure;
      pause = ownership.pollInterval();
    } else if (!isDue()) {
      return;
    }
    try {
      reconcileAll(false).requireWritten();
      pause =
          Comparators.min(
              pause.multipliedBy(2),
              ownership.keepsOrphans() ? LONGEST_PAUSE_AFTER_RECOVERY : LONGEST_PAUSE);
    } catch (IOException | StatusRuntimeException e) {
      log.warn("the VMs cannot be compared with the store; trying again: {}", e.getMessage());
      pause = ownership.pollInterval().multipliedBy(2);
      rested = ownership.after(pause);
    }
    next = ownership.after(pause);
  }

  private boolean isDue() {
    return rested.isExpired()
        ? next.isExpired() || postponesDeletions()
        : next.isExpired() && ownership.keepsOrphans();
  }

  /** Does not call the store, so it answers also while that hangs. */
  public DeletionRights deletionRights(boolean collects) {
    boolean current =
        ownership.refusal().isEmpty()
            && (ownership.recorded().isEmpty() || reconciled.equals(ownership.tenure()));
    // Read last: a reconciliation that finds a rollback sets it just before it counts as complete.
    return new DeletionRights(current, ownership.keepsOrphans(), collects);
  }

  /**
   * Reconciles the store unless this process already has. Until then, the registry may be one that
   * was rolled back, and nothing must be deleted on its word.
   */
  void reconcileOnce() throws IOException {
    if (!reconciled.equals(ownership.tenure())) {
      synchronized (this) {
        if (!reconciled.equals(ownership.tenure())) {
          reconcileAll(false);
        }
      }
    }
  }

  /**
   * Makes sure that an erasure deletes no blob of a fork that only the store knows, as a replica
   * has that is still catching up.
   */
  public void prepareErasure() throws IOException {
    if (!ownership.keepsOrphans()) {
      reconcileOnce();
    }
  }

  /**
   * Returns a test for the condemned locations that must wait for the next reconciliation, because
   * they were erased after a recovery. If that finds a fork which needs one, it is no longer
   * condemned. So any number of erasures share one listing of the store.
   *
   * @param view shows these locations as condemned
   */
  public Predicate<String> postponed(RegistryView view) {
    if (!postponesDeletions(view)) {
      return location -> false;
    }
    Set<String> locations = new HashSet<>();
    long number = reconciledErasure;
    for (int count = 0; count < MAX_POSTPONED && locations.size() < MAX_POSTPONED_BLOBS; ) {
      List<Erasure> page = view.erasures().after(number, BATCH);
      if (page.isEmpty()) {
        return locations::contains;
      }
      page.forEach(erasure -> locations.addAll(erasure.getLocationsList()));
      number = page.getLast().getNumber();
      count += page.size();
    }
    return location -> true;
  }

  private boolean postponesDeletions() {
    return registry.readLocal(this::postponesDeletions);
  }

  private boolean postponesDeletions(RegistryView view) {
    return view.recoveryRecords().unswept().isPresent()
        && view.erasures().lastNumber() > reconciledErasure;
  }

  /** Reads the records of these VMs, and replaces damaged ones. The cluster must own the store. */
  public void repair(Collection<String> names) throws IOException {
    if (ownership.recorded().isEmpty()) {
      return; // the cluster has not marked its store yet
    }
    ownership.require();
    VmReconciliation run = begin(VmReconciliation.Options.ROUTINE);
    Report report = new Report();
    report.add(reconcile(run, names, run::verified));
    report.requireWritten();
  }

  /**
   * Reconciles every VM of the registry and of the store. Except in a dry run, the cluster must own
   * the store.
   */
  @CanIgnoreReturnValue
  public Report reconcileAll(boolean dryRun) throws IOException {
    return reconcileAll(dryRun, location -> {});
  }

  /**
   * Like {@link #reconcileAll(boolean)}.
   *
   * @param needed gets the blobs of the VMs that differed from the store
   */
  public synchronized Report reconcileAll(boolean dryRun, Consumer<String> needed)
      throws IOException {
    Report report = new Report();
    if (!dryRun) {
      ownership.requireSameStore();
    }
    String tenure = ownership.tenure();
    VmReconciliation run =
        begin(dryRun ? VmReconciliation.Options.PREVIEW : VmReconciliation.Options.ROUTINE);
    prepare(run);
    long lastErasure = registry.readLocal(view -> view.erasures().lastNumber());
    long names = 0;
    for (VmRecoveryScan scan = new VmRecoveryScan(registry, 0); !scan.isDone(); ) {
      Batch batch = reconcileNext(run, scan);
      report.add(batch);
      names += batch.results().size();
      for (VmReconciliation.Result result : batch.results()) {
        RecoveryRecord state = result.state().orElse(RecoveryRecord.getDefaultInstance());
        Iterables.concat(state.getSavesList(), state.getMembersList())
            .forEach(part -> needed.accept(part.getAsset().getLocation()));
      }
    }
    if (!dryRun) {
      reconciled = tenure;
      // An unreadable record may be that of a fork, which needs the blobs of an erased VM.
      boolean readAll = report.unreadable == null;
      if (readAll) {
        reconciledErasure = lastErasure;
      }
      rested =
          ownership.after(
              names < VmRecoveryScan.FEW
                  ? (readAll ? Duration.ZERO : ownership.pollInterval())
                  : ownership.pollInterval().multipliedBy(names).dividedBy(NAMES_PER_POLL));
    }
    return report;
  }

  VmReconciliation begin(VmReconciliation.Options options) throws IOException {
    return begin(options, Optional.empty());
  }

  VmReconciliation begin(VmReconciliation.Options options, Optional<BlobListing> listing)
      throws IOException {
    return new VmReconciliation(
        registry,
        ownership,
        new RecoverableSaves(registry, store, backend.get(), listing),
        options);
  }

  BlobListing beginListing() throws IOException {
    return new BlobListing(store);
  }

  /**
   * Merges what the store has besides VMs. This comes first in a reconciliation of the whole store.
   */
  void prepare(VmReconciliation run) throws IOException {
    if (run.options.thorough()
        && !run.options.skipDamaged()
        && ownership.refusal().isPresent()
        && run.files.revocations().isEmpty()) {
      throw VmReconciliation.damaged("the list of revoked certificates");
    }
    if (!run.options.dryRun()) {
      position.compare();
      mergeRevocations(run.files);
      if (ownership.isTakingBack()) {
        erasures.quarantineForeign();
      }
      erasures.reconcile(clock.instant(), run.options.thorough());
    }
  }

  /** Adds the revocations that the registry may lack. */
  void mergeRevocations(RecoveryRecordFiles files) throws IOException {
    Set<Revocations> lists = new LinkedHashSet<>(files.revocations(this::isUnmerged));
    Optional<Revocations> differing = compareRevocations(files);
    differing.ifPresent(lists::add);
    if ((!mergedRevocations || !lists.isEmpty()) && !ownership.isRecovering()) {
      ownership.requireSameStore();
    }
    for (Revocations stored : lists) {
      // The store and the agents would take a result with the same number for the list they have.
      Revocations.Builder next = stored.toBuilder().setSequence(stored.getSequence() + 1);
      registry.proposeInTerm(
          0, Command.newBuilder().setRevoke(Revoke.newBuilder().setRecovered(next)));
    }
    if (differing.isPresent()) {
      log.warn(
          "the store's list of revocations differed, and was merged; see \"certificate list\"");
    }
    mergedRevocations = true;
  }

  /**
   * Returns the newest stored list if the registry may have lost it. A rolled-back registry can
   * overtake the number of such a list. That needs a restart, so each process goes by the content
   * until it has once agreed. Older lists do not count, because only such a process writes one.
   */
  @CanIgnoreReturnValue
  Optional<Revocations> compareRevocations(RecoveryRecordFiles files) throws IOException {
    if (mergedRevocations) {
      return Optional.empty();
    }
    Revocations own = revocations();
    Optional<Revocations> differing =
        Streams.findLast(files.revocations(any -> true).stream()).filter(list -> !list.equals(own));
    if (differing.isEmpty()
        && ownership.identity().check().isEmpty()
        && ownership.recorded().isPresent()
        && ownership.refusal().isEmpty()) {
      mergedRevocations = true;
    }
    return differing.filter(list -> !mergedRevocations); // another thread may have been first
  }

  /** Whether the registry is known to descend from the stored lists with lower sequence numbers. */
  boolean hasMergedRevocations() {
    return mergedRevocations;
  }

  Revocations revocations() {
    return registry.readLinearizableAndWait(
        registry.deadline(), view -> RevocationHandler.all(view.context()));
  }

  private boolean isUnmerged(long sequence) {
    long own = registry.readLocal(view -> RevocationHandler.sequence(view.context()));
    return sequence > own
        || ownership.isRecovering()
        || RecoveryRecordRows.generationOf(sequence) < RecoveryRecordRows.generationOf(own);
  }

  /** Reconciles the next part of a scan. */
  Batch reconcileNext(VmReconciliation run, VmRecoveryScan scan) throws IOException {
    Map<String, List<RecoveryRecordFiles.Name>> part = scan.list(run.files);
    if (!run.options.dryRun() && !ownership.isRecovering()) {
      ownership.requireSameStore(); // the listing of another store would hide newer records
    }
    List<VmReconciliation.Result> unchanged = run.unchanged(part);
    unchanged.forEach(result -> part.remove(result.name()));
    Batch batch = reconcile(run, part.keySet(), name -> part.getOrDefault(name, List.of()));
    batch.results().addAll(unchanged);
    scan.advance();
    return batch;
  }

  /** Reconciles VMs in parallel, and tells the registry which records the store has. */
  Batch reconcile(VmReconciliation run, Collection<String> names, Records records)
      throws IOException {
    Batch batch = new Batch(new ArrayList<>(), new ConcurrentHashMap<>());
    Map<String, Long> written = new ConcurrentHashMap<>();
    List<Future<VmReconciliation.Result>> tasks = new ArrayList<>();
    for (String name : names) {
      tasks.add(
          Threads.submit(
              threads,
              () -> {
                VmReconciliation.Result result = run.merge(name, records.of(name));
                try {
                  if (!run.options.dryRun()) {
                    run.write(result).ifPresent(sequence -> written.put(name, sequence));
                  }
                } catch (IOException e) {
                  batch
                      .unwritten()
                      .put(name, e); // a full store must not stop the deletions that free it
                }
                return result;
              }));
    }
    tasks.forEach(task -> Await.failure(task, Await.FOREVER)); // none may outlive this call
    confirm(run, written);
    for (Future<VmReconciliation.Result> task : tasks) {
      batch.results().add(Await.result(task, Await.FOREVER, Await::asIoOrThrow));
    }
    return batch;
  }

  private void confirm(VmReconciliation run, Map<String, Long> written) {
    List<Map.Entry<String, Long>> unconfirmed =
        registry.readLocal(view ->
            written.entrySet().stream()
                .filter(vm ->
                    view.recoveryRecords()
                        .state(vm.getKey())
                        .filter(state -> state.noted() < vm.getValue())
                        .isPresent())
                .toList());
    for (var some : Lists.partition(unconfirmed, BATCH)) {
      registry.proposeInTerm(
          0,
          Command.newBuilder()
              .setConfirmNotes(
                  ConfirmNotes.newBuilder()
                      .setStoreId(run.storeId)
                      .putAllSequences(ImmutableMap.copyOf(some))));
    }
  }
}
