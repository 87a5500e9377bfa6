package dev.assetmanagerd.rootfs;

import dev.assetmanagerd.archive.BadImageException;
import java.io.IOException;
import java.io.Writer;
import java.util.IdentityHashMap;
import java.util.Map;

/**
 * Writes the commands with which debugfs fills a file system. All texts of the image are quoted,
 * and {@link ContainerLayerExtractor} has left out those with line breaks. Use it once.
 */
final class DebugfsScript {
  /** debugfs reads longer lines in pieces, and would run each piece as a command. */
  private static final int LINE_BYTES_MAX = 8000;

  private record Linked(String firstPath, int names) {}

  private final Writer out;
  private final IdentityHashMap<Inode, Linked> linked = new IdentityHashMap<>();
  private long now = -1;

  DebugfsScript(Writer out) {
    this.out = out;
  }

  void write(Inode root) throws IOException {
    setTime(root);
    describe("/", root, true);
    fill("/", root);
    line("set_current_time @" + Ext4Writer.TIME);
  }

  private void fill(String path, Inode directory) throws IOException {
    line("cd " + quoted(path));
    for (Map.Entry<String, Inode.Entry> child : directory.children.entrySet()) {
      create(path, child.getKey(), child.getValue().inode());
    }
    for (Map.Entry<String, Inode.Entry> child : directory.children.entrySet()) {
      if (!child.getValue().inode().children.isEmpty()) {
        fill(path + child.getKey() + "/", child.getValue().inode());
      }
    }
  }

  private void create(String parent, String plain, Inode inode) throws IOException {
    String name = quoted(plain);
    // Without the dot, a name could be read as an option or as the number of an inode.
    String path = quoted("./" + plain);
    Linked before =
        inode.links > 1 ? linked.putIfAbsent(inode, new Linked(parent + plain, 1)) : null;
    if (before != null) {
      linked.put(inode, new Linked(before.firstPath(), before.names() + 1));
      line("mknod " + name + " p"); // makes room in the directory, which ln does not
      line("rm " + path);
      line("ln " + quoted(before.firstPath()) + " " + path);
      line("sif " + path + " links_count " + (before.names() + 1));
      return;
    }
    setTime(inode);
    boolean exists = parent.equals("/") && plain.equals("lost+found");
    if (exists && !inode.is(Inode.DIRECTORY)) {
      throw new BadImageException("/lost+found", "must be a directory");
    }
    switch (inode.mode & Inode.TYPE_MASK) {
      case Inode.FILE -> line("write " + inode.content + " " + name);
      case Inode.SYMBOLIC_LINK -> line("symlink " + name + " " + quoted(inode.detail));
      case Inode.CHARACTER_DEVICE -> line("mknod " + name + " c " + inode.detail);
      case Inode.BLOCK_DEVICE -> line("mknod " + name + " b " + inode.detail);
      case Inode.FIFO -> line("mknod " + name + " p");
      default -> line(exists ? "" : "mkdir " + name);
    }
    describe(path, inode, exists);
  }

  /** New inodes get this time. 0 would mean the real one. */
  private void setTime(Inode inode) throws IOException {
    if (now != Math.max(1, inode.modified)) {
      now = Math.max(1, inode.modified);
      line("set_current_time @" + now);
    }
  }

  private void describe(String path, Inode inode, boolean existed) throws IOException {
    line("sif " + path + " mode 0" + Integer.toOctalString(inode.mode));
    if (inode.uid != 0 || inode.gid != 0) {
      line("sif " + path + " uid " + inode.uid);
      line("sif " + path + " gid " + inode.gid);
    }
    if (existed || inode.modified != now) {
      line("sif " + path + " mtime @" + inode.modified);
    }
    for (Map.Entry<String, Integer> attribute : inode.attributes.entrySet()) {
      line("ea_set -f " + attribute.getValue() + " " + path + " " + quoted(attribute.getKey()));
    }
  }

  private static String quoted(String text) {
    return '"' + text.replace("\"", "\"\"") + '"';
  }

  private void line(String command) throws IOException {
    if (command.length() > LINE_BYTES_MAX) {
      throw new BadImageException("a path or a link of the image is too long");
    }
    out.write(command);
    out.write('\n');
  }
}
