package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.cluster.v1.ClusterServiceGrpc;
import dev.assetmanagerd.cluster.v1.GetClusterStatusRequest;
import dev.assetmanagerd.cluster.v1.GetClusterStatusResponse;
import dev.assetmanagerd.clustertests.network.Host;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One node of a {@link TestCluster}: its addresses, files and clients. It keeps its ports and
 * directories when its process is restarted.
 *
 * <p>Queries are thread-safe. Only {@link TestCluster} starts and stops the process.
 */
public final class Node {
  private static final Duration PROBE_MAX = Duration.ofSeconds(2);
  private static final int MESSAGE_MAX_BYTES = 16 << 20;

  private final String id;
  private final Host host;
  private final Path directory;
  private final HttpClient http;
  private final Encryption encryption;
  private final ManagedChannel channel;
  private final FailPointFiles failPoints;
  private final WallClock wallClock;
  private volatile @Nullable ChildProcess process;

  Node(String id, Host host, Path directory, HttpClient http, Encryption encryption) {
    this.id = id;
    this.host = host;
    this.directory = directory;
    this.http = http;
    this.encryption = encryption;
    this.failPoints = new FailPointFiles(directory);
    this.wallClock = new WallClock(directory.resolve("wall-clock"));
    this.channel = newChannel();
  }

  /** Returns the node's id in the cluster: {@code n1} and so on. */
  public String id() {
    return id;
  }

  /** Returns the host that the node runs on. */
  public Host host() {
    return host;
  }

  /** Returns the port of the API. */
  public int apiPort() {
    return host.apiPort();
  }

  /** Returns the API's address, {@code host:port}. */
  public String apiAddress() {
    return host.apiAddress();
  }

  /** Returns a URL of the API, for example for the path {@code /readyz}. */
  public URI uri(String path) {
    return URI.create(encryption.scheme() + "://" + apiAddress() + path);
  }

  /** Returns the HTTP/1.1 client that all callers and nodes share. */
  public HttpClient http() {
    return http;
  }

  /** Returns the loopback port of metrics and health checks. */
  public int metricsPort() {
    return host.metricsPort();
  }

  /** Returns the directory of the node's private files: registry, log, spool. */
  public Path dataDirectory() {
    return directory.resolve("data");
  }

  /** Returns the file with the output of all starts of the node. */
  public Path logFile() {
    return directory.resolve("node.log");
  }

  /**
   * Returns a channel that all callers share. Its calls wait until a starting node answers, as long
   * as their deadlines allow. It survives restarts of the node.
   */
  public Channel channel() {
    return ClientInterceptors.intercept(failFastChannel(), new WaitingForReady());
  }

  /**
   * Returns a shared channel whose calls fail at once if the node is down, for callers that would
   * rather ask another node.
   */
  public ManagedChannel failFastChannel() {
    channel.resetConnectBackoff();
    return channel;
  }

  /** Creates a channel for this caller, who must close it. */
  public ManagedChannel newChannel() {
    return encryption
        .secure(NettyChannelBuilder.forAddress(host.address(), host.apiPort()))
        .maxInboundMessageSize(MESSAGE_MAX_BYTES)
        .build();
  }

  /** Returns whether the node's process runs. */
  public boolean isRunning() {
    ChildProcess running = process;
    return running != null && running.isRunning();
  }

  /** Returns whether the process runs and is not paused, so that it should answer. */
  public boolean isResponsive() {
    ChildProcess running = process;
    return running != null && running.isRunning() && !running.isPaused();
  }

  /** Returns the process id. Fails if the process does not run. */
  public long pid() {
    return requireProcess().pid();
  }

  /** Returns whether the node reports that it is ready. False if it does not answer. */
  public boolean isReady() {
    return probe("/readyz").filter(answer -> answer.statusCode() == 200).isPresent();
  }

  /** Returns whether the API answers, even if the node is not ready. */
  public boolean isAnswering() {
    return probe("/livez").filter(answer -> answer.statusCode() == 200).isPresent();
  }

  /** Returns the node's wall clock in whole seconds. Empty if the node does not answer. */
  public Optional<Instant> wallTime() {
    return probe("/livez")
        .flatMap(answer -> answer.headers().firstValue("date"))
        .map(date -> Instant.from(DateTimeFormatter.RFC_1123_DATE_TIME.parse(date)));
  }

  private Optional<HttpResponse<Void>> probe(String path) {
    HttpRequest request = HttpRequest.newBuilder(uri(path)).timeout(PROBE_MAX).build();
    try {
      return Optional.of(http.send(request, HttpResponse.BodyHandlers.discarding()));
    } catch (IOException silent) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  /**
   * Returns the cluster's status as this node sees it.
   *
   * @throws io.grpc.StatusRuntimeException if the node does not answer within ten seconds
   */
  public GetClusterStatusResponse clusterStatus(boolean withStateHash) {
    return ClusterServiceGrpc.newBlockingStub(failFastChannel())
        .withDeadlineAfter(10, TimeUnit.SECONDS)
        .getClusterStatus(
            GetClusterStatusRequest.newBuilder().setIncludeStateHash(withStateHash).build());
  }

  /**
   * Returns the node's entry in the list of peers: {@code id=raftHost:raftPort/apiHost:apiPort}.
   */
  String peerEntry() {
    return id + "=" + host.raftAddress() + "/" + apiAddress();
  }

  Path directory() {
    return directory;
  }

  FailPointFiles failPoints() {
    return failPoints;
  }

  WallClock wallClock() {
    return wallClock;
  }

  void start(List<String> command, java.util.Map<String, String> environment) {
    if (isRunning()) {
      throw new IllegalStateException(id + " runs already");
    }
    process = ChildProcess.start(id, command, environment, logFile());
  }

  ChildProcess requireProcess() {
    ChildProcess running = process;
    if (running == null) {
      throw new IllegalStateException(id + " was never started");
    }
    return running;
  }

  /** Returns the last lines of the node's output. */
  String logTail(int lines) {
    try {
      List<String> all = java.nio.file.Files.readAllLines(logFile());
      return String.join("\n", all.subList(Math.max(0, all.size() - lines), all.size()));
    } catch (java.nio.file.NoSuchFileException none) {
      return "(no log)";
    } catch (IOException e) {
      // Not thrown: the caller reports another failure, which this must not hide.
      return "(the log cannot be read: " + e + ")";
    }
  }

  void close() {
    ChildProcess running = process;
    if (running != null) {
      running.close();
    }
    channel.shutdownNow();
  }

  @Override
  public String toString() {
    return id + "@" + apiAddress();
  }
}
