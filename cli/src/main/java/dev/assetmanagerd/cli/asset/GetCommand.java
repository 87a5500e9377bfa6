package dev.assetmanagerd.cli.asset;

import com.google.common.base.Strings;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.Output;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset get}. */
@Command(name = "get", description = "Shows an asset with its labels, channels, leases and hosts.")
final class GetCommand extends RemoteCommand {
  private static final Duration EXTRA_TIMEOUT = Duration.ofSeconds(3);
  private static final int LISTED_MAX = 10;

  @Parameters(paramLabel = "ID|CHANNEL", description = "The asset.")
  private String id = "";

  @Option(
      names = "--ensure-local",
      description =
          "Fetches the asset to the answering host if necessary, and prints its path " + "there.")
  private boolean ensureLocal;

  @Override
  protected int run(NodeClient client) {
    var request = GetAssetRequest.newBuilder().setId(id).setEnsureLocal(ensureLocal).build();
    var response = client.read(AssetNameResolver.lookAt(request));
    Asset asset = response.getAsset();
    if (output() == Output.table && !ensureLocal) {
      describe(asset);
      describeUse(client, asset);
      return ExitCodes.OK;
    }
    print(response, AssetTable.of(List.of(asset)));
    if (ensureLocal && forPeople()) {
      out().println(response.getLocalPath());
    }
    return ExitCodes.OK;
  }

  private void describe(Asset asset) {
    show("Id", asset.getId());
    show("Name", asset.getName());
    show("Type", OptionConverters.nameOf(asset.getType(), "ASSET_TYPE_"));
    show("Status", OptionConverters.statusOf(asset));
    show("Size", TextTable.size(asset.getSizeBytes()) + " (" + asset.getSizeBytes() + " bytes)");
    show("SHA-256", asset.getChecksum());
    show("Location", asset.getLocation());
    show(
        "Created",
        when(asset.getCreatedAt())
            + (asset.getCreatedBy().isEmpty() ? "" : ", by " + asset.getCreatedBy()));
    show("Last use", when(asset.getLastAccessedAt()));
    show("Image", asset.getSourceImage());
    show("Build", asset.getBuildId());
    show(
        "Labels",
        new TreeMap<>(asset.getLabelsMap())
            .entrySet().stream().map(label -> label.getKey() + "=" + label.getValue()).toList());
  }

  /** An agent without its cluster answers only some of these calls. */
  private void describeUse(NodeClient client, Asset asset) {
    Map<String, Supplier<List<String>>> parts = new LinkedHashMap<>();
    if (SetWithManifest.isSet(asset)) {
      parts.put("Files", () -> files(client, asset));
    }
    parts.put(
        "Channels",
        () ->
            AssetCommands.withImageNames(AssetCommands.channels(client), List.of(asset), client)
                .get(asset.getId()));
    parts.put("Leases", () -> holders(client, asset));
    parts.put("Hosts", () -> hosts(client, asset));
    for (var part : parts.entrySet()) {
      out().flush();
      try {
        show(part.getKey(), part.getValue().get());
      } catch (CallFailedException e) {
        show(part.getKey(), "unknown: " + e.getMessage());
        if (ExitCodes.of(e) == ExitCodes.UNAVAILABLE) {
          return;
        }
      }
    }
    out().flush();
    if (!SetWithManifest.isSet(asset)) {
      AssetCommands.content(client, asset.getId(), err())
          .ifPresent(words -> show("Content", words));
    }
  }

  /** A line for each variant. */
  private static List<String> files(NodeClient client, Asset set) {
    return Lists.transform(
        client
            .read(
                SetServiceGrpc.getGetSetMethod(),
                GetSetRequest.newBuilder().setId(set.getId()).build())
            .getManifest()
            .getVariantsList(),
        variant -> String.join(", ", Lists.transform(variant.getFilesList(), SetFile::getName)));
  }

  private static List<String> holders(NodeClient client, Asset asset) {
    var request =
        ListLeasesRequest.newBuilder().setAssetId(asset.getId()).setPageSize(LISTED_MAX).build();
    var page = client.read(LeaseServiceGrpc.getListLeasesMethod(), request, EXTRA_TIMEOUT);
    List<String> lines = new ArrayList<>();
    for (Lease lease : page.getLeasesList()) {
      long left = lease.getExpiresInMillis();
      lines.add(
          lease.getAcquiredBy()
              + (left == 0
                  ? ", no expiry"
                  : ", ends in " + TextTable.span(Duration.ofMillis(left))));
    }
    if (!page.getNextPageToken().isEmpty()) {
      lines.add(asset.getReferenceCount() + " in all: lease list --asset " + asset.getId());
    }
    return lines;
  }

  private static List<String> hosts(NodeClient client, Asset asset) {
    var request = LocateAssetRequest.newBuilder().setAssetId(asset.getId()).build();
    var located = client.read(PrefetchServiceGrpc.getLocateAssetMethod(), request, EXTRA_TIMEOUT);
    return located.getHostsCount() > LISTED_MAX
        ? List.of(PrefetchProgress.sums(located))
        : Lists.transform(
            located.getHostsList(), host -> host.getNodeId() + ": " + PrefetchProgress.state(host));
  }

  private static String when(long unixSeconds) {
    return TextTable.time(unixSeconds) + " (" + TextTable.age(unixSeconds) + " ago)";
  }

  private void show(String title, String value) {
    if (!value.isEmpty()) {
      show(title, List.of(value));
    }
  }

  private void show(String title, List<String> lines) {
    String left = title + ":";
    for (String line : lines.isEmpty() ? List.of("none") : lines) {
      out().println(Strings.padEnd(left, 11, ' ') + TextTable.shown(line));
      left = "";
    }
  }
}
