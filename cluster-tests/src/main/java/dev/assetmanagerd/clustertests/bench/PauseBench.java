package dev.assetmanagerd.clustertests.bench;

import static org.awaitility.Awaitility.await;

import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.util.concurrent.Uninterruptibles;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.Ran;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Pauses a VM with 512 MiB of memory, half of it used, that changes 20 MiB in scattered pages. Its
 * disk is nearly empty. The peer is tar, zstd and curl, to the same MinIO.
 */
final class PauseBench {
  private static final String LAUNCHER = System.getProperty("bench.launcher.new");
  private static final int MIB = 1 << 20;
  private static final int PAGE = 4096;
  private static final int USED_PAGES = 256 * MIB / PAGE;
  private static final int CHANGED_PAGES = 20 * MIB / PAGE;

  private final Report report;
  private final Path directory;
  private final boolean quick;
  private final Random random = new Random(1);
  private final S3Server minio = RealServer.MINIO.shared();
  private final String bucket = minio.newBucket();
  private final String curl =
      "curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u "
          + S3Server.KEY
          + ":"
          + S3Server.SECRET
          + " "
          + minio.endpoint()
          + "/";
  private final String archive = curl + minio.newBucket() + "/vm";
  private final ListMultimap<String, Double> figures = LinkedListMultimap.create();

  /** An agent, and how to call it. */
  private record VmHost(ChildProcess process, String address, Path jails) implements AutoCloseable {
    @Override
    public void close() {
      process.close();
    }
  }

  PauseBench(Report report, Path directory, boolean quick) throws IOException {
    this.report = report;
    this.directory = Files.createDirectories(directory);
    this.quick = quick;
  }

  void run() throws Exception {
    run(true, true);
  }

  /** Only compares the times, for one size of disk. */
  void compareOnly(boolean direct) throws Exception {
    run(direct, false);
  }

  private void run(boolean direct, boolean whole) throws Exception {
    report.heading(
        "Pauses of a VM, with three nodes over MinIO" + (direct ? ", straight to the bucket" : ""));
    try (TestCluster cluster =
            TestCluster.start(
                FleetBench.onS3(
                    ClusterOptions.of(3, directory)
                        .with("S3_DIRECT_HOSTS", Boolean.toString(direct)),
                    bucket,
                    minio.endpoint()),
                Path.of(LAUNCHER));
        Agents agents = new Agents(cluster, directory.resolve("agents"), 4);
        VmHost source = start(agents, 0)) {
      try (VmHost target = start(agents, 1)) {
        for (int round = 0; round < (quick ? 1 : 3); round++) {
          compare(source, target, 10);
          if (whole) {
            compare(source, target, 100);
          }
        }
      }
      report.table(
          List.of("figure", "median (range)"),
          figures.keySet().stream()
              .map(name -> List.of(name, new Spread(figures.get(name)).text("%.2f")))
              .toList());
      if (whole && !quick) {
        Path vm = hundredPauses(source);
        resumeOnAnEmptyHost(agents, 2, vm, "");
        restoreAndMove(cluster);
        resumeOnAnEmptyHost(agents, 3, vm, ", after a backup, a restore and a move of the store");
      }
    }
  }

  private static VmHost start(Agents agents, int number) throws IOException {
    var host = agents.get(number);
    return new VmHost(
        agents.startReal(host, Encryption.NONE, Map.of("SCRUB_RATE", "0", "CACHE_PEERS", "false")),
        host.apiAddress(),
        agents.jails(host));
  }

  private void compare(VmHost source, VmHost target, int diskGib) throws Exception {
    Path vm = boot(source, diskGib);
    String disk = diskGib + " GiB, ";
    for (String which : List.of("first", "next")) {
      long before = stored();
      shell("sync");
      double theirs =
          shell("tar -cS -C " + vm + " . | zstd -1 -qf -o vm.zst && " + archive + " -T vm.zst");
      shell("sync");
      double paused = publish(source, vm);
      double ours = paused + awaitDurable(source);
      figures.put(disk + which + ": s more until it resumes on its host", resume(source, vm));
      double bytes = (double) (stored() - before);
      shell("rm -rf theirs; mkdir theirs; sync");
      double theirResume = shell(archive + " | zstd -d | tar -x -C theirs");
      shell("rm -rf theirs; sync");
      double resume = resume(target, vm);
      figures.put(disk + which + ": MiB stored", bytes / MIB);
      figures.put(
          disk + which + (which.equals("first") ? ": × their bytes" : ": × what changed"),
          bytes
              / (double)
                  (which.equals("first") ? Files.size(directory.resolve("vm.zst")) : 20L * MIB));
      figures.put(disk + which + ": s paused", paused);
      figures.put(disk + which + ": s until durable", ours);
      figures.put(disk + which + ": × their time", ours / theirs);
      figures.put(disk + which + ": resume × their time", resume / theirResume);
      change(vm);
    }
    DurableFiles.deleteRecursively(vm);
    call(source, "assetmanagerd.set.v1.SetService/DeleteVm", "{\"name\": \"vm\"}");
    await("the store is empty")
        .atMost(Duration.ofMinutes(1))
        .pollInterval(Duration.ofSeconds(1))
        .until(() -> stored() < MIB);
  }

  private Path boot(VmHost host, int diskGib) throws Exception {
    Path vm = Files.createDirectories(host.jails().resolve("vm"));
    // Like Firecracker, this writes the zeros of the memory.
    shell(
        "cd %s; /sbin/mke2fs -q -t ext4 -O ^resize_inode,sparse_super2 -E lazy_itable_init=1,lazy_journal_init=1 disk %dG; head -c 512M /dev/zero >memory; date >state"
            .formatted(vm, diskGib));
    write(vm, IntStream.range(0, USED_PAGES));
    return vm;
  }

