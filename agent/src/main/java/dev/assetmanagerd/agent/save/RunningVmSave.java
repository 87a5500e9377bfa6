package dev.assetmanagerd.agent.save;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;

import dev.assetmanagerd.agent.save.capture.DiffUnusableException;
import dev.assetmanagerd.agent.save.capture.SourceFacts;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryInventory;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.save.vmm.PausedGuests;
import dev.assetmanagerd.agent.save.vmm.Vmm;
import dev.assetmanagerd.agent.save.vmm.VmmConnection;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.PausedGuest;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.model.ErrorInfos;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.storage.place.VmSocket;
import dev.assetmanagerd.text.FileText;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pauses a guest, saves the snapshot that its VMM takes, and resumes it, for SaveRunningVm. For one
 * call.
 */
final class RunningVmSave {
  private static final Logger log = LoggerFactory.getLogger(RunningVmSave.class);

  private static final String MEMORY = "memory";
  private static final String STATE = "state";

  /** A snapshot may take VMM_TIMEOUT once more for each so many bytes of memory, up to 1 TiB. */
  private static final long BYTES_PER_TIMEOUT = 512 << 20;

  private static final int MAX_TIMEOUTS = 2048;

  private final SaveContext context;
  private final VmFiles directory;
  private final SavePipeline pipeline;
  private final SaveJournal journal;
  private final PausedGuests guests;
  private final DiffBases bases;
  private final FailPoints failPoints;
  private final String stateName;
  private final String memoryName;

  private final List<VmFile> created = new ArrayList<>();

  /** Whether the guest is as this call must leave it. */
  private boolean finished;

  RunningVmSave(
      SaveContext context,
      SavePipeline pipeline,
      SaveJournal journal,
      PausedGuests guests,
      DiffBases bases,
      FailPoints failPoints) {
    this.failPoints = failPoints;
    this.context = context;
    this.directory = context.directory();
    this.pipeline = pipeline;
    this.journal = journal;
    this.guests = guests;
    this.bases = bases;
    // New names, so that a late answer to an earlier request cannot write into these files.
    String stem = VmDirectoryInventory.SNAPSHOT_PREFIX + context.receipt().token();
    this.stateName = stem + "." + STATE;
    this.memoryName = stem + "." + MEMORY;
  }

  SaveOutcome run() throws IOException {
    guests.finishLeftOver(context.vm(), context.run()); // or the guest would count as found paused
    for (String name : directory.names()) {
      if (name.startsWith(VmDirectoryInventory.SNAPSHOT_PREFIX)) {
        directory.delete(name); // a power cut has lost its note
      }
    }
    Path path = socketPath();
    VmSocket socket;
    try {
      socket = directory.socket(path);
    } catch (IOException e) {
      throw unreachable(path, e);
    }
    Vmm.Guest before;
    List<SnapshotFile> files;
    try (VmmConnection connection = connect(socket, path);
        VmFiles now = directory.newView()) {
      Vmm vmm = Vmm.at(connection);
      before = vmm.describe();
      UnaryResponses.checkAwaited(); // not after the estimate, which can outlast every caller
      if (context.space().tryReserve(directory, before.memoryBytes(), copiesAll(before))) {
        return run(connection, vmm, before, socket, path);
      }
      files = new VmmFiles(now, context.call()).of(vmm.drives(), before);
    }
    // This can take long. Meanwhile the guest's manager may need the socket, or pause the guest.
    context.space().await(directory, () -> estimate(files));
    try (VmmConnection connection = connect(socket, path)) {
      Vmm vmm = Vmm.at(connection);
      Vmm.Guest guest = vmm.describe();
      if (guest.memoryBytes() > before.memoryBytes()) {
        throw ErrorReason.HOST_FULL.error(
            "socket: the guest's memory has grown while the save waited for disk space; repeat the call");
      }
      return run(connection, vmm, guest, socket, path);
    }
  }

  private SaveOutcome run(
      VmmConnection connection, Vmm vmm, Vmm.Guest guest, VmSocket socket, Path path)
      throws IOException {
    PausedGuest.Builder note =
        PausedGuest.newBuilder()
            .setName(context.vm())
            .setOwnershipToken(context.run())
            .setDirectory(context.record().getPath())
            .setSocket(path.toString())
            .setSocketIdentity(socket.identity())
            .setResume(guest.running())
            .setStateFile(stateName)
            .setMemoryFile(memoryName);
    vmm.noteSettings(note);
    return SaveContext.toTheEnd(() -> saveAndFinish(connection, vmm, guest, socket, note.build()));
  }

  private VmmConnection connect(VmSocket socket, Path path) {
    try {
      return new VmmConnection(socket, guests.timeout());
    } catch (IOException e) {
      throw unreachable(path, e);
    }
  }

  private static StatusRuntimeException unreachable(Path path, IOException cause) {
    String why =
        cause instanceof NoSuchFileException ? "it does not exist" : FileText.describe(cause);
    return ErrorReason.VMM_UNREACHABLE.error(
        quoting("socket: cannot connect to %s in the VM's directory: ", path.toString())
            + why
            + ". If the VMM has ended, save the disks without a socket");
  }

