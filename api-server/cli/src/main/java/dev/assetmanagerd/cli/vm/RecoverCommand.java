package dev.assetmanagerd.cli.vm;

import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoverVmsResponse;
import dev.assetmanagerd.recovery.v1.RecoveredVm;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import io.grpc.Status;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code vm recover}. */
@Command(
    name = "recover",
    description = {
      "Rebuilds all VMs from the store, on a restored or an empty cluster.",
      "Stop the store's former cluster first: this one takes the store over. If the command is interrupted, run it again. The exit code is 8 if a VM is damaged."
    })
final class RecoverCommand extends RemoteCommand {
  private static final Duration FAILOVER = Duration.ofMinutes(1);
  private static final Duration PAUSE = Duration.ofSeconds(1);

  @Option(names = "--dry-run", description = "Only shows what the store has.")
  private boolean dryRun;

  @Option(
      names = "--release",
      description = "Frees the VMs that had an owner. Use it only if their processes have ended.")
  private boolean release;

  @Option(
      names = "--skip-damaged",
      description =
          "Goes on without unreadable notes. Their VMs stay as the registry has them, which may be older.")
  private boolean skipDamaged;

  @Override
  public Duration defaultTimeout() {
    return ENDLESS;
  }

  @Override
  protected int run(NodeClient client) {
    var request =
        RecoverVmsRequest.newBuilder()
            .setDryRun(dryRun)
            .setRelease(release)
            .setSkipDamaged(skipDamaged);
    RecoverVmsResponse.Builder all = next(client, request.build()).toBuilder();
    if (all.getReason().isEmpty()) {
      return print(all.build(), "the cluster owns its store, so there is nothing to recover");
    }
    if (dryRun) {
      err().println(Table.shown(all.getReason()));
    }
    while (all.getPartsDone() < all.getParts()) {
      err().printf("%3d%% %d VMs%n", 100 * all.getPartsDone() / all.getParts(), all.getVmsCount());
      err().flush();
      RecoverVmsResponse part = next(client, request.setPartsDone(all.getPartsDone()).build());
      all.setPartsDone(part.getPartsDone()).addAllVms(part.getVmsList());
    }
    List<RecoveredVm> vms =
        all.getVmsList().stream().sorted(Comparator.comparing(RecoveredVm::getName)).toList();
    Table table = new Table("NAME", "RESULT", "HEAD", "OWNER");
    vms.forEach(vm -> table.add(vm.getName(), vm.getResult(), vm.getHead(), vm.getOwner()));
    var unused = print(all.clearVms().addAllVms(vms).build(), table);
    out().flush();
    return sumUp(vms);
  }

  private RecoverVmsResponse next(NodeClient client, RecoverVmsRequest request) {
    return client.retry(
        Set.of(Status.Code.UNAVAILABLE),
        FAILOVER,
        PAUSE,
        () -> client.change(RecoveryServiceGrpc.getRecoverVmsMethod(), request));
  }

  private int sumUp(List<RecoveredVm> vms) {
    Map<String, Long> counts =
        vms.stream()
            .collect(
                Collectors.groupingBy(RecoveredVm::getResult, TreeMap::new, Collectors.counting()));
    err()
        .println(
            (dryRun ? "nothing was changed; the result would be: " : "the cluster owns the store: ")
                + (vms.isEmpty()
                    ? "it has no VMs"
                    : counts.entrySet().stream()
                        .map(one -> one.getValue() + " " + one.getKey())
                        .collect(Collectors.joining(", "))));
    if (!dryRun) {
      err()
          .println(
              "blobs that the registry lacks, such as images, stay until you run \"gc sweep\"; first bring back those that you need with \"asset register\"");
    }
    if (vms.stream().anyMatch(vm -> !vm.getOwner().isEmpty())) {
      err()
          .println(
              "VMs with an owner go on at that host. If it is lost too, "
                  + (dryRun ? "add --release" : "free them with \"vm release --force\""));
    }
    if (counts.containsKey("damaged")) {
      err()
          .println(
              "error: the store lacks bytes of the damaged VMs; \"store repair\" gets them from hosts, and finds those that have come since");
    }
    return counts.containsKey("damaged") || (dryRun && counts.containsKey("skipped"))
        ? ExitCodes.INTEGRITY
        : ExitCodes.OK;
  }
}
