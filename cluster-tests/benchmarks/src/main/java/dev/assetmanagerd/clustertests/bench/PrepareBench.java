package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.LoopXfs;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.storage.file.PageCache;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Prepares disk images of several sizes for one VM after the other, on ext4 (or whatever the
 * directory is on) and XFS, and compares this with ln and cp there. XFS needs root, to mount a
 * file.
 */
final class PrepareBench {
  private static final Duration MOST = Duration.ofMinutes(10);
  private static final int ROUNDS = 5;
  private static final int COMMAND_ROUNDS = 3;
  private static final int ROW = 100;
  private static final int CHUNK = 10 << 20;
  private static final byte[] ZEROS = new byte[CHUNK];

  private final BenchOptions options;
  private final Report report;
  private final List<List<String>> rows = new ArrayList<>();

  PrepareBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  /**
   * A disk image.
   *
   * @param percent how much of it is data; the rest are zeros
   */
  record Image(long bytes, int percent) {
    InputStream open() {
      List<InputStream> parts = new ArrayList<>();
      for (long at = 0; at < bytes; at += CHUNK) {
        int length = (int) Math.min(CHUNK, bytes - at);
        int data = length / 100 * percent;
        parts.add(new RandomContent(at, data).open());
        parts.add(new ByteArrayInputStream(ZEROS, 0, length - data));
      }
      return new SequenceInputStream(Collections.enumeration(parts));
    }

    @Override
    public String toString() {
      return (bytes >> 20) + " MiB, " + percent + " % data";
    }
  }

  void run() throws Exception {
    report.heading("PrepareAssets, one node");
    Path directory = Files.createDirectories(options.directory().resolve("prepare"));
    onFileSystem(directory.resolve("plain"), directory.resolve("cluster-plain"), "disk", false);
    long imageMiB = 1024 + 12 * (options.uploadBytes() >> 20);
    try (LoopXfs xfs = new LoopXfs(directory.resolve("xfs"), imageMiB)) {
      onFileSystem(xfs.directory(), directory.resolve("cluster-xfs"), "XFS", true);
    }
    report.table(
        List.of(
            "ms",
            "first",
            "first `cp` and `sync`",
            "repeated",
            "next VMs p50, most",
            "`ln`",
            "`cp --sparse=always`",
            "and `sync`",
            "`cp --reflink`"),
        rows);
  }

  private void onFileSystem(Path where, Path cluster, String name, boolean reflinks)
      throws Exception {
    Path jails = Files.createDirectories(where.resolve("jails"));
    Path blobs = Files.createDirectories(where.resolve("blobs"));
    ClusterOptions one =
        ClusterOptions.of(1, cluster)
            .withJvm(options.jvmArguments())
            .with("LOCAL_STORAGE_PATH", blobs.toString())
            .with("PREPARE_ROOTS", jails.toString());
    try (TestCluster running = TestCluster.start(one)) {
      Node node = running.leader();
      var _ = upload(node, "warm-up", new Image(CHUNK, 10));
      for (int i = 0; i < ROW; i++) {
        var unusedToo = prepare(node, "warm-up", jails.resolve("warm-up-" + i));
      }
      for (long bytes :
          List.of(options.uploadBytes() / 5, options.uploadBytes(), 3 * options.uploadBytes())) {
        for (int percent : List.of(10, 100)) {
          measure(node, name, jails, blobs, new Image(bytes, percent), reflinks);
        }
      }
      inARow(node, name, jails, new Image(options.uploadBytes() / 5, 100));
    } finally {
      command("rm", "-rf", jails.toString(), blobs.toString());
    }
  }

  private void measure(
      Node node, String name, Path jails, Path blobs, Image image, boolean reflinks)
      throws Exception {
    String id = "image-" + image.bytes() + "-" + image.percent();
    Path blob = blobs.resolve(upload(node, id, image).getLocation());
    Path vm = jails.resolve("vm");
    coolDown(blob, reflinks);
    double firstCopy = shell("cp --sparse=always", blob, jails, "sync");
    coolDown(blob, reflinks);
    double once = prepare(node, id, vm);
    double again = prepare(node, id, vm);
    List<Double> next = new ArrayList<>();
    List<Double> link = new ArrayList<>();
    List<Double> copy = new ArrayList<>();
    List<Double> synced = new ArrayList<>();
    List<Double> clone = new ArrayList<>();
    for (int round = 0; round < ROUNDS; round++) {
      command("rm", "-rf", vm.toString());
      if (!reflinks) {
        awaitCopy(jails, image);
      }
      command("sync");
      next.add(prepare(node, id, vm));
    }
    if (!reflinks) {
      awaitCopy(jails, image); // so that the commands have the disk for themselves
    }
    for (int round = 0; round < COMMAND_ROUNDS; round++) {
      link.add(shell("ln", blob, jails));
      copy.add(shell("cp --sparse=always", blob, jails));
      synced.add(shell("cp --sparse=always", blob, jails, "sync"));
      if (reflinks) {
        clone.add(shell("cp --reflink=always", blob, jails));
      }
    }
    rows.add(
        List.of(
            name + ", " + image,
            millis(once),
            millis(firstCopy),
            millis(again),
            millis(new RepeatedMeasurements(next).median())
                + ", "
                + millis(new RepeatedMeasurements(next).most()),
            millis(new RepeatedMeasurements(link).median()),
            millis(new RepeatedMeasurements(copy).median()),
            millis(new RepeatedMeasurements(synced).median()),
            reflinks ? millis(new RepeatedMeasurements(clone).median()) : "-"));
    delete(node, id);
    command("find", jails.toString(), "-mindepth", "2", "-not", "-name", "lock", "-delete");
  }

