package dev.assetmanagerd.clustertests.chaos.history;

/**
 * An asset as an answer shows it.
 *
 * @param asset id of the asset
 * @param status status as the API spells it, without the prefix: {@code AVAILABLE}, {@code
 *     DELETING}...
 * @param references number of leases; {@link #NOT_SAID} if the answer does not contain it
 * @param content distinguishes the asset from others with the same id, for example by checksum; may
 *     be empty
 */
public record ObservedAsset(String asset, String status, int references, String content) {
  /** The references of an answer that does not contain them. */
  public static final int NOT_SAID = -1;

  /** The status of a usable asset. */
  public static final String AVAILABLE = "AVAILABLE";

  /** Creates a usable asset. */
  public static ObservedAsset available(String asset, int references, String content) {
    return new ObservedAsset(asset, AVAILABLE, references, content);
  }
}
