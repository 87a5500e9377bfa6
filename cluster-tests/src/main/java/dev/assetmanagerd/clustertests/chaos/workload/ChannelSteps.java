package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetResponse;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.RollBackChannelRequest;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.End;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.Ended;
import dev.assetmanagerd.clustertests.client.UnaryCaller.Answer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The calls with which one client moves a channel and uses its target. */
final class ChannelSteps {
  private static final int WARM_SECONDS = 5;
  private static final double WRONG_REVISION_SHARE = 0.25;

  /** Without a rest, the next change would replace a waiting move before the leader makes it. */
  private static final long REST_MAX_MILLIS = 4_000;

  private final WorkloadState ground;
  private final Caller caller;
  private final MetadataClientAssets shelf;
  private final PreparedBytes files;

  /** The revision in the last answer. The other client may have moved the channel since. */
  private long revision;

  ChannelSteps(
      WorkloadState ground, Caller caller, MetadataClientAssets shelf, PreparedBytes files) {
    this.ground = ground;
    this.caller = caller;
    this.shelf = shelf;
    this.files = files;
  }

  /** Returns the steps of one round. */
  List<Runnable> steps() {
    return List.of(
        change(() -> move(Kind.MOVE_CHANNEL, false)),
        change(() -> move(Kind.MOVE_CHANNEL, false)),
        change(() -> move(Kind.MOVE_CHANNEL, true)),
        change(() -> move(Kind.MOVE_CHANNEL, true)),
        change(() -> move(Kind.WARM_CHANNEL, false)),
        change(this::rollBack),
        change(this::deleteAndMove),
        () -> get(shelf.channel()),
        this::getAsset,
        this::query,
        this::acquire,
        this::prepare);
  }

  private Runnable change(Runnable step) {
    return () -> {
      if (shelf.isResting()) {
        get(shelf.channel());
      } else {
        step.run();
      }
    };
  }

  private void move(Kind kind, boolean expecting) {
    String target = shelf.targets().get(caller.random().nextInt(shelf.targets().size()));
    MoveChannelRequest.Builder request =
        MoveChannelRequest.newBuilder().setName(shelf.channel()).setAssetId(target);
    Map<String, String> terms = new HashMap<>(Map.of(Terms.TARGET, target));
    if (expecting) {
      request.setExpectedRevision(expect(request.getName(), terms));
    }
    if (kind == Kind.WARM_CHANNEL) {
      request.getWarmBuilder().setTimeoutSeconds(WARM_SECONDS);
      shelf.rest(Duration.ofMillis(caller.random().nextLong(REST_MAX_MILLIS)));
    }
    changed(
        call(kind, request.getName(), terms)
            .unary(
                ChannelServiceGrpc.getMoveChannelMethod(),
                request.build(),
                answer -> told(answer.message().getChannel())));
  }

  private void rollBack() {
    RollBackChannelRequest.Builder request =
        RollBackChannelRequest.newBuilder().setName(shelf.channel());
    Map<String, String> terms = new HashMap<>();
    if (caller.random().nextBoolean()) {
      request.setExpectedRevision(expect(request.getName(), terms));
    }
    changed(
        call(Kind.ROLL_BACK_CHANNEL, request.getName(), terms)
            .unary(
                ChannelServiceGrpc.getRollBackChannelMethod(),
                request.build(),
                answer -> told(answer.message().getChannel())));
  }

  /** Reads the channel, and returns its revision or, sometimes, a wrong one. */
  private long expect(String channel, Map<String, String> terms) {
    get(channel);
    long expected = revision + (caller.random().nextDouble() < WRONG_REVISION_SHARE ? 1 : 0);
    terms.put(Terms.EXPECTED, Long.toString(expected));
    return expected;
  }

  /** Often creates the channel again at once, so that most reads find a target. */
  private void deleteAndMove() {
    String channel = shelf.channel();
    changed(
        call(Kind.DELETE_CHANNEL, channel, Map.of())
            .unary(
                ChannelServiceGrpc.getDeleteChannelMethod(),
                DeleteChannelRequest.newBuilder().setName(channel).build(),
                answer -> Value.DONE));
    if (caller.random().nextBoolean()) {
      move(Kind.MOVE_CHANNEL, true);
    }
  }

