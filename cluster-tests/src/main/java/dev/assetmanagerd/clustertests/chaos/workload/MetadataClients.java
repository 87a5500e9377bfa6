package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.Ended;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/**
 * Two further clients that move channels, change labels, undelete and sign, a few times a second
 * and always with idempotency keys. They use only the assets of their {@link MetadataClientAssets}.
 */
final class MetadataClients {
  /** The number of clients, each of which needs a thread. */
  static final int CLIENTS = 2;

  /** Short, so that a node that is cut off does not hold up one of only two clients for long. */
  static final Duration ATTEMPT_MAX = Duration.ofSeconds(4);

  /** Each client has the undeletable asset of its number to itself. Both use this one. */
  private static final int SHARED = CLIENTS;

  private static final Duration LEVEL_MAX = Duration.ofMinutes(1);
  private static final long PAUSE_MAX_MILLIS = 600;

  /** The steps of one client. */
  private record Curator(
      Caller caller,
      ChannelSteps channels,
      LabelSteps labels,
      SignatureSteps signatures,
      List<UndeleteSteps> undeletables) {
    /** Returns one round, which has every step, so that even a short run is likely to do all. */
    private List<Runnable> round() {
      List<Runnable> steps = new ArrayList<>(channels.steps());
      steps.addAll(List.of(labels::change, labels::move, labels::query, caller::repeat));
      for (int i = 0; i < 3; i++) {
        steps.addAll(List.of(signatures::add, caller::turnAway));
        undeletables.forEach(asset -> steps.add(asset::act));
      }
      Collections.shuffle(steps, new Random(caller.random().nextLong()));
      return steps;
    }
  }

  private final WorkloadState ground;
  private final MetadataClientAssets shelf;

  /** Sets up and finishes. */
  private final Curator keeper;

  private MetadataClients(WorkloadState ground, Caller caller) {
    this.ground = ground;
    this.shelf = new MetadataClientAssets(ground.catalogue().run(), caller.random());
    this.keeper = curator(caller, "keeper", IntStream.rangeClosed(0, SHARED));
  }

  private Curator curator(Caller caller, String name, IntStream undeletables) {
    String run = ground.catalogue().run();
    PreparedBytes files = new PreparedBytes(ground, caller, run + "-" + name);
    return new Curator(
        caller,
        new ChannelSteps(ground, caller, shelf, files),
        new LabelSteps(caller, shelf.pair(), run),
        new SignatureSteps(caller, shelf.signed()),
        undeletables
            .mapToObj(
                i -> new UndeleteSteps(caller, shelf, files, shelf.undeletable(i), i != SHARED))
            .toList());
  }

  /**
   * Uploads the assets. The cluster must be healthy, and nobody may collect garbage yet.
   *
   * @param caller makes the calls before and after those of the clients
   * @throws IllegalStateException if a call fails
   */
  static MetadataClients setUp(WorkloadState ground, Caller caller) {
    MetadataClients made = new MetadataClients(ground, caller);
    String shelter = ground.catalogue().run() + "/shelter";
    for (UndeleteSteps asset : made.keeper.undeletables()) {
      require(asset.upload());
      shelter(caller, shelter, asset.id());
    }
    for (String id : made.shelf.targets()) {
      require(AssetSteps.uploadAnchor(caller, id, made.shelf.content(id).orElseThrow()));
      shelter(caller, shelter, id);
    }
    made.keeper.labels().move();
    return made;
  }

  /**
   * No collection takes an earlier target of a channel, but DeleteAsset may. Unlike a lease, this
   * protects an id also after it was deleted and has come back.
   */
  static void shelter(Caller caller, String channel, String id) {
    MoveChannelRequest request =
        MoveChannelRequest.newBuilder().setName(channel).setAssetId(id).setKeep(50).build();
    require(
        Awaitility.await("a new cluster has raised its format level")
            .atMost(LEVEL_MAX)
            .pollDelay(Duration.ZERO)
            .pollInSameThread()
            .until(
                () ->
                    caller
                        .call(Kind.SHELTER, List.of(id), Input.NONE)
                        .once()
                        .unary(
                            ChannelServiceGrpc.getMoveChannelMethod(),
                            request,
                            moved -> Value.DONE),
                ended -> !ended.code().equals("failed_precondition")));
  }

  /** Returns an asset that is never deleted, at which a channel can stay. */
  String lastingAsset() {
    return shelf.signed();
  }

  private static void require(Ended<?> ended) {
    if (!ended.isOk()) {
      throw new IllegalStateException("the first calls failed: " + ended.code());
    }
  }

  /**
   * Returns the task of a client.
   *
   * @param number below {@link #CLIENTS}
   * @param stop at 0, it starts no further step
   */
  Runnable task(int number, Caller caller, CountDownLatch stop) {
    Curator curator = curator(caller, "curator" + number, IntStream.of(number, SHARED));
    return () -> work(curator, stop);
  }

  private static void work(Curator curator, CountDownLatch stop) {
    Deque<Runnable> steps = new ArrayDeque<>();
    try {
      while (!stop.await(
          curator.caller().random().nextLong(PAUSE_MAX_MILLIS), TimeUnit.MILLISECONDS)) {
        if (steps.isEmpty()) {
          steps.addAll(curator.round());
        }
        steps.remove().run();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Reads everything once more, so that the models find a lost write. Then purges all deleted
   * assets, so that the search for leaks need not wait for them. The clients must have ended.
   */
  void finish() {
    shelf.channels().forEach(keeper.channels()::get);
    shelf.pair().forEach(keeper.labels()::get);
    keeper.signatures().get();
    keeper.undeletables().forEach(UndeleteSteps::get);
    keeper
        .caller()
        .call(Kind.PURGE_ALL, List.of(), Input.NONE)
        .once()
        .unary(
            GarbageServiceGrpc.getPurgeDeletedAssetsMethod(),
            PurgeDeletedAssetsRequest.newBuilder().setAll(true).build(),
            purged -> Value.DONE);
  }
}
