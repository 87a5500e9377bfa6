package dev.assetmanagerd.clustertests.client;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Digests of files, to compare their contents. */
public final class Sha256Sum {
  /** The result for a file that does not exist. */
  public static final String MISSING = "missing";

  private Sha256Sum() {}

  /** Returns the SHA-256 of a file in lower-case hexadecimal, or {@link #MISSING}. */
  public static String of(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return of(in);
    } catch (NoSuchFileException e) {
      return MISSING;
    }
  }

  /** Returns the SHA-256 of the rest of a stream. */
  public static String of(InputStream bytes) throws IOException {
    MessageDigest digest = newDigest();
    try (InputStream in = new DigestInputStream(bytes, digest)) {
      in.transferTo(OutputStream.nullOutputStream());
      return HexFormat.of().formatHex(digest.digest());
    }
  }

  private static MessageDigest newDigest() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java has SHA-256", e);
    }
  }
}
