package dev.assetmanagerd.rootfs;

import com.google.common.io.ByteStreams;
import com.google.common.io.CountingInputStream;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Where the files of a tar archive are. */
public final class TarIndex {
  private static final int MAX_ENTRIES = 10_000;
  private static final int MAX_PATH_CHARS = 1000;

  public record Place(long offset, long sizeBytes) {}

  private final Map<String, Place> files = new HashMap<>();
  private final Map<String, String> links = new HashMap<>();

  /** Reads the whole archive. */
  public TarIndex(InputStream archive) throws IOException {
    CountingInputStream in = new CountingInputStream(new BufferedInputStream(archive, 64 << 10));
    TarReader reader = new TarReader(in);
    int entries = 0;
    for (TarReader.Header entry = reader.next(); entry != null; entry = reader.next()) {
      if (++entries > MAX_ENTRIES
          || entry.path().length() + entry.link().length() > MAX_PATH_CHARS) {
        throw new BadImageException(
            "it has over "
                + MAX_ENTRIES
                + " entries, or a path of over "
                + MAX_PATH_CHARS
                + " bytes");
      }
      String path = simplified(entry.path());
      long offset = in.getCount();
      if (entry.type() == '1' || entry.type() == '2') {
        links.put(
            path, simplified(entry.type() == '1' ? entry.link() : path + "/../" + entry.link()));
      } else if (entry.type() == '0') {
        if (ByteStreams.exhaust(reader.content()) < entry.size()) {
          throw new BadImageException(entry.path(), "is cut off");
        }
        files.put(path, new Place(offset, entry.size()));
      }
    }
  }

  private static String simplified(String path) {
    return com.google.common.io.Files.simplifyPath("/" + path);
  }

  /** Follows a link, because Docker stores equal layers once. */
  public Optional<Place> find(String path) {
    return Optional.ofNullable(files.get(links.getOrDefault(simplified(path), simplified(path))));
  }
}
