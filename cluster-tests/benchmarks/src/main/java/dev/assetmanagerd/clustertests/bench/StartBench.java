package dev.assetmanagerd.clustertests.bench;

import com.google.common.math.Quantiles;
import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.PrepareBench.Image;
import dev.assetmanagerd.clustertests.bench.TimedStarts.Wait;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;

/**
 * Measures what a VM waits for at a follower, for this tree and for an older one, beside three
 * reads and a put at a follower of etcd. Each tree's own launcher starts its nodes.
 */
final class StartBench {
  private static final int VMS_PER_SECOND = 5;
  private static final int VMS_PER_TURN = 15;
  private static final int READY_COPIES = 5;
  private static final String OURS = "this tree";
  private static final String OLD = "0.5.0";
  private static final String KEY = "{\"key\":\"dm0=\"";
  private static final String PUT =
      KEY
          + ",\"value\":\"%s\"}"
              .formatted(Base64.getEncoder().encodeToString(new byte[EtcdCluster.VALUE_BYTES]));

  private final Report report;
  private final Path directory;
  private final boolean quick;
  private final List<List<String>> rows = new ArrayList<>();

  StartBench(BenchOptions options, Report report, boolean quick) {
    this.report = report;
    this.directory = options.directory().resolve("start");
    this.quick = quick;
  }

  void run() throws Exception {
    report.heading("The start of a VM at a follower, five VMs a second");
    Optional<Path> binary = EtcdCluster.binary();
    if (binary.isEmpty()) {
      report.line("Left out: etcd is not installed (Debian: etcd-server).");
      return;
    }
    Path image = ext4Image(directory);
    try (EtcdCluster etcd = EtcdCluster.start(binary.get(), directory.resolve("etcd"));
        TestCluster old = start("old", image)) {
      report.line("Nodes have their launcher's flags. etcd %s, through JSON.", etcd.version());
      List<Wait> oldFirst = first(OLD, old, etcd, List.of());
      try (TestCluster ours = start("new", image)) {
        var _ = first(OURS, ours, etcd, oldFirst);
        warm(ours, old, etcd);
        report.table(
            List.of(
                "p50, p99 ms", "", "query", "prepare or put", "whole path", "× etcd", "× " + OLD),
            rows);
        readyCopies(ours);
      }
    }
  }

  /** Returns an image of 64 MiB with 4 MiB in 64 files. */
  static Path ext4Image(Path directory) throws Exception {
    Path files = Files.createDirectories(directory.resolve("files"));
    for (int i = 0; i < 64; i++) {
      Files.copy(new RandomContent(i, 64 << 10).open(), files.resolve("file-" + i));
    }
    Path image = directory.resolve("rootfs.ext4");
    PrepareBench.command(
        "/sbin/mke2fs", "-q", "-t", "ext4", "-d", files.toString(), image.toString(), "64M");
    return image;
  }

  private TestCluster start(String tree, Path image) throws Exception {
    TestCluster cluster =
        TestCluster.start(
            ClusterOptions.of(3, directory.resolve(tree)),
            Path.of(System.getProperty("bench.launcher." + tree)));
    uploadVm(cluster, image);
    return cluster;
  }

  /** Uploads the kernel and the root file system that {@link TimedStarts} asks for. */
  static void uploadVm(TestCluster cluster, Path image) throws Exception {
    Node leader = cluster.leader();
    upload(leader, AssetType.ASSET_TYPE_KERNEL, Map.of(), new RandomContent(0, 10 << 20).open());
    upload(
        leader, AssetType.ASSET_TYPE_ROOTFS, TimedStarts.IMAGE_LABELS, Files.newInputStream(image));
  }

  private static void upload(Node node, AssetType type, Map<String, String> labels, InputStream in)
      throws Exception {
    UploadAssetMetadata metadata =
        UploadAssetMetadata.newBuilder()
            .setId(type == AssetType.ASSET_TYPE_KERNEL ? "kernel" : "rootfs")
            .setName("vm")
            .setType(type)
            .putAllLabels(labels)
            .build();
    try (in) {
      var _ = Uploads.overGrpc(node.channel(), metadata, in, Duration.ofMinutes(1));
    }
  }

  /** New nodes compile a lot, so the trees do not take turns. etcd is called between the VMs. */
  private List<Wait> first(String name, TestCluster cluster, EtcdCluster etcd, List<Wait> old)
      throws Exception {
    int seconds = quick ? 15 : 30;
    List<Wait> vms = new ArrayList<>();
    List<Wait> yardstick = new ArrayList<>();
    try (LightHttp node = new LightHttp(cluster.follower().apiAddress());
        LightHttp member = new LightHttp(etcd.follower())) {
      TimedStarts metald = new TimedStarts(node, cluster.jailerDirectory());
      alternate(seconds, metald::vm, vms, () -> readsAndPut(member), yardstick);
    }
    String when = "first " + seconds + " s";
    row(when, name, vms, yardstick, old);
    row(when, "etcd beside it", yardstick, List.of(), List.of());
    return vms;
  }

