package dev.assetmanagerd.rootfs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import dev.assetmanagerd.archive.BadImageException;
import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.image.Ext4Header;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Has mke2fs and debugfs write a tree as an ext4 file system. Neither needs root. The same tree
 * gives the same bytes, with the same version of these programs.
 */
public final class Ext4Writer {
  /** The programs write whole images at the lowest priority. */
  private static final Duration TIMEOUT = Duration.ofHours(6);

  /** The time in the superblock. */
  static final long TIME = 1_000_000_000;

  private static final List<String> PROGRAMS = List.of("mke2fs", "debugfs");
  private static final int BLOCK_BYTES = 4096;
  private static final int INODE_BYTES = 256;
  private static final long MIB = 1 << 20;

  /** The journal may take half of a file system at most. */
  private static final long MIN_MIB = 12;

  /** As mke2fs has by default. */
  private static final int FREE_BYTES_PER_INODE = 16 << 10;

  /** Replaces the host's mke2fs.conf. Linux has known all these features since 3.18. */
  private static final String CONFIG =
      """
      [defaults]
      base_features = sparse_super,large_file,filetype,resize_inode,dir_index,ext_attr
      default_mntopts = acl,user_xattr
      enable_periodic_fsck = 0
      [fs_types]
      ext4 = {
        features = has_journal,extent,huge_file,flex_bg,metadata_csum,64bit,dir_nlink,extra_isize
      }
      """;

  private long blocks;
  private long inodes;

  private Ext4Writer() {}

  /** Says which program is missing on this host, and which package has it. */
  public static Optional<String> problem() {
    return PROGRAMS.stream()
        .filter(program -> find(program).isEmpty())
        .findFirst()
        .map(program -> program + " is missing; install the package e2fsprogs on every node");
  }

  /** Whether this host has the program that {@link #writeEmpty} needs. */
  public static boolean canWriteEmpty() {
    return find("mke2fs").isPresent();
  }

  /**
   * Writes an empty file system with few blocks that are not zeros, and returns its file. The init
   * finds it by its label. With meta_bg, it can grow to any size while it is mounted.
   */
  public static Path writeEmpty(Path directory, long sizeBytes, String label, UUID uuid)
      throws IOException {
    if (!canWriteEmpty()) {
      throw new IOException("mke2fs is missing; install the package e2fsprogs");
    }
    Files.writeString(directory.resolve("mke2fs.conf"), CONFIG);
    run(
        directory,
        "mke2fs -q -F -t ext4 -T default -b 4096 -I 256 -i 16384 -m 0 -L %s -U %s -O has_journal,^resize_inode,meta_bg -E lazy_itable_init=1,lazy_journal_init=1,root_owner=0:0,hash_seed=%<s disk %s"
            .formatted(label, uuid, sizeBytes / BLOCK_BYTES),
        0);
    return directory.resolve("disk");
  }

  /** The PATH of ordinary users lacks some of these directories. */
  private static Optional<Path> find(String program) {
    return Stream.of("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")
        .map(directory -> Path.of(directory, program))
        .filter(Files::isExecutable)
        .findFirst();
  }

