package dev.assetmanagerd.vm.erasure;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.SetMultimap;
import com.google.common.collect.Sets;
import com.google.common.collect.TreeMultimap;
import dev.assetmanagerd.vm.v1.GetErasureResponse;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.Save;
import dev.assetmanagerd.vm.v1.Vm;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Knows which marks each VM and snapshot must have, from the calls alone, and checks the store. */
final class MarkOracle {
  /** One VM, from its creation on. */
  static final class Life {
    final String name;
    final String uid;

    /** The marks of the head and of the checkpoints, by their ids. */
    final Map<String, List<String>> saves = new LinkedHashMap<>();

    final Set<String> checkpoints = new TreeSet<>();
    final Set<String> everSaved = new TreeSet<>();
    final Set<String> everHad = new TreeSet<>();
    final Set<String> written = new TreeSet<>();
    String head = "";
    boolean deleted;
    boolean undeletable;
    boolean erased;

    /** Whether such an erasure has named its uid, so that it can be erased again alone. */
    boolean hasOwnErasure;

    Life(String name, String uid) {
      this.name = name;
      this.uid = uid;
    }

    void advanceTo(String save, List<String> marks) {
      if (!checkpoints.contains(head)) {
        saves.remove(head);
      }
      head = save;
      saves.put(save, marks);
      everSaved.add(save);
      everHad.addAll(marks);
    }
  }

  final List<Life> lives = new ArrayList<>();

  /** The marks of every set that has ever existed. */
  final Map<String, List<String>> contents = new HashMap<>();

  /** The snapshots that belong to no VM. */
  final Set<String> snapshots = new TreeSet<>();

  final Map<String, String> channels = new TreeMap<>();

  /** Snapshots and channels that a restore has brought back, and whose blobs may be gone. */
  final Set<String> doubtful = new TreeSet<>();

  /** The marks of uploads that a restore has lost. They must wait for the sweep. */
  final Set<String> awaitingSweep = new TreeSet<>();

  final Set<String> everInChannels = new TreeSet<>();

  boolean unswept;
  boolean hasBackups;

  private final MarkedCluster cluster;

  MarkOracle(MarkedCluster cluster) {
    this.cluster = cluster;
  }

  Stream<Life> live() {
    return lives.stream().filter(vm -> !vm.deleted);
  }

  boolean wasUsedByAnErasedVm(String set) {
    return lives.stream()
        .anyMatch(vm -> vm.erased && !Collections.disjoint(vm.everHad, contents.get(set)));
  }

  /** The sets that must be intact, by the names under which an erasure reports them. */
  private SetMultimap<String, String> holders() {
    SetMultimap<String, String> holders = TreeMultimap.create();
    live().forEach(vm -> holders.putAll("vm:" + vm.name, vm.saves.keySet()));
    snapshots.forEach(id -> holders.put(id, id));
    channels.forEach((channel, set) ->
        holders.put(
            lives.stream()
                .filter(vm -> vm.everSaved.contains(set))
                .findAny()
                .map(vm -> vm.erased ? channel : "vm:" + vm.name)
                .orElse(set),
            doubtful.contains(channel) ? "" : set));
    holders.keySet().removeAll(doubtful);
    holders.values().removeIf(String::isEmpty);
    return holders;
  }

  void check() throws IOException {
    for (Life vm : live().toList()) {
      Vm found = cluster.vms().getVm(GetVmRequest.newBuilder().setName(vm.name).build()).getVm();
      assertThat(List.of(found.getUid(), found.getHead().getId()))
          .as("the uid and head of " + vm.name)
          .containsExactly(vm.uid, vm.head);
      assertThat(found.getSavesList()).extracting(Save::getId).containsAll(vm.saves.keySet());
    }
    assertThat(cluster.vms().listVms(ListVmsRequest.getDefaultInstance()).getVmsCount())
        .as("live VMs")
        .isEqualTo(live().count());
    for (String set : Set.copyOf(holders().values())) {
      assertThat(cluster.read(set)).as("the marks of " + set).isEqualTo(contents.get(set));
    }
    Set<String> stored = cluster.marks();
    assertThat(Sets.difference(awaitingSweep, stored))
        .as("lost uploads that were deleted before the sweep")
        .isEmpty();
    for (Life vm : lives.stream().filter(life -> life.erased).toList()) {
      checkErased(vm, "", Sets.intersection(vm.written, stored));
      if (vm.hasOwnErasure) {
        checkErased(vm, vm.uid, Sets.intersection(vm.written, stored));
      }
    }
  }

  private void checkErased(Life vm, String uid, Set<String> left) {
    List<String> usable =
        vm.everSaved.stream()
            .filter(cluster::exists)
            .filter(save -> !Collections.disjoint(contents.get(save), left))
            .toList();
    if (left.isEmpty()) {
      return;
    }
    GetErasureResponse report = cluster.erasure(vm.name, uid);
    String warnings = String.join("\n", report.getWarningsList());
    String about = "%s %s has left %s; the report: %s".formatted(vm.name, vm.uid, left, report);
    for (String save : usable) {
      assertThat(warnings).as("the save %s can be prepared. %s", save, about).contains(save);
    }
    for (String mark : left) {
      holders()
          .forEach((holder, set) -> {
            if (contents.get(set).contains(mark)) {
              assertThat(report.getKeptByList()).as(about).contains(holder);
            }
          });
      assertThat(
              report.getKeptByList().stream().anyMatch(holder -> hasHad(holder, mark, vm))
                  || (unswept && warnings.contains("gc sweep"))
                  || (hasBackups
                      && mayStayForBackups(mark, vm)
                      && warnings.contains("backups keep")))
          .as("%s is reported with its holder. %s", mark, about)
          .isTrue();
    }
  }

  /** An erasure takes a VM's data from the backups, unless something else had it then. */
  private boolean mayStayForBackups(String mark, Life erased) {
    return everInChannels.contains(mark)
        || contents.entrySet().stream()
            .anyMatch(
                set -> set.getValue().contains(mark) && !erased.everSaved.contains(set.getKey()));
  }

  private boolean hasHad(String holder, String mark, Life erased) {
    return contents.getOrDefault(channels.getOrDefault(holder, holder), List.of()).contains(mark)
        || lives.stream()
            .anyMatch(
                vm -> vm != erased && holder.equals("vm:" + vm.name) && vm.everHad.contains(mark));
  }

  /** Call it when all periods have ended, and the store has been swept. */
  void checkOnlyLiveDataIsLeft() throws IOException {
    Set<String> sets = new TreeSet<>(holders().values());
    for (Life vm : live().toList()) {
      // Retention may keep more than the head and the checkpoints.
      cluster
          .vms()
          .getVm(GetVmRequest.newBuilder().setName(vm.name).build())
          .getVm()
          .getSavesList()
          .forEach(save -> sets.add(save.getId()));
    }
    Set<String> live =
        sets.stream().flatMap(set -> contents.get(set).stream()).collect(Collectors.toSet());
    assertThat(cluster.marks()).containsExactlyInAnyOrderElementsOf(live);
    assertThat(cluster.blobs().stream().filter(blob -> !live.contains(blob)))
        .as("manifests")
        .hasSizeLessThanOrEqualTo(sets.size());
  }
}
