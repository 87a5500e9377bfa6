package dev.assetmanagerd.storage.blob;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.storage.file.FileVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records on a stored file that it had a digest at a certain size and time of modification. The
 * extended attribute outlasts a restart, so that no VM waits for an unchanged file to be read
 * again. The inode's change time is left out, because each hard link changes it.
 */
public final class VerifiedAttribute {
  private static final Logger log = LoggerFactory.getLogger(VerifiedAttribute.class);
  private static final String NAME = "user:assetmanagerd.verified";

  private VerifiedAttribute() {}

  /**
   * Does nothing if the file is read-only, or cannot have extended attributes.
   *
   * @param modified the file's time before it was read
   */
  public static void put(Path file, Sha256 digest, long sizeBytes, Instant modified) {
    byte[] value = value(digest, sizeBytes, modified);
    try {
      if (!has(file, value)) {
        Files.setAttribute(file, NAME, value);
      }
    } catch (IOException | UnsupportedOperationException e) {
      log.debug("cannot record that {} was verified: {}", file, e.toString());
    }
  }

  /** Whether this version of a file is known to have the digest. */
  public static boolean isOn(Path file, Sha256 digest, FileVersion version) {
    return has(file, value(digest, version.size(), version.time().toInstant()));
  }

  private static boolean has(Path file, byte[] value) {
    try {
      return Arrays.equals(value, (byte[]) Files.getAttribute(file, NAME));
    } catch (IOException | UnsupportedOperationException | IllegalArgumentException e) {
      return false; // it has none
    }
  }

  private static byte[] value(Sha256 digest, long sizeBytes, Instant modified) {
    return (digest.hex() + " " + sizeBytes + " " + modified).getBytes(UTF_8);
  }
}
