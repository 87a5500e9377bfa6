package dev.assetmanagerd.agent.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.assetmanagerd.agent.snapshot.VmOracle.Promise;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.cache.PinnedBlobs;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Random histories of two VM names on three hosts keep each {@link Promise}.
 *
 * <p>A seed gives a round of histories in one registry. {@code -Dvms.seed} is the first seed, and
 * {@code -Dvms.rounds} their number.
 */
class VmHistoriesTest {
  private static final int ROUNDS = 40;
  private static final int HISTORIES = 50;
  private static final int STEPS = 25;

  private final Multiset<String> counts = ConcurrentHashMultiset.create();

  @AutoClose("shutdownNow")
  private final ExecutorService threads = Executors.newFixedThreadPool(2);

  private interface Step {
    void take() throws IOException;
  }

  @Test
  void historiesKeepAllPromises() {
    long first = Long.getLong("vms.seed", 0);
    int rounds = Integer.getInteger("vms.rounds", ROUNDS);

    CompletableFuture.allOf(
            LongStream.range(first, first + rounds)
                .mapToObj(seed -> CompletableFuture.runAsync(() -> round(seed, null), threads))
                .toArray(CompletableFuture<?>[]::new))
        .join();

    System.out.println(counts.entrySet().stream().map(Object::toString).sorted().toList());
    if (rounds >= ROUNDS) {
      for (String verb :
          List.of(
              "create",
              "fork",
              "import",
              "restore",
              "new image",
              "update",
              "force",
              "delete",
              "erase",
              "undelete",
              "save",
              "publish",
              "delete-vm",
              "asset delete",
              "asset undelete",
              "collect")) {
        assertThat(counts.elementSet()).contains(verb + " done", verb + " refused");
      }
      assertThat(counts.elementSet())
          .contains(
              "message lost",
              "message late",
              "message repeated",
              "answer lost",
              "outage",
              "crash before a message",
              "crash after a message",
              "crash in a prepare",
              "crash PUBLISH_AFTER_COPY",
              "crash PUBLISH_AFTER_JOURNAL",
              "crash PUBLISH_AFTER_END",
              "AGENT_DIR lost with saves",
              "placement failed",
              "prepared",
              "prepared offline",
              "prepared from the journal",
              "paused offline",
              "checkpoint",
              "adopted",
              "discarded",
              "release cancelled",
              "claim refused",
              "claim repeated",
              "published VM claimed",
              "owner forced out",
              "save repeated",
              "save replaced",
              "ttl ended",
              "name reused");
    }
  }

  @ParameterizedTest
  @EnumSource
  void plantedBreakIsFound(Promise promise) {
    assertThatThrownBy(() -> LongStream.range(0, ROUNDS).forEach(seed -> round(seed, promise)))
        .hasMessageContaining(promise + " is broken");
  }

