package dev.assetmanagerd.agent;

import com.google.common.collect.Sets;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.SecretReadLog;
import dev.assetmanagerd.agent.catalog.CatalogUpdater;
import dev.assetmanagerd.agent.cluster.UnaryForwarding;
import dev.assetmanagerd.agent.cluster.UploadForwarding;
import dev.assetmanagerd.agent.image.AgentReporter;
import dev.assetmanagerd.agent.image.CachedSaveReports;
import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.blob.CachedBlobStreams;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.settings.AgentSettings;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;

/**
 * An agent without its servers. The daemon, the benchmarks and the simulation all assemble it here.
 */
public final class HostAgent {
  /** The methods whose headers may be sent early. */
  public static final Set<String> EARLY_HEADERS =
      Set.copyOf(Sets.union(UnaryForwarding.EXTENDED, Set.of("PrepareAssets")));

  private final AgentAssetComponents assets;
  private final AgentVmComponents vms;
  private final CatalogUpdater follower;
  private final HostRevocationsAndErasures orders;
  private final AgentReporter reporter;
  private final AgentApi api;

  /**
   * What an agent gets from its process.
   *
   * @param toNodes configures each connection to a node; tests add interceptors here
   * @param bootId changes whenever the host boots
   * @param environment has the proxy variables
   * @param closing receives what must be closed at the stop, in reverse order
   */
  public record Resources(
      ConnectionSecurity toNodes,
      ConnectionSecurity toPeers,
      Scheduler scheduler,
      String bootId,
      Map<String, String> environment,
      FilePlacer placement,
      SignatureCheck signatures,
      Meters meters,
      FailPoints failPoints,
      Consumer<AutoCloseable> closing) {
    <T extends AutoCloseable> T closed(T part) {
      closing.accept(part);
      return part;
    }

    <T extends ExecutorService> T threads(T executor) {
      closing.accept(executor::shutdownNow);
      return executor;
    }

    Clock clock() {
      return scheduler.clock();
    }

    JobThread jobThread(String name) {
      JobThread thread = scheduler.thread(name);
      closing.accept(thread::interrupt);
      return thread;
    }

    void every(String name, Duration pause, Runnable task) {
      jobThread(name).every(name, pause, task);
    }
  }

  /**
   * Opens the state file and the cache. Calls nobody yet.
   *
   * @throws BlobStoreUnavailableException if the cache cannot be used
   * @throws IOException if the journal of saves cannot be read
   */
  public HostAgent(AgentSettings settings, Resources with) throws IOException {

    assets = new AgentAssetComponents(settings, with);
    vms = new AgentVmComponents(settings, with, assets);
    api = new AgentApi(settings, with, assets, vms);
    follower =
        with.closed(
            new CatalogUpdater(
                assets.cluster,
                assets.catalog,
                assets.newest,
                assets.lookup.recent(),
                assets.stateFile,
                vms.images,
                with.scheduler()));
    orders =
        new HostRevocationsAndErasures(
            settings.directory().resolve("orders"),
            new ErasedVmCleanup(
                vms.service,
                vms.saveRunner,
                vms.journal,
                vms.uploads,
                new SetFiles(assets.files),
                vms.directories,
                assets.catalog,
                assets.cache,
                assets.files.vmFilesInUse()),
            with.scheduler());
    var prepared =
        new PreparedDirectories(
            settings.directory().resolve(PreparedDirectories.FILE_NAME),
            Optional.empty(),
            settings.prepareRoots(),
            with.closed(PreparedDirectories.newIoRunner()),
            with.closed(with.scheduler().thread("prepared-directories")));
    vms.preparation.recordIn(prepared);
    AgentReportBuilder status =
        new AgentReportBuilder(settings, assets, vms, follower, orders, prepared);
    reporter =
        with.closed(
            new AgentReporter(
                assets.cluster.nodes(),
                assets.catalog,
                vms.images,
                new CachedSaveReports(assets.catalog, vms.images.prefetcher(), assets.cache),
                status::report,
                status::take,
                prepared::renameList));
    prepared.onChange(reporter::wakeIfIdle);
    wakeOnChanges();
    registerMetrics(with.meters(), settings);
  }

  private void wakeOnChanges() {
    Runnable wake =
        () -> {
          follower.wake();
          reporter.wake();
        };
    assets.catalog.onLearned(
        wake,
        () -> {
          follower.wake();
          reporter.wakeIfIdle();
        });
    assets.cluster.nodes().onMove(wake);
    vms.images
        .prefetcher()
        .onEnd(() -> {
          reporter.wake();
          vms.images.changed();
        });
  }

  private void registerMetrics(Meters meters, AgentSettings settings) {
    assets.registerMetrics(meters, settings);
    vms.preparation.registerMetrics(meters);
    meters.gauge(
        "assetmanager_agent_connected",
        "1 if a node with a leader answers, and accepts this agent",
        () -> outage().isEmpty() ? 1 : 0);
  }

  /** Connects to the cluster, in the background. */
  public void start() {
    follower.start();
    reporter.start();
    assets.leaseQueue.start();
    vms.start();
  }

  /** The services for callers on this host. Each call must pass a {@link CallInterceptor} first. */
  public List<ServerServiceDefinition> services() {
    return api.services();
  }

  /** The service for other agents. */
  public ServerServiceDefinition peerService() {
    CachedBlobStreams streams =
        new CachedBlobStreams(Optional.of(assets.cache), vms.images.prefetcher()::expects);
    SecretReadLog secretReads = new SecretReadLog();
    return BlobServiceGrpc.bindService(
        new BlobServiceGrpc.AsyncService() {
          @Override
          public void readBlob(
              ReadCachedBlobRequest request, StreamObserver<ReadCachedBlobChunk> response) {
            if (assets.secrets.mayGoToPeer(
                Caller.current(), request.getAssetId(), request.getChecksum())) {
              if (assets.secrets.mayBeSecret(request.getAssetId(), request.getChecksum())) {
                secretReads.add(
                    BlobServiceGrpc.getReadBlobMethod().getFullMethodName(),
                    request.getAssetId(),
                    request.getChecksum());
              }
              streams.serve(request, (ServerCallStreamObserver<ReadCachedBlobChunk>) response);
            } else {
              response.onError(
                  ApiErrors.notFound(
                      "this host does not share the requested file with other hosts"));
            }
          }
        });
  }

  /** Gives the listener the revoked certificates now, and after each change. */
  public void onRevocations(Consumer<Revocations> listener) {
    orders.tell(listener);
  }

  /** Whether waiting may finish a save: resume its guest, or make it durable. */
  public boolean isSaving() {
    return vms.saveRunner.guests.isAnyPaused() || vms.uploads.isBusy();
  }

  public BlobCache cache() {
    return assets.cache;
  }

  /** Why the cluster does not serve this agent; empty if it does, or was not asked yet. */
  public Optional<String> outage() {
    return assets.cluster.nodes().outage().or(reporter::refusal);
  }

  /** Names a loop that has died, which only a restart brings back. */
  public Optional<String> deadLoop() {
    return follower.failure().or(reporter::failure).or(vms.uploads::failure);
  }

  /** Why no VM can start on this host; empty if one can, with the cluster or without. */
  public Optional<String> problem() {
    return assets.cluster.isConnected()
        ? reporter.refusal()
        : assets
            .offline
            .refusal()
            .map(why -> why + "; " + assets.cluster.nodes().outage().orElse(""));
  }

  /** Tells the cluster of an upload that this agent has refused. Does not wait. */
  public void reportRefused(UploadAssetMetadata upload, Status why) {
    new UploadForwarding(assets.cluster).report(upload, why);
  }
}
