package dev.assetmanagerd.agent.save.vmm;

import dev.assetmanagerd.agent.v1.PausedGuest;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.file.Pipe;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * QEMU. A snapshot is a migration into a pipe, the only target that all versions accept from us.
 */
final class Qemu implements Vmm {
  private static final Logger log = LoggerFactory.getLogger(Qemu.class);

  private static final Duration POLL = Duration.ofMillis(5);
  private static final Set<String> NOT_MIGRATING =
      Set.of("", "none", "completed", "failed", "cancelled");

  /** By default, QEMU would write only 128 MiB per second. */
  private static final long UNLIMITED_BANDWIDTH = 1L << 40;

  private static final int MAX_BACKENDS = 64;
  private static final int MAX_CAPABILITIES = 64;

  private static final String IGNORE_SHARED = "x-ignore-shared";

  /**
   * The capabilities that stay on during a snapshot. Any other, known today or not, may need a peer
   * that answers, or make a stream that loads only with the same capability.
   */
  private static final Set<String> KEPT_CAPABILITIES = Set.of(IGNORE_SHARED, "events");

  private static final String PIPE_NAME = "\"fdname\": \"assetmanagerd\"";

  private final Qmp qmp;

  Qemu(Qmp qmp) {
    this.qmp = qmp;
  }

  private String state() {
    return qmp.call("query-status", "").text("status");
  }

  private boolean isMigrating() {
    return !NOT_MIGRATING.contains(qmp.call("query-migrate", "").text("status"));
  }

  @Override
  public Guest describe() {
    String state = state();
    if (state.equals("postmigrate")) {
      throw cannotSaveUntilItRuns("its last snapshot or migration");
    }
    if (!(state.equals("running") || state.equals("paused")) || isMigrating()) {
      throw VmmConnection.failed(
          "is migrating, or has no guest to save; its state is " + ApiErrors.quoted(state));
    }
    if (state.equals("paused") && wouldAbort()) {
      throw cannotSaveUntilItRuns("it was loaded with late-block-activate");
    }
    requireNoBlockJob();
    requirePlainMigration();
    boolean skipsShared = enabledCapabilities().contains(IGNORE_SHARED);
    Json memory = qmp.call("query-memory-size-summary", "");
    List<Backend> backends = skipsShared ? backends() : List.of();
    long skipped = backends.stream().filter(Backend::shared).mapToLong(Backend::bytes).sum();
    return new Guest(
        state.equals("running"),
        memory.number("base-memory") + memory.number("plugged-memory") - skipped,
        skipsShared ? memoryFiles(backends) : List.of(),
        /* writesMemoryFile= */ false,
        /* tracksDirtyPages= */ false);
  }

  private static StatusRuntimeException cannotSaveUntilItRuns(String since) {
    return VmmConnection.failed(
        "cannot take a snapshot of a guest that has not run since %s. If the VM's last save has that state, nothing needs saving, and \"vm release\" frees the VM. Otherwise send QEMU \"cont\", and save again"
            .formatted(since));
  }

  /**
   * Before version 10, QEMU aborts if it migrates drives that it has not activated since a load.
   * The only sign of that is that nothing has the permission to write to them.
   */
  private boolean wouldAbort() {
    if (qmp.majorVersion() >= 10) {
      return false;
    }
    Json migration = qmp.call("query-migrate", "");
    if (!migration.text("status").equals("completed") || migration.has("total-time")) {
      return false; // its last migration was no load
    }
    boolean hasWriter =
        qmp.call("x-debug-query-block-graph", "")
            .get("edges")
            .items()
            .flatMap(edge -> edge.get("perm").items())
            .anyMatch(permission -> permission.value().getStringValue().equals("write"));
    return !hasWriter
        && (enabledCapabilities().contains("late-block-activate")
            || qmp.call("query-named-block-nodes", "\"flat\": true")
                .items()
                .anyMatch(node -> !node.is("ro")));
  }

  /** A job goes on while the guest is paused, and QEMU aborts if it writes after a snapshot. */
  private void requireNoBlockJob() {
    Optional<Json> running =
        qmp.call("query-block-jobs", "")
            .items()
            .filter(job -> !job.text("status").equals("concluded"))
            .findFirst();
    if (running.isPresent()) {
      throw VmmConnection.failed(
          "cannot take a snapshot during its block job %s. Save again when the job has ended, or send QEMU block-job-cancel"
              .formatted(ApiErrors.quoted(running.get().text("device"))));
    }
  }

  /**
   * Refuses the parameters that change the stream. They are not lifted for the snapshot, because a
   * crash of the agent must not leave the next live migration without TLS.
   */
  private void requirePlainMigration() {
    Json parameters = qmp.call("query-migrate-parameters", "");
    for (var plain : List.of(Map.entry("tls-creds", ""), Map.entry("mode", "normal"))) {
      String value = parameters.text(plain.getKey());
      if (!value.isEmpty() && !value.equals(plain.getValue())) {
        throw VmmConnection.failed(
            "cannot take a snapshot while its migration parameter %1$s is %2$s. Send it migrate-set-parameters with {\"%1$s\": \"%3$s\"}"
                .formatted(plain.getKey(), ApiErrors.quoted(value), plain.getValue()));
      }
    }
  }

