package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.log.v1.Arrival;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.ChannelRows;
import java.util.Optional;

/** What uploads and registrations share, because both can change what new VMs boot. */
public final class Arrivals {
  private Arrivals() {}

  /** Returns the facts for the command; empty while the cluster's format level predates them. */
  public static Optional<Arrival> of(
      RegistryAccess registry, Asset asset, ImageContent content, boolean mayRepeat) {
    Arrival arrival =
        Arrival.newBuilder()
            .setMayRepeat(mayRepeat)
            .setArch(
                asset.getType() == AssetType.ASSET_TYPE_KERNEL
                    ? Standings.archName(content.architecture())
                    : "")
            .build();
    return Optional.of(arrival)
        .filter(_ -> registry.readLocal(view -> view.has(FormatFeature.IMAGE_NAMES)));
  }

  /**
   * Warns the caller if it may expect metald to get an asset that it has just registered, but
   * metald will not. Blocks.
   *
   * @param wanted as the caller has described it
   */
  public static void warnIfUnused(
      RegistryAccess registry, CallScope scope, Asset wanted, Asset stored) {
    if (wanted.getType() == AssetType.ASSET_TYPE_KERNEL
        || wanted.containsLabels(Standings.IMAGE_LABEL)) {
      RegistryAccess.await(
              registry.readApplied(
                  scope.writeIndex().orElse(0), view -> whyUnused(view, wanted, stored)),
              registry.deadlineAfterTransfer())
          .ifPresent(why -> scope.warn("metald will not get this asset: " + why));
    }
  }

  private static Optional<String> whyUnused(RegistryView view, Asset wanted, Asset stored) {
    if (stored.containsLabels(AccessScope.MARK) && Standings.imageName(stored).isEmpty()) {
      return Optional.of("it belongs to a scope, and only queries with the scope's labels find it");
    }
    if (stored.getType() == AssetType.ASSET_TYPE_KERNEL) {
      return Standings.isKernelOfBuilderd(stored)
          ? Optional.empty()
          : whyAnotherKernel(view, stored);
    }
    if (stored.getType() != AssetType.ASSET_TYPE_ROOTFS) {
      return Optional.of("it looks for the label docker_image only on the type rootfs");
    }
    return Standings.imageName(stored).equals(Standings.imageName(wanted))
        ? Optional.empty()
        : Optional.of(
            "it exists already, and its label docker_image was changed; use \"asset label\"");
  }

  /** The channel that decides for an architecture, or could. */
  private static String channelFor(RegistryView view, AssetQuery query, String arch) {
    String own = ChannelRules.choosingFor(query, arch).getFirst();
    boolean usualFits =
        view.channels().find(ChannelRules.CHOSEN_KERNEL).isEmpty()
            || view.results().chosen(query, arch).isPresent();
    return usualFits && view.channels().find(own).isEmpty() ? ChannelRules.CHOSEN_KERNEL : own;
  }

  private static Optional<String> whyAnotherKernel(RegistryView view, Asset kernel) {
    AssetQuery query = AssetQuery.available(AssetType.ASSET_TYPE_KERNEL);
    String arch = Standings.arch(kernel, view.context().standings().of(kernel));
    boolean waits =
        Standings.isHeld(view.context().standings().of(kernel))
            || view.channels()
                .holders(kernel.getId())
                .contains(
                    new ChannelRows.Holder(ChannelRules.CHOSEN_KERNEL, ChannelRows.Role.NEXT));
    if (waits
        || view.results().page(query, arch).assets().stream()
            .allMatch(first -> first.getId().equals(kernel.getId()))) {
      return Optional.empty();
    }
    return Optional.of(
        (view.results().chosen(query, arch).isPresent()
                ? "a channel has chosen another kernel"
                : "another kernel is newer, and one that is uploaded again does not become the newest")
            + "; to use it, run \"assetmanagerd channel move "
            + channelFor(view, query, arch)
            + " "
            + kernel.getId()
            + '"');
  }
}