  /**
   * Writes the file system into the tree's directory.
   *
   * @param identity decides about its UUID
   */
  public static Path write(FileTree tree, String identity, long freeBytes, long maxBytes)
      throws IOException {
    Ext4Writer size = new Ext4Writer();
    size.add(tree.root, Collections.newSetFromMap(new IdentityHashMap<>()));
    long inodes = size.inodes + 1024 + freeBytes / FREE_BYTES_PER_INODE;
    long content = size.blocks * BLOCK_BYTES + inodes * INODE_BYTES + freeBytes;
    long journalMib = Math.clamp(content / 64 / MIB, 4, 128);
    // Bitmaps, extents, copies of the superblock and room for growing take the rest.
    long mib = Math.max(MIN_MIB, (content + content / 50) / MIB + journalMib + 4);
    if (mib * MIB > maxBytes) {
      throw new BadImageException(
          "the file system needs %d bytes with its free space; MAX_ASSET_SIZE is %d"
              .formatted(mib * MIB, maxBytes));
    }
    Path directory = tree.directory();
    try (Writer script = Files.newBufferedWriter(directory.resolve("script"), ISO_8859_1)) {
      new DebugfsScript(script).write(tree.root);
      if (GuestInit.growsDisks(new GuestFiles(tree))) {
        script.write("set_super_value minor_rev_level " + Ext4Header.GROWING_INIT_REVISION + "\n");
      }
    }
    Files.writeString(directory.resolve("mke2fs.conf"), CONFIG);
    Path image = Files.createFile(directory.resolve("image"));
    UUID uuid = UUID.nameUUIDFromBytes(identity.getBytes(UTF_8));
    String label =
        GuestInit.isInstalled(new GuestFiles(tree)) ? " -L " + Ext4Header.INIT_LABEL : "";
    run(
        directory,
        "mke2fs -q -F -t ext4 -T default -b %s -I %s -N %s -m 0 -J size=%s -U %s%s -E hash_seed=%s,root_owner=0:0,lazy_journal_init=1 image %sM"
            .formatted(BLOCK_BYTES, INODE_BYTES, inodes, journalMib, uuid, label, uuid, mib));
    run(directory, "debugfs -w -f script image");
    return image;
  }

  /** Returns the version of e2fsprogs. */
  public static String version(Path scratchDirectory) throws IOException {
    run(scratchDirectory, "mke2fs -V");
    return Files.readString(scratchDirectory.resolve("errors"), ISO_8859_1)
        .replaceFirst("(?s).*mke2fs (\\S+).*", "$1");
  }

  private void add(Inode inode, Set<Inode> linked) {
    if (inode.links > 1 && !linked.add(inode)) {
      return;
    }
    inodes++;
    long bytes = inode.size + (inode.detail.length() < 60 ? 0 : BLOCK_BYTES);
    for (var child : inode.children.entrySet()) {
      bytes += 12 + child.getKey().length();
      add(child.getValue().inode(), linked);
    }
    blocks +=
        (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES
            + (inode.is(Inode.DIRECTORY) || !inode.attributes.isEmpty() ? 1 : 0);
  }

  /** debugfs exits with 0 after a command has failed, so whatever it complains about counts. */
  private static void run(Path directory, String line) throws IOException {
    run(directory, line, 19);
  }

  private static void run(Path directory, String line, int niceness) throws IOException {
    List<String> words = Splitter.on(' ').splitToList(line);
    List<String> command = new ArrayList<>();
    find("nice")
        .ifPresent(
            nice -> command.addAll(List.of(nice.toString(), "-n", Integer.toString(niceness))));
    command.add(
        find(words.getFirst())
            .orElseThrow(() -> ErrorReason.HOST_MISCONFIGURED.error(problem().orElse(line)))
            .toString());
    command.addAll(words.subList(1, words.size()));
    Path errors = directory.resolve("errors");
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(errors.toFile());
    builder.environment().clear();
    builder.environment().put("MKE2FS_CONFIG", "mke2fs.conf");
    builder.environment().put("E2FSPROGS_FAKE_TIME", Long.toString(TIME));
    try (TimedProcess program = TimedProcess.start(words.getFirst(), builder, TIMEOUT)) {
      program.process().getOutputStream().close();
      int exitCode = program.awaitExit();
      try (Stream<String> said = Files.lines(errors, ISO_8859_1)) {
        Optional<String> error =
            said.filter(text -> !text.matches("debugfs \\d.*|\\S*nice: .*|\\s*")).findFirst();
        if (exitCode != 0 || (error.isPresent() && words.getFirst().equals("debugfs"))) {
          throw new IOException(
              words.getFirst() + " has failed: " + error.orElse("exit code " + exitCode));
        }
      }
    }
  }
}
