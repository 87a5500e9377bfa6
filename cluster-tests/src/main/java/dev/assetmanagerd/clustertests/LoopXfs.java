package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.clustertests.network.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** An XFS with reflinks, in a sparse file beside its mount point. Needs root. */
public final class LoopXfs implements AutoCloseable {
  private final Path directory;
  private final Path image;

  /** Creates the directory, and mounts a new file system there. */
  public LoopXfs(Path directory, long mib) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.image = Path.of(directory + ".img");
    // Without direct I/O, the page cache would hold all data twice.
    String script =
        """
        truncate -s "$2M" "$0"
        mkfs.xfs -q -m reflink=1 "$0"
        mount -o loop "$0" "$1"
        losetup --direct-io=on "$(findmnt -no SOURCE "$1")" || true
        """;
    Shell.run(List.of("sh", "-ec", script, image.toString(), directory.toString(), "" + mib));
  }

  /** Returns the mount point. */
  public Path directory() {
    return directory;
  }

  @Override
  public void close() throws IOException {
    Shell.run(List.of("umount", directory.toString()));
    Files.delete(image);
  }
}
