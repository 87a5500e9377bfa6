package dev.assetmanagerd.cli.store;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ListAssetsResponse;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.store.v1.AbortMoveRequest;
import dev.assetmanagerd.store.v1.BeginMoveRequest;
import dev.assetmanagerd.store.v1.GetStoreRequest;
import dev.assetmanagerd.store.v1.StoreServiceGrpc;
import dev.assetmanagerd.store.v1.StoreStatus;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code store}. */
@Command(
    name = "store",
    mixinStandardHelpOptions = true,
    description =
        "Shows what fills the blob store, repairs it, or moves the cluster to another store.",
    subcommands = {
      UsageCommand.class,
      StoreCommands.Move.class,
      StoreCommands.Show.class,
      StoreCommands.Abort.class,
      RepairCommand.class
    })
public final class StoreCommands {
  private static StoreStatus status(NodeClient client) {
    return client.read(StoreServiceGrpc.getGetStoreMethod(), GetStoreRequest.getDefaultInstance());
  }

  private static String text(StoreStatus status) {
    List<String> lines = new ArrayList<>();
    lines.add(
        status.getMoveId().isEmpty()
            ? "the cluster uses " + status.getStore()
            : "moving to %s; blobs: %d copied, %d left (%s)"
                .formatted(
                    status.getTarget(),
                    status.getBlobsCopied(),
                    status.getBlobsLeft(),
                    TextTable.size(status.getBytesLeft())));
    for (String location : status.getDamagedList()) {
      lines.add(
          "missing or damaged: "
              + location
              + " of "
              + status.getNeededByOrDefault(location, "an asset"));
    }
    status.getObstaclesList().forEach(obstacle -> lines.add("waiting: " + obstacle));
    if (status.getUploadsInFormerStore() > 0) {
      lines.add(
          "unfinished uploads that still need the former store: "
              + status.getUploadsInFormerStore());
    } else if (status.getBlobsLeft() == 0 && status.getDamagedCount() > 0) {
      lines.add(
          "next: upload their bytes again and run `store move`, or give them up with `store move --skip-damaged`");
    } else if (status.getNextStore().equals(status.getStore())) {
      lines.add(
          "next: configure this store as the nodes' own, unset NEXT_STORE_FILE, and restart them");
    } else if (status.getMoveId().isEmpty() && !status.getNextStore().isEmpty()) {
      lines.add("next: `store move` goes to " + status.getNextStore());
    }
    return lines.stream().map(TextTable::shown).collect(Collectors.joining("\n"));
  }

  @Command(
      name = "move",
      mixinStandardHelpOptions = true,
      description = {
        "Copies all blobs to the store in the nodes' NEXT_STORE_FILE, and switches to it.",
        "Deletes nothing at the source. The move continues if this command is " + "interrupted."
      })
  static final class Move extends RemoteCommand {
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final Duration FAILOVER = Duration.ofMinutes(2);

    @Option(
        names = "--skip-damaged",
        description =
            "Finishes the move even if some blobs are missing or damaged, or the old store cannot be marked as moved. The assets of such blobs become unusable.")
    private boolean skipDamaged;

    @Option(names = "--no-wait", description = "Returns when the move has begun.")
    private boolean noWait;

    @Override
    public Duration defaultTimeout() {
      return noWait ? super.defaultTimeout() : ENDLESS;
    }

    @Override
    protected int run(NodeClient client) {
      StoreStatus status =
          client.change(
              StoreServiceGrpc.getBeginMoveMethod(),
              BeginMoveRequest.newBuilder().setSkipDamaged(skipDamaged).build());
      String id = status.getMoveId();
      String shown = "";
      while (!noWait && !id.isEmpty() && !id.equals(status.getStoreId())) {
        if (!id.equals(status.getMoveId())) {
          err().println("error: the move was aborted");
          return ExitCodes.CONFLICT;
        }
        if (!shown.equals(text(status))) {
          shown = text(status);
          err().println(shown);
          err().flush();
        }
        if (!skipDamaged && status.getBlobsLeft() == 0 && status.getDamagedCount() > 0) {
          err()
              .println(
                  "error: the move waits; repair these blobs and run it again, or add --skip-damaged");
          return ExitCodes.INTEGRITY;
        }
        NodeClient.pause(PAUSE, false);
        status = poll(client);
      }
      if (skipDamaged && !noWait && !id.isEmpty()) {
        nameSkipped(client);
      }
      return print(status, text(status));
    }

    /** A finished move has no list of blobs any more, but it has marked their assets. */
    private void nameSkipped(NodeClient client) {
      ListAssetsRequest.Builder request =
          ListAssetsRequest.newBuilder().setStatus(AssetStatus.ASSET_STATUS_ERROR);
      do {
        ListAssetsResponse page =
            client.read(AssetManagerServiceGrpc.getListAssetsMethod(), request.build());
        page.getAssetsList()
            .forEach(asset ->
                err()
                    .println(
                        "skipped: asset "
                            + asset.getId()
                            + "; upload its bytes again, or delete it"));
        request.setPageToken(page.getNextPageToken());
      } while (!request.getPageToken().isEmpty());
      err().flush();
    }

    private static StoreStatus poll(NodeClient client) {
      try {
        return client.retry(
            Set.of(Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED),
            FAILOVER,
            PAUSE,
            () -> status(client));
      } catch (CallFailedException e) {
        String why = client.deadline().isExpired() ? "--timeout has passed" : e.getMessage();
        throw new CallFailedException(
            e.code(),
            e.reason(),
            /* outcomeUnknown= */ true,
            why + "; the move goes on, see `store status`");
      }
    }
  }

  @Command(
      name = "status",
      mixinStandardHelpOptions = true,
      description = "Shows the store in use, or the progress of a move.")
  static final class Show extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      StoreStatus status = status(client);
      return print(status, text(status));
    }
  }

  @Command(
      name = "abort",
      mixinStandardHelpOptions = true,
      description = "Cancels an unfinished move. Blobs that were already copied are not deleted.")
  static final class Abort extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      StoreStatus status =
          client.change(
              StoreServiceGrpc.getAbortMoveMethod(), AbortMoveRequest.getDefaultInstance());
      return print(status, text(status));
    }
  }
}
