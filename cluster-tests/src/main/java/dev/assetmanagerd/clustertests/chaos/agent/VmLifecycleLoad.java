package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsResponse;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Answer;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Failure;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn.Vm;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.atomic.LongAdder;

/** Runs whole VM lives for one scenario, and records what goes wrong. One thread controls it. */
final class VmLifecycleLoad {
  private static final String IMAGE = "example/app:1";
  static final Map<String, String> IMAGE_LABELS = Map.of("docker_image", IMAGE);

  private static final Duration INTERVAL = Duration.ofMillis(300);
  private static final Duration BOOT = Duration.ofMillis(200);
  private static final Duration UPTIME = Duration.ofMillis(400);
  private static final Duration WAIT_MAX = Duration.ofMinutes(3);
  private static final int SOME = 5;
  private static final int CROWD = 12;

  /** Without a limit, a slow machine would get slower with each VM that waits. */
  private static final int AT_ONCE_MAX = 24;

  final Queue<Failure> failures = new ConcurrentLinkedQueue<>();

  /** Wrong bytes and wrong answers. */
  final Queue<String> wrong = new ConcurrentLinkedQueue<>();

  private final MetaldConnection client;
  private final MetaldStandIn metald;
  private final VmLeases leases;
  private final Path jails;
  private final Map<String, String> checksums;
  private final List<Thread> lives = new CopyOnWriteArrayList<>();
  private final JobThread thread = new Scheduler().thread("new-vms");
  private final LongAdder calls = new LongAdder();
  private final LongAdder replayed = new LongAdder();
  private final LongAdder offline = new LongAdder();
  private final LongAccumulator slowestNanos = new LongAccumulator(Math::max, 0);
  private volatile CountDownLatch acquired = new CountDownLatch(1);

  /**
   * @param checksums of the kernel and the root file system, by their ids
   */
  VmLifecycleLoad(
      MetaldConnection client, VmLeases leases, Path jails, Map<String, String> checksums) {
    this.client = client;
    this.metald = new MetaldStandIn((method, request) -> call(method, request).body(), jails);
    this.leases = leases;
    this.jails = jails;
    this.checksums = checksums;
  }

  /** Creates a few VMs a second, until {@link #finish}. */
  void begin(MachineSlowdown pace) {
    thread.start("new-vms", JobSchedule.every(pace.stretch(INTERVAL)), job -> create());
  }

  private void create() {
    if (lives.stream().filter(Thread::isAlive).count() < AT_ONCE_MAX) {
      live(() -> pause(BOOT));
    }
  }

  /** Waits until all VMs that exist and some new ones have ended, well or not. */
  void awaitSome() {
    int count = lives.size() + SOME;
    await("VMs come and go")
        .atMost(WAIT_MAX)
        .until(
            () -> lives.size() >= count && lives.stream().limit(count).noneMatch(Thread::isAlive));
  }

  /**
   * Lets many VMs acquire at once, and returns at the first answer. A fault at that moment is
   * likely to lose the answer to a lease that was granted.
   */
  void crowd() {
    CountDownLatch booted = new CountDownLatch(CROWD);
    CountDownLatch go = new CountDownLatch(1);
    for (int i = 0; i < CROWD; i++) {
      live(() -> {
        booted.countDown();
        Await.opens(go, WAIT_MAX);
      });
    }
    Await.opens(booted, Duration.ofSeconds(30)); // a VM whose start fails does not boot
    acquired = new CountDownLatch(1);
    go.countDown();
    Await.opens(acquired, Duration.ofSeconds(30));
  }

  /** Creates no more VMs, and waits for the end of all. */
  void finish() {
    thread.close();
    await("all VMs end").atMost(WAIT_MAX).until(() -> lives.stream().noneMatch(Thread::isAlive));
  }

