package dev.assetmanagerd.agent.snapshot;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.assetmanagerd.agent.snapshot.VmOracle.Content;
import dev.assetmanagerd.agent.snapshot.VmOracle.Life;
import dev.assetmanagerd.agent.snapshot.VmOracle.Promise;
import dev.assetmanagerd.agent.snapshot.VmOracle.Save;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.agent.vm.Claims;
import dev.assetmanagerd.agent.vm.Ownership;
import dev.assetmanagerd.agent.vm.VmReports;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.set.SnapshotCommands;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An agent with its real journal, claims and reports. It takes the steps of {@link
 * SnapshotPublisher} and {@link UploadQueue} without their bytes and threads.
 */
final class SimulatedHost implements Ownership.Registry {
  /**
   * A guest's directory.
   *
   * @param claim 0 for a directory from PrepareAssets
   */
  private record Guest(String path, long claim, Save last, KnownSet set) {}

  private static final Map<String, String> MACHINE = HostFacts.machine();

  boolean cutOff;

  /** The claims that were lost with AGENT_DIR. */
  final Set<Long> forgotten = new HashSet<>();

  private final SimulatedWorld world;
  private final Path root;
  private final DurableSets sets;
  private final Map<String, Guest> guests = new HashMap<>();
  private final Map<String, KnownSet> cached = new HashMap<>();
  private final Set<String> pending = new HashSet<>();

  /** The VMs that the cluster has named for saves, by their ids. */
  private final Map<String, Life> origins = new HashMap<>();

  private SnapshotJournal journal;
  private Claims claims;
  private Ownership ownership;
  private VmReports reports;
  private @Nullable Save adopting;
  private @Nullable HostState unsent;
  private boolean offline;

  SimulatedHost(SimulatedWorld world, Path root, DurableSets sets) throws IOException {
    this.world = world;
    this.root = root;
    this.sets = sets;
    erase("snapshots", "claims", "directories", "pending", "ended");
    open();
  }

  void restart() throws IOException {
    open();
  }

  private void open() throws IOException {
    Clock clock = Clock.fixed(Instant.ofEpochSecond(SimulatedCluster.WALL_SECONDS), ZoneOffset.UTC);
    journal =
        new SnapshotJournal(
            new JournalFiles(root, root),
            sets,
            new DirectoryRecords(root.resolve("directories"), new Placement(List.of(root), clock)),
            point -> world.mayCrash(point.name()));
    claims = new Claims(root.resolve("claims"), journal);
    ownership =
        new Ownership(String.valueOf(root.getFileName()), claims, journal, this, world.random);
    reports = new VmReports(ownership, claims, journal, entry -> "", clock);
    unsent = null;
    for (String id : pending) {
      world
          .vm(world.save(id).vm)
          .require(journal.pending(id).isPresent(), Promise.BYTES_STAY, "the host has lost " + id);
    }
  }

  void loseAgentDirectory() throws IOException {
    world.note(pending.isEmpty() ? "AGENT_DIR lost" : "AGENT_DIR lost with saves");
    claims.all().forEach(claim -> forgotten.add(claim.getId()));
    erase("snapshots", "claims", "directories");
    guests.clear();
    origins.clear();
    restart();
  }

  private void erase(String... names) throws IOException {
    for (String name : names) {
      if (Files.exists(root.resolve(name))) {
        MoreFiles.deleteRecursively(root.resolve(name), RecursiveDeleteOption.ALLOW_INSECURE);
      }
    }
  }

  private void requireCluster() {
    if (cutOff) {
      throw world.unavailable("outage");
    }
  }

  @Override
  public SyncVmResponse send(HostState state) {
    requireCluster();
    Save adopted = state.getStep() == HostState.Step.STEP_ADOPT ? adopting : null;
    return world.send(
        () -> {
          world.cluster.apply(Command.newBuilder().setSyncVm(SyncVm.newBuilder().setState(state)));
          SyncVmResponse answer = world.cluster.answer(state);
          world.trace.add(state.getStep() + " " + state.getClaim() % 1000 + " " + answer.getOwns());
          VmOracle vm = world.vm(state.getName());
          if (adopted != null || state.getStep() == HostState.Step.STEP_CLAIM) {
            vm.claimed(state.getClaim(), answer.getOwns(), adopted, state.getOptions());
          } else if (state.getStep() == HostState.Step.STEP_RELEASE && !answer.getOwns()) {
            vm.released(state.getClaim());
          }
          return answer;
        });
  }

  @Override
  public Optional<SyncVmResponse> read(HostState state) {
    offline = cutOff;
    return cutOff ? Optional.empty() : Optional.of(world.cluster.answer(state));
  }

  boolean runs(VmOracle vm) {
    return guests.containsKey(vm.name);
  }

  private Guest guest(VmOracle vm) {
    return world.any(Stream.ofNullable(guests.get(vm.name)).toList());
  }

