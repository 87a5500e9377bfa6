package dev.assetmanagerd.agent.save.vmm;

import static com.google.common.collect.ImmutableSet.toImmutableSet;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.storage.place.VmFile;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Firecracker's HTTP API. */
final class Firecracker implements Vmm {
  private static final Logger log = LoggerFactory.getLogger(Firecracker.class);

  private static final Pattern STATUS = Pattern.compile("HTTP/1\\.[01] ([0-9]{3}).*");
  private static final Pattern LENGTH = Pattern.compile("(?i)content-length: *([0-9]{1,9})");
  private static final Pattern VERSION = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})\\b.*");

  /** Inside the jailer's chroot, the VM's directory is the root. */
  private static final Set<String> PREPARED_MEMORY = Set.of("memory", "./memory", "/memory");

  /**
   * Offsets in memory to which Firecracker writes at every boot, but not when it loads a snapshot.
   * On x86 they have the GDT, the kernel's command line, the MP table and the ACPI root pointer,
   * and on arm64 the kernel's code. A guest that writes to all of them only gets a full snapshot.
   */
  private static final List<Long> WRITTEN_AT_BOOT =
      "aarch64".equals(System.getProperty("os.arch"))
          ? List.of(0x28_0000L, 0x2c_0000L, 0x30_0000L)
          : List.of(0x500L, 0x2_0000L, 0x9_fc00L, 0xe_0000L);

  private final VmmConnection connection;
  private final Json instance;

  /**
   * @param statusLine of the answer to "GET /"
   */
  Firecracker(VmmConnection connection, String statusLine) {
    this.connection = connection;
    if (!statusLine.matches("HTTP/1\\.[01] 200.*")) {
      throw VmmConnection.failed(
          "is neither Firecracker nor QEMU with QMP; it has answered "
              + ApiErrors.quoted(statusLine));
    }
    this.instance = answer("GET /", statusLine);
  }

  static String request(String method, String path, String body) {
    String headers =
        body.isEmpty()
            ? ""
            : "Content-Type: application/json\r\nContent-Length: " + body.length() + "\r\n";
    return method + " " + path + " HTTP/1.1\r\n" + headers + "\r\n" + body;
  }

  @CanIgnoreReturnValue
  private Json call(String method, String path, String body, Duration timeout) {
    connection.send(request(method, path, body), null);
    connection.allow(timeout);
    return answer(method + " " + path, connection.line());
  }

  private Json get(String path) {
    return call("GET", path, "", connection.timeout);
  }

  private Json answer(String request, String statusLine) {
    Matcher status = STATUS.matcher(statusLine);
    if (!status.matches()) {
      throw VmmConnection.failed("has sent something else than HTTP");
    }
    int bytes = 0;
    for (String header = connection.line(); !header.isEmpty(); header = connection.line()) {
      Matcher length = LENGTH.matcher(header);
      bytes = length.matches() ? Integer.parseInt(length.group(1)) : bytes;
    }
    Json body = Json.parse(bytes == 0 ? "{}" : connection.text(bytes));
    if (!status.group(1).startsWith("2")) {
      throw VmmConnection.refused(request, body.text("fault_message"));
    }
    return body;
  }

  @Override
  public Guest describe() {
    String state = instance.text("state");
    if (!state.equals("Running") && !state.equals("Paused")) {
      throw VmmConnection.failed("has no guest to save; its state is " + ApiErrors.quoted(state));
    }
    Json config = get("/vm/config");
    Json machine = config.get("machine-config");
    long mebibytes =
        machine.number("mem_size_mib") + config.get("memory-hotplug").number("total_size_mib");
    requireFileSize(mebibytes << 20);
    return new Guest(
        state.equals("Running"),
        mebibytes << 20,
        List.of(),
        /* writesMemoryFile= */ true,
        // Versions before 1.15 could corrupt the diffs of guests with more than 3 GiB.
        machine.is("track_dirty_pages") && isAtLeast(15));
  }

  /** Firecracker exits if a file exceeds its limit. Even a diff has the size of the memory. */
  private void requireFileSize(long bytes) {
    VmmProcess process = connection.process();
    Optional<Long> limit = process.maxFileBytes();
    if (limit.isEmpty()) {
      log.warn(
          "Firecracker's process is hidden from this agent by a PID namespace or hidepid, so its limit fsize is not checked. If that is below {} bytes, the snapshot ends the VM",
          bytes);
    } else if (limit.get() < bytes) {
      throw VmmConnection.failed(
          "would be killed by its snapshot, which has %1$d bytes, because its limit fsize is %2$d. Raise that with \"prlimit --pid %3$d --fsize=%1$d\", and in the jailer's --resource-limit for the next start"
              .formatted(bytes, limit.get(), process.pid()));
    }
  }

  private boolean isAtLeast(int minor) {
    Matcher version = VERSION.matcher(instance.text("vmm_version"));
    return version.matches()
        && Integer.parseInt(version.group(1)) * 10_000 + Integer.parseInt(version.group(2))
            >= 10_000 + minor;
  }

  @Override
  public Set<Drive> drives() {
    Json config = get("/vm/config");
    return Stream.concat(
            config.get("drives").items().map(drive -> driveOf(drive, /* mapped= */ false)),
            config.get("pmem").items().map(drive -> driveOf(drive, /* mapped= */ true)))
        .collect(toImmutableSet());
  }

  private static Drive driveOf(Json drive, boolean mapped) {
    return new Drive(
        drive.text(drive.text("path_on_host").isEmpty() ? "socket" : "path_on_host"),
        drive.is("is_read_only") || drive.is("read_only") ? Access.READ_ONLY : Access.WRITABLE,
        mapped);
  }

  @Override
  public void pause() {
    call("PATCH", "/vm", "{\"state\": \"Paused\"}", connection.timeout);
  }

  /** The names are relative, so that they also work inside the jailer's chroot. */
  @Override
  public void snapshot(Target target, Duration timeout) {
    // The agent flushes its own copy, so the guest need not wait for a flush of these files.
    String noFlush = isAtLeast(17) ? ", \"sync_snapshot_files\": false" : "";
    call(
        "PUT",
        "/snapshot/create",
        "{\"snapshot_type\": \"%s\", \"snapshot_path\": \"%s\", \"mem_file_path\": \"%s\"%s}"
            .formatted(
                target.diff() ? "Diff" : "Full", target.stateName(), target.memoryName(), noFlush),
        timeout);
  }

  @Override
  public boolean savesDrivePaths() {
    return true;
  }

  /**
   * Firecracker maps the file that it loads, unless a handler of page faults serves the memory. Its
   * mappings may be hidden, but from version 1.19 on it also reports the file's path.
   */
  @Override
  public boolean mayHaveLoaded(VmFile memory) {
    if (isAtLeast(19)) {
      Json backend = get("/vm/config").get("machine-config").get("mem_backend");
      if (!PREPARED_MEMORY.contains(backend.text("backend_path"))) {
        return false;
      }
    }
    return connection.process().mayMap(memory);
  }

  /** The API answers alike after a boot and after a load, but the dirty pages differ. */
  @Override
  public boolean mayBeSinceBoot(VmFile diff) throws IOException {
    for (long offset : WRITTEN_AT_BOOT) {
      if (!diff.mayHaveDataAt(offset)) {
        return false;
      }
    }
    return true;
  }

  @Override
  public boolean isStillPaused() {
    return get("/").text("state").equals("Paused");
  }

  @Override
  public void resume() {
    call("PATCH", "/vm", "{\"state\": \"Resumed\"}", connection.timeout);
  }
}