  private List<String> enabledCapabilities() {
    return qmp.call("query-migrate-capabilities", "")
        .items()
        .filter(one -> one.is("state"))
        .map(one -> one.text("capability"))
        .filter(name -> name.matches("[a-z0-9-]{1,64}"))
        .limit(MAX_CAPABILITIES)
        .toList();
  }

  /** The stream has the pages of a private file, but the QEMU that loads it needs the file too. */
  private List<String> memoryFiles(List<Backend> backends) {
    Set<String> disks = persistentMemory();
    List<String> files = new ArrayList<>();
    for (Backend backend : backends) {
      if (backend.file().isEmpty() && backend.shared()) {
        throw VmmConnection.failed(
            "may leave out the memory %s, which has no file; turn x-ignore-shared off"
                .formatted(ApiErrors.quoted(backend.id())));
      }
      if (!disks.contains(backend.id())) {
        backend.file().ifPresent(files::add);
      }
    }
    return files;
  }

  /** The ids of the memory backends that the guest sees as disks. They must outlast a boot. */
  private Set<String> persistentMemory() {
    return qmp.call("query-memory-devices", "")
        .items()
        .filter(device -> Set.of("nvdimm", "virtio-pmem").contains(device.text("type")))
        .map(device -> device.get("data").text("memdev").replace("/objects/", ""))
        .collect(Collectors.toSet());
  }

  private record Backend(String id, long bytes, boolean shared, Optional<String> file) {}

  private List<Backend> backends() {
    List<Json> described = qmp.call("query-memdev", "").items().toList();
    List<Json> objects = qmp.call("qom-list", "\"path\": \"/objects\"").items().toList();
    List<Backend> backends = new ArrayList<>();
    for (Json backend : described) {
      String id = backend.text("id");
      if (!id.matches("[A-Za-z0-9._-]+") || described.size() > MAX_BACKENDS) {
        throw VmmConnection.failed("has too many memory backends, or one with an invalid id");
      }
      boolean isFile =
          objects.stream()
              .anyMatch(one ->
                  one.text("name").equals(id)
                      && one.text("type").equals("child<memory-backend-file>"));
      String property = "\"path\": \"/objects/%s\", \"property\": \"mem-path\"".formatted(id);
      Optional<String> file =
          isFile
              ? Optional.of(qmp.call("qom-get", property).value().getStringValue())
              : Optional.empty();
      backends.add(new Backend(id, backend.number("size"), backend.is("share"), file));
    }
    return backends;
  }

  @Override
  public Set<Drive> drives() {
    Set<Drive> drives = new LinkedHashSet<>();
    for (Json block :
        qmp.call("query-block", "").items().filter(one -> one.has("inserted")).toList()) {
      Json medium = block.get("inserted");
      boolean writable = !medium.is("ro");
      drives.add(
          new Drive(pathOf(medium.text("file")), writable ? Access.WRITABLE : Access.READ_ONLY));
      for (Json image = medium.get("image"); image.has("backing-image"); ) {
        image = image.get("backing-image");
        drives.add(
            new Drive(
                pathOf(image.text("filename")), writable ? Access.BACKING : Access.READ_ONLY));
      }
    }
    // Only the list of all nodes has data files, extents and the like.
    Set<String> paths = drives.stream().map(Drive::path).collect(Collectors.toSet());
    for (Json node : qmp.call("query-named-block-nodes", "\"flat\": true").items().toList()) {
      String path = pathOf(node.text("file"));
      if (paths.add(path)) {
        drives.add(new Drive(path, node.is("ro") ? Access.BACKING : Access.WRITABLE));
      }
    }
    Set<String> disks = persistentMemory();
    for (Backend backend : disks.isEmpty() ? List.<Backend>of() : backends()) {
      if (disks.contains(backend.id()) && backend.file().isPresent()) {
        drives.add(
            new Drive(
                backend.file().get(),
                backend.shared() ? Access.WRITABLE : Access.READ_ONLY,
                /* mapped= */ true));
      }
    }
    servedDrives().forEach(device -> drives.add(new Drive(device, Access.WRITABLE)));
    return drives;
  }

  /**
   * The drives that another process or the kernel serves. QEMU knows no file for them, so they go
   * by the paths of their devices, which no file of the VM's directory has.
   */
  private List<String> servedDrives() {
    List<String> devices = new ArrayList<>();
    for (String parent : List.of("/machine/peripheral", "/machine/peripheral-anon")) {
      qmp.call("qom-list", "\"path\": \"%s\"".formatted(parent))
          .items()
          .filter(device -> device.text("type").matches("child<vhost-(user-)?(blk|scsi)\\b.*"))
          .forEach(device -> devices.add(parent + "/" + device.text("name")));
    }
    return devices;
  }

