package dev.assetmanagerd.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.HostAgent;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.AnonymousCaller;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.server.Main;
import dev.assetmanagerd.set.v1.DiscardSnapshotRequest;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsRequest;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.TestJvm;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.vm.v1.HostState;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A VM host with the real agent on real files. Only its network and its power are simulated. */
final class SimulatedHost implements Callee, AutoCloseable {
  static final List<FailPoint> UPLOAD_STEPS =
      List.of(FailPoint.PUBLISH_AFTER_PLAN, FailPoint.PUBLISH_AFTER_UPLOAD);

  static final List<FailPoint> SAVE_STEPS =
      List.of(
          FailPoint.SAVE_BEFORE_PAUSE,
          FailPoint.SAVE_AFTER_PAUSE,
          FailPoint.SAVE_AFTER_SNAPSHOT,
          FailPoint.PUBLISH_AFTER_COPY,
          FailPoint.PUBLISH_AFTER_JOURNAL);

  /** Lets tiny files take the paths of large ones: layers, pieces, tables and unread clones. */
  private static final PackSizeThresholds TINY_FILES_ARE_LARGE =
      new PackSizeThresholds(256, 500_000);

  /** That of "nobody". The JDK does not know the uid of a user without an account. */
  private static final int AGENT_UID = 65534;

  final Path root;
  final HostDisk disk;
  final List<HostState> sent = new CopyOnWriteArrayList<>();
  final List<Link.Request<?>> forwarded = new CopyOnWriteArrayList<>();
  Link link;
  Breakpoints breakpoints;

  private final String id;
  private final Script script;
  private final Map<String, String> environment = new HashMap<>();
  private final ResourceCloser process = new ResourceCloser();
  private final ResourceCloser leftovers = new ResourceCloser();
  private final AtomicReference<Duration> skipped = new AtomicReference<>(Duration.ZERO);
  private ThreadGroup threads;
  private HostAgent agent;
  private volatile ManagedChannel channel;
  private int boots;
  private int directories;

  SimulatedHost(Script script, Path parent, String name, SimulatedNode node) throws IOException {
    this.script = script;
    this.id = name + script.name;
    this.root = parent.resolve(id);
    this.disk = leftovers.add(new HostDisk(root));
    set("HOST_ID", id);
    set("AGENT_NODES", node.address());
    set("AGENT_DIR", root.resolve("agent").toString());
    set("CACHE_DIR", root.resolve("cache").toString());
    set("PREPARE_ROOTS", root.resolve("jails").toString());
    set("NODE_LABELS", "gpu=yes");
    set("TLS_MODE", "disabled");
  }

