package dev.assetmanagerd.config;

import dev.assetmanagerd.settings.GarbageOptions;
import java.time.Duration;

/** The options for garbage collection. */
public final class GcOptions {
  public static final OptionGroup ALL = new OptionGroup("Garbage collection");

  public static final Option<Boolean> GC_ENABLED =
      ALL.add("GC_ENABLED", OptionTypes.BOOL, "true")
          .help("Whether the leader collects garbage and sweeps the store on a schedule.");

  public static final Option<Duration> GC_INTERVAL =
      ALL.add("GC_INTERVAL", OptionTypes.DURATION, "1h")
          .help("How often the leader collects garbage.");

  public static final Option<Duration> GC_MAX_AGE =
      ALL.add("GC_MAX_AGE", OptionTypes.AGE, "168h")
          .help(
              "An asset that nothing keeps becomes garbage when nobody has used it for this long, unless a retention rule sets another age. The directories of a silent host count for this long.");

  public static final Option<Integer> GC_RATE_LIMIT =
      ALL.add("GC_RATE_LIMIT", OptionTypes.integer(1, 1_000_000), "1000")
          .help(
              "Maximum number of assets marked as garbage per second, and of blobs deleted "
                  + "per second.");

  public static final Option<Duration> GC_SWEEP_INTERVAL =
      ALL.add("GC_SWEEP_INTERVAL", OptionTypes.DURATION, "24h")
          .help("How often the leader compares the store with the registry.");

  public static final Option<Duration> GC_ORPHAN_AGE =
      ALL.add("GC_ORPHAN_AGE", OptionTypes.AGE, "24h")
          .help("Age at which a blob without a record in the registry is deleted.");

  public static final Option<Duration> GC_UPLOAD_GRACE =
      ALL.add("GC_UPLOAD_GRACE", OptionTypes.DURATION, "10m")
          .help(
              "How long an upload may take to register a blob that it has stored. After that, the"
                  + " blob counts as an orphan, for example because the node has died.");

  public static final Option<Duration> UNDELETE_WINDOW =
      ALL.add("UNDELETE_WINDOW", OptionTypes.AGE_OR_ZERO, "24h")
          .help(
              "How long a deleted or collected asset can be undeleted. Its blob stays that long."
                  + " `0s`: blobs are deleted at once. Set the same on all nodes.");

  public static final Option<Duration> REPLACED_WINDOW =
      ALL.add("REPLACED_WINDOW", OptionTypes.DURATION_OR_ZERO)
          .help(
              "How long a save can be undeleted after a newer one has replaced it, at most "
                  + "UNDELETE_WINDOW. Not set: 15m, and all of UNDELETE_WINDOW for snapshots that 0.4.0 has published.");

  private GcOptions() {}

  public static GarbageOptions read(OptionValues values) {
    return new GarbageOptions(
        values.get(GC_ENABLED),
        values.get(GC_INTERVAL),
        values.get(GC_MAX_AGE),
        values.get(GC_RATE_LIMIT),
        values.get(GC_SWEEP_INTERVAL),
        values.get(GC_ORPHAN_AGE),
        values.get(GC_UPLOAD_GRACE),
        values.get(UNDELETE_WINDOW),
        values.find(REPLACED_WINDOW));
  }
}
