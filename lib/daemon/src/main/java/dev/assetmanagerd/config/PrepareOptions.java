package dev.assetmanagerd.config;

import dev.assetmanagerd.settings.PrepareSettings;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.PlacementMode;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The options for files in VM directories. */
public final class PrepareOptions {
  public static final OptionGroup ALL = new OptionGroup("Preparing VM directories");

  private static final OptionType<PlacementMode> MODE = OptionTypes.choice(PlacementMode.class);

  public static final Option<List<Path>> PREPARE_ROOTS =
      ALL.add("PREPARE_ROOTS", OptionTypes.PATHS, "/srv/jailer")
          .help("Directories below which PrepareAssets may place files, separated by commas.");

  public static final Option<Boolean> PREPARE_REMOTE_CALLERS =
      ALL.add("PREPARE_REMOTE_CALLERS", OptionTypes.BOOL, "false")
          .help(
              "Whether PrepareAssets serves callers on other hosts. It always places files on this"
                  + " host.");

  public static final Option<PlacementMode> PREPARE_KERNEL =
      ALL.add("PREPARE_KERNEL", MODE, "read_only_copy")
          .help(
              "How kernels are placed. `read_only_copy` and `copy`: each VM gets its own file, a"
                  + " reflink where possible. `link`: all VMs share one read-only file, which is unsafe"
                  + " if a VMM runs as root, as metald's does.");

  public static final Option<PlacementMode> PREPARE_INITRD =
      ALL.add("PREPARE_INITRD", MODE, "read_only_copy").help("How initial RAM disks are placed.");

  public static final Option<PlacementMode> PREPARE_ROOTFS =
      ALL.add("PREPARE_ROOTFS", MODE, "copy").help("How root file systems are placed.");

  public static final Option<PlacementMode> PREPARE_DISK_IMAGE =
      ALL.add("PREPARE_DISK_IMAGE", MODE, "copy").help("How disk images are placed.");

  public static final Option<Optional<FileOwner>> PREPARE_OWNER =
      ALL.add("PREPARE_OWNER", OptionTypes.FILE_OWNER, "none")
          .help(
              "Owner of the writable files, `uid:gid` in numbers. Set it only if a jailer runs your"
                  + " VMM as that user; metald needs none. `none`: the agent's or node's own user.");

  public static final Option<Integer> PREPARE_MODE =
      ALL.add("PREPARE_MODE", OptionTypes.FILE_MODE, "0600")
          .help(
              "Permissions of the writable files, in octal. Only users who may read"
                  + " them can enter a new VM directory.");

  public static final Option<Integer> PREPARE_AHEAD =
      ALL.add("PREPARE_AHEAD", OptionTypes.integer(0, 100), "1")
          .help(
              "How many copies of an image are kept ready for the next VMs, where the file system"
                  + " has no reflinks. They use disk space.");

  private PrepareOptions() {}

  public static PrepareSettings read(OptionValues values) {
    return new PrepareSettings(
        values.get(PREPARE_KERNEL),
        values.get(PREPARE_INITRD),
        values.get(PREPARE_ROOTFS),
        values.get(PREPARE_DISK_IMAGE),
        FileOwnerAndMode.of(values.get(PREPARE_OWNER), values.get(PREPARE_MODE)),
        values.get(PREPARE_REMOTE_CALLERS),
        values.get(PREPARE_AHEAD),
        values.get(StorageOptions.DOWNLOAD_TIMEOUT));
  }
}
