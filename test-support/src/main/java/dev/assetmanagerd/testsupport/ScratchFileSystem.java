package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * A file system for one test. Needs root; otherwise the test is skipped with the reason. Closing
 * unmounts it.
 */
public final class ScratchFileSystem implements AutoCloseable {
  private final Path image;
  private final Path directory;
  private String imageOptions = "defaults";
  private boolean mounted;

  private ScratchFileSystem(Path temp) throws IOException {
    this(temp.resolve("image"), Files.createDirectory(temp.resolve("mnt")));
  }

  private ScratchFileSystem(Path image, Path directory) {
    this.image = image;
    this.directory = directory;
  }

  /** XFS in a file, with reflinks. */
  public static ScratchFileSystem xfs(Path temp) throws Exception {
    ScratchFileSystem made = new ScratchFileSystem(temp);
    assumeTrue(run("truncate", "-s", "320M", made.image.toString()), "needs truncate");
    assumeTrue(run("mkfs.xfs", "-q", "-m", "reflink=1", made.image.toString()), "needs mkfs.xfs");
    made.mountImage();
    return made;
  }

  /** ext4 in a file, which has no reflinks. */
  public static ScratchFileSystem ext4(Path temp) throws Exception {
    return ext4(temp, "defaults");
  }

  public static ScratchFileSystem ext4(Path temp, String mountOptions) throws Exception {
    ScratchFileSystem made = new ScratchFileSystem(temp);
    made.imageOptions = mountOptions;
    assumeTrue(run("truncate", "-s", "320M", made.image.toString()), "needs truncate");
    assumeTrue(run("mkfs.ext4", "-q", made.image.toString()), "needs mkfs.ext4");
    made.mountImage();
    return made;
  }

  /**
   * A file system in memory.
   *
   * @param options like {@code size=1m,ro}
   */
  public static ScratchFileSystem tmpfs(Path temp, String options) throws Exception {
    ScratchFileSystem made = new ScratchFileSystem(temp);
    made.mounted = run("mount", "-t", "tmpfs", "-o", options, "none", made.directory.toString());
    assumeTrue(made.mounted, "needs root");
    return made;
  }

  /** A file system in memory, mounted at an existing directory. */
  public static ScratchFileSystem tmpfsAt(Path directory, String options) {
    return at(directory, "tmpfs", options, "none");
  }

  /** Like {@link #tmpfsAt}, without extended attributes. */
  public static ScratchFileSystem ramfsAt(Path directory) {
    return at(directory, "ramfs", "defaults", "none");
  }

  /** Shows one existing directory at another. */
  public static ScratchFileSystem bind(Path source, Path directory) {
    return at(directory, "none", "bind", source.toString());
  }

  private static ScratchFileSystem at(Path directory, String type, String options, String source) {
    ScratchFileSystem made = new ScratchFileSystem(directory, directory);
    made.mounted = run("mount", "-t", type, "-o", options, source, directory.toString());
    assumeTrue(made.mounted, "needs root");
    return made;
  }

  /** Where it is mounted. */
  public Path directory() {
    return directory;
  }

  /** Makes all writes hang until {@link #thaw}. */
  public void freeze() {
    assumeTrue(run("fsfreeze", "--freeze", directory.toString()), "needs fsfreeze");
  }

  /** Ends {@link #freeze}. */
  public void thaw() throws IOException {
    if (!run("fsfreeze", "--unfreeze", directory.toString())) {
      throw new IOException("cannot thaw " + directory);
    }
  }

  /**
   * Simulates a power loss: drops everything that was not flushed, and mounts the file system
   * again.
   */
  public void losePower() throws Exception {
    assumeTrue(run("xfs_io", "-x", "-c", "shutdown", directory.toString()), "needs xfs_io");
    close();
    mountImage();
  }

  private void mountImage() throws Exception {
    mounted = run("mount", "-o", "loop," + imageOptions, image.toString(), directory.toString());
    assumeTrue(mounted, "needs root and loop devices");
  }

  /**
   * Unmounts it although files are still open or mapped. The kernel frees it after the last one.
   */
  public void detach() throws IOException {
    if (mounted && !run("umount", "--lazy", directory.toString())) {
      throw new IOException("cannot detach " + directory);
    }
    mounted = false;
  }

  @Override
  public void close() throws IOException {
    // A process that another test is starting has copies of all open files for a moment.
    String unmount = "for try in $(seq 25); do umount \"$0\" && exit; sleep 0.2; done; exit 1";
    if (mounted && !run("sh", "-c", unmount, directory.toString())) {
      throw new IOException("cannot unmount " + directory);
    }
    mounted = false;
  }

  private static boolean run(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), UTF_8);
      boolean done = process.waitFor(60, TimeUnit.SECONDS) && process.exitValue() == 0;
      if (!done) {
        System.out.println(String.join(" ", command) + ": " + output);
      }
      return done;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (IOException e) {
      System.out.println(command[0] + ": " + e.getMessage());
      return false;
    }
  }
}
