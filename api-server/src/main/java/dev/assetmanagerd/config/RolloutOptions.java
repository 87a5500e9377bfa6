package dev.assetmanagerd.config;

import dev.assetmanagerd.prefetch.HostSelector;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** The options for rolling out images. */
final class RolloutOptions {
  static final Option<Map<String, String>> NODE_LABELS =
      Option.of(
          "NODE_LABELS",
          new OptionType<>(
              "labels", "a list of labels such as zone=a,rack=7", RolloutOptions::labels),
          null,
          "Labels of this host, such as `zone=a,rack=7`, by which a prefetch chooses hosts.");
  static final Option<Long> PREFETCH_RATE =
      Option.of(
          "PREFETCH_RATE",
          OptionTypes.size("bytes per second", 0, Long.MAX_VALUE),
          "268435456",
          "How fast this host prefetches while no call waits for the bytes. `0`: no limit.");
  static final Option<Double> PREFETCH_CACHE_SHARE =
      Option.of(
          "PREFETCH_CACHE_SHARE",
          OptionTypes.fraction(),
          "0.5",
          "The share of MAX_CACHE_SIZE that running and queued prefetches may fill. More are refused.");
  static final Option<Path> SIGNATURE_POLICY_FILE =
      Option.of(
          "SIGNATURE_POLICY_FILE",
          OptionTypes.PATH,
          null,
          "File that says which assets must be signed, and by whom. The node reads it again when it changes.");

  static final List<Option<?>> ALL =
      List.of(NODE_LABELS, PREFETCH_RATE, PREFETCH_CACHE_SHARE, SIGNATURE_POLICY_FILE);

  private RolloutOptions() {}

  private static Map<String, String> labels(String text) {
    HostSelector selector = HostSelector.parse(text);
    OptionTypes.require(selector.nodeIds().isEmpty());
    return selector.labels();
  }
}
