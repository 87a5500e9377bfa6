package dev.assetmanagerd.store;

import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.build.DefaultKernel;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.imagename.v1.ImageNameServiceGrpc;
import dev.assetmanagerd.label.v1.LabelServiceGrpc;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.search.v1.SearchServiceGrpc;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices that a new cluster runs on the store of a lost one. Its registry would tell agents that
 * their images do not exist, so it refuses their calls as unavailable, and they keep answering
 * offline. Their reports still pass, because a recovery needs to know which VMs run. Other clients
 * are refused the services of assets, so that they try another node: this may be the first node of
 * a running cluster, which has lost its disk. Thread-safe.
 */
public final class LostClusterDetector implements ServerInterceptor {
  private static final Logger log = LoggerFactory.getLogger(LostClusterDetector.class);
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final String REPORT = AgentServiceGrpc.getReportMethod().getFullMethodName();

  /** The others administer the cluster, or check themselves that it owns its store. */
  private static final Set<String> OF_ASSETS =
      Set.of(
          AssetManagerServiceGrpc.SERVICE_NAME,
          dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.SERVICE_NAME,
          ChannelServiceGrpc.SERVICE_NAME,
          ImageNameServiceGrpc.SERVICE_NAME,
          ImageServiceGrpc.SERVICE_NAME,
          LabelServiceGrpc.SERVICE_NAME,
          LeaseServiceGrpc.SERVICE_NAME,
          SearchServiceGrpc.SERVICE_NAME,
          SetServiceGrpc.SERVICE_NAME,
          SignatureServiceGrpc.SERVICE_NAME,
          TransferServiceGrpc.SERVICE_NAME,
          WatchServiceGrpc.SERVICE_NAME);

  private volatile BooleanSupplier onForeignStore = () -> false;
  private volatile Supplier<Optional<String>> duty = Optional::empty;
  private volatile Optional<String> advice = Optional.empty();

  /** A joining node is empty at first, too, so the advice stands only once it has caught up. */
  private boolean settled;

  /** Call it before the node listens. */
  public void watch(NodeContext node, StoreOwnership ownership) {
    // The second case is a new cluster that first started without its mount, and marked that.
    onForeignStore =
        () ->
            (ownership.mayRefuse() && ownership.generation() == 0)
                || (ownership.identity().mismatch().isPresent()
                    && node.registry().<Boolean>readLocal(LostClusterDetector::isEmpty));
    duty =
        () ->
            ownership
                .refusal()
                .map("no VM is resumed, and no blob is deleted: "::concat)
                .or(() -> Optional.of(StoreOwnership.HOLD).filter(_ -> ownership.keepsOrphans()));
    ownership.identity().refuseWritesDuring(this::notice);
    Runnable update = () -> update(node.registry(), ownership);
    update.run();
    node.every("awaited-restore", INTERVAL, update);
    // Only the leader logs it, because a node that joins a cluster is empty at first, too.
    node.leaderJob("restore-notice", JobSchedule.every(Duration.ofMinutes(1)))
        .start(term -> notice().ifPresent(text -> log.error("{}", text)));
  }

  private void update(RegistryAccess registry, StoreOwnership ownership) {
    try {
      if (!settled && onForeignStore.getAsBoolean()) {
        boolean caughtUp = ownership.identity().isConfirmed();
        StoreMetadataFiles files = ownership.markers().files();
        // After a move, restoring the newest backup tells the operator which store has it.
        boolean moved = StoredBackupName.continuedIn(files).isPresent();
        Optional<String> backup =
            StoredBackupName.newest(files)
                .map(last -> moved ? StoredBackupName.NEWEST : last.url());
        // Earlier releases wrote no such backups, and let a cluster serve images without a
        // recovery.
        if (backup.isPresent()
            || (ownership.generation() == 0
                && registry.<Boolean>readLocal(LostClusterDetector::isEmpty))) {
          advice =
              Optional.of(
                  "this cluster is new, but its store holds the data of another. If that cluster is lost, stop all nodes, empty their DATA_DIR, and run \"assetmanagerd backup restore "
                      + backup.orElse("FILE")
                      + "\" on each. To continue with only its VMs, run \"assetmanagerd vm recover\" against a node");
          settled = caughtUp;
        } else {
          advice = Optional.empty();
        }
      }
    } catch (IOException | RegistryException e) {
      log.debug("cannot look for backups in the store", e);
    }
  }

  private static boolean isEmpty(RegistryView view) {
    return view.counts().assets() == view.asset(DefaultKernel.ASSET_ID).stream().count();
  }

  /** What the operator has to do; empty unless the cluster waits for a restore or a recovery. */
  public Optional<String> notice() {
    try {
      return advice.filter(text -> onForeignStore.getAsBoolean());
    } catch (RegistryException e) {
      return advice; // the registry is being replaced, and the status must still answer
    }
  }

  /**
   * The {@link #notice}, or any other reason why the cluster still waits for "vm recover" or "gc
   * sweep".
   */
  public Optional<String> noticeOrRefusal() {
    try {
      return notice().or(duty);
    } catch (RegistryException e) {
      return Optional.empty(); // as in notice()
    }
  }

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    MethodDescriptor<Q, S> method = call.getMethodDescriptor();
    boolean misled =
        headers.containsKey(CallHeaders.CLUSTER)
            ? !method.getFullMethodName().equals(REPORT)
            : OF_ASSETS.contains(Objects.requireNonNull(method.getServiceName()));
    Optional<String> refusal = misled ? notice() : Optional.empty();
    if (refusal.isEmpty()) {
      return next.startCall(call, headers);
    }
    StatusRuntimeException error = ApiErrors.unchanged(refusal.get());
    call.close(error.getStatus(), Objects.requireNonNull(error.getTrailers()));
    return new ServerCall.Listener<>() {};
  }
}
