package dev.assetmanagerd.rootfs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.io.ByteStreams;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarUtils;
import org.jspecify.annotations.Nullable;

/**
 * Reads ustar, GNU and PAX archives. Texts have one character for each byte: commons-compress
 * decodes them, which damages file capabilities and names that are not UTF-8. For one thread.
 */
final class TarReader {
  private static final int BLOCK_BYTES = 512;
  private static final int EXTENSION_BYTES_MAX = 1 << 20;
  private static final String ATTRIBUTE = "SCHILY.xattr.";

  /**
   * @param type as in the archive: '0' for a file, '1' for a hard link, and so on
   */
  record Header(
      String path,
      char type,
      int mode,
      long uid,
      long gid,
      long modified,
      long size,
      String link,
      long major,
      long minor,
      Map<String, String> attributes) {}

  private final InputStream in;
  private InputStream content = InputStream.nullInputStream();
  private long padding;

  TarReader(InputStream in) {
    this.in = in;
  }

  /** The bytes of the last entry. They end early if the archive is cut off. */
  InputStream content() {
    return content;
  }

  /** Returns null at the end. */
  @Nullable Header next() throws IOException {
    Map<String, String> extended = new HashMap<>();
    try {
      for (int extensions = 0; extensions < 8; extensions++) {
        ByteStreams.exhaust(content);
        var unused = in.readNBytes((int) padding); // some programs end an archive without it
        byte[] block = in.readNBytes(BLOCK_BYTES);
        if (new String(block, ISO_8859_1).chars().allMatch(c -> c == 0)) {
          return null;
        }
        if (block.length < BLOCK_BYTES || !TarUtils.verifyCheckSum(block)) {
          throw new BadImageException("it is not a tar archive, or a header is damaged");
        }
        char type = block[156] == 0 || block[156] == '7' ? '0' : (char) block[156];
        if ("xgLK".indexOf(type) < 0) {
          return header(block, type, extended);
        }
        extend(type, number(block, 124, 12), extended);
      }
      throw new BadImageException("an entry has more than 8 headers");
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      throw new BadImageException("it is not a tar archive, or a header is damaged");
    }
  }

  private void begin(long size) {
    content = ByteStreams.limit(in, size);
    padding = Math.floorMod(-size, BLOCK_BYTES);
  }

  private void extend(char type, long size, Map<String, String> extended) throws IOException {
    if (size > EXTENSION_BYTES_MAX) {
      throw new BadImageException(
          "a header has " + size + " bytes; at most " + EXTENSION_BYTES_MAX + " are allowed");
    }
    begin(size);
    byte[] bytes = content.readAllBytes();
    if (type == 'L' || type == 'K') {
      extended.put(type == 'L' ? "path" : "linkpath", text(bytes, 0, bytes.length));
    }
    // Each record is "LENGTH KEY=VALUE\n".
    String records = type == 'x' ? new String(bytes, ISO_8859_1) : "";
    for (int at = 0; at < records.length(); ) {
      int space = records.indexOf(' ', at);
      int end = at + Integer.parseInt(records.substring(at, space));
      String pair = records.substring(space + 1, end - 1);
      extended.put(pair.substring(0, pair.indexOf('=')), pair.substring(pair.indexOf('=') + 1));
      at = end;
    }
  }

  private Header header(byte[] block, char type, Map<String, String> extended)
      throws BadImageException {
    String prefix = text(block, 257, 6).equals("ustar") ? text(block, 345, 155) : "";
    String path =
        extended.getOrDefault("path", (prefix.isEmpty() ? "" : prefix + "/") + text(block, 0, 100));
    if (type == 'S' || extended.keySet().stream().anyMatch(key -> key.startsWith("GNU.sparse."))) {
      throw new BadImageException(path, "is a sparse entry; make the archive without --sparse");
    }
    Map<String, String> attributes = new TreeMap<>();
    extended.forEach(
        (key, value) -> {
          if (key.startsWith(ATTRIBUTE)) {
            attributes.put(key.substring(ATTRIBUTE.length()), value);
          }
        });
    boolean device = type == '3' || type == '4';
    long size = type == '0' ? number(extended, "size", block, 124, 12) : 0;
    begin(size);
    return new Header(
        path,
        type == '0' && path.endsWith("/") ? '5' : type,
        (int) number(block, 100, 8) & 07777,
        number(extended, "uid", block, 108, 8),
        number(extended, "gid", block, 116, 8),
        number(extended, "mtime", block, 136, 12),
        size,
        extended.getOrDefault("linkpath", text(block, 157, 100)),
        device ? number(block, 329, 8) : 0,
        device ? number(block, 337, 8) : 0,
        attributes);
  }

  private static long number(
      Map<String, String> extended, String key, byte[] block, int offset, int length) {
    String text = extended.get(key);
    return text == null
        ? number(block, offset, length)
        : Long.parseLong(text.replaceFirst("\\..*", ""));
  }

  private static long number(byte[] block, int offset, int length) {
    return TarUtils.parseOctalOrBinary(block, offset, length);
  }

  private static String text(byte[] bytes, int offset, int length) {
    String all = new String(bytes, offset, length, ISO_8859_1);
    return all.indexOf(0) < 0 ? all : all.substring(0, all.indexOf(0));
  }
}
