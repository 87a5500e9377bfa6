package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.WallClock;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.chaos.nemesis.FaultPrerequisite;
import dev.assetmanagerd.clustertests.chaos.nemesis.FaultTarget;
import dev.assetmanagerd.clustertests.chaos.nemesis.PowerLossDisk;
import dev.assetmanagerd.clustertests.chaos.nemesis.StaleDisks;
import dev.assetmanagerd.clustertests.chaos.workload.ImageClient;
import dev.assetmanagerd.clustertests.chaos.workload.ImageSources;
import dev.assetmanagerd.clustertests.chaos.workload.WebServer;
import dev.assetmanagerd.clustertests.network.Namespaces;
import dev.assetmanagerd.clustertests.network.OwnedNames;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.clustertests.network.SlowLoopback;
import dev.assetmanagerd.clustertests.observe.BucketStore;
import dev.assetmanagerd.clustertests.observe.FileStore;
import dev.assetmanagerd.clustertests.observe.StoreView;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/** The equipment of a run besides its nodes, created if its nemeses need it. Closing removes it. */
final class RunResources implements AutoCloseable {
  /** Directory for the logs of nodes whose disk loses power, inside the run's directory. */
  static final String LOGS = "logs";

  private static final String SMALL_DISK_BYTES = "128m";
  private static final String HOST_DISK_BYTES = "256m";
  private static final String SNAPSHOT_EVERY = "300";
  private static final Duration RESCUE_MAX = Duration.ofMinutes(10);

  private final Deque<Closeable> made = new ArrayDeque<>();
  private ClusterOptions options;
  private Path jails;
  private boolean keeping = true;
  private Optional<Namespaces> links = Optional.empty();
  private Optional<SlowLoopback> slowLines = Optional.empty();
  private Optional<FaultProxy> storeLine = Optional.empty();
  private Optional<StoreView> store = Optional.empty();
  private Optional<ImageSources.BlobWriter> objects = Optional.empty();
  private Optional<WebServer> web = Optional.empty();
  private Optional<BuilderdStandIn> builder = Optional.empty();
  private Optional<Path> smallDisk = Optional.empty();
  private Optional<PowerLossDisk> power = Optional.empty();

  private RunResources(ClusterOptions options) {
    this.options = options;
    this.jails = options.jailerDirectory();
  }

  /**
   * Creates everything that is needed.
   *
   * @param options the options to start from
   */
  static RunResources make(Set<FaultPrerequisite> needs, ClusterOptions options) throws Exception {
    RunResources props = new RunResources(options);
    try {
      if (needs.contains(FaultPrerequisite.POWER)
          || needs.contains(FaultPrerequisite.SMALL_DISK)
          || needs.contains(FaultPrerequisite.SMALL_HOST_DISK)) {
        StaleDisks.takeAway();
      }
      for (FaultPrerequisite need : needs) {
        props.make(need);
      }
      props.startWebServer();
      return props;
    } catch (Exception e) {
      props.close();
      throw e;
    }
  }

  private void make(FaultPrerequisite need) throws Exception {
    switch (need) {
      case LINKS -> {
        links = Optional.of(keep(Namespaces.create()));
        options =
            options.withNetwork(links.get()).with("PREPARE_REMOTE_CALLERS", Boolean.toString(true));
      }
      case SLOW_LINES -> {
        slowLines = Optional.of(keep(new SlowLoopback()));
        options = options.withNetwork(slowLines.get());
      }
      case CLOCKS -> options = options.withWallClocks(WallClock.library().orElseThrow());
      case SNAPSHOTS -> options = options.with("SNAPSHOT_THRESHOLD", SNAPSHOT_EVERY);
      case SMALL_DISK -> mountSmall(options.blobDirectory(), SMALL_DISK_BYTES);
      case SMALL_HOST_DISK -> mountHostDisk();
      case POWER -> mountPower();
      case OBJECT_STORE -> startStore();
      case BUILDER -> startBuilder();
      case TRACING -> {
        // strace attaches to running processes.
      }
    }
  }

  /** Gives every node a cache, and makes it so small that images evict each other. */
  private void startWebServer() throws IOException {
    web = Optional.of(keep(WebServer.start(links.map(Namespaces::ownAddress).orElse("127.0.0.1"))));
    options =
        options
            .with("HTTP_SOURCE_HOSTS", web.get().host())
            .with("HTTP_SOURCE_ALLOW_PRIVATE", "true")
            .with("HTTP_SOURCE_ALLOW_PLAIN", "true")
            .with("MAX_ASSET_SIZE", Long.toString(ImageClient.CACHE_BYTES))
            .with("MAX_CACHE_SIZE", Long.toString(ImageClient.CACHE_BYTES))
            .with("PREFETCH_CACHE_SHARE", "1");
  }

  private void mountHostDisk() throws IOException {
    Path disk = options.directory().resolve("hosts");
    mountSmall(disk, HOST_DISK_BYTES);
    jails = Files.createDirectories(disk.resolve("jailer"));
    options =
        options
            .with("PREPARE_ROOTS", jails.toString())
            .with("CACHE_DIR", disk.resolve(ClusterOptions.NODE).toString());
  }