  private static DirectoryRecord directory(String path, KnownSet last) {
    return DirectoryRecord.newBuilder()
        .setPath(path)
        .setIdentity("guest")
        .setInstance(path)
        .setLast(last)
        .build();
  }

  /** An earlier directory of the VM on this host is gone. */
  void prepare(VmOracle vm) throws IOException {
    String path = "/" + world.trace.size();
    offline = false;
    reports.watch(vm.name);
    Claim claim =
        ownership.prepare(
            vm.name,
            path,
            grant -> {
              world.mayCrash("in a prepare");
              String id = grant.claim().getLastSave();
              if (id.isEmpty() || (!world.calm && world.oneIn(20))) {
                throw world.unavailable("placement failed");
              }
              if (grant.claim().getState() == Claim.State.STATE_RELEASING) {
                world.note("release cancelled");
              }
              return directory(path, resolve(world.save(id)));
            });
    Save given = world.save(claim.getLastSave());
    vm.prepared(claim.getId(), offline, given);
    world.note(
        offline ? "prepared offline" : given.order == 0 ? "prepared from the journal" : "prepared");
    guests.put(vm.name, new Guest(path, claim.getId(), given, claim.getDirectory().getLast()));
  }

  private KnownSet resolve(Save save) {
    Optional<Publication> own = journal.pending(save.id);
    if (own.isPresent()) {
      return own.get().getContent();
    }
    if (!cutOff) {
      cached.put(save.id, world.fetch(save));
      learn(save);
    }
    return world.any(Stream.ofNullable(cached.get(save.id)).toList());
  }

  private void learn(Save save) {
    if (save.life != null) {
      origins.put(save.id, save.life);
    }
  }

  /** PrepareAssets of the VM, or else of an image. */
  void prepareAssets(VmOracle vm) {
    Save from = cutOff || vm.kept().isEmpty() ? world.anyImage() : vm.kept().get(0);
    guests.put(
        vm.name,
        new Guest(
            "/" + world.trace.size(),
            0,
            from,
            from.vm.isEmpty() ? world.cluster.find(from.id).orElseThrow() : resolve(from)));
  }

  void adopt(VmOracle vm) throws IOException {
    VmOracle former = world.any(world.vms.stream().filter(this::runs).toList());
    Guest guest = guest(former);
    adopting = guest.last();
    offline = false;
    reports.watch(vm.name);
    var unused = ownership.adopt(vm.name, directory(guest.path(), guest.set()), world.anyOptions());
    long claim = claims.find(vm.name).orElseThrow().getId();
    vm.runs(claim, offline);
    world.note("adopted");
    guests.remove(former.name);
    guests.put(vm.name, new Guest(guest.path(), claim, guest.last(), guest.set()));
  }

  /** Saves an owner's directory, and publishes any other. */
  void pause(VmOracle vm) throws IOException {
    Guest guest = guest(vm);
    long moment = world.saves.size() + 1L;
    Save save =
        world.newSave(
            vm, new Content(guest.last().content.root(), moment, world.oneIn(4) ? 0 : moment));
    save.parent = guest.last();
    save.claim = guest.claim();
    Publication.Builder entry = draft(save, journal.current(guest.set()));
    if (save.claim == 0) {
      entry.getSetBuilder().getVmBuilder().setKeep(1 + world.random.nextInt(3));
    } else {
      Claim claim =
          world.any(
              claims
                  .find(vm.name)
                  .filter(
                      own -> own.getId() == save.claim && own.getState() == Claim.State.STATE_HELD)
                  .stream()
                  .toList());
      save.checkpoint = world.oneIn(5);
      entry.getSaveBuilder().setRelease(world.oneIn(2));
      entry
          .getSetBuilder()
          .setClaim(save.claim)
          .setSaveNumber(claim.getSaveNumber() + 1)
          .getNoteBuilder()
          .setCheckpoint(save.checkpoint ? save.id : "");
    }
    var unusedConflict =
        new Lineage(journal)
            .place(
                entry,
                entry.getParent(),
                cutOff
                    ? CheckSnapshotResponse.getDefaultInstance()
                    : world.cluster.read(view -> SnapshotCommands.check(view, request(entry))));
    entry.setDirectory(directory(guest.path(), entry.getContent()));
    try {
      var unused = journal.accept(entry, journal.begin(save.id, save.id));
    } finally {
      // A crash may come before or after the entry.
      if (journal.find(save.id).isPresent()) {
        world.note(save.checkpoint ? "checkpoint" : cutOff ? "paused offline" : "paused");
        vm.accepted(save);
        pending.add(save.id);
        reports.watch(vm.name);
        guests.put(vm.name, new Guest(guest.path(), save.claim, save, entry.getContent()));
        if (entry.getSave().getRelease()) {
          vm.stops(save.claim);
          guests.remove(vm.name);
        }
      }
    }
  }

