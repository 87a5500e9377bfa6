package dev.assetmanagerd.config;

import dev.assetmanagerd.settings.BuildSettings;
import java.net.URI;
import java.time.Duration;
import java.util.List;

/** The options for automatic builds. */
public final class BuilderdOptions {
  public static final OptionGroup ALL = new OptionGroup("builderd");

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);

  /** An upload by builderd may take this many times as long as its answer. */
  private static final int UPLOAD_GRACES = 5;

  public static final Option<Boolean> BUILDERD_ENABLED =
      ALL.add("BUILDERD_ENABLED", OptionTypes.BOOL, "true")
          .help("Whether queries may trigger builds of missing images.");

  public static final Option<URI> BUILDERD_ENDPOINT =
      ALL.add("BUILDERD_ENDPOINT", OptionTypes.URL, "https://localhost:8082")
          .help(
              "URL of builderd. Every node must be able to reach it, because every node can become"
                  + " the leader, or need the metadata of an upload.");

  public static final Option<List<String>> BUILDERD_SPIFFE_IDS =
      ALL.add("BUILDERD_SPIFFE_IDS", OptionTypes.SPIFFE_IDS, "/service/builderd")
          .help(
              "With SPIFFE, the IDs that builderd may have. A path is enough in this node's own"
                  + " trust domain.");

  public static final Option<Duration> BUILDERD_TIMEOUT =
      ALL.add("BUILDERD_TIMEOUT", OptionTypes.DURATION, "30m")
          .help("How long a build or a pull may take, counted from the first request for it.");

  public static final Option<Boolean> BUILDERD_AUTO_REGISTER =
      ALL.add("BUILDERD_AUTO_REGISTER", OptionTypes.BOOL, "true")
          .help(
              "Whether builderd uploads the images that it builds. `false`: builderd leaves them"
                  + " in the blob store, and the leader registers them.");

  public static final Option<Integer> BUILDERD_MAX_RETRIES =
      ALL.add("BUILDERD_MAX_RETRIES", OptionTypes.integer(0, 100), "3")
          .help(
              "How many times the leader retries a build if builderd did not accept it or lost it,"
                  + " or if its upload broke off.");

  public static final Option<Duration> BUILDERD_RETRY_DELAY =
      ALL.add("BUILDERD_RETRY_DELAY", OptionTypes.DURATION_OR_ZERO, "5s")
          .help("Pause before the first retry. It doubles with each further one.");

  public static final Option<Duration> BUILDERD_POLL_INTERVAL =
      ALL.add("BUILDERD_POLL_INTERVAL", OptionTypes.DURATION, "2s")
          .help("How often the leader asks builderd for the state of a build.");

  public static final Option<Duration> BUILDERD_START_GRACE =
      ALL.add("BUILDERD_START_GRACE", OptionTypes.DURATION, "60s")
          .help(
              "How long the leader waits for the result of a build if it does not know whether"
                  + " builderd accepted it. Then it starts the build again.");

  public static final Option<Duration> BUILDERD_FAILURE_TTL =
      ALL.add("BUILDERD_FAILURE_TTL", OptionTypes.DURATION, "30s")
          .help(
              "How long queries get the error of a failed build before the image is built again."
                  + " It doubles with each failure in a row, up to 1h.");

  private BuilderdOptions() {}

  public static BuildSettings read(OptionValues values) {
    return new BuildSettings(
        values.get(BUILDERD_ENABLED),
        values.get(PullOptions.BUILDER) == PullOptions.Builder.BUILTIN,
        values.get(BUILDERD_ENDPOINT),
        CALL_TIMEOUT,
        values.get(BUILDERD_TIMEOUT),
        values.get(BUILDERD_AUTO_REGISTER),
        values.get(BUILDERD_MAX_RETRIES),
        values.get(BUILDERD_RETRY_DELAY),
        values.get(BUILDERD_POLL_INTERVAL),
        values.get(BUILDERD_START_GRACE),
        values.get(BUILDERD_START_GRACE).multipliedBy(UPLOAD_GRACES),
        values.get(BUILDERD_FAILURE_TTL));
  }
}