  /** Only a memory file can be compared with an earlier one, because a stream's pages move. */
  private boolean copiesAll(Vmm.Guest guest) {
    KnownSet last = context.record().getLast();
    return !guest.writesMemoryFile()
        || !VmFileRole.vmmFiles(last.getVariant(), last.getInfo().getNote()).contains(MEMORY);
  }

  private long estimate(List<SnapshotFile> files) throws IOException {
    try (VmFiles now = directory.newView()) {
      Set<String> names = VmDirectoryInventory.read(now, context.record(), files).disks();
      context.call().request().getOmitList().forEach(names::remove);
      files.forEach(file -> names.add(file.getName()));
      return pipeline.estimate(now, context.record(), names);
    }
  }

  private Path socketPath() throws IOException {
    Path owner = Path.of(context.record().getPath());
    Path path = owner.resolve(context.call().socket()).normalize();
    if (!path.startsWith(owner) || path.equals(owner)) {
      throw ApiErrors.invalid(
          "socket", context.call().socket(), "must be inside the VM's directory, " + owner);
    }
    return owner.relativize(path);
  }

  private SaveOutcome saveAndFinish(
      VmmConnection connection, Vmm vmm, Vmm.Guest guest, VmSocket socket, PausedGuest note)
      throws IOException {
    guests.add(note);
    finished = true;
    SaveEntry entry;
    try {
      entry = save(vmm, guest, socket);
    } catch (IOException | RuntimeException | Error e) {
      // The journal may have accepted a release before the failure.
      finished |= releases() && journal.find(context.receipt().token()).isPresent();
      Optional<Warning> paused = finish(connection, note);
      if (paused.isPresent() && e instanceof StatusRuntimeException failure) {
        Status status = failure.getStatus();
        String both = status.getDescription() + "; " + paused.get().getMessage();
        throw ErrorInfos.with(
            status.withDescription(both).asRuntimeException(failure.getTrailers()), Map.of());
      }
      throw e;
    }
    finished |= releases();
    return finish(connection, note)
        .map(warning -> SaveOutcome.of(entry, warning))
        .orElse(SaveOutcome.of(entry));
  }

  private boolean releases() {
    return context.call().request().getRelease();
  }

