package dev.assetmanagerd.cli.asset;

import com.google.common.base.Strings;
import com.google.common.collect.ImmutableListMultimap;
import com.google.common.collect.ListMultimap;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.ShortIds;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset list}. */
@Command(name = "list", description = "Lists and searches assets, the newest first.")
public final class ListCommand extends PagedCommand {
  @Parameters(
      paramLabel = "WORD",
      description =
          "Only assets that have each word in their name, labels, source image, "
              + "channels or user-assigned id. A word of six or more characters also matches "
              + "a prefix of the checksum or a generated id.")
  private List<String> words = new ArrayList<>();

  @Option(names = "--name", paramLabel = "ASSET-NAME", description = "Only assets with this name.")
  private @Nullable String name;

  @Option(
      names = "--type",
      paramLabel = "TYPE",
      converter = OptionConverters.Types.class,
      completionCandidates = OptionConverters.Types.class,
      description =
          "Only this type: kernel, rootfs, initrd, disk-image, set, set-file or "
              + "snapshot-file. The last two are hidden unless you select them.")
  private AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

  @Option(
      names = "--status",
      paramLabel = "STATUS",
      converter = OptionConverters.Statuses.class,
      completionCandidates = OptionConverters.Statuses.class,
      description =
          "Only this status: uploading, available, error, or deleting. The status "
              + "deleting cannot be combined with search words, --name or sorting.")
  private AssetStatus status = AssetStatus.ASSET_STATUS_UNSPECIFIED;

  @Option(
      names = "--label",
      paramLabel = "KEY=VALUE",
      description = "Only assets with this label. May be given several times; all must match.")
  private List<OptionConverters.Label> labels = new ArrayList<>();

  @Option(
      names = "--sort",
      paramLabel = "ORDER",
      converter = OptionConverters.Sorts.class,
      completionCandidates = OptionConverters.Sorts.class,
      description =
          "The sort order: age (newest first), size (largest first), name, or last-use (most recent first).")
  private FindAssetsRequest.Sort sort = FindAssetsRequest.Sort.SORT_UNSPECIFIED;

  @Option(names = "--reverse", description = "Reverses the order.")
  private boolean reverse;

  @Option(
      names = "--saves",
      description =
          "Also shows the saves of VMs in tables. Other formats, and --status error, always have them.")
  private boolean saves;

  private @Nullable ListMultimap<String, String> channels;

  private AssetFilter filter() {
    return AssetFilter.newBuilder()
        .setType(type)
        .setStatus(status)
        .putAllLabelSelector(OptionConverters.Label.map(labels))
        .setWithoutSaves(!saves && forPeople() && status != AssetStatus.ASSET_STATUS_ERROR)
        .build();
  }

  @Override
  protected Page page(NodeClient client, int size, String token) {
    if (words.isEmpty() && name == null && sort.getNumber() == 0 && !reverse) {
      var request = FilteredRequests.list(filter()).setPageSize(size).setPageToken(token).build();
      var page = client.read(AssetManagerServiceGrpc.getListAssetsMethod(), request);
      return page(client, page.getAssetsList(), page.getNextPageToken());
    }
    // An empty variable in a script must not choose all assets.
    require(!"".equals(name), "--name: must not be empty");
    require(words.stream().noneMatch(String::isBlank), "WORD: must not be empty");
    require(
        status != AssetStatus.ASSET_STATUS_DELETING,
        "--status deleting cannot be searched or sorted, because those assets are deleted");
    var page =
        AssetNameResolver.find(
            client,
            FilteredRequests.find(filter())
                .setText(
                    words.stream()
                        .map(word -> ShortIds.inSearch(word, client))
                        .collect(Collectors.joining(" ")))
                .setName(Strings.nullToEmpty(name))
                .setSort(sort)
                .setReverse(reverse)
                .setPageSize(size)
                .setPageToken(token));
    return page(client, page.getAssetsList(), page.getNextPageToken());
  }

  private Page page(NodeClient client, List<Asset> assets, String next) {
    if (channels == null) {
      channels = forPeople() ? AssetCommands.channelsIfKnown(client) : ImmutableListMultimap.of();
    }
    boolean byUse = sort == FindAssetsRequest.Sort.SORT_LAST_USE;
    return new Page(
        "assets",
        assets,
        AssetTable.of(
            assets,
            forPeople() ? AssetCommands.withImageNames(channels, assets, client) : channels,
            byUse),
        next);
  }
}
