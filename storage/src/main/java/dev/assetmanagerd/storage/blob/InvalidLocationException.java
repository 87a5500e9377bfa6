package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/**
 * A location is malformed, or leads out of the store. The message names the rule that it breaks. It
 * is always safe to log, because the location in it is escaped and shortened.
 */
public class InvalidLocationException extends IOException {
  private static final long serialVersionUID = 1L;
  private static final int MAX_SHOWN = 128;

  /**
   * @param location as the caller wrote it
   * @param rule completes a sentence that begins with the location
   */
  public InvalidLocationException(String location, String rule) {
    super("location \"" + printable(location) + "\" " + rule);
  }

  private static String printable(String location) {
    StringBuilder shown = new StringBuilder();
    for (int i = 0; i < Math.min(location.length(), MAX_SHOWN); i++) {
      char c = location.charAt(i);
      if (BlobLocationSyntax.isUnprintable(c)) {
        shown.append(String.format("\\u%04x", (int) c));
      } else {
        shown.append(c);
      }
    }
    return location.length() > MAX_SHOWN ? shown.append('…').toString() : shown.toString();
  }
}
