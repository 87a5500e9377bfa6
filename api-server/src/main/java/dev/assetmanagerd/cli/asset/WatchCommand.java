package dev.assetmanagerd.cli.asset;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.client.Watchdog;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import dev.assetmanagerd.watch.v1.WatchAssetsResponse;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.Channel;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code asset watch}. */
@Command(
    name = "watch",
    description = {
      "Prints changes of assets, leases, builds, channels and members, a line each, until it is interrupted or --timeout has passed.",
      "If a node fails, it continues at the next endpoint without a gap."
    })
public final class WatchCommand extends RemoteCommand {
  public static final Duration ENDLESS = Duration.ofDays(3650);

  /** How long it tries to continue after the last response. */
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private static final Duration PAUSE = Duration.ofMillis(250);

  @Option(
      names = "--after",
      paramLabel = "POSITION",
      description = "Begins after this position or log index. Default: now.")
  private String position = "";

  @Option(
      names = "--kind",
      paramLabel = "KIND",
      split = ",",
      converter = Values.Kinds.class,
      completionCandidates = Values.Kinds.class,
      description = "Only these: ${COMPLETION-CANDIDATES}.")
  private List<Change.Kind> kinds = new ArrayList<>();

  @Option(
      names = "--type",
      paramLabel = "TYPE",
      converter = Values.Types.class,
      completionCandidates = Values.Types.class,
      description = "Only for assets of this type.")
  private AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

  @Option(
      names = "--label",
      paramLabel = "KEY=VALUE",
      converter = Values.Labels.class,
      description = "Only for assets with this label. May be given several times.")
  private List<Values.Label> labels = new ArrayList<>();

  @Option(
      names = "--id",
      paramLabel = "ID",
      description = "Only for this asset. May be given several times.")
  private List<String> ids = new ArrayList<>();

  private Deadline giveUp = Deadline.after(0, TimeUnit.SECONDS);
  private boolean connected;
  private final Set<Endpoint> withoutHistory = new HashSet<>();

  @Override
  public Duration defaultTimeout() {
    return ENDLESS;
  }

  @Override
  protected int run(NodeClient client) {
    while (true) {
      try {
        int exitCode = client.follow(this::follow);
        if (outputIsClosed()) {
          return exitCode;
        }
      } catch (CallFailedException e) {
        // The node's clock may reach the deadline a little sooner.
        if (connected
            && client.deadline().timeRemaining(TimeUnit.MILLISECONDS) < PAUSE.toMillis()) {
          return ExitCodes.OK;
        }
        connected = false;
        boolean again =
            switch (e.code()) {
              case OUT_OF_RANGE ->
                  (withoutHistory.add(client.asked()) || !giveUp.isExpired())
                      && !withoutHistory.containsAll(client.endpoints());
              case UNAUTHENTICATED, PERMISSION_DENIED, INVALID_ARGUMENT -> false;
              default -> !giveUp.isExpired();
            };
        if (!again || client.deadline().isExpired()) {
          if (!position.isEmpty()) {
            err().println("the last position is " + Table.shown(position));
          }
          throw e;
        }
        client.preferAnother();
        Uninterruptibles.sleepUninterruptibly(PAUSE);
      }
    }
  }

  private int follow(Channel channel) {
    Watchdog watchdog = new Watchdog();
    return watchdog.guard(() -> follow(channel, watchdog));
  }

  private int follow(Channel channel, Watchdog watchdog) {
    Iterator<WatchAssetsResponse> responses =
        WatchServiceGrpc.newBlockingStub(channel)
            .watchAssets(
                WatchAssetsRequest.newBuilder()
                    .setAfter(position)
                    .addAllKinds(kinds)
                    .setType(type)
                    .putAllLabelSelector(Values.Label.map(labels))
                    .addAllIds(ids)
                    .build());
    while (!outputIsClosed() && watchdog.awaitMessage(responses::hasNext)) {
      WatchAssetsResponse response = responses.next();
      response.getChangesList().forEach(this::show);
      position = response.getPosition();
      giveUp = Deadline.after(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      connected = true;
      withoutHistory.clear();
    }
    return ExitCodes.OK;
  }

  private void show(Change change) {
    if (structured()) {
      printOneOfMany(toJson(change));
      return;
    }
    String kind = Values.nameOf(change.getKind(), "KIND_");
    String action = Values.nameOf(change.getAction(), "ACTION_");
    if (forPeople()) {
      out()
          .println(
              Table.shown(
                  "%-10s %-7s %-7s %s  %s"
                      .formatted(
                          change.getPosition(), kind, action, change.getId(), detail(change))));
      return;
    }
    Table row = new Table("ID", "POSITION", "KIND", "ACTION", "DETAIL");
    row.add(change.getId(), change.getPosition(), kind, action, detail(change));
    print(row, false);
  }

  private static String detail(Change change) {
    return switch (change.getDetailCase()) {
      case LEASE -> change.getAsset().getId() + " by " + change.getLease().getAcquiredBy();
      case BUILD ->
          "%s %s %d%% %s"
              .formatted(
                  change.getBuild().getDockerImage(),
                  change.getBuild().getStatus(),
                  change.getBuild().getProgressPercent(),
                  change.getBuild().getErrorMessage());
      case MEMBERS ->
          "term %d, voters %s, listeners %s"
              .formatted(
                  change.getMembers().getTerm(),
                  change.getMembers().getVotersList(),
                  change.getMembers().getListenersList());
      case CHANNEL ->
          change.getChannel().getCurrent().getAssetId()
              + (change.getChannel().hasWarming()
                  ? " next: " + ChannelCommands.next(change.getChannel())
                  : "");
      case LABELS ->
          change.getAsset().getName()
              + " labels: "
              + Table.labels(change.getAsset().getLabelsMap());
      case DETAIL_NOT_SET ->
          change.getAsset().getName()
              + " "
              + Values.nameOf(change.getAsset().getStatus(), "ASSET_STATUS_");
    };
  }
}