  /**
   * A first copy reads from the disk. In a VM, it also fills pages far more slowly than those freed
   * a moment ago.
   */
  private static void coolDown(Path blob, boolean reflinks) throws Exception {
    command("sync");
    var _ = PageCache.drop(blob);
    command("sleep", reflinks ? "0" : "20");
  }

  /** Prepares many VMs without a pause, as a host does after a start. */
  private void inARow(Node node, String name, Path jails, Image image) throws Exception {
    var _ = upload(node, "row", image);
    List<Double> each = new ArrayList<>();
    for (int i = 0; i < ROW; i++) {
      Path vm = jails.resolve("row-" + i);
      each.add(prepare(node, "row", vm));
      command("rm", "-rf", vm.toString());
    }
    report.line(
        "%d VMs in a row from one image of %s on %s: %s ms at p50, at most %s ms",
        ROW,
        image,
        name,
        millis(new RepeatedMeasurements(each).median()),
        millis(new RepeatedMeasurements(each).most()));
    delete(node, "row");
  }

  static void awaitCopy(Path jails, Image image) {
    Awaitility.await()
        .atMost(MOST)
        .pollInterval(Duration.ofMillis(20))
        .ignoreException(UncheckedIOException.class)
        .until(() -> {
          try (Stream<Path> files = Files.walk(jails, 2)) {
            return files.anyMatch(file ->
                String.valueOf(file.getParent()).contains("assetmanagerd-copies")
                    && file.toFile().length() == image.bytes()
                    && !file.toString().endsWith(".part"));
          }
        });
  }

  private static double shell(String how, Path blob, Path jails, String... after)
      throws IOException, InterruptedException {
    Path target = jails.resolve("by-command");
    command("sync"); // so that none writes what others left
    StringBuilder run = new StringBuilder(how + " '" + blob + "' '" + target + "'");
    for (String more : after) {
      run.append(" && ").append(more).append(" '").append(target).append('\'');
    }
    long begin = System.nanoTime();
    command("sh", "-c", run.toString());
    double seconds = (System.nanoTime() - begin) / 1e9;
    Files.delete(target);
    return seconds;
  }

  private static String millis(double seconds) {
    return String.format(Locale.ROOT, "%.0f", seconds * 1000);
  }

  /** Returns the seconds until the files are there. */
  private static double prepare(Node node, String id, Path vm) {
    long begin = System.nanoTime();
    var _ =
        AssetManagerServiceGrpc.newBlockingStub(node.channel())
            .withDeadlineAfter(MOST.toSeconds(), TimeUnit.SECONDS)
            .prepareAssets(
                PrepareAssetsRequest.newBuilder()
                    .addAssetIds(id)
                    .setTargetPath(vm.toString())
                    .setPreparedFor("bench")
                    .build());
    return (System.nanoTime() - begin) / 1e9;
  }

  static Asset upload(Node node, String id, Image image) throws IOException, CallFailedException {
    UploadAssetMetadata metadata =
        UploadAssetMetadata.newBuilder()
            .setId(id)
            .setName(id)
            .setType(AssetType.ASSET_TYPE_DISK_IMAGE)
            .build();
    try (InputStream bytes = image.open()) {
      return Uploads.overGrpc(node.channel(), metadata, bytes, MOST);
    }
  }

  private static void delete(Node node, String id) {
    var _ =
        AssetManagerServiceGrpc.newBlockingStub(node.channel())
            .withDeadlineAfter(MOST.toSeconds(), TimeUnit.SECONDS)
            .deleteAsset(DeleteAssetRequest.newBuilder().setId(id).build());
  }

  static void command(String... command) throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    if (!process.waitFor(10, TimeUnit.MINUTES) || process.exitValue() != 0) {
      throw new IllegalStateException(String.join(" ", command) + ": " + output);
    }
  }
}
