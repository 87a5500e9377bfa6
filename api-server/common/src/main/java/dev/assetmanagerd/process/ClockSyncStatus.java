package dev.assetmanagerd.process;

import com.sun.jna.Library;
import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.Platform;
import com.sun.jna.Pointer;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * The kernel's view of this host's clock.
 *
 * @param synchronised whether the clock is synchronised, for example by NTP
 * @param error estimated maximum error
 */
public record ClockSyncStatus(boolean synchronised, Duration error) {
  /** Enough for struct timex on every 64-bit Linux. */
  private static final int TIMEX_BYTES = 512;

  private static final int MAX_ERROR_OFFSET = 24;
  private static final int TIME_ERROR = 5;

  /** The function that we need of the C library. */
  interface LibC extends Library {
    int adjtimex(Pointer timex);
  }

  /**
   * Asks the kernel; empty on systems without this call. Changes nothing and needs no privileges.
   */
  public static Optional<ClockSyncStatus> ask() {
    if (!Platform.isLinux() || !Platform.is64Bit()) {
      return Optional.empty();
    }
    try (Memory timex = new Memory(TIMEX_BYTES)) {
      timex.clear(); // without modes, the call changes nothing
      int state = Native.load("c", LibC.class).adjtimex(timex);
      return state < 0
          ? Optional.empty()
          : Optional.of(
              new ClockSyncStatus(
                  state != TIME_ERROR,
                  Duration.of(timex.getLong(MAX_ERROR_OFFSET), ChronoUnit.MICROS)));
    } catch (UnsatisfiedLinkError e) {
      return Optional.empty();
    }
  }
}
