package dev.assetmanagerd.vm;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Gives recovered VMs back to the hosts that run them. A claim reaches the store a few seconds
 * after it is granted, so only the hosts know the latest ones. Thread-safe; blocks.
 */
public final class HostClaimRecovery {
  /** An agent retries a failed report within this time. */
  private static final Duration RECONNECT_TIME = Duration.ofSeconds(6);

  private static final Duration POLL = Duration.ofMillis(100);

  private final RegistryAccess registry;
  private final FleetPrefetcher fleet;
  private final boolean confinesVms;
  private final Deadline reconnected = Deadlines.after(RECONNECT_TIME);

  public HostClaimRecovery(RegistryAccess registry, FleetPrefetcher fleet, boolean confinesVms) {
    this.registry = registry;
    this.fleet = fleet;
    this.confinesVms = confinesVms;
  }

  /** Restores the claims of connected hosts, and returns warnings about the rest. */
  public List<String> restore() {
    Set<String> absent = new TreeSet<>(read(VmRows::hosts));
    Set<String> connected = connected();
    while (!connected.containsAll(absent) && !reconnected.isExpired()) {
      Await.pauseUninterruptibly(POLL);
      connected = connected();
    }
    absent.removeAll(connected);
    List<String> warnings = new ArrayList<>();
    for (String host : connected) {
      for (HostState claim : fleet.claimsOf(host)) {
        if (isUnknown(claim) && !reclaim(host, claim)) {
          warnings.add(
              "host %s may still run the VM %s, but its ownership could not be restored; check that before you start the VM elsewhere"
                  .formatted(host, ApiErrors.quoted(claim.getName())));
        }
      }
    }
    if (!absent.isEmpty()) {
      warnings.add(
          "these hosts have not reported, and may run VMs that are listed as free: "
              + String.join(", ", absent));
    }
    return warnings;
  }

  private Set<String> connected() {
    return fleet.listAgents(HostSelector.parse("")).getAgentsList().stream()
        .filter(Agent::getConnected)
        .map(Agent::getId)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private boolean isUnknown(HostState claim) {
    return registry.readLocal(view -> {
      VmRows vms = view.saves().vms();
      return vms.get(claim.getName()).getClaim() != claim.getClaim()
          && !vms.history(claim).getEnded();
    });
  }

  /** Returns whether the claim holds afterwards. */
  private boolean reclaim(String host, HostState reported) {
    String name = reported.getName();
    if (reported.getClaim() == 0 || !read(vms -> vms.live(name).isPresent())) {
      return false;
    }
    // With CONFINE_VMS, the node has compared the id in the report with the certificate.
    SyncVm.Builder sync = SyncVm.newBuilder().setConfined(confinesVms).setProvedHost(host);
    sync.setOfHead(registry.<VmOptions>readLocal(view -> new VmDescriptions(view, 0).ofHead(name)));
    // A report is not validated as SyncVm is, so take only what a claim consists of.
    sync.getStateBuilder()
        .setStep(HostState.Step.STEP_RECLAIM)
        .setName(name)
        .setClaim(reported.getClaim())
        .setUid(reported.getUid())
        .setLastSave(reported.getLastSave())
        .setOwner(reported.getOwner().toBuilder().setHost(host));
    registry.proposeInTerm(0, Command.newBuilder().setSyncVm(sync));
    return read(vms -> vms.get(name).getClaim() == reported.getClaim());
  }

  private <T> T read(Function<VmRows, T> query) {
    return registry.readLinearizableAndWait(
        registry.deadline(), view -> query.apply(view.saves().vms()));
  }
}
