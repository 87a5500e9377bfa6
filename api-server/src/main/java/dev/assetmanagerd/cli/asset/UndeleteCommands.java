package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.ChangeCommand;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.garbage.v1.DeletedAsset;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset deleted}, {@code asset undelete} and {@code asset purge}. */
final class UndeleteCommands {
  private UndeleteCommands() {}

  @Command(
      name = "deleted",
      description = "Lists the deleted assets that can be undeleted, the latest first.")
  static final class ListCommand extends PagedCommand {
    @Override
    protected Page page(NodeClient client, int size, String token) {
      var request =
          ListDeletedAssetsRequest.newBuilder().setPageSize(size).setPageToken(token).build();
      var page = client.read(GarbageServiceGrpc.getListDeletedAssetsMethod(), request);
      Table table =
          new Table("ID", "NUMBER", "NAME", "SIZE", "DELETED", "BY", "TIME LEFT")
              .wideOnly("DELETED")
              .ids("ID")
              .cut("NAME", "BY");
      for (DeletedAsset deleted : page.getAssetsList()) {
        table.add(
            deleted.getAsset().getId(),
            deleted.getNumber(),
            deleted.getAsset().getName(),
            Table.size(deleted.getAsset().getSizeBytes()),
            Table.time(deleted.getDeletedAt()),
            deleted.getCollected() ? "gc" : deleted.getDeletedBy(),
            Table.span(Duration.ofSeconds(deleted.getExpiresInSeconds())));
      }
      return new Page("assets", page.getAssetsList(), table, page.getNextPageToken());
    }
  }

  @Command(
      name = "undelete",
      description = "Brings a deleted asset back, with its bytes, labels and signatures.")
  static final class UndeleteCommand extends ChangeCommand {
    @Parameters(paramLabel = "ID", description = "Id of the asset.")
    private String id = "";

    @Option(
        names = "--number",
        paramLabel = "N",
        description = "Which deletion of this id, from \"asset deleted\". Default: the latest.")
    private long number;

    @Override
    protected int run(NodeClient client) {
      var request = UndeleteAssetRequest.newBuilder().setAssetId(id).setNumber(number).build();
      var response = change(client, GarbageServiceGrpc.getUndeleteAssetMethod(), request);
      return print(response, AssetCommands.table(List.of(response.getAsset())));
    }
  }

  @Command(
      name = "purge",
      description = "Frees the bytes of deleted assets. They can no longer be undeleted.")
  static final class PurgeCommand extends ChangeCommand {
    @Parameters(arity = "0..1", paramLabel = "ID", description = "Id of a deleted asset.")
    private String id = "";

    @Option(names = "--all", description = "Purges all deleted assets.")
    private boolean all;

    @Override
    public Duration defaultTimeout() {
      return Duration.ofMinutes(10);
    }

    @Override
    protected int run(NodeClient client) {
      require(all == id.isEmpty(), "give either ID or --all");
      var request = PurgeDeletedAssetsRequest.newBuilder().setAssetId(id).setAll(all).build();
      var response = change(client, GarbageServiceGrpc.getPurgeDeletedAssetsMethod(), request);
      if (!all && response.getPurged() == 0) {
        throw new CallFailedException(Status.Code.NOT_FOUND, "no deleted asset has the id " + id);
      }
      return print(response, "purged " + response.getPurged() + " assets");
    }
  }
}