  void set(String option, String value) {
    environment.put(PREFIX + option, value);
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public Channel channel() {
    return channel;
  }

  Path newDirectory() {
    return root.resolve("jails/run" + ++directories);
  }

  void start() throws Exception {
    start(true);
  }

  void start(boolean connected) throws Exception {
    link = new Link(sent::add, forwarded::add);
    if (!connected) {
      link.cut();
    }
    breakpoints = new Breakpoints();
    var unused = leftovers.<AutoCloseable>add(breakpoints::abortAll);
    // Threads inherit their group, so a kill can wait for those of this agent.
    ThreadGroup group = new ThreadGroup(id);
    threads = group;
    ExecutorService calls = Executors.newCachedThreadPool(task -> new Thread(group, task, "call"));
    unused = leftovers.<AutoCloseable>add(calls::shutdownNow);
    EventLoopGroup io = new MultiThreadIoEventLoopGroup(1, calls, NioIoHandler.newFactory());
    unused =
        leftovers.<AutoCloseable>add(() -> io.shutdownGracefully(0, 0, TimeUnit.SECONDS).await());
    agent = calls.submit(() -> assemble(io)).get();

    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    Server server =
        builder
            .addServices(agent.services())
            .intercept(new CallInterceptor())
            .intercept(new AnonymousCaller())
            .intercept(breakpoints)
            .executor(calls)
            .build()
            .start();
    unused = process.<AutoCloseable>add(server::shutdownNow);
    channel =
        NettyChannelBuilder.forAddress(server.getListenSockets().getFirst())
            .usePlaintext()
            .directExecutor()
            .build();
    unused = process.<AutoCloseable>add(channel::shutdownNow);
    if (connected) {
      awaitContact();
    }
  }

  /**
   * Runs the agent in a process of its own, with the launcher's heap and the package's rights.
   * Needs root. Such a host has no simulated faults.
   */
  @CanIgnoreReturnValue
  Process startAsPackaged(String... withoutCapabilities) throws Exception {
    breakpoints = new Breakpoints();
    FreePorts ports = leftovers.add(new FreePorts());
    int port = ports.next();
    set("AGENT_PORT", Integer.toString(port));
    set("AGENT_PEER_ADDRESS", "127.0.0.1:" + ports.next());
    set("OTEL_ENABLED", "false");
    set("OTEL_PROMETHEUS_ENABLED", "false");
    Files.setAttribute(root, "unix:uid", AGENT_UID);
    String unit = "deploy/package/src/root/usr/lib/systemd/system/assetmanagerd-agent.service";
    String capabilities =
        find(unit, "AmbientCapabilities=(.*)")
            .replace("CAP_", "+")
            .replace(' ', ',')
            .toLowerCase(Locale.ROOT);
    for (String missing : withoutCapabilities) {
      capabilities = capabilities.replace("+" + missing, "-" + missing);
    }
    List<String> command =
        new ArrayList<>(List.of("setpriv", "--pdeathsig=KILL", "--clear-groups"));
    command.addAll(List.of("--reuid=" + AGENT_UID, "--regid=" + AGENT_UID));
    command.addAll(List.of("--inh-caps=" + capabilities, "--ambient-caps=" + capabilities));
    command.addAll(List.of("../test-support/with-filter", "../" + unit));
    command.addAll(
        TestJvm.command(
            find("deploy/launcher/agent.options", "\n(-Xmx\\w+)"),
            "-XX:+ExitOnOutOfMemoryError",
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName(),
            "agent"));
    Path log = root.resolve("log");
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
    builder.environment().putAll(environment);
    Process running = builder.start();
    var unused = leftovers.<AutoCloseable>add(() -> running.destroyForcibly().waitFor());
    Script.await(
        id + " reaches the cluster",
        () -> {
          assertThat(running.isAlive()).as(Files.readString(log)).isTrue();
          return Files.exists(root.resolve("agent/state"))
              && Files.readString(log).contains(" listens on ");
        });
    channel = NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
    unused = leftovers.<AutoCloseable>add(channel::shutdownNow);
    return running;
  }

  private static String find(String file, String pattern) throws IOException {
    Matcher found = Pattern.compile(pattern).matcher(Files.readString(Path.of("..", file)));
    assertThat(found.find()).as("%s has %s", file, pattern).isTrue();
    return found.group(1);
  }

  private HostAgent assemble(EventLoopGroup io) throws Exception {
    AgentConfig config = AgentConfig.read(environment, TINY_FILES_ARE_LARGE);
    Files.createDirectories(config.settings().directory());
    List<Path> roots = config.common().get(PrepareOptions.PREPARE_ROOTS);
    Clock clock =
        ((InstantSource) () -> Instant.now().plus(skipped.get())).withZone(ZoneOffset.UTC);
    Link network = link;
    HostAgent assembled =
        new HostAgent(
            config.settings(),
            new HostAgent.Resources(
                builder -> builder.usePlaintext().eventLoopGroup(io).intercept(network),
                ConnectionSecurity.PLAIN,
                new Scheduler(clock, System::nanoTime),
                id + "-boot-" + boots,
                Map.of(),
                new FilePlacer(roots, clock, process.add(new ReadyCopies(roots))),
                SignatureCheck.none(),
                new Meters(new CompositeMeterRegistry()),
                breakpoints,
                process::add));
    assembled.start();
    return assembled;
  }

  /** Calls at a breakpoint stay there, and all other threads are interrupted wherever they are. */
  void kill() {
    script.log(id + " is killed");
    stop();
    closeVmFiles();
  }

  /**
   * The kernel would close what the stopped calls have open. A VMM's files are open for writing.
   */
  private void closeVmFiles() {
    try (var nothing = LibC.open(Path.of("/dev/null"), LibC.O_RDONLY)) {
      for (Path descriptor : DurableFiles.list(Path.of("/proc/self/fd"), "*")) {
        try {
          if (Files.readSymbolicLink(descriptor).startsWith(root.resolve("jails"))
              && Files.getPosixFilePermissions(descriptor, LinkOption.NOFOLLOW_LINKS)
                  .contains(PosixFilePermission.OWNER_READ)) {
            int number = Integer.parseInt(descriptor.getFileName().toString());
            LibC.DUP3.call(nothing, number, LibC.O_CLOEXEC);
          }
        } catch (NoSuchFileException closed) {
          // It belonged to another thread.
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  <T extends AutoCloseable> T closedAtTheEnd(T part) {
    return leftovers.add(part);
  }

  private void stop() {
    link.cut();
    breakpoints.abort(UPLOAD_STEPS); // a stopping agent waits for its uploads
    process.close();
    Script.await(
        "the threads of " + id + " end",
        () ->
            aliveThreads()
                .filter(thread -> thread.getName().matches("(agent|asset)-(?!timer).*"))
                .allMatch(SimulatedHost::isParked));
  }

  private Stream<Thread> aliveThreads() {
    Thread[] alive = new Thread[threads.activeCount() + 16];
    return Arrays.stream(alive, 0, threads.enumerate(alive));
  }

  /** Whether an orderly stop would wait. */
  boolean isSaving() {
    return agent.isSaving();
  }

  /** How many calls occupy a thread. */
  long waitingCalls() {
    return aliveThreads()
        .filter(thread -> thread.getName().startsWith("asset-prepare"))
        .filter(thread -> Arrays.toString(thread.getStackTrace()).contains(".agent.vm."))
        .count();
  }

  /** At a breakpoint, or waiting for something that the dead agent will never do. */
  private static boolean isParked(Thread thread) {
    return !thread.isInterrupted()
        && Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING).contains(thread.getState())
        && !thread.getName().equals("agent-watch"); // it still writes the state file
  }

  /** Call it after {@link #kill}. */
  void losePower(Guest guest) throws IOException {
    script.log(id + " loses its unflushed data");
    boots++;
    guest.endVmm();
    guest.loseUnflushedWrites();
    for (Path directory :
        List.of(root.resolve("agent"), root.resolve("cache/pending"), guest.directory)) {
      disk.loseUnflushedFiles(directory);
    }
  }

  /** Boots from an earlier copy of the disk, with empty VM directories. */
  void rollBackTo(Path copy) throws Exception {
    kill();
    boots++;
    Trees.copy(copy, root);
    DurableFiles.deleteRecursively(root.resolve("jails"));
    start(/* connected= */ false);
    link.heal();
  }

  void advanceClock(Duration time) {
    skipped.updateAndGet(time::plus);
  }

  void partition() {
    script.log(id + " is partitioned");
    link.cut();
    Script.await(id + " notices the partition", () -> agent.outage().isPresent());
  }

  void reconnect() {
    script.log(id + " is connected again");
    link.heal();
    awaitContact();
  }

  void awaitContact() {
    Script.await(
        id + " reaches the cluster",
        () -> agent.outage().isEmpty() && Files.exists(root.resolve("agent/state")));
  }

  void stallUploads(FailPoint step) {
    script.log(id + " stalls its uploads at " + step.id());
    breakpoints.set(step);
  }

  void resumeUploads() {
    UPLOAD_STEPS.forEach(breakpoints::resume);
  }

  List<String> pendingSaves() {
    return Call.of(
            script,
            this,
            SetServiceGrpc.getListPendingSnapshotsMethod(),
            ListPendingSnapshotsRequest.getDefaultInstance())
        .ok()
        .getSnapshotsList()
        .stream()
        .map(PendingSnapshot::getId)
        .toList();
  }

  Call<?, ?> discard(String save) {
    return Call.of(
        script,
        this,
        SetServiceGrpc.getDiscardSnapshotMethod(),
        DiscardSnapshotRequest.newBuilder().setId(save).build());
  }

  @Override
  public void close() {
    try (leftovers) {
      if (link != null) {
        stop();
      }
    }
  }
}
