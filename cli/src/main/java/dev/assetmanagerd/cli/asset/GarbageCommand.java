package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.FreedText;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.garbage.v1.ExplainAssetRequest;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.garbage.v1.SweepOrphansResponse;
import io.grpc.Channel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code gc}: collects garbage, explains what is garbage, and compares store and registry. */
@Command(
    name = "gc",
    description = "Ends expired leases. With --delete-unreferenced, also deletes unused assets.",
    subcommands = {GarbageCommand.ExplainCommand.class, GarbageCommand.SweepCommand.class})
public final class GarbageCommand extends MutatingCommand {
  @Option(
      names = "--delete-unreferenced",
      description =
          "Deletes the unused assets that nothing keeps, as the scheduled collection does.")
  private boolean deleteUnreferenced;

  @Mixin private MaxAge maxAge = new MaxAge();

  @Option(
      names = "--dry-run",
      description = "Changes nothing, and only prints what would be deleted.")
  private boolean dryRun;

  @Option(
      names = "--now",
      description = "Deletes the assets permanently, so that they cannot be undeleted.")
  private boolean now;

  @Override
  protected int run(NodeClient client) {
    var request =
        GarbageCollectRequest.newBuilder()
            .setDeleteUnreferenced(deleteUnreferenced)
            .setMaxAgeSeconds(seconds("--max-age", maxAge.value))
            .setDryRun(dryRun)
            .setNow(now)
            .build();
    Function<Channel, GarbageCollectResponse> call =
        channel ->
            AssetManagerServiceGrpc.newBlockingStub(maxAge.in(channel)).garbageCollect(request);
    GarbageCollectResponse response = dryRun ? client.read(call) : change(client, call);
    TextTable deleted = AssetTable.of(response.getDeletedAssetsList());
    if (!forPeople()) {
      return print(response, deleted);
    }
    if (response.getDeletedAssetsCount() > 0) {
      print(deleted, true);
    }
    print(
        response,
        "%s %d assets"
            .formatted(dryRun ? "would delete" : "deleted", response.getDeletedAssetsCount()));
    if (response.getFreedCount() > 0) {
      FreedText.lines(response.getFreedList(), !dryRun).forEach(out()::println);
    }
    if (!dryRun && !now && response.getDeletedAssetsCount() > 0) {
      tellHowToUndo(client, response);
    }
    return ExitCodes.OK;
  }

  private void tellHowToUndo(NodeClient client, GarbageCollectResponse done) {
    var request = ListDeletedAssetsRequest.newBuilder().setPageSize(1).build();
    try {
      for (var latest :
          client.read(GarbageServiceGrpc.getListDeletedAssetsMethod(), request).getAssetsList()) {
        String id = latest.getAsset().getId();
        if (latest.getCollection() != 0
            && done.getDeletedAssetsList().stream().anyMatch(asset -> asset.getId().equals(id))) {
          out().flush();
          err()
              .println(
                  "to undo this: assetmanagerd asset undelete --collection "
                      + latest.getCollection());
        }
      }
    } catch (CallFailedException e) { // the collection is done, and this is only advice
    }
  }

  /** The age at which an unused asset is garbage. */
  static final class MaxAge {
    @Option(
        names = "--max-age",
        converter = OptionConverters.Ages.class,
        paramLabel = "DURATION",
        description =
            "How long an asset must have been unused, such as 24h. A retention rule can ask for longer. Default: the rule's age, or the node's GC_MAX_AGE.")
    private @Nullable Duration value;

    /** In a request, 0 stands for the configured age, so a header says that zero is meant. */
    Channel in(Channel channel) {
      return Duration.ZERO.equals(value)
          ? NodeClient.withHeader(channel, "assetmanager-any-age", "true")
          : channel;
    }
  }

  @Command(
      name = "explain",
      description = "Tells whether a garbage collection would delete an asset now, and why.")
  static final class ExplainCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID|CHANNEL", description = "The asset.")
    private String id = "";

