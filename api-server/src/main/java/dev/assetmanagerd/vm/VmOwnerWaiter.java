package dev.assetmanagerd.vm;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.AcceptedSave;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Map;
import java.util.function.Predicate;

/** Waits for what the owner of a VM has begun. Thread-safe; blocks. */
public record VmOwnerWaiter(RegistryAccess registry, FleetPrefetcher fleet) {
  private static final Duration RELEASE_WAIT = Duration.ofSeconds(4);
  private static final Duration ANSWER_WAIT = Duration.ofSeconds(4);
  private static final Duration UPLOAD_WAIT = Duration.ofSeconds(20);
  private static final Duration POLL = Duration.ofMillis(20);

  /** Waits a short time for a VM that only an upload keeps from being free. The command decides. */
  void awaitRelease(String name) {
    var _ =
        waitWhile(
            name,
            RELEASE_WAIT,
            vm -> vm.hasOwner() ? vm.getOwner().getReleasing() : VmRows.busy(name, vm).isPresent());
  }

  /**
   * Waits until the saves that were accepted before this call are durable. A save needs no cluster,
   * so only the owner knows them.
   *
   * @return false if the owner does not answer
   */
  boolean awaitAcceptedSaves(String name) {
    VmRecord before = read(name);
    if (!before.hasOwner()) {
      return true;
    }
    String host = before.getOwner().getHost();
    AcceptedSave save = fleet.acceptedSave(host, name, within(ANSWER_WAIT)).orElse(null);
    if (save == null) {
      return false;
    }
    if (!waitWhile(
        name,
        UPLOAD_WAIT,
        vm -> vm.getClaim() == before.getClaim() && vm.getSaveNumber() < save.getSaveNumber())) {
      String text =
          "from: host %s has not yet uploaded the save %s of the VM %s. Name an earlier save as the checkpoint, or call again"
              .formatted(host, ApiErrors.quoted(save.getSaveId()), ApiErrors.quoted(name));
      throw ErrorReason.SAVE_PENDING.addTo(
          ApiErrors.unchangedByDefault(ApiErrors.notYet(text, Duration.ZERO)),
          Map.of("save_id", save.getSaveId(), "owner_host", host));
    }
    return true;
  }

  /** Returns whether the condition has ended in time. */
  private boolean waitWhile(String name, Duration limit, Predicate<VmRecord> condition) {
    Deadline end = within(limit);
    VmRecord vm = read(name);
    while (condition.test(vm) && !end.isExpired()) {
      Await.pauseUninterruptibly(POLL);
      UnaryResponses.checkAwaited();
      vm = registry.readLocal(view -> view.saves().vms().get(name));
    }
    return !condition.test(vm);
  }

  private Deadline within(Duration limit) {
    return Deadlines.after(
        Comparators.min(limit, Deadlines.left(registry.deadline()).dividedBy(2)));
  }

  private VmRecord read(String name) {
    return registry.readLinearizableAndWait(
        registry.deadline(), view -> view.saves().vms().get(name));
  }
}