  /** A drive with options has a description of its layers instead of a path. */
  private static String pathOf(String file) {
    if (!file.startsWith("json:")) {
      return file;
    }
    Json layer = Json.parse(file.substring("json:".length()));
    while (layer.has("file")) {
      layer = layer.get("file");
    }
    return layer.text("driver").equals("file") ? layer.text("filename") : file;
  }

  @Override
  public void pause() {
    qmp.call("stop", "");
  }

  @Override
  public void snapshot(Target target, Duration timeout) {
    PausedGuest.Builder settings = PausedGuest.newBuilder();
    noteSettings(settings);
    setCapabilities(settings.getCapabilitiesList(), false);
    setBandwidth(UNLIMITED_BANDWIDTH);
    migrate(target, timeout);
    awaitEndOfMigration();
    Json result = qmp.call("query-migrate", "");
    restoreSettings(settings.build());
    if (!result.text("status").equals("completed")) {
      String why = result.text("error-desc");
      throw why.isEmpty() || why.contains("inactivate")
          ? VmmConnection.failed(
              "has not completed its snapshot; its log says why. QEMU opens its drives again for a snapshot, so the user that it runs as needs permission for them and their directory (vm prepare --owner UID:GID), and with -daemonize they need absolute paths. No drive may have a writable export")
          : VmmConnection.refused("migrate", why);
    }
  }

  /** Copies the stream into the state file. QEMU may answer nothing while the pipe is full. */
  private void migrate(Target target, Duration timeout) {
    try (Pipe pipe = new Pipe()) {
      var _ = qmp.await(qmp.send("getfd", PIPE_NAME, pipe.writeEnd()));
      pipe.closeWriteEnd();
      Qmp.Request migration = qmp.send("migrate", "\"uri\": \"fd:assetmanagerd\"", null);
      // This ends the stream if QEMU has refused. Otherwise it fails, and changes nothing.
      var _ = qmp.send("closefd", PIPE_NAME, null);
      long start = System.nanoTime();
      while (moveSome(pipe, target)) {
        VmmConnection.requireTime(start, timeout);
      }
      var _ = qmp.await(migration);
    } catch (IOException e) {
      throw VmmConnection.failed(
          "has sent a snapshot that cannot be written to the VM's directory: " + e.getMessage());
    }
  }

  /**
   * Returns false at the stream's end. The stream can exceed its reservation, because it also has
   * the memory of devices.
   */
  private static boolean moveSome(Pipe pipe, Target target) throws IOException {
    DiskSpace space = target.space();
    long available = space.availableBytes();
    long bytes = pipe.moveTo(target.state().descriptor(), available, VmmConnection.SLICE);
    if (bytes > Math.max(0, available)) {
      throw ErrorReason.HOST_FULL.error(
          "socket: the file system of the VM's directory has no space for the rest of QEMU's snapshot, which includes the memory of devices");
    }
    space.add(-Math.max(0, bytes));
    return bytes >= 0;
  }

  private void setBandwidth(long bytesPerSecond) {
    qmp.call("migrate-set-parameters", "\"max-bandwidth\": " + bytesPerSecond);
  }

  private void setCapabilities(List<String> names, boolean on) {
    if (!names.isEmpty()) {
      qmp.call(
          "migrate-set-capabilities",
          names.stream()
              .map(name -> "{\"capability\": \"%s\", \"state\": %b}".formatted(name, on))
              .collect(Collectors.joining(", ", "\"capabilities\": [", "]")));
    }
  }

  @Override
  public void noteSettings(PausedGuest.Builder note) {
    note.setMaxBandwidth(qmp.call("query-migrate-parameters", "").number("max-bandwidth"));
    enabledCapabilities().stream()
        .filter(name -> !KEPT_CAPABILITIES.contains(name))
        .forEach(note::addCapabilities);
  }

  private void restoreSettings(PausedGuest note) {
    if (note.hasMaxBandwidth()) {
      setBandwidth(note.getMaxBandwidth());
    }
    try {
      setCapabilities(note.getCapabilitiesList(), true);
    } catch (StatusRuntimeException e) {
      // A refusal would be the same each time, and must not keep the guest paused.
      log.warn("QEMU's capabilities {} stay off: {}", note.getCapabilitiesList(), e.getMessage());
    }
  }

  /** QEMU reports the end shortly before it accepts "cont". */
  private void awaitEndOfMigration() {
    long start = System.nanoTime();
    while (isMigrating() || state().equals("finish-migrate")) {
      VmmConnection.requireTime(start, qmp.timeout());
      Await.pause(POLL);
    }
  }

  @Override
  public boolean isStillPaused() {
    return state().equals("postmigrate");
  }

  @Override
  public void cancelSnapshot(PausedGuest note) {
    if (isMigrating()) {
      qmp.call("migrate_cancel", "");
    }
    awaitEndOfMigration();
    restoreSettings(note);
  }

  @Override
  public void resume() {
    qmp.call("cont", "");
  }
}
