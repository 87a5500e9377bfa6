package dev.assetmanagerd.model;

import dev.assetmanagerd.channel.v1.ChannelOrBuilder;
import java.util.Optional;

/** Reads the names and the states of channels. */
public final class ChannelRules {
  /** Queries for kernels return the target of this channel first. */
  public static final String CHOSEN_KERNEL = "metald/kernel";

  /** Queries for root file systems without an image's name return its target first. */
  public static final String CHOSEN_ROOTFS = "metald/rootfs";

  private ChannelRules() {}

  /** Returns the channel whose target comes first in the answer to a query, if it matches. */
  public static Optional<String> choosingFor(AssetQuery query) {
    return switch (query.type()) {
      case ASSET_TYPE_KERNEL -> Optional.of(CHOSEN_KERNEL);
      case ASSET_TYPE_ROOTFS ->
          query.labels().containsKey(Standings.IMAGE_LABEL)
              ? Optional.empty()
              : Optional.of(CHOSEN_ROOTFS);
      default -> Optional.empty();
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
