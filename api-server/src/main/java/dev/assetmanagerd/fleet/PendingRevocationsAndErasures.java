package dev.assetmanagerd.fleet;

import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.table.blob.ErasureRows;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.HostState;
import java.util.List;

/**
 * The revocations and the erasures that an agent has yet to hear of.
 *
 * @param lineage as agents know it
 */
public record PendingRevocationsAndErasures(
    RegistryAccess registry, StoreOwnership ownership, String lineage, boolean confinesVms) {
  private static final int MAX_ERASURES = 1024;
  private static final int MAX_BYTES = 1 << 20;

  /** The numbers of another lineage say nothing about this one's erasures. */
  long erasedThrough(ReportRequest report) {
    return report.getLineage().equals(lineage) ? report.getAgent().getErasedThrough() : 0;
  }

  ReportResponse of(ReportRequest report) {
    ReportResponse.Builder orders =
        ReportResponse.newBuilder().setConfinesVms(confinesVms).setLineage(lineage);
    if (ownership.mayRefuse()) {
      return orders.build();
    }
    return registry.readLocal(view -> {
      if (report.getRevocationSequence() != RevocationHandler.sequence(view.context())) {
        orders.setRevocations(RevocationHandler.all(view.context()));
      }
      if (!report.getDefersErasures()) {
        addErasures(view.erasures(), erasedThrough(report), orders);
      }
      return orders.build();
    });
  }

  private static void addErasures(ErasureRows erasures, long after, ReportResponse.Builder orders) {
    long number = after;
    for (int bytes = 0; bytes < MAX_BYTES && orders.getErasuresCount() < MAX_ERASURES; ) {
      List<Erasure> next = erasures.after(number, 1);
      if (next.isEmpty()) {
        return;
      }
      orders.addErasures(erasures.forCaches(next.getFirst()));
      number = next.getFirst().getNumber();
      bytes += next.getFirst().getSerializedSize();
    }
    orders.setLastErasure(erasures.lastNumber());
  }

  /** The VMs that a host believes it owns, but whose claims do not hold on this node. */
  List<String> doubtedVms(ReportRequest report) {
    return report.getClaimsCount() == 0 || ownership.mayRefuse()
        ? List.of()
        : registry.readLocal(view ->
            report.getClaimsMap().values().stream()
                .filter(
                    claim -> view.saves().vms().get(claim.getName()).getClaim() != claim.getClaim())
                .map(HostState::getName)
                .toList());
  }
}
