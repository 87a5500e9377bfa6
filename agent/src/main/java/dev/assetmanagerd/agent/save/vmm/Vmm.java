package dev.assetmanagerd.agent.save.vmm;

import dev.assetmanagerd.agent.v1.PausedGuest;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.storage.place.VmFile;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** The process that runs a guest. Each method waits for its answers, or throws VMM_FAILED. */
public sealed interface Vmm permits Firecracker, Qemu {
  /**
   * What a snapshot of a guest consists of.
   *
   * @param memoryBytes of the memory that a snapshot may have to write
   * @param memoryFiles the paths of the files that have memory which the snapshot leaves out
   * @param writesMemoryFile whether the snapshot has a memory file beside its state
   * @param tracksDirtyPages whether it can take a correct diff
   */
  record Guest(
      boolean running,
      long memoryBytes,
      List<String> memoryFiles,
      boolean writesMemoryFile,
      boolean tracksDirtyPages) {}

  /**
   * A file behind one of the guest's drives.
   *
   * @param path as the VMM sees it
   * @param mapped whether the VMM maps it into the guest's memory, as it does persistent memory
   */
  record Drive(String path, Access access, boolean mapped) {
    Drive(String path, Access access) {
      this(path, access, false);
    }
  }

  enum Access {
    WRITABLE,
    /** It is a read-only part of a drive, such as the blocks that the guest has not written yet. */
    BACKING,
    READ_ONLY
  }

  /**
   * The empty files for a snapshot, with their names in the VM's directory.
   *
   * @param space for what the agent writes into them itself
   */
  record Target(VmFile state, DiskSpace space, String stateName, String memoryName, boolean diff) {}

  /** Finds out which VMM listens. */
  static Vmm at(VmmConnection connection) {
    // QEMU greets first, and skips this as invalid JSON. Firecracker says nothing until asked.
    connection.send(Firecracker.request("GET", "/", ""), null);
    String first = connection.line();
    return first.startsWith("{")
        ? new Qemu(new Qmp(connection, first))
        : new Firecracker(connection, first);
  }

  /** Throws if the guest cannot be saved in its present state, or with the VMM's settings. */
  Guest describe();

  Set<Drive> drives();

  void pause();

  void snapshot(Target target, Duration timeout);

  /** Whether a snapshot has the paths of the drives, which its load then opens. */
  default boolean savesDrivePaths() {
    return false;
  }

  /** Returns false if the guest's memory has certainly not been loaded from this file. */
  default boolean mayHaveLoaded(VmFile memory) {
    return false;
  }

  /** Whether a diff may have the changes since a boot, and so not apply to any saved memory. */
  default boolean mayBeSinceBoot(VmFile diff) throws IOException {
    return true;
  }

  /** Whether the guest is still as the snapshot has left it. */
  boolean isStillPaused();

  /** Notes the settings that a snapshot changes. */
  default void noteSettings(PausedGuest.Builder note) {}

  /** Ends whatever an interrupted snapshot has left running, and restores the noted settings. */
  default void cancelSnapshot(PausedGuest note) {}

  void resume();
}