  private void live(Runnable boot) {
    lives.add(
        Threads.start(
            "vm",
            () -> {
              try {
                Vm vm = metald.create(IMAGE);
                checkAndRemove(vm);
                boot.run();
                List<String> held = new ArrayList<>();
                for (String id : vm.files().keySet()) {
                  acquire(vm.id(), id).ifPresent(held::add);
                }
                pause(UPTIME);
                held.forEach(this::release);
              } catch (Failure e) {
                failures.add(e);
              } catch (IOException | RuntimeException e) {
                wrong.add(e.toString());
              }
            }));
  }

  static void pause(Duration time) {
    Uninterruptibles.sleepUninterruptibly(time);
  }

  /** Returns the calls that a VM waits for, to be made one by one. */
  List<Callable<Answer>> startPath() {
    return List.of(
        () ->
            answerTo(one -> {
              var _ = one.findKernel();
            }),
        () ->
            answerTo(one -> {
              var _ = one.findImage(IMAGE);
            }),
        () -> answerTo(one -> checkAndRemove(one.prepare(List.copyOf(checksums.keySet())))));
  }

  private interface OneCall {
    void make(MetaldStandIn metald) throws IOException;
  }

  private Answer answerTo(OneCall step) throws IOException {
    AtomicReference<Answer> last = new AtomicReference<>();
    step.make(
        new MetaldStandIn(
            (method, request) -> {
              Answer answer = call(method, request);
              last.set(answer);
              return answer.body();
            },
            jails));
    return Objects.requireNonNull(last.get());
  }

  /** Prepares and checks the files of a new VM, and returns its id. */
  String prepare(List<String> ids) throws IOException {
    Vm vm = metald.prepare(ids);
    checkAndRemove(vm);
    return vm.id();
  }

  private void checkAndRemove(Vm vm) throws IOException {
    for (Map.Entry<String, Path> entry : vm.files().entrySet()) {
      String id = entry.getKey();
      Path file = entry.getValue();
      String checksum = MoreFiles.asByteSource(file).hash(Hashing.sha256()).toString();
      if (!file.startsWith(vm.root()) || !checksum.equals(checksums.get(id))) {
        wrong.add("%s is not the file of %s; its checksum is %s".formatted(file, id, checksum));
      }
    }
    metald.delete(vm, List.of());
  }

  /** metald only logs a failure of this call, and of the release. */
  Optional<String> acquire(String vm, String id) throws IOException {
    try {
      return Optional.of(metald.acquire(vm, id));
    } catch (Failure e) {
      failures.add(e);
      if (!e.says("nothing was changed")) {
        leases.acquireHasUnknownOutcome(vm, id);
      }
      return Optional.empty();
    } finally {
      acquired.countDown();
    }
  }

  void release(String lease) {
    try {
      metald.release(lease);
    } catch (Failure e) {
      failures.add(e);
      leases.releaseFailed(lease);
    } catch (IOException e) {
      wrong.add(e.toString());
    }
  }

  private Answer call(String method, Message request) throws IOException {
    calls.increment();
    long begin = System.nanoTime();
    Answer answer = client.call(method, request);
    slowestNanos.accumulate(System.nanoTime() - begin);
    answer.headers().firstValue("assetmanager-replayed").ifPresent(any -> replayed.increment());
    answer.headers().firstValue("assetmanager-offline").ifPresent(any -> offline.increment());
    if (request instanceof QueryAssetsRequest query) {
      List<Asset> found = QueryAssetsResponse.parseFrom(answer.body()).getAssetsList();
      if (found.size() != 1 || found.getFirst().getType() != query.getType()) {
        wrong.add("a query for " + query.getType() + " finds " + found);
      }
    }
    return answer;
  }

  /** Adds the counts and the wrong results of another host. */
  void include(VmLifecycleLoad other) {
    calls.add(other.calls.sum());
    replayed.add(other.replayed.sum());
    offline.add(other.offline.sum());
    wrong.addAll(other.wrong);
  }

  String figures() {
    return "%d calls, %d failed, %d replayed, %d offline, slowest %d ms"
        .formatted(
            calls.sum(),
            failures.size(),
            replayed.sum(),
            offline.sum(),
            slowestNanos.get() / 1_000_000);
  }
}
