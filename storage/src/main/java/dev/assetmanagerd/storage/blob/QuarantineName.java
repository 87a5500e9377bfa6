package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Names for quarantined blobs. A name starts with the time, so that the oldest sort first. It ends
 * with the original name if the blob was content-addressed. Other names could be too long, and are
 * only logged.
 */
public final class QuarantineName {
  public static final String DIRECTORY = ".quarantine";

  private static final Pattern OF_OURS = Pattern.compile("[0-9]{13}-[0-9a-f-]{36}-(.+)");
  private static final int SHARD_CHARS = 2;

  @FunctionalInterface
  public interface IsThere {
    /** Whether there is anything at a location. */
    boolean test(String location) throws IOException;
  }

  private QuarantineName() {}

  /**
   * A new name, of at most 128 characters.
   *
   * @param now by the clock of the store
   */
  public static String of(String location, Instant now) {
    String name = "%013d-%s".formatted(now.toEpochMilli(), UUID.randomUUID());
    return Sha256.isLocationOfAny(location)
        ? name + "-" + location.substring(location.indexOf('/') + 1)
        : name;
  }

  /** Returns the blob's former location; empty if the name does not have it. */
  public static Optional<String> locationOf(String name) {
    Matcher matcher = OF_OURS.matcher(name);
    if (!matcher.matches() || matcher.group(1).length() <= SHARD_CHARS) {
      return Optional.empty();
    }
    String location = matcher.group(1).substring(0, SHARD_CHARS) + "/" + matcher.group(1);
    return Optional.of(location).filter(Sha256::isLocationOfAny);
  }

  /**
   * Returns the names that may be deleted: those whose blob has been restored, except the newest
   * {@link BlobStore#MAX_QUARANTINED}. All others may be the only copy of their bytes, damaged or
   * not.
   *
   * @param names of everything that was quarantined
   */
  public static List<String> surplus(Collection<String> names, IsThere isThere) throws IOException {
    if (names.size() <= BlobStore.MAX_QUARANTINED) {
      return List.of();
    }
    List<String> restored = new ArrayList<>();
    for (String name : names.stream().sorted().toList()) {
      Optional<String> location = locationOf(name);
      if (location.isPresent() && isThere.test(location.get())) {
        restored.add(name);
      }
    }
    return List.copyOf(
        restored.subList(0, Math.max(0, restored.size() - BlobStore.MAX_QUARANTINED)));
  }
}
