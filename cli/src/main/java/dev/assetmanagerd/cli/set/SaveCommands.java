package dev.assetmanagerd.cli.set;

import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.set.v1.DiscardSnapshotRequest;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsRequest;
import dev.assetmanagerd.set.v1.ListSetsRequest;
import dev.assetmanagerd.set.v1.ListSetsResponse;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SetSummary;
import java.time.Duration;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code set list}, {@code vm pending} and {@code vm discard}. */
public final class SaveCommands {
  private SaveCommands() {}

  @Command(
      name = "list",
      description =
          "Lists sets and snapshots, newest first. Data that several sets share is counted in only one of them. All pages are printed unless you give a paging option.")
  static final class ListCommand extends PagedCommand {
    @Option(names = "--vm", paramLabel = "NAME", description = "Only the snapshots of this VM.")
    private String vm = "";

    private final LongSummaryStatistics stored = new LongSummaryStatistics();

    @Override
    protected boolean printsAllByDefault() {
      return true;
    }

    @Override
    public Duration defaultTimeout() {
      return Duration.ofMinutes(10);
    }

    @Override
    protected Page page(NodeClient client, int size, String token) {
      ListSetsResponse page =
          client.read(
              SetServiceGrpc.getListSetsMethod(),
              ListSetsRequest.newBuilder().setVm(vm).setPageSize(size).setPageToken(token).build());
      TextTable table =
          new TextTable("ID", "VM", "PARENT", "AGE", "STATE", "FULL", "STORED").ids("ID", "PARENT");
      for (SetSummary set : page.getSetsList()) {
        stored.accept(set.getStoredBytes());
        table.add(
            set.getAsset().getId(),
            set.getVm(),
            set.getParent(),
            TextTable.age(set.getAsset().getCreatedAt()),
            set.getState() + (set.getNote().getDoubtsCount() > 0 ? ", doubtful" : ""),
            TextTable.size(set.getFullBytes()),
            TextTable.size(set.getStoredBytes()));
      }
      return new Page("sets", page.getSetsList(), table, page.getNextPageToken());
    }

    @Override
    protected Optional<String> summary() {
      return Optional.of(TextTable.size(stored.getSum()) + " stored in all")
          .filter(any -> stored.getCount() > 1);
    }
  }

  @Command(
      name = "pending",
      description =
          "Lists the saves that an agent has accepted but not yet uploaded. Call that agent.")
  public static final class PendingCommand extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      var response =
          client.read(
              SetServiceGrpc.getListPendingSnapshotsMethod(),
              ListPendingSnapshotsRequest.getDefaultInstance());
      TextTable table =
          new TextTable("ID", "VM", "PARENT", "AGE", "SIZE", "DIRECTORY", "PROBLEM")
              .wideOnly("DIRECTORY");
      for (PendingSnapshot one : response.getSnapshotsList()) {
        table.add(
            one.getId(),
            one.getVm(),
            one.getParent(),
            TextTable.age(one.getAcceptedAt()),
            TextTable.size(one.getHeldBytes()),
            one.getDirectory(),
            one.getProblem());
      }
      return print(response, table);
    }
  }

  @Command(
      name = "discard",
      description =
          "Permanently deletes a save that has not been uploaded. Call the agent that has it.")
  public static final class DiscardCommand extends MutatingCommand {
    @Parameters(
        paramLabel = "SAVE",
        description = "The id of the save, as shown by \"vm pending\".")
    private String id = "";

    @Override
    protected int run(NodeClient client) {
      return print(
          change(
              client,
              SetServiceGrpc.getDiscardSnapshotMethod(),
              DiscardSnapshotRequest.newBuilder().setId(id).build()),
          "discarded");
    }
  }
}
