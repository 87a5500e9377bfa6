package dev.assetmanagerd.server;

import dev.assetmanagerd.config.ConfigText;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.LogFormat;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.Logging;
import dev.assetmanagerd.process.ParentProcess;
import dev.assetmanagerd.process.ServiceManager;
import dev.assetmanagerd.process.StopSignals;
import dev.assetmanagerd.server.health.ServiceReport;
import dev.assetmanagerd.setup.NodeSecurity;
import dev.assetmanagerd.setup.StartException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Runs a node until it is told to stop or fails. Exit codes: 0 after an orderly stop, 2 if the
 * configuration is invalid or the start finds that the cluster has removed the node, 1 otherwise.
 */
@Command(
    name = "serve",
    mixinStandardHelpOptions = true,
    description = "Runs a node of the cluster, configured by environment variables.")
final class ServeCommand implements Callable<Integer> {
  private static final Logger log = LoggerFactory.getLogger(ServeCommand.class);

  /** How long a stop may take beyond the time for calls in flight. */
  private static final Duration STOP_GRACE = Duration.ofSeconds(20);

  /** The system property with the directory of {@link FailPoints}. For tests only. */
  private static final String FAIL_POINTS = "assetmanagerd.failpoints";

  @Option(
      names = "--exit-with-parent",
      paramLabel = "PID",
      hidden = true,
      description = "Stop when this process, which started this one, is gone.")
  private long parent;

  @Option(
      names = "--until-ready",
      hidden = true,
      description = "Stop as soon as the node is ready.")
  private boolean untilReady;

  /** Why the node stops, and the exit code of its process. */
  private record Stop(String reason, int exitCode) {}

  @Override
  public Integer call() {
    Map<String, String> environment = ProcessEnvironment.variables();
    NodeConfig config;
    try {
      config = NodeConfig.read(environment);
    } catch (ConfigurationException e) {
      e.problems().forEach(problem -> System.err.println("assetmanagerd: " + problem));
      return Main.EXIT_REFUSED;
    }
    Optional<String> noAgent = NodeSecurity.missingAgent(config.security());
    if (noAgent.isPresent()
        && environment.keySet().stream().noneMatch(name -> name.startsWith(ConfigText.variable("")))
        && Files.notExists(config.security().spiffeSocket().resolveSibling(""))) {
      // Nothing is configured and no agent is installed, so waiting would not help.
      System.err.println("assetmanagerd: " + noAgent.get());
      return Main.EXIT_FAILED;
    }
    configureLog(config.log());
    ConfigText.withoutEffect(environment).forEach(log::warn);
    FailPoints failPoints;
    try {
      failPoints = failPoints();
    } catch (IllegalArgumentException e) {
      System.err.println("assetmanagerd: -D" + FAIL_POINTS + ": " + e.getMessage());
      return Main.EXIT_REFUSED;
    }
    CompletableFuture<Stop> stop = toldToStop();
    Duration stopBound = config.shutdownDelay().plus(config.shutdownTimeout()).plus(STOP_GRACE);
    haltIfNotStoppedIn(stopBound, stop);
    try (ServiceReport report = report(environment, stop, stopBound);
        NodeServer node = NodeServer.start(config, failPoints, stop, report::founding)) {
      report.serving(node::pulse);
      if (untilReady) {
        var unusedToo =
            node.firstReady()
                .thenRun(Main::commandLine) // so that the class archive has all commands
                .thenRun(() -> stop.complete(new Stop("the node is ready (--until-ready)", 0)));
      }
      var unused =
          node.terminated().thenAccept(reason -> stop.complete(new Stop(reason, Main.EXIT_FAILED)));
      return await(stop);
    } catch (StartException e) {
      if (stop.isDone()) {
        return await(stop);
      }
      log.error("cannot start: {}", e.getMessage());
      log.debug("cannot start", e);
      return e.ofRemovedNode() ? Main.EXIT_REFUSED : Main.EXIT_FAILED;
    } finally {
      log.info("stopped");
    }
  }

  private static void configureLog(NodeConfig.Log log) {
    Logging.configure(log.level().name());
    boolean forPrograms = log.format() == LogFormat.AUTO && !Logging.onTerminal();
    if (log.format() == LogFormat.JSON || forPrograms) {
      Logging.writeJson();
    }
  }

  private static ServiceReport report(
      Map<String, String> environment, CompletableFuture<Stop> stop, Duration stopBound) {
    ServiceReport report =
        new ServiceReport(ServiceManager.at(environment.get(ServiceManager.SOCKET)));
    var unused = stop.thenRunAsync(() -> report.stopping(stopBound));
    report.start();
    return report;
  }

  private static FailPoints failPoints() {
    String directory = System.getProperty(FAIL_POINTS);
    if (directory == null) {
      return FailPoints.off();
    }
    FailPoints failPoints = FailPoints.in(Path.of(directory));
    log.warn("FAIL POINTS ARE ON: files in {} make this node fail; for tests only", directory);
    return failPoints;
  }

  private CompletableFuture<Stop> toldToStop() {
    CompletableFuture<Stop> stop = new CompletableFuture<>();
    var unused =
        StopSignals.first().thenAccept(signal -> stop.complete(new Stop("received " + signal, 0)));
    if (parent != 0) {
      var unusedToo =
          ParentProcess.exit(parent)
              .thenAccept(gone -> stop.complete(new Stop("the parent process is gone", 0)));
    }
    return stop;
  }

  private static int await(CompletableFuture<Stop> stop) {
    Stop reason = stop.join();
    if (reason.exitCode() == 0) {
      log.info("stopping: {}", reason.reason());
    } else {
      log.error("stopping: {}", reason.reason());
    }
    return reason.exitCode();
  }

  /** Ends the process by then, even if its start or its stop hangs. */
  private static void haltIfNotStoppedIn(Duration bound, CompletableFuture<Stop> stop) {
    var unused =
        stop.thenAcceptAsync(
            reason -> {
              log.error("not stopped after {} s; giving up", bound.toSeconds());
              Runtime.getRuntime().halt(Main.EXIT_FAILED);
            },
            CompletableFuture.delayedExecutor(bound.toMillis(), TimeUnit.MILLISECONDS));
  }
}
