package dev.assetmanagerd.storage.place;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/** Identifies the current boot of the host. Unflushed data can be trusted only within one boot. */
public final class BootId {
  /** Tests that simulate a reboot name another file with this system property. */
  public static final String FILE_PROPERTY = "assetmanagerd.bootid";

  private static final String CURRENT = read();

  private BootId() {}

  public static String current() {
    return CURRENT;
  }

  private static String read() {
    try {
      return Files.readString(
              Path.of(System.getProperty(FILE_PROPERTY, "/proc/sys/kernel/random/boot_id")))
          .strip();
    } catch (IOException e) {
      return UUID.randomUUID().toString(); // every restart then counts as a reboot
    }
  }
}
