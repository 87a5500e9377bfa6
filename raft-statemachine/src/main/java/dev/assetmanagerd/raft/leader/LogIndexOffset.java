package dev.assetmanagerd.raft.leader;

import java.security.SecureRandom;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Supplier;

/**
 * The number that a restored cluster adds to the log indexes that it gives to clients.
 *
 * <p>The log continues at the end of the backup, so it repeats indexes that clients got from the
 * lost cluster. With a random offset, those are far from all new ones, even if one backup is
 * restored twice. The first leader stores the offset with the initial member records of {@link
 * MemberActivityRecorder}. So a cluster that an older program restored has none, and its clients'
 * positions stay valid. Thread-safe.
 */
public final class LogIndexOffset {
  /** The smallest non-zero offset. It is higher than any real log index. */
  public static final long MIN = 1_000_000_000_000L;

  /** Keeps indexes within the range of integers that JavaScript represents exactly. */
  private static final long MAX = 9_000 * MIN;

  /** Offsets are multiples of this, so the real log index stays readable in the last digits. */
  private static final long STEP = 1_000_000_000L;

  private final String lineage;
  private final Supplier<List<String>> recordedMembers;
  private volatile OptionalLong known;

  /**
   * @param recordedMembers reads the member records of this node's registry
   */
  public LogIndexOffset(String lineage, Supplier<List<String>> recordedMembers) {
    this.lineage = lineage;
    this.recordedMembers = recordedMembers;
    this.known = isRestored(lineage) ? OptionalLong.empty() : OptionalLong.of(0);
  }

  static boolean isRestored(String lineage) {
    return lineage.startsWith("restored-");
  }

  /** Picks a random offset, and encodes it for storage among the member records. */
  static String newMarker(String lineage) {
    return lineage + "+" + STEP * new SecureRandom().nextLong(MIN / STEP, MAX / STEP);
  }

  /** Returns the member records of one lineage, including the one that holds the offset. */
  static List<String> markers(List<String> records, String lineage) {
    return records.stream().filter(note -> note.startsWith(lineage)).toList();
  }

  /**
   * Returns the offset. After a restore, it is empty until the initial member records are applied.
   */
  public OptionalLong get() {
    if (known.isEmpty()) {
      List<String> all = markers(recordedMembers.get(), lineage);
      String prefix = lineage + "+";
      if (!all.isEmpty()) {
        known =
            OptionalLong.of(
                all.stream()
                    .filter(note -> note.startsWith(prefix))
                    .mapToLong(note -> Long.parseLong(note.substring(prefix.length())))
                    .min()
                    .orElse(0));
      }
    }
    return known;
  }
}
