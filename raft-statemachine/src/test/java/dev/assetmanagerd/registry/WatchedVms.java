package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.VmDetail;
import dev.assetmanagerd.watch.v1.VmSummary;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A watcher's copy of the VMs, which must equal the registry after every entry. */
final class WatchedVms {
  private final Map<String, VmSummary> copy = new TreeMap<>();

  void check(List<Change> ofEntry, VmRows vms) {
    assertThat(ofEntry.stream().map(Change::hasVm))
        .as("VMs come last, so that other changes have the same positions in older programs")
        .isSorted();
    ofEntry.stream().filter(Change::hasVm).forEach(this::apply);
    assertThat(copy.keySet())
        .containsExactlyElementsOf(
            vms.names(ListVmsRequest.getDefaultInstance(), Visibility.ALL, 1000).stream()
                .filter(name ->
                    vms.get(name).getCreatedAt() != 0 || vms.saves().newest(name).isPresent())
                .toList());
    copy.forEach((name, watched) -> {
      VmRecord vm = vms.get(name);
      assertThat(watched.getUid()).isEqualTo(VmRows.uid(name, vm));
      assertThat(watched.getOwner()).isEqualTo(vm.getOwner());
      assertThat(watched.getHost()).isEqualTo(vm.getHost());
      assertThat(watched.getOptions()).isEqualTo(vm.getOptions());
      assertThat(watched.getHeadId()).isEqualTo(vms.saves().newest(name).orElse(""));
    });
  }

  private void apply(Change change) {
    VmDetail vm = change.getVm();
    assertThat(vm.getEventsList()).isNotEmpty();
    assertThat(vm.getBefore())
        .isEqualTo(copy.getOrDefault(change.getId(), VmSummary.getDefaultInstance()))
        .isNotEqualTo(vm.getAfter());
    copy.compute(change.getId(), (name, old) -> vm.hasAfter() ? vm.getAfter() : null);
  }
}
