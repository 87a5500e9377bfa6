package dev.assetmanagerd.model;

import dev.assetmanagerd.channel.v1.ChannelOrBuilder;
import java.util.List;

/** Reads the names and the states of channels. */
public final class ChannelRules {
  /** Queries for kernels return the target of this channel first. */
  public static final String CHOSEN_KERNEL = "metald/kernel";

  /** Queries for root file systems without an image's name return its target first. */
  public static final String CHOSEN_ROOTFS = "metald/rootfs";

  private ChannelRules() {}

  /**
   * Returns the channels for a query. The first target that matches comes first in the answer.
   *
   * @param arch of the caller's host; may be empty
   */
  public static List<String> choosingFor(AssetQuery query, String arch) {
    return switch (query.type()) {
      case ASSET_TYPE_KERNEL ->
          arch.isEmpty()
              ? List.of(CHOSEN_KERNEL)
              : List.of(CHOSEN_KERNEL + "/" + arch, CHOSEN_KERNEL);
      case ASSET_TYPE_ROOTFS ->
          query.labels().containsKey(Standings.IMAGE_LABEL) ? List.of() : List.of(CHOSEN_ROOTFS);
      default -> List.of();
    };
  }

  /** Whether a text names a channel. No id has a slash. */
  public static boolean isName(String reference) {
    return reference.indexOf('/') >= 0;
  }

  public static boolean isWarming(ChannelOrBuilder channel) {
    return channel.hasWarming() && channel.getWarming().getError().isEmpty();
  }
}
