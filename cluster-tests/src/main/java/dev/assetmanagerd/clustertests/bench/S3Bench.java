package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.s3.S3BlobStore;
import dev.assetmanagerd.storage.s3.S3Checksums;
import dev.assetmanagerd.storage.s3.S3Credentials;
import dev.assetmanagerd.storage.s3.S3Options;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Transfers one large object to and from an S3 server on this machine. Several clients take turns.
 */
final class S3Bench {
  private static final double MIB = 1 << 20;
  private static final int RANGES = 4;

  /** One contender's results, round by round. */
  private record Series(List<Double> up, List<Double> down, List<Double> peakMib) {
    Series() {
      this(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    }
  }

  private final BenchOptions options;
  private final Report report;

  S3Bench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run() throws IOException {
    report.heading("A blob of " + (options.uploadBytes() >> 20) + " MiB to and from MinIO");
    if (!RealServer.MINIO.isInstalled()) {
      report.line("Left out: MinIO is not installed; see storage/s3-server/install.");
      return;
    }
    Path directory = Files.createDirectories(options.directory().resolve("s3"));
    Path file = directory.resolve("content");
    try (InputStream bytes = new RandomContent(6, options.uploadBytes()).open()) {
      Files.copy(bytes, file, StandardCopyOption.REPLACE_EXISTING);
    }
    Hashing.Content content = Hashing.sha256(file);
    try {
      S3Server server = RealServer.MINIO.shared();
      String bucket = server.newBucket();
      List<S3Contender> contenders = new ArrayList<>();
      contenders.add(
          new OurStore(S3BlobStore.open(storeOptions(server, bucket, directory)), content, RANGES));
      contenders.add(ProgramTransfers.rclone(server.endpoint(), bucket, directory));
      contenders.add(ProgramTransfers.mc(server.endpoint(), bucket, directory));
      measure(contenders, file, content);
    } finally {
      Files.delete(file);
    }
  }

  private void measure(List<S3Contender> contenders, Path file, Hashing.Content content)
      throws IOException {
    Map<String, Series> all = new LinkedHashMap<>();
    contenders.forEach(contender -> all.put(contender.name(), new Series()));
    for (int round = 0; round <= options.rounds(); round++) {
      for (S3Contender contender : contenders) {
        Series series =
            round == 0 ? new Series() : all.getOrDefault(contender.name(), new Series());
        turn(contender, file, content, series); // the first round is the warm-up
      }
    }
    Series ours = all.values().iterator().next();
    List<List<String>> rows = new ArrayList<>();
    all.forEach(
        (name, series) ->
            rows.add(
                List.of(
                    name,
                    new Spread(series.up()).text("%.0f"),
                    new Spread(ours.up()).over(new Spread(series.up())).text("%.2f"),
                    new Spread(series.down()).text("%.0f"),
                    new Spread(ours.down()).over(new Spread(series.down())).text("%.2f"),
                    !series.equals(ours) ? "" : new Spread(series.peakMib()).text("%.0f"))));
    report.table(
        List.of(
            "by",
            "up, MiB/s",
            "assetmanagerd's × this",
            "down, MiB/s",
            "assetmanagerd's × this",
            "peak RSS of the client's JVM, MiB"),
        rows);
  }

  private void turn(S3Contender contender, Path file, Hashing.Content content, Series series)
      throws IOException {
    ProcessMemory memory = new ProcessMemory(ProcessHandle.current().pid());
    System.gc(); // do not count garbage that earlier contenders left on the heap
    memory.resetPeak();
    Path target = file.resolveSibling("downloaded");
    try {
      series.up().add(mibPerSecond(() -> contender.upload(file)));
      series.down().add(mibPerSecond(() -> contender.download(target)));
      series.peakMib().add(memory.peakResidentBytes() / MIB);
      if (!Hashing.sha256(target).equals(content)) {
        throw new IllegalStateException(contender.name() + " brought other bytes");
      }
    } finally {
      Files.deleteIfExists(target);
      contender.delete();
    }
  }

  private interface IoTask {
    void run() throws IOException;
  }

  private double mibPerSecond(IoTask task) throws IOException {
    long begin = System.nanoTime();
    task.run();
    return options.uploadBytes() / MIB / ((System.nanoTime() - begin) / 1e9);
  }

  private static S3Options storeOptions(S3Server server, String bucket, Path directory) {
    return new S3Options(
        bucket,
        "us-east-1",
        Optional.of(server.endpoint()),
        true,
        "",
        new S3Credentials.Key(S3Server.KEY, S3Server.SECRET),
        S3Checksums.WHEN_SUPPORTED,
        true,
        16L << 20,
        RANGES,
        Duration.ofSeconds(60),
        1 << 20,
        directory.resolve("spool"),
        "bench");
  }
}
