package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.manifest.VmFileRole;
import java.util.regex.Pattern;

/**
 * Judges the files that no prepare, save, caller or VMM has named. {@link #isDisk} saves the caller
 * an option. Safety rests on {@link #mayBeDisk}, which needs a reason to let a file go.
 */
final class DiskDetector {
  private static final Pattern DISK_ENDING =
      endings("img|ext[234]|xfs|btrfs|qcow2?|raw|vmdk|vhdx?|vdi|fd");
  private static final Pattern OTHER_ENDING =
      endings("log|json|txt|ya?ml|toml|conf|cfg|pid|lock|v?sock|socket|fifo|sh|so");
  private static final Pattern ROTATED_LOG = endings("log\\.[0-9]+(\\.gz)?");

  /**
   * Only its name tells memory from a disk, so a name that merely has such a word is not enough.
   */
  private static final Pattern MEMORY =
      Pattern.compile(
          "(.+\\.)?(mem|memory|memfile|ram|vmem)([._-](new|file|ranges|[0-9]+))?",
          Pattern.CASE_INSENSITIVE);

  /** Unlike memory, these files have no round size, so their names excuse no such file. */
  private static final Pattern STATE_OR_KERNEL =
      Pattern.compile(
          "(vm)?state(\\.new)?|kernel|(vmlinu[xz]|bzimage|initrd|initramfs)([.-].*)?",
          Pattern.CASE_INSENSITIVE);

  private static final int SECTOR_BYTES = 512;

  private DiskDetector() {}

  private static Pattern endings(String endings) {
    return Pattern.compile("\\.(" + endings + ")$", Pattern.CASE_INSENSITIVE);
  }

  /** Whether a file is a disk as surely as a name and a first block can tell. */
  static boolean isDisk(VmFileInfo file) {
    if (file.sizeBytes() == 0 || file.is(Trait.QEMU_STATE)) {
      return false;
    }
    return switch (VmFileRole.of(file.name(), true)) {
      case MEMORY -> false; // a guest decides what its memory begins with
      case STATE, BOOT -> file.is(Trait.EXT4);
      case DISK -> looksLikeDisk(file);
      case UNKNOWN ->
          file.is(Trait.DISK_IMAGE) || (looksLikeDisk(file) && !isAmbiguous(file.name()));
    };
  }

  /**
   * Whether a save must not leave a file out unless it is told to. A guest decides what its disk
   * begins with, and a caller what it is called. The size is the best evidence: a raw disk has
   * whole sectors, and other formats have a header.
   */
  static boolean mayBeDisk(VmFileInfo file) {
    String name = file.name();
    long bytes = file.sizeBytes();
    if (file.is(Trait.DISK_IMAGE) || file.is(Trait.ISO_OR_FAT)) {
      return true;
    }
    if (bytes == 0 || MEMORY.matcher(name).matches()) {
      return false;
    }
    if (bytes % (1 << 20) == 0 || bytes % 1_000_000 == 0) {
      return true;
    }
    if (!mayBeDisk(name) || file.is(Trait.QEMU_STATE)) {
      return false;
    }
    VmFileRole role = VmFileRole.of(name, true);
    boolean wholeSectors = bytes % SECTOR_BYTES == 0;
    // Text such as "rootfs.ext4.sha256" or "root.pem" only has the word of a disk in its name.
    if ((role == VmFileRole.DISK && (wholeSectors || !file.is(Trait.TEXT_OR_PROGRAM)))
        || isTpmState(name)
        || (hasDiskEnding(name) && !(role == VmFileRole.BOOT && name.endsWith(".img")))) {
      return true;
    }
    // Any other file can fill whole sectors by chance.
    return wholeSectors && !file.is(Trait.TEXT_OR_PROGRAM);
  }

  /** The same for a link or the like, of which only the name is known. */
  static boolean mayBeDisk(String name) {
    return !isAuxiliary(name)
        && !ROTATED_LOG.matcher(name).find()
        && !MEMORY.matcher(name).matches()
        && !STATE_OR_KERNEL.matcher(name).matches();
  }

  /** swtpm keeps the keys of a guest in a small file, such as "tpm2-00.permall". */
  private static boolean isTpmState(String name) {
    return name.endsWith(".permall");
  }

  /** Whether a name is that of a log, a socket, a configuration or the like. */
  static boolean isAuxiliary(String name) {
    return OTHER_ENDING.matcher(name).find();
  }

  /** Guesses the role of a file that no call names. Cloud Hypervisor's state is "state.json". */
  static VmFileRole roleOfUnnamed(String name) {
    return (isAuxiliary(name) && !name.endsWith(".json")) || ROTATED_LOG.matcher(name).find()
        ? VmFileRole.UNKNOWN
        : VmFileRole.of(name, false);
  }

  private static boolean looksLikeDisk(VmFileInfo file) {
    return file.is(Trait.DISK_IMAGE) || hasDiskEnding(file.name());
  }

  static boolean hasDiskEnding(String name) {
    return DISK_ENDING.matcher(name).find();
  }

  /** Such as "state.img". */
  private static boolean isAmbiguous(String name) {
    return VmFileRole.of(DISK_ENDING.matcher(name).replaceFirst(""), true).isVmmFile();
  }
}