  private void change(Path vm) throws IOException {
    write(vm, random.ints(0, USED_PAGES).distinct().limit(CHANGED_PAGES));
  }

  /** zstd halves these pages, as it does the memory of a Linux guest. */
  private void write(Path vm, IntStream pages) throws IOException {
    byte[] page = new byte[PAGE];
    SplittableRandom bytes = new SplittableRandom(random.nextLong());
    try (RandomAccessFile memory = new RandomAccessFile(vm.resolve("memory").toFile(), "rw")) {
      for (int number : pages.toArray()) {
        bytes.nextBytes(page);
        for (int i = 0; i < PAGE; i++) {
          page[i] &= 15;
        }
        memory.seek((long) number * PAGE);
        memory.write(page);
      }
    }
  }

  private double publish(VmHost host, Path vm) throws Exception {
    return call(
        host,
        "assetmanagerd.set.v1.SetService/PublishSnapshot",
        "{'directory': '%s', 'vm': {'name': 'vm'}, 'files': [{'name': 'memory', 'shared': true}, {'name': 'state'}, {'name': 'disk'}]}"
            .formatted(vm)
            .replace('\'', '"'));
  }

  private double awaitDurable(VmHost host) throws Exception {
    return call(
        host,
        "assetmanagerd.set.v1.SetService/AwaitSnapshot",
        "{\"id\": " + JsonParser.parseString(output()).getAsJsonObject().get("id") + "}");
  }

  private double resume(VmHost host, Path vm) throws Exception {
    Path clone = host.jails().resolve("clone");
    double seconds =
        call(
            host,
            "asset.v1.AssetManagerService/PrepareAssets",
            "{\"assetIds\": [\"vm:vm\"], \"targetPath\": \"" + clone + "\"}");
    for (String name : List.of("memory", "state", "disk")) {
      if (!SparseFiles.haveSameBytes(vm.resolve(name), clone.resolve(name))) {
        throw new AssertionError(clone.resolve(name) + " differs from its pause");
      }
    }
    DurableFiles.deleteRecursively(clone);
    return seconds;
  }

  private Path hundredPauses(VmHost host) throws Exception {
    Path vm = boot(host, 10);
    for (int i = 0; i < 100; i++) {
      change(vm);
      figures.put("each of 100", publish(host, vm) + awaitDurable(host));
    }
    Uninterruptibles.sleepUninterruptibly(Duration.ofSeconds(15)); // for the deletions
    report.line(
        "100 pauses of 256 MiB of data take %s s each, and leave %d MiB in the store. MiB in caches:",
        new Spread(figures.get("each of 100")).text("%.2f"), stored() / MIB);
    shell("du -sm $(find . -maxdepth 3 -name cache) | xargs");
    report.line("%s", output());
    return vm;
  }

  private void resumeOnAnEmptyHost(Agents agents, int number, Path vm, String when)
      throws Exception {
    try (VmHost host = start(agents, number)) {
      report.line(
          "The last resumes byte for byte on an empty host in %.2f s%s.", resume(host, vm), when);
    }
  }

  private void restoreAndMove(TestCluster cluster) throws Exception {
    String at = " --endpoint " + cluster.leader().apiAddress();
    shell(LAUNCHER + " backup create --to backup.tar.gz" + at);
    Path next =
        Files.writeString(
            directory.resolve("next.env"),
            "UNKEY_ASSETMANAGERD_STORAGE_BACKEND=local\nUNKEY_ASSETMANAGERD_LOCAL_STORAGE_PATH="
                + Files.createDirectory(directory.resolve("moved")));
    cluster.nodes().forEach(cluster::kill);
    for (Node node : cluster.nodes()) {
      cluster.wipe(node);
      DurableFiles.deleteRecursively(cluster.cacheDirectory(node));
      Ran restored =
          cluster.run(
              node,
              "backup",
              "restore",
              "--check-blobs",
              directory.resolve("backup.tar.gz").toString());
      if (restored.exitCode() != 0) {
        throw new AssertionError(restored.output());
      }
      cluster.set(node, "NEXT_STORE_FILE", next.toString());
    }
    cluster.nodes().forEach(cluster::start);
    cluster.awaitReady();
    shell(LAUNCHER + " vm recover --force" + at);
    shell(LAUNCHER + " store move" + at);
  }

  private long stored() throws Exception {
    shell(curl + bucket);
    return Pattern.compile("<Size>(\\d+)")
        .matcher(output())
        .results()
        .mapToLong(size -> Long.parseLong(size.group(1)))
        .sum();
  }

  @CanIgnoreReturnValue
  private double call(VmHost host, String method, String json) throws Exception {
    return shell(
        "curl -sS --fail-with-body -H 'Connect-Timeout-Ms: 120000' http://%s/%s --json '%s'"
            .formatted(host.address(), method, json));
  }

  /** Returns the seconds that a script takes. */
  @CanIgnoreReturnValue
  private double shell(String script) throws Exception {
    long begin = System.nanoTime();
    Process shell =
        new ProcessBuilder("bash", "-eo", "pipefail", "-c", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("output").toFile())
            .start();
    if (shell.waitFor() != 0) {
      throw new IOException(script + "\n" + output());
    }
    return (System.nanoTime() - begin) / 1e9;
  }

  private String output() throws IOException {
    return Files.readString(directory.resolve("output"));
  }
}
