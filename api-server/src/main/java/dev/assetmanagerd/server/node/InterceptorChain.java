package dev.assetmanagerd.server.node;

import dev.assetmanagerd.access.ClientCallLimiter;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.call.registry.FinalAnswers;
import dev.assetmanagerd.cluster.peer.CallDrainGate;
import dev.assetmanagerd.cluster.peer.LeaderForwarding;
import dev.assetmanagerd.config.LeaseOptions;
import dev.assetmanagerd.config.LogOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.RpcServerBuilder;
import dev.assetmanagerd.fleet.AgentClusterIdCheck;
import dev.assetmanagerd.guard.ScopeGuard;
import dev.assetmanagerd.guard.VmAccessGuard;
import dev.assetmanagerd.raft.leader.LogIndexOffset;
import dev.assetmanagerd.telemetry.CallLog;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.Random;

/**
 * The interceptors of a call, in the order in which it passes them, and why each has its place. The
 * decorators of {@code HttpServers} come before all of them.
 */
final class InterceptorChain {
  private final ServerInterceptor access;
  private final ClientCallLimiter clientCalls;

  private final List<ServerInterceptor> interceptors;
  private final List<ServerInterceptor> ofAssets;

  InterceptorChain(
      NodeResources resources,
      ClientCallLimiter clientCalls,
      FormatLevelGate level,
      CallDrainGate gate,
      LeaderForwarding forwarding,
      LogIndexOffset offset,
      ScopeGuard scopes,
      VmAccessGuard guard,
      FinalAnswers answers) {
    this.access = resources.security().access();
    this.clientCalls = clientCalls;
    NodeConfig config = resources.config();
    this.interceptors =
        List.of(
            // First, because its span and its request id cover everything that follows.
            resources.tracing().servedCalls(),
            // Before the access control, so that refused calls are measured as well.
            resources.metrics().calls(),
            // Identifies the caller, whom the next ones need to know.
            resources.security().access().admittingScopes(),
            // After the access control, because each line names the caller.
            new CallLog(
                config.get(LogOptions.LOG_CALLS),
                config.get(LogOptions.LOG_SLOW_CALLS),
                System::nanoTime,
                new Random()::nextDouble),
            // Before anything is done for the call.
            new AgentClusterIdCheck(config.clusterId(), config.get(LeaseOptions.CONFINE_HOSTS)),
            // Before anything reads the registry.
            level,
            // Before an empty registry can tell a caller that its images do not exist.
            resources.restore(),
            // Before the limits, so that calls that a stopping node refuses do not count.
            gate,
            // Before the forwarding, because nodes are exempt: the leader would not limit the
            // client.
            clientCalls,
            // Before the forwarding, because an older leader would ignore a scope.
            scopes,
            // Before the headers are read, because the leader reads those of forwarded calls.
            forwarding,
            // After the forwarding, so that only the node that answers translates an index.
            new LogIndexOffsetInterceptor(offset),
            // After the forwarding, so that the node with the latest state decides.
            guard);
    this.ofAssets =
        List.of(
            // Only for the services of assets: no other service uses these headers.
            new CallInterceptor(),
            // Last, because it needs the call's key, and may run the handler again.
            answers);
  }

  /** Puts all interceptors before a service of assets. */
  ServerServiceDefinition toAssets(ServerServiceDefinition service) {
    return toOthers(ServerInterceptors.interceptForward(service, ofAssets));
  }

  /** Puts them before another service. */
  ServerServiceDefinition toOthers(ServerServiceDefinition service) {
    return ServerInterceptors.interceptForward(service, interceptors);
  }

  /** Puts the access control and the limits before health and reflection. */
  RpcServerBuilder toOwn(RpcServerBuilder server) {
    return server.interceptOwn(clientCalls).interceptOwn(access); // the last one comes first
  }
}
