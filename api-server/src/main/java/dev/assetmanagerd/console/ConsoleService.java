package dev.assetmanagerd.console;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.console.v1.ConsoleServiceGrpc;
import dev.assetmanagerd.console.v1.GetOverviewRequest;
import dev.assetmanagerd.console.v1.GetOverviewResponse;
import dev.assetmanagerd.console.v1.GetUsageRequest;
import dev.assetmanagerd.console.v1.GetUsageResponse;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.VmRows;
import java.util.Locale;
import java.util.concurrent.ExecutorService;

/** Answers the calls that only the console makes. */
public final class ConsoleService implements AutoCloseable {
  private final GetOverviewResponse settings;
  private final RegistryAccess registry;
  private final RecentMetricSamples lastHour;

  /**
   * Surveys are long reads. They take turns, so that calls of VMs still find a connection to the
   * registry.
   */
  private final ExecutorService threads = Threads.pool("console-%d", 1);

  /**
   * Creates the service.
   *
   * @param settings the part of the overview that comes from the node's configuration
   */
  public ConsoleService(
      GetOverviewResponse settings, RegistryAccess registry, RecentMetricSamples lastHour) {
    this.settings = settings;
    this.registry = registry;
    this.lastHour = lastHour;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(ConsoleServiceGrpc.getGetOverviewMethod(), this::getOverview);
    rpcs.blocking(ConsoleServiceGrpc.getGetUsageMethod(), threads, "usage", this::getUsage);
  }

  private GetOverviewResponse getOverview(GetOverviewRequest request) {
    Caller caller = Caller.current();
    return (request.getCountVms() && !RegistryAccess.isConfined()
            ? registry.readLocal(this::withCounts)
            : settings)
        .toBuilder()
            .setCaller(caller.name())
            .addAllRoles(
                caller.roles().stream()
                    .sorted()
                    .map(role -> role.name().toLowerCase(Locale.ROOT))
                    .toList())
            .addAllSamples(lastHour.samples())
            .build();
  }

  private GetOverviewResponse withCounts(RegistryView view) {
    VmRows vms = view.saves().vms();
    return settings.toBuilder().setVms(vms.count()).setSaves(vms.countSaves()).build();
  }

  private GetUsageResponse getUsage(GetUsageRequest request) {
    UnaryResponses.checkAwaited();
    return registry.readLinearizableAndWait(
        registry.deadline(), view -> view.consoleQueries().usage());
  }

  @Override
  public void close() {
    threads.shutdown();
  }
}
