package dev.assetmanagerd.raft.data;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;

/**
 * The random id of an empty data directory, kept in {@code founding.json} until {@code node.json}
 * is written. It survives restarts; an emptied directory gets a new one. Not thread-safe; the
 * caller makes sure that no other process uses the directory.
 */
public final class DataDirectoryId {
  private static final String FILE = "founding.json";
  private static final String FIELD = "incarnation";
  private static final int BYTES = 16;

  private DataDirectoryId() {}

  /**
   * Returns the directory's id, first creating and syncing one if necessary.
   *
   * @throws IOException if it cannot be read or written
   */
  public static String of(Path dataDirectory) throws IOException {
    Path file = dataDirectory.resolve(FILE);
    if (!Files.notExists(file)) {
      return read(file);
    }
    byte[] random = new byte[BYTES];
    new SecureRandom().nextBytes(random);
    String name = HexFormat.of().formatHex(random);
    JsonObject json = new JsonObject();
    json.addProperty(FIELD, name);
    DurableFiles.write(file, json + "\n");
    return name;
  }

  private static String read(Path file) throws IOException {
    try {
      return JsonParser.parseString(Files.readString(file))
          .getAsJsonObject()
          .get(FIELD)
          .getAsString();
    } catch (JsonParseException | IllegalStateException | NullPointerException e) {
      throw new IOException(
          file + " is damaged; if it is the only file in the directory, delete it", e);
    }
  }

  /** Whether a file is {@code founding.json}, which does not count as data. */
  static boolean isFile(Path file) {
    return file.endsWith(FILE);
  }

  /** Deletes {@code founding.json} once {@code node.json} has replaced it. */
  static void forget(Path dataDirectory) throws IOException {
    Files.deleteIfExists(dataDirectory.resolve(FILE));
  }
}
