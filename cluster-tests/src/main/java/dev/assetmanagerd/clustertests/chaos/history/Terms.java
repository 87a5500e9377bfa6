package dev.assetmanagerd.clustertests.chaos.history;

/** The names in {@link Input#terms} and {@link Value#facts}. */
public final class Terms {
  /** The asset that a channel points to, or should. Empty if there is none. */
  public static final String TARGET = "target";

  /** The asset that a channel moves to when the hosts are warm. Empty if there is none. */
  public static final String WARMING = "warming";

  /**
   * The assets that a channel may point to, with commas between them. Only for channels whose
   * former targets are deleted; calls on those also belong to the histories of the assets.
   */
  public static final String CANDIDATES = "candidates";

  /** The revision of a channel, or of an asset's labels. */
  public static final String REVISION = "revision";

  /** The revision that a change expects. */
  public static final String EXPECTED = "expected";

  /** The label that moves between two assets. Its value is empty if an asset does not have it. */
  public static final String LIVE = "live";

  /** A label that is changed in place. */
  public static final String NOTE = "note";

  /** The SHA-256 of an asset. */
  public static final String CONTENT = "content";

  /** For how many milliseconds a deletion can be undone. */
  public static final String WINDOW = "window";

  /** How many assets a call has deleted or purged. */
  public static final String COUNT = "count";

  /** The short name of one signature, or those of all, sorted and with commas between them. */
  public static final String SIGNATURES = "signatures";

  private Terms() {}

  /** Returns the name of a term for one of the assets of a call. */
  public static String of(String asset, String term) {
    return asset + " " + term;
  }
}