  private static Publication.Builder draft(Save save, KnownSet parent) {
    Publication.Builder entry = Publication.newBuilder().setToken(save.id).setParent(parent);
    entry
        .getSetBuilder()
        .setId(save.id)
        .setPublication(save.id)
        .setSeenRevision(Lineage.seen(parent, save.vm))
        .getVmBuilder()
        .setName(save.vm);
    Variant.Builder files =
        entry
            .getContentBuilder()
            .setId(save.id)
            .setPublication(save.id)
            .addHistory(save.id)
            .addAllHistory(parent.getHistoryList())
            .addMarks(save.id)
            .addAllMarks(parent.getMarksList())
            .getVariantBuilder()
            .putAllRequires(MACHINE);
    KnownSets.file(parent, "root").ifPresent(files::addFiles);
    files.addFiles(SimulatedCluster.file("disk", save.content.disk()));
    if (save.content.memory() != 0) {
      files.addFiles(SimulatedCluster.file("memory", save.content.memory()).setShared(true));
    }
    return entry;
  }

  private CreateSetRequest request(PublicationOrBuilder entry) {
    return UploadAttempt.request(journal, entry, entry.getContent().getVariant());
  }

  /** The saves of one VM go in their order. */
  List<Publication> uploadable() {
    List<Publication> ready = new ArrayList<>();
    for (Publication entry : journal.pending()) {
      if (new Lineage(journal).lost(entry).isEmpty()
          && ready.stream()
              .noneMatch(earlier -> Lineage.isOfSameVm(earlier.getSet(), entry.getSet()))) {
        ready.add(entry);
      }
    }
    return ready;
  }

  void upload() throws IOException {
    Publication entry = world.any(uploadable());
    requireCluster();
    Save save = world.save(entry.getToken());
    CreateSetRequest request = request(entry);
    Life origin =
        save.parent != null && save.parent.vm.equals(save.vm) ? origins.get(save.parent.id) : null;
    reports.watch(save.vm);
    Outcome outcome = world.send(() -> land(save, request, origin));
    if (outcome.hasRejection()) {
      journal.update(
          entry, next -> next.setConflict(true).setLost(outcome.getRejection().getMessage()));
      return;
    }
    KnownSet stored = world.fetch(save);
    cached.put(save.id, stored);
    learn(save);
    KnownSet.Builder content = entry.getContent().toBuilder().clearPublication();
    content
        .getInfoBuilder()
        .setRevision(Math.max(content.getInfo().getRevision(), stored.getInfo().getRevision()));
    pending.remove(save.id);
    journal.end(
        entry,
        ended -> ended.setDurable(outcome.getAssetRegistered().getAsset()).setContent(content));
  }

  private Outcome land(Save save, CreateSetRequest request, @Nullable Life origin) {
    VmOracle vm = world.vm(save.vm);
    boolean isNew = world.cluster.read(view -> view.asset(save.id)).isEmpty();
    Outcome outcome = world.cluster.apply(world.cluster.registration(request));
    world.trace.add(save.id + " has seen " + request.getSeenRevision());
    world.note(
        (save.claim == 0 ? "publish" : "save")
            + (outcome.hasRejection() ? " refused" : isNew ? " done" : " repeated"));
    if (outcome.hasRejection()) {
      vm.require(
          save.claim == 0 || save.claim != vm.life.claim || save.discarded || save.order != 0,
          Promise.BYTES_STAY,
          "the owner's save is refused");
    } else if (isNew && save.claim != 0) {
      vm.saved(save);
    } else if (isNew) {
      save.checkpoint = false;
      vm.published(save, origin, VmOptions.newBuilder().setKeep(request.getVm().getKeep()).build());
    }
    return outcome;
  }

  void discard() throws IOException {
    Publication entry = world.any(journal.pending());
    world.note("discarded");
    world.save(entry.getToken()).discarded = true;
    pending.remove(entry.getToken());
    journal.end(entry, ended -> ended.setDiscarded(true));
  }

  void release(VmOracle vm) throws IOException {
    Optional<Claim> claim = claims.find(vm.name);
    if (claim.isPresent()) {
      vm.stops(claim.get().getId());
      guests.remove(vm.name);
      ownership.release(claim.get());
      reports.watch(vm.name);
    }
  }

  /** Lets other steps come between the choice of a release and its message. */
  void beginReport(VmOracle vm) throws IOException {
    unsent =
        ownership
            .next(vm.name)
            .filter(state -> state.getStep() == HostState.Step.STEP_RELEASE)
            .orElse(unsent);
  }

  void report() throws IOException {
    requireCluster();
    HostState chosen = unsent;
    unsent = null;
    if (chosen != null) {
      ownership.sync(chosen);
    }
    reports.due().forEach(reports::trySend);
  }
}