  /** Uses memory if possible, because the journal flushes at each step. */
  private void round(long seed, @Nullable Promise planted) {
    Path memory = Path.of("/dev/shm");
    try {
      Path root =
          Files.isWritable(memory)
              ? Files.createTempDirectory(memory, "vms")
              : Files.createTempDirectory("vms");
      try (SimulatedCluster cluster = new SimulatedCluster(root, planted);
          BlobCache cache =
              BlobCache.open(
                  BlobCacheOptions.of(root.resolve("cache"), 1 << 30, 1, Duration.ofMinutes(1)),
                  PinnedBlobs.NONE,
                  Clock.systemUTC())) {
        DurableSets sets =
            new DurableSets(
                cache,
                new SetFiles(
                    new AssetFiles(
                        cache,
                        asset -> List.of(),
                        asset -> List.of(),
                        asset -> "",
                        SignatureCheck.none())),
                Duration.ofMinutes(1));
        Random random = new Random(seed);
        for (int i = 0; i < HISTORIES; i++) {
          SimulatedWorld world = new SimulatedWorld("h" + i, random, cluster, counts);
          List<SimulatedHost> hosts = new ArrayList<>();
          for (int host = 0; host < 3; host++) {
            hosts.add(
                new SimulatedHost(
                    world, Files.createDirectories(root.resolve("host" + host)), sets));
          }
          try {
            play(world, hosts);
            settle(world, hosts);
          } catch (AssertionError | RuntimeException e) {
            System.out.println(
                planted == null
                    ? world.trace + "\n" + e
                    : "found in history " + (seed * HISTORIES + i) + ": " + e);
            throw new AssertionError(
                "-Dvms.seed=" + seed + " -Dvms.rounds=1 prints the steps again: " + e, e);
          }
        }
        if (seed % 8 == 0) {
          cluster.assertThatAReplicaAgrees();
        }
      } finally {
        MoreFiles.deleteRecursively(root, RecursiveDeleteOption.ALLOW_INSECURE);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void play(SimulatedWorld world, List<SimulatedHost> hosts) throws IOException {
    int firstClaim = world.oneIn(3) ? world.random.nextInt(2 * STEPS) : 0;
    int at = 0;
    for (int i = 0; i < STEPS; i++) {
      at = world.oneIn(5) ? world.random.nextInt(hosts.size()) : at;
      SimulatedHost host = hosts.get(at);
      VmOracle vm = world.vms.get(world.oneIn(8) ? 1 : 0);
      world.trace.add("\nhost" + at + " " + vm.name);
      boolean claims = i >= firstClaim;
      take(
          world,
          host,
          world.oneIn(3)
              ? ofOperator(new SimulatedOperator(world, vm), claims)
              : world.oneIn(3) ? unusual(world, host, vm) : usual(world, host, vm, claims));
      world.compare(vm);
      if (world.oneIn(8)) {
        world.deliverLate();
      }
    }
  }

  /** Brings a VM on, so that the other steps find something to disturb. */
  private static Step usual(SimulatedWorld world, SimulatedHost host, VmOracle vm, boolean claims) {
    if (!host.cutOff && !host.uploadable().isEmpty() && !world.oneIn(3)) {
      return () -> {
        host.upload();
        host.report();
      };
    }
    if (host.runs(vm) && !world.oneIn(5)) {
      return () -> host.pause(vm);
    }
    if (!claims) {
      return () -> host.prepareAssets(vm);
    }
    if (vm.life.claim != 0 && world.oneIn(2)) {
      return host::report;
    }
    return vm.life.deleted && !world.oneIn(4)
        ? new SimulatedOperator(world, vm)::create
        : () -> host.prepare(vm);
  }

  private static Step unusual(SimulatedWorld world, SimulatedHost host, VmOracle vm) {
    if (world.oneIn(host.cutOff ? 2 : 8)) {
      return () -> host.cutOff = !host.cutOff;
    }
    return world.any(
        List.<Step>of(
            host::report,
            host::report,
            host::upload,
            host::discard,
            world.oneIn(3) ? host::loseAgentDirectory : host::restart,
            () -> host.beginReport(vm),
            () -> host.release(vm),
            () -> host.adopt(vm),
            () -> host.prepareAssets(vm)));
  }

  private static Step ofOperator(SimulatedOperator operator, boolean claims) {
    List<Step> steps =
        new ArrayList<>(
            List.of(
                operator::deleteAsReleased,
                operator::deleteAsset,
                operator::undeleteAsset,
                operator::collect,
                operator::passTime,
                operator::undelete,
                operator::update,
                operator::restore));
    if (claims) {
      steps.addAll(
          List.of(
              operator::force,
              operator.world().oneIn(3) ? operator::erase : operator::delete,
              operator::newImage,
              operator.world().oneIn(4) ? operator::importVm : operator::fork));
    }
    return operator.world().any(steps);
  }

  private static void take(SimulatedWorld world, SimulatedHost host, Step step) throws IOException {
    try {
      step.take();
    } catch (StatusRuntimeException e) {
      world.note(e.getStatus().getCode().name());
    } catch (SimulatedWorld.Crash e) {
      host.restart();
    }
  }

  /** Once the faults end, each VM becomes free without force, and has all its saves. */
  private static void settle(SimulatedWorld world, List<SimulatedHost> hosts) throws IOException {
    world.calm = true;
    for (SimulatedHost host : hosts) {
      world.trace.add("\nsettling");
      host.cutOff = false;
      while (!host.uploadable().isEmpty()) {
        host.upload();
      }
      for (VmOracle vm : world.vms) {
        host.release(vm);
      }
      take(world, host, host::report);
      take(world, host, host::report);
    }
    do {
      world.vms.forEach(world::compare);
    } while (world.deliverLate());
    for (VmOracle vm : world.vms) {
      long claim = vm.life.claim;
      vm.require(
          claim == 0
              || vm.isSurprised(claim)
              || hosts.stream().anyMatch(host -> host.forgotten.contains(claim)),
          Promise.ONE_OWNER,
          "its owner does not release it");
      vm.kept().forEach(world::fetch);
    }
  }
}