  private Optional<Warning> finish(VmmConnection connection, PausedGuest note) {
    if (finished) {
      guests.forget(note);
      return Optional.empty();
    }
    connection.close(); // QEMU serves one client at a time
    boolean stopping = Thread.interrupted();
    try {
      emptyFiles();
      guests.finish(note);
      return Optional.empty();
    } catch (StatusRuntimeException e) {
      String text =
          "the guest may still be paused, and the agent keeps trying to resume it: "
              + e.getStatus().getDescription();
      log.warn("VM {}: {}", note.getName(), text);
      return Optional.of(WarningReason.GUEST_PAUSED.of(text));
    } finally {
      if (stopping) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private SaveEntry save(Vmm vmm, Vmm.Guest guest, VmSocket socket) throws IOException {
    Set<Vmm.Drive> drives = vmm.drives();
    VmmFiles reported = new VmmFiles(directory, context.call());
    List<SnapshotFile> files = reported.of(drives, guest);
    if (vmm.savesDrivePaths()) {
      reported.requireRelativePaths(drives);
    }
    VmFile state = createFiles(guest, socket);
    // All that can be refused without the snapshot is refused while the guest still runs.
    SaveInput input = context.read(withSnapshot(files, guest, false));
    SavePlan plan = pipeline.validate(directory, input);
    reported.requireReadFiles(drives, input, plan);

    KnownSet parent = plan.parent();
    var base = new DiffBases.Base(context.run(), parent.getId(), socket.identity());
    boolean diff =
        mayBeDiff(guest, parent, state)
            && bases.has(context.vm(), base, mayHaveLoadedPrepared(vmm, input));
    finished = false;
    failPoints.hit(FailPoint.SAVE_BEFORE_PAUSE);
    if (guest.running()) {
      vmm.pause();
    }
    failPoints.hit(FailPoint.SAVE_AFTER_PAUSE);
    bases.forget(context.vm());
    SaveEntry entry;
    try {
      entry = snapshot(vmm, guest, drives, input, withSnapshot(files, guest, diff));
    } catch (DiffUnusableException e) {
      log.info("VM {} needs a full snapshot: {}", context.vm(), e.getMessage());
      emptyFiles();
      directory.delete(stateName);
      directory.delete(memoryName);
      var _ = createFiles(guest, socket);
      entry = snapshot(vmm, guest, drives, input, withSnapshot(files, guest, false));
    }
    if (guest.running()) { // whoever has paused it may take snapshots, too
      bases.saved(context.vm(), new DiffBases.Base(base.run(), entry.getToken(), base.socket()));
    }
    return entry;
  }

  /** Returns the file for the state. */
  private VmFile createFiles(Vmm.Guest guest, VmSocket socket) throws IOException {
    if (guest.writesMemoryFile()) {
      created.add(directory.create(memoryName, socket));
    }
    created.add(directory.create(stateName, socket));
    return created.getLast();
  }

  /** A failed snapshot may have filled the file system on which the guest's disks must grow. */
  private void emptyFiles() {
    for (VmFile file : created) {
      try {
        file.truncate();
      } catch (IOException e) {
        log.debug("the snapshot of {} is not emptied: {}", context.vm(), e.toString());
      }
    }
  }

  private List<SnapshotFile> withSnapshot(List<SnapshotFile> files, Vmm.Guest guest, boolean diff) {
    List<SnapshotFile> all = new ArrayList<>();
    if (guest.writesMemoryFile()) {
      SnapshotFile.Builder memory = SnapshotFile.newBuilder().setName(MEMORY).setSource(memoryName);
      all.add(memory.setShared(true).setDiff(diff).build());
    }
    all.add(SnapshotFile.newBuilder().setName(STATE).setSource(stateName).build());
    all.addAll(files);
    return all;
  }

  private boolean mayHaveLoadedPrepared(Vmm vmm, SaveInput input) throws IOException {
    Placed placed = input.record().getPlacedMap().get(MEMORY);
    return input.inventory().find(MEMORY).filter(file -> file.isUnchangedSince(placed)).isPresent()
        && vmm.mayHaveLoaded(directory.file(MEMORY));
  }

  private boolean mayBeDiff(Vmm.Guest guest, KnownSet parent, VmFile state) throws IOException {
    return context.call().allowsDiff()
        && guest.running()
        && guest.tracksDirtyPages()
        && VmFileRole.vmmFiles(parent.getVariant(), parent.getInfo().getNote()).contains(MEMORY)
        && parent.getInfo().getNote().getDoubtsCount() == 0
        && journal
            .find(parent.getPublication())
            .filter(save -> save.getDamaged() || save.getDiscarded())
            .isEmpty()
        && state.hasExactHoles();
  }

  private SaveEntry snapshot(
      Vmm vmm, Vmm.Guest guest, Set<Vmm.Drive> drives, SaveInput before, List<SnapshotFile> files)
      throws IOException {
    boolean diff = files.stream().anyMatch(SnapshotFile::getDiff);
    long timeouts = 1L + Math.clamp(guest.memoryBytes() / BYTES_PER_TIMEOUT, 0, MAX_TIMEOUTS);
    vmm.snapshot(
        new Vmm.Target(
            directory.file(stateName), context.space().forSnapshot(), stateName, memoryName, diff),
        guests.timeout().multipliedBy(timeouts));
    if (guest.writesMemoryFile() && !diff) { // a full snapshot may have to replace a diff
      context.space().releaseSnapshot();
    }
    failPoints.hit(FailPoint.SAVE_AFTER_SNAPSHOT);
    directory.refresh();
    long memoryBytes = guest.writesMemoryFile() ? directory.file(memoryName).sizeBytes() : -1;
    if (directory.file(stateName).sizeBytes() == 0 || memoryBytes == 0) {
      throw VmmConnection.failed(
          "has not written its snapshot into the VM's directory. Start it with that as its working directory, and delete the files %s* from its present one"
              .formatted(VmDirectoryInventory.SNAPSHOT_PREFIX));
    }
    if (diff && vmm.mayBeSinceBoot(directory.file(memoryName))) {
      throw new DiffUnusableException("its VMM has booted instead of loading the saved memory");
    }
    SavePlan plan = pipeline.validate(directory, before.readAgain(directory, files));
    Set<String> unmapped = new VmmFiles(directory, context.call()).unmapped(drives);
    Set<String> snapshot = Set.of(memoryName, stateName);
    unmapped.addAll(snapshot);
    // A diff can prove unusable while it is copied, and only the same pause can replace it.
    boolean resumesEarly = guest.running() && !releases() && !diff;
    var facts = new SourceFacts(unmapped, resumesEarly ? snapshot : Set.of());
    return pipeline.run(
        directory,
        plan,
        facts,
        context.receipt(),
        context.space().inCache,
        () -> afterCopy(vmm, guest, drives));
  }

  /** The guest need not wait for the journal, unless its VM is to be released. */
  private void afterCopy(Vmm vmm, Vmm.Guest guest, Set<Vmm.Drive> drives) {
    if (!vmm.isStillPaused() || !vmm.drives().equals(drives)) {
      throw ErrorReason.SNAPSHOT_INCONSISTENT.error(
          "socket: another program has resumed the guest or changed its drives during the save");
    }
    try {
      if (guest.running() && !releases()) {
        vmm.resume();
        guests.resumed(context.vm());
      }
      finished = !guest.running() || !releases();
    } catch (StatusRuntimeException e) {
      log.debug("the save of {} is valid, and resuming is tried again", context.vm(), e);
    }
  }
}