  private void warm(TestCluster ours, TestCluster old, EtcdCluster etcd) throws Exception {
    List<Wait> ourVms = new ArrayList<>();
    List<Wait> oldVms = new ArrayList<>();
    List<Wait> yardstick = new ArrayList<>();
    try (LightHttp ourNode = new LightHttp(ours.follower().apiAddress());
        LightHttp oldNode = new LightHttp(old.follower().apiAddress());
        LightHttp member = new LightHttp(etcd.follower())) {
      TimedStarts atOurs = new TimedStarts(ourNode, ours.jailerDirectory());
      TimedStarts atOld = new TimedStarts(oldNode, old.jailerDirectory());
      for (int i = 0; i < (quick ? 100 : 500); i++) {
        var _ = List.of(atOurs.vm(), atOld.vm(), readsAndPut(member));
      }
      for (int round = 0; round < (quick ? 2 : 7); round++) {
        takeTurn(ourVms, atOurs::vm);
        takeTurn(oldVms, atOld::vm);
        takeTurn(yardstick, () -> readsAndPut(member));
      }
    }
    row("warm", OLD, oldVms, yardstick, List.of());
    row("warm", OURS, ourVms, yardstick, oldVms);
    row("warm", "etcd", yardstick, List.of(), List.of());
  }

  static void alternate(
      int seconds, Callable<Wait> vm, List<Wait> vms, Callable<Wait> etcd, List<Wait> yardstick)
      throws Exception {
    for (int i = 0; i < seconds * VMS_PER_SECOND; i++) {
      vms.add(inSlot(2 * VMS_PER_SECOND, vm));
      yardstick.add(inSlot(2 * VMS_PER_SECOND, etcd));
    }
  }

  static void takeTurn(List<Wait> waits, Callable<Wait> vm) throws Exception {
    for (int i = 0; i < VMS_PER_TURN; i++) {
      waits.add(inSlot(VMS_PER_SECOND, vm));
    }
  }

  /** Unlike a rate limiter, this never catches up after a slow call. */
  private static Wait inSlot(int perSecond, Callable<Wait> calls) throws Exception {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(1) / perSecond;
    Wait wait = calls.call();
    Uninterruptibles.sleepUninterruptibly(Duration.ofNanos(end - System.nanoTime()));
    return wait;
  }

  static Wait readsAndPut(LightHttp member) throws IOException {
    long begin = System.nanoTime();
    for (int i = 0; i < 3; i++) {
      var _ = member.post("/v3/kv/range", KEY + "}");
    }
    long read = System.nanoTime();
    var _ = member.post("/v3/kv/put", PUT);
    long end = System.nanoTime();
    return new Wait((read - begin) / 3e6, (end - read) / 1e6, (end - begin) / 1e6);
  }

  private void readyCopies(TestCluster cluster) throws Exception {
    Image small = new Image(400L << 20, 10);
    try (LightHttp node = new LightHttp(cluster.follower().apiAddress())) {
      TimedStarts metald = new TimedStarts(node, cluster.jailerDirectory());
      for (Image image : quick ? List.of(small) : List.of(small, new Image(2L << 30, 10))) {
        List<String> id =
            List.of(PrepareBench.upload(cluster.leader(), "disk-" + image.bytes(), image).getId());
        var _ = metald.prepare(id); // the node makes copies from now on
        List<Double> millis = new ArrayList<>();
        while (millis.size() < READY_COPIES) {
          PrepareBench.awaitCopy(cluster.jailerDirectory(), image);
          millis.add(metald.prepare(id));
        }
        report.line(
            "Prepare from a ready copy of %s: %s ms",
            image, new RepeatedMeasurements(millis).text("%.1f"));
      }
    }
  }

  private void row(String when, String name, List<Wait> waits, List<Wait> etcd, List<Wait> old) {
    rows.add(
        List.of(
            when,
            name,
            percentiles(waits, Wait::query),
            percentiles(waits, Wait::prepare),
            percentiles(waits, Wait::whole),
            ratio(waits, etcd),
            ratio(waits, old)));
  }

  static String percentiles(List<Wait> waits, ToDoubleFunction<Wait> part) {
    return String.format(Locale.ROOT, "%.1f, %.1f", at(50, waits, part), at(99, waits, part));
  }

  static String ratio(List<Wait> waits, List<Wait> others) {
    return others.isEmpty()
        ? ""
        : String.format(
            Locale.ROOT, "%.2f", at(50, waits, Wait::whole) / at(50, others, Wait::whole));
  }

  private static double at(int percentile, List<Wait> waits, ToDoubleFunction<Wait> part) {
    return Quantiles.percentiles()
        .index(percentile)
        .compute(waits.stream().mapToDouble(part).toArray());
  }
}
