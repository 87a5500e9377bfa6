package dev.assetmanagerd.rootfs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import dev.assetmanagerd.rootfs.Inode.Entry;
import dev.assetmanagerd.rootfs.TarReader.Header;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Flattens the layers of an image. Names, owners and links stay in memory. The bytes of files go to
 * numbered files, so no path of a layer is ever used on the host. For one thread.
 */
public final class FileTree {
  /** With the next limit, a tree takes at most about 100 MiB. */
  static final int ENTRIES_MAX = 300_000;

  private static final int TEXT_BYTES_MAX = 24 << 20;

  /** Two such texts fit into one line for debugfs. */
  private static final int PATH_BYTES_MAX = 2000;

  private static final int NAME_BYTES_MAX = 255;
  private static final int LINKS_FOLLOWED_MAX = 40;
  private static final long ID_MAX = 0xffffffffL;
  private static final String WHITEOUT = ".wh.";
  private static final String OPAQUE = ".wh..wh..opq";
  private static final CharMatcher LINE_END = CharMatcher.anyOf("\r\n\0");

  /** Linux knows no others. The rest is about the host that made the image. */
  private static final Pattern KEPT_ATTRIBUTES =
      Pattern.compile(
          "(?!security\\.selinux$|(trusted|user)\\.overlay\\.)((user|trusted|security)\\..+|system\\.posix_acl_(access|default))",
          Pattern.DOTALL);

  private static final List<String> INITS =
      List.of("/sbin/init", "/etc/init", "/bin/init", "/usr/bin/metald-init");

  final Inode root = new Inode(Inode.DIRECTORY | 0755);
  private final Path directory;
  private final long maxBytes;
  private final byte[] buffer = new byte[128 << 10];
  private int layer;
  private int entries;
  private int files;
  private long textBytes;
  private long bytes;

  /**
   * @param directory empty; gets the numbered files
   * @param maxBytes of the files of all layers together
   */
  public FileTree(Path directory, long maxBytes) {
    this.directory = directory;
    this.maxBytes = maxBytes;
  }

  Path directory() {
    return directory;
  }

  /** Applies the next layer. Its paths must not lead through symbolic links. */
  public void addLayer(InputStream tar) throws IOException {
    add(tar, false);
  }

  /**
   * Applies an overlay. It is made for many images, so it follows their links to directories, such
   * as /sbin, and leaves existing directories as they are.
   */
  public void addOverlay(InputStream tar) throws IOException {
    add(tar, true);
  }

  private void add(InputStream tar, boolean overlay) throws IOException {
    layer++;
    TarReader reader = new TarReader(tar);
    for (Header header = reader.next(); header != null; header = reader.next()) {
      List<String> names = names(header.path());
      if (overlay
          && header.type() == '5'
          && find(resolved(names)).filter(found -> found.is(Inode.DIRECTORY)).isPresent()) {
        continue;
      }
      if (names.isEmpty()) {
        if (header.type() != '5') {
          throw new BadImageException(header.path(), "is the root, and must be a directory");
        }
        describe(root, header);
        continue;
      }
      List<String> above = names.subList(0, names.size() - 1);
      Inode parent = directory(overlay ? resolved(above) : above, header.path());
      put(parent, names.get(names.size() - 1), header, reader.content(), overlay);
    }
  }

  private static List<String> names(String path) throws BadImageException {
    List<String> names = split(line(path)).filter(name -> !name.equals(".")).toList();
    if (names.contains("..")) {
      throw new BadImageException(path, "has .. in it");
    }
    return names;
  }

  private static Stream<String> split(String path) {
    return Splitter.on('/').omitEmptyStrings().splitToStream(path);
  }

  private static String line(String text) throws BadImageException {
    if (LINE_END.matchesAnyOf(text)) {
      throw new BadImageException(text, "has a line break or a zero byte in it");
    }
    if (text.length() > PATH_BYTES_MAX) {
      throw new BadImageException(text, "is longer than " + PATH_BYTES_MAX + " bytes");
    }
    return text;
  }

  /** Creates the directories that are missing. */
  private Inode directory(List<String> names, String path) throws BadImageException {
    Inode current = root;
    for (String name : names) {
      Entry entry = current.children.get(name);
      if (entry != null && !entry.inode().is(Inode.DIRECTORY)) {
        throw new BadImageException(
            path,
            entry.inode().is(Inode.SYMBOLIC_LINK)
                ? "leads through a symbolic link"
                : "leads through a file");
      }
      Inode next = entry == null ? new Inode(Inode.DIRECTORY | 0755) : entry.inode();
      if (entry == null || entry.layer() != layer) {
        enter(current, name, next);
      }
      current = next;
    }
    return current;
  }

  private void enter(Inode parent, String name, Inode inode) throws BadImageException {
    if (name.length() > NAME_BYTES_MAX) {
      throw new BadImageException(name, "is a name of more than " + NAME_BYTES_MAX + " bytes");
    }
    Entry before = parent.children.put(name, new Entry(inode, layer));
    if (before == null || before.inode() != inode) {
      count(name.length() + inode.detail.length());
    }
  }

  private void count(int text) throws BadImageException {
    textBytes += text;
    if (++entries > ENTRIES_MAX || textBytes > TEXT_BYTES_MAX) {
      throw new BadImageException(
          "the layers have more than %d files and extended attributes, or more than %d MiB of names"
              .formatted(ENTRIES_MAX, TEXT_BYTES_MAX >> 20));
    }
  }