  private void mountSmall(Path disk, String size) throws IOException {
    Files.createDirectories(disk);
    String name = OwnedNames.next();
    run("mount", "-t", "tmpfs", "-o", "size=" + size, name, disk.toString());
    made.push(() -> put(disk));
    made.push(() -> run("umount", "-l", disk.toString()));
    made.push(() -> rescue(disk));
    smallDisk = Optional.of(disk);
  }

  /**
   * Puts prepared files on another disk, because clients read them, and they are not kept after a
   * reboot.
   */
  private void mountPower() throws IOException {
    Path directory = options.directory();
    power = Optional.of(PowerLossDisk.mount(directory.resolveSibling(""), directory));
    made.push(() -> put(directory));
    made.push(power.get()::close);
    made.push(() -> rescue(directory));
    keepLogs(directory, Files.createDirectories(directory.resolveSibling(LOGS)));
    jails = Files.createDirectories(options.directory().resolveSibling("jailer"));
    options = options.with("PREPARE_ROOTS", jails.toString());
  }

  /**
   * Keeps the nodes' logs on another disk. Otherwise a power failure would delete the messages
   * about it.
   */
  private void keepLogs(Path directory, Path logs) throws IOException {
    for (int i = 1; i <= options.nodes(); i++) {
      Path node = Files.createDirectories(directory.resolve("n" + i));
      Files.createSymbolicLink(node.resolve("node.log"), logs.resolve("n" + i + ".log"));
    }
    run("sync", "--file-system", directory.toString()); // or a power failure deletes the links
  }

  private void startStore() throws IOException {
    S3Server server = S3Server.shared();
    String bucket = server.newBucket();
    store = Optional.of(new BucketStore(server.endpoint(), bucket));
    objects = Optional.of((key, bytes, position) -> server.damage(bucket, key, bytes));
    FaultProxy proxy = keep(FaultProxy.start(server.endpoint()));
    storeLine = Optional.of(proxy);
    options = options.withBucket(proxy.endpoint(), bucket);
  }

  private void startBuilder() {
    BuilderdStandIn standIn =
        keep(BuilderdStandIn.start(options.directory().resolve("builderd.log")));
    builder = Optional.of(standIn);
    options =
        options
            .with("BUILDERD_ENABLED", "true")
            .with("BUILDERD_ENDPOINT", standIn.endpoint())
            .with("BUILDERD_POLL_INTERVAL", "500ms")
            .with("BUILDERD_RETRY_DELAY", "500ms")
            .with("BUILDERD_START_GRACE", "2s")
            .with("BUILDERD_TIMEOUT", "90s") // a build that times out may rightly run twice
            .with("BUILDERD_FAILURE_TTL", "1s");
  }

  private <T extends AutoCloseable> T keep(T prop) {
    made.push(() -> close(prop));
    return prop;
  }

  /**
   * Skips copying files from temporary disks when closing, because a good run needs no evidence.
   */
  void discardFiles() {
    keeping = false;
  }

  /** Copies the files of a disk to a directory beside it. */
  private void rescue(Path mountPoint) throws IOException {
    if (keeping) {
      Path rescued = rescued(mountPoint);
      Files.createDirectories(rescued);
      // Continues after errors, because files that cannot be read may be the reason for the
      // failure.
      Shell.tryRun(List.of("cp", "-a", mountPoint + "/.", rescued.toString()), RESCUE_MAX);
    }
  }

  /** Moves the copied files to the mount point after the disk was unmounted. */
  private void put(Path mountPoint) throws IOException {
    if (keeping) {
      Files.delete(mountPoint);
      Files.move(rescued(mountPoint), mountPoint);
    }
  }

  private static Path rescued(Path mountPoint) {
    return mountPoint.resolveSibling(mountPoint.getFileName() + "-rescued");
  }

  /** Returns the options to start the cluster with. */
  ClusterOptions options() {
    return options;
  }

  /** Returns the directory in which nodes may prepare files. */
  Path jails() {
    return jails;
  }

  /** Returns direct access to the blobs, without the product and without injected faults. */
  StoreView store() {
    return store.orElseGet(() -> new FileStore(options.blobDirectory(), powerLock()));
  }

  /** Returns the places where the workload may damage images. */
  ImageSources imageSources() {
    return new ImageSources(
        web.orElseThrow(),
        objects.orElseGet(() -> ImageSources.inPlace(options.blobDirectory(), powerLock())),
        objects.isEmpty());
  }

  private Lock powerLock() {
    return power.map(PowerLossDisk::reading).orElseGet(ReentrantLock::new);
  }

  /** Returns the equipment for the nemeses. */
  FaultTarget.Stage stage() {
    return new FaultTarget.Stage(links, slowLines, storeLine, builder, smallDisk, power);
  }

  private static void run(String... command) {
    var _ = Shell.run(List.of(command));
  }

  private static void close(AutoCloseable prop) throws IOException {
    try {
      prop.close();
    } catch (IOException | RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    List<Exception> failed = new ArrayList<>();
    while (!made.isEmpty()) {
      try {
        made.pop().close();
      } catch (IOException | RuntimeException e) {
        failed.add(e); // the others must still be removed
      }
    }
    if (!failed.isEmpty()) {
      IOException e = new IOException("not everything could be taken away");
      failed.forEach(e::addSuppressed);
      throw e;
    }
  }
}