  private void changed(Ended<?> ended) {
    if (ended.end() == End.UNKNOWN) {
      shelf.leaveChannel();
    }
  }

  void get(String channel) {
    revision = 0; // of a channel that is missing
    call(Kind.GET_CHANNEL, channel, Map.of())
        .unary(
            ChannelServiceGrpc.getGetChannelMethod(),
            GetChannelRequest.newBuilder().setName(channel).build(),
            answer -> told(answer.message().getChannel()));
  }

  private Value told(Channel channel) {
    revision = channel.getCurrent().getRevision();
    return value(channel);
  }

  static Value value(Channel channel) {
    boolean givenUp = !channel.getWarming().getError().isEmpty();
    return Value.saying(
        Map.of(
            Terms.REVISION, Long.toString(channel.getCurrent().getRevision()),
            Terms.TARGET, channel.getCurrent().getAssetId(),
            Terms.WARMING, givenUp ? "" : channel.getWarming().getAssetId()));
  }

  private void getAsset() {
    String channel = shelf.channel();
    call(Kind.GET_BY_CHANNEL, channel, Map.of())
        .unary(
            AssetManagerServiceGrpc.getGetAssetMethod(),
            GetAssetRequest.newBuilder().setId(channel).build(),
            answer -> target(List.of(answer.message().getAsset())));
  }

  private void query() {
    String channel = shelf.channel();
    call(Kind.QUERY_BY_CHANNEL, channel, Map.of())
        .unary(
            AssetManagerServiceGrpc.getQueryAssetsMethod(),
            QueryAssetsRequest.newBuilder().setChannel(channel).build(),
            answer -> target(answer.message().getAssetsList()));
  }

  private static Value target(List<Asset> assets) {
    return Value.saying(
        Map.of(Terms.TARGET, assets.stream().map(Asset::getId).collect(Collectors.joining(","))));
  }

  /** Releases the lease at once, because that answer tells which asset the lease was on. */
  private void acquire() {
    String channel = shelf.channel();
    shelf.targets().forEach(ground.book()::acquiring);
    Answer<AcquireAssetResponse> granted =
        call(Kind.ACQUIRE_BY_CHANNEL, channel, Map.of())
            .unary(
                AssetManagerServiceGrpc.getAcquireAssetMethod(),
                AcquireAssetRequest.newBuilder()
                    .setAssetId(channel)
                    .setAcquiredBy("curator")
                    .build(),
                answer -> target(List.of(answer.message().getAsset())))
            .answer();
    if (granted != null) {
      release(granted.message().getLeaseId(), granted.message().getAsset().getId());
    }
  }

  private void release(String lease, String asset) {
    Ended<Answer<ReleaseAssetResponse>> ended =
        caller
            .call(Kind.RELEASE, List.of(), Input.NONE.withLeases(List.of(lease)))
            .once()
            .unary(
                AssetManagerServiceGrpc.getReleaseAssetMethod(),
                ReleaseAssetRequest.newBuilder().setLeaseId(lease).build(),
                answer -> LeaseSteps.released(answer.message()));
    Answer<ReleaseAssetResponse> answer = ended.answer();
    if (answer == null && !ended.isNotFound()) {
      return;
    }
    shelf.targets().forEach(ground.book()::refused);
    ground.findings().countOne("leases by channel compared");
    String leased = answer == null ? "nothing" : answer.message().getAsset().getId();
    if (!leased.equals(asset)) {
      ground
          .findings()
          .violated("lease %s was granted on %s, and was on %s".formatted(lease, asset, leased));
    }
  }

  private void prepare() {
    files.prepare(
        Kind.PREPARE_BY_CHANNEL,
        shelf.channel(),
        shelf.targets(),
        file -> {
          ground.findings().countOne("files by channel compared");
          if (shelf
              .content(file.asset())
              .filter(is -> is.sha256().equals(file.sha256()))
              .isEmpty()) {
            ground.findings().violated("a channel was prepared with wrong bytes: " + file);
          }
          return Map.of(Terms.TARGET, file.asset());
        });
  }

  private Caller.Wording call(Kind kind, String channel, Map<String, String> terms) {
    Caller.Wording call = caller.call(kind, List.of(channel), Input.of(terms));
    return kind.isWrite() ? call.once() : call;
  }
}