  private void put(Inode parent, String name, Header header, InputStream content, boolean overlay)
      throws IOException {
    Entry before = parent.children.get(name);
    if (name.equals(OPAQUE)) {
      hideLowerLayers(parent);
    } else if (name.startsWith(WHITEOUT)) {
      parent.children.computeIfPresent(
          name.substring(WHITEOUT.length()), (any, entry) -> staysVisible(entry) ? entry : null);
    } else if (header.type() == '1') {
      List<String> names = names(header.link());
      Inode target =
          find(overlay ? resolved(names) : names)
              .filter(found -> !found.is(Inode.DIRECTORY))
              .orElseThrow(
                  () ->
                      new BadImageException(
                          header.path(), "is a hard link to no file of the image"));
      target.hardLinked = true;
      enter(parent, name, target);
    } else if (header.type() == '5' && before != null && before.inode().is(Inode.DIRECTORY)) {
      describe(before.inode(), header);
      enter(parent, name, before.inode());
    } else {
      enter(parent, name, created(header, content));
    }
  }

  /** A whiteout hides only what lower layers have, wherever it comes in its own. */
  private boolean staysVisible(Entry entry) {
    hideLowerLayers(entry.inode());
    return entry.layer() == layer;
  }

  private void hideLowerLayers(Inode parent) {
    parent.children.values().removeIf(entry -> entry.layer() != layer || !staysVisible(entry));
  }

  private Inode created(Header header, InputStream content) throws IOException {
    Inode inode =
        new Inode(
            switch (header.type()) {
              case '0' -> Inode.FILE;
              case '2' -> Inode.SYMBOLIC_LINK;
              case '3' -> Inode.CHARACTER_DEVICE;
              case '4' -> Inode.BLOCK_DEVICE;
              case '5' -> Inode.DIRECTORY;
              case '6' -> Inode.FIFO;
              default -> throw new BadImageException(header.path(), "has an unknown type");
            });
    describe(inode, header);
    if (inode.is(Inode.FILE)) {
      inode.size = header.size();
      inode.content = store(header, content);
    } else if (inode.is(Inode.SYMBOLIC_LINK)) {
      if (header.link().isEmpty()) {
        throw new BadImageException(header.path(), "is a symbolic link without a target");
      }
      inode.mode |= 0777;
      inode.detail = line(header.link());
    } else if (inode.is(Inode.CHARACTER_DEVICE) || inode.is(Inode.BLOCK_DEVICE)) {
      inode.detail = header.major() + " " + header.minor();
    }
    return inode;
  }

  private void describe(Inode inode, Header header) throws IOException {
    if (Math.min(header.uid(), header.gid()) < 0 || Math.max(header.uid(), header.gid()) > ID_MAX) {
      throw new BadImageException(
          header.path(), "has an owner or a group that is not from 0 to " + ID_MAX);
    }
    inode.mode = (inode.mode & Inode.TYPE_MASK) | header.mode();
    inode.uid = header.uid();
    inode.gid = header.gid();
    inode.modified = Math.max(0, Math.min(Integer.MAX_VALUE, header.modified()));
    inode.attributes = header.attributes().isEmpty() ? Map.of() : new TreeMap<>();
    for (Map.Entry<String, String> attribute : header.attributes().entrySet()) {
      if (KEPT_ATTRIBUTES.matcher(attribute.getKey()).matches()) {
        count(attribute.getKey().length());
        reserve(attribute.getValue().length());
        inode.attributes.put(line(attribute.getKey()), ++files);
        Files.writeString(
            directory.resolve(Integer.toString(files)), attribute.getValue(), ISO_8859_1);
      }
    }
  }

  private void reserve(long more) throws BadImageException {
    if (more > maxBytes - bytes) {
      throw new BadImageException(
          "the layers unpack to more than the " + maxBytes + " bytes of MAX_ASSET_SIZE");
    }
    bytes += more;
  }

  private int store(Header header, InputStream content) throws IOException {
    reserve(header.size());
    long left = header.size();
    try (OutputStream out = Files.newOutputStream(directory.resolve(Integer.toString(++files)))) {
      while (left > 0) {
        int length = content.readNBytes(buffer, 0, buffer.length);
        if (length == 0) {
          throw new BadImageException(header.path(), "is cut off");
        }
        out.write(buffer, 0, length);
        left -= length;
      }
    }
    return files;
  }

  private Optional<Inode> find(List<String> names) {
    Optional<Inode> found = Optional.of(root);
    for (String name : names) {
      found = found.map(parent -> parent.children.get(name)).map(Entry::inode);
    }
    return found;
  }

  /** Follows symbolic links as the guest would. A loop is left as a link. */
  private List<String> resolved(List<String> names) {
    Deque<String> rest = new ArrayDeque<>(names);
    List<String> path = new ArrayList<>();
    for (int links = 0; !rest.isEmpty(); ) {
      String name = rest.removeFirst();
      if (name.equals("..") && !path.isEmpty()) {
        path.remove(path.size() - 1);
      } else if (!name.equals("..") && !name.equals(".")) {
        path.add(name);
        Optional<Inode> link = find(path).filter(found -> found.is(Inode.SYMBOLIC_LINK));
        if (link.isPresent() && links++ < LINKS_FOLLOWED_MAX) {
          path.subList(link.get().detail.startsWith("/") ? 0 : path.size() - 1, path.size())
              .clear();
          rest = new ArrayDeque<>(Stream.concat(split(link.get().detail), rest.stream()).toList());
        }
      }
    }
    return path;
  }

  /** Returns the program that the kernel or metald would start first. */
  public Optional<String> init() {
    return INITS.stream()
        .filter(
            path ->
                find(resolved(split(path).toList()))
                    .filter(found -> found.is(Inode.FILE) && (found.mode & 0111) != 0)
                    .isPresent())
        .findFirst();
  }
}