    @Mixin private MaxAge maxAge = new MaxAge();

    @Override
    protected int run(NodeClient client) {
      var request =
          ExplainAssetRequest.newBuilder()
              .setAssetId(id)
              .setMaxAgeSeconds(seconds("--max-age", maxAge.value))
              .build();
      ExplainAssetResponse response =
          client.read(channel ->
              GarbageServiceGrpc.newBlockingStub(maxAge.in(channel)).explainAsset(request));
      StringBuilder text = new StringBuilder(response.getAsset().getId() + verdict(response));
      response.getReasonsList().forEach(reason -> text.append("\n- ").append(reason.getMessage()));
      return print(response, text.toString());
    }

    private static String verdict(ExplainAssetResponse response) {
      var kinds =
          response.getReasonsList().stream().map(ExplainAssetResponse.Reason::getKind).toList();
      if (kinds.contains(ExplainAssetResponse.Kind.KIND_GONE)) {
        return " is gone";
      }
      if (kinds.contains(ExplainAssetResponse.Kind.KIND_DELETED)) {
        return " is deleted";
      }
      return response.getCollectable() ? " is garbage" : " is not garbage";
    }
  }

  @Command(
      name = "sweep",
      description =
          "Compares the store with the registry. Deletes blobs that no asset refers to, and marks assets"
              + " whose blob is missing.")
  static final class SweepCommand extends RemoteCommand {
    @Option(
        names = "--min-age",
        converter = OptionConverters.Ages.class,
        paramLabel = "DURATION",
        description =
            "Keeps blobs younger than this, and all blobs for this long after a recovery. At least 1s. Default: the node's GC_ORPHAN_AGE.")
    private @Nullable Duration minAge;

    @Option(
        names = "--dry-run",
        description = "Changes nothing, and only prints what would be done.")
    private boolean dryRun;

    @Option(
        names = "--allow-empty-registry",
        description =
            "Deletes blobs even if no asset is registered at all. Use it only if the store belongs to"
                + " this cluster: the blobs of a lost cluster are needed to restore it.")
    private boolean allowEmptyRegistry;

    @Override
    public Duration defaultTimeout() {
      return Duration.ofMinutes(30);
    }

    @Override
    protected int run(NodeClient client) {
      var request =
          SweepOrphansRequest.newBuilder()
              .setMinAgeSeconds(positiveSeconds("--min-age", minAge))
              .setDryRun(dryRun)
              .setAllowEmptyRegistry(allowEmptyRegistry)
              .build();
      var call = NodeClient.unary(GarbageServiceGrpc.getSweepOrphansMethod(), request);
      SweepOrphansResponse response = dryRun ? client.read(call) : client.change(call);
      warn(response.getWarningsList());
      long unlisted = response.getOrphanBlobCount() - response.getOrphanBlobsCount();
      if (unlisted > 0) {
        warn(List.of("the list is incomplete: a sweep also deletes " + unlisted + " other blobs"));
      }
      List<String> lines = new ArrayList<>();
      response
          .getOrphanBlobsList()
          .forEach(blob ->
              lines.add(
                  "blob without an asset: %s (%s)"
                      .formatted(blob.getLocation(), TextTable.size(blob.getSizeBytes()))));
      response.getAssetsWithoutBlobList().forEach(id -> lines.add("asset without a blob: " + id));
      response.getAssetsFoundAgainList().forEach(id -> lines.add("blob found again: " + id));
      lines.add(
          "%s %d blobs, %s; %d assets without a blob"
              .formatted(
                  dryRun ? "would delete" : "deletes",
                  response.getOrphanBlobCount(),
                  TextTable.size(response.getOrphanBytes()),
                  response.getAssetWithoutBlobCount()));
      if (response.getHoldLifted()) {
        lines.add("the hold of the recovery is lifted, so images are collected on schedule again");
      }
      return print(response, String.join("\n", lines));
    }
  }
}
