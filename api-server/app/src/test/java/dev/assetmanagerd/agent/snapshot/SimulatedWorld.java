package dev.assetmanagerd.agent.snapshot;

import com.google.common.collect.Multiset;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.snapshot.VmOracle.Content;
import dev.assetmanagerd.agent.snapshot.VmOracle.Save;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.function.Supplier;

/** What the hosts and the operator of one history share: chance, the network, and the oracles. */
final class SimulatedWorld {
  /** Ends an agent's process. */
  static final class Crash extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  final Random random;
  final SimulatedCluster cluster;
  final List<VmOracle> vms;
  final Map<String, Save> saves = new LinkedHashMap<>();
  final List<String> trace = new ArrayList<>();

  /** Whether all faults have ended. */
  boolean calm;

  private final String prefix;
  private final Multiset<String> counts;
  private final List<Runnable> late = new ArrayList<>();

  SimulatedWorld(String prefix, Random random, SimulatedCluster cluster, Multiset<String> counts) {
    this.prefix = prefix;
    this.random = random;
    this.cluster = cluster;
    this.counts = counts;
    this.vms =
        List.of(new VmOracle(prefix + "a", this::note), new VmOracle(prefix + "b", this::note));
  }

  void note(String event) {
    counts.add(event);
    trace.add(event);
  }

  boolean oneIn(int times) {
    return random.nextInt(times) == 0;
  }

  <T> T any(List<T> some) {
    if (some.isEmpty()) {
      throw Status.NOT_FOUND.asRuntimeException();
    }
    return some.get(random.nextInt(some.size()));
  }

  VmOracle vm(String name) {
    return vms.get(name.equals(vms.get(0).name) ? 0 : 1);
  }

  Save save(String id) {
    return Objects.requireNonNull(saves.get(id), id);
  }

  Save anyImage() {
    int image = 1 + random.nextInt(SimulatedCluster.IMAGES);
    return new Save("image" + image, "", new Content(image, 0, 0));
  }

  Save newSave(VmOracle vm, Content content) {
    Save save = new Save(prefix + "s" + saves.size(), vm.name, content);
    saves.put(save.id, save);
    trace.add(save.id);
    return save;
  }

  VmOptions anyOptions() {
    return VmOptions.newBuilder()
        .setKeep(random.nextInt(3))
        .setTtlSeconds(oneIn(2) ? 10 : 0)
        .putLabels("key" + random.nextInt(2), "first")
        .build();
  }

  void mayCrash(String step) {
    if (!calm && oneIn(40)) {
      note("crash " + step);
      throw new Crash();
    }
  }

  /** Carries a message to the cluster. Throws if the sender gets no answer. */
  <T> T send(Supplier<T> arrival) {
    mayCrash("before a message");
    int fate = calm ? -1 : random.nextInt(20);
    if (fate == 0 || fate == 1) {
      delay(
          () -> {
            var unused = arrival.get();
          });
    }
    if (fate == 1 || fate == 2) {
      throw unavailable(fate == 1 ? "message late" : "message lost");
    }
    T answer = arrival.get();
    if (fate == 0) {
      note("message repeated");
    } else if (fate == 3) {
      throw unavailable("answer lost");
    }
    mayCrash("after a message");
    return answer;
  }

  StatusRuntimeException unavailable(String why) {
    note(why);
    return Status.UNAVAILABLE.asRuntimeException();
  }

  void delay(Runnable arrival) {
    late.add(arrival);
  }

  /** Returns whether a message was still on its way. */
  @CanIgnoreReturnValue
  boolean deliverLate() {
    if (late.isEmpty()) {
      return false;
    }
    note("late arrival");
    late.remove(random.nextInt(late.size())).run();
    return true;
  }

  void compare(VmOracle vm) {
    var found =
        cluster.read(
            view ->
                Map.entry(view.snapshots().vms().live(vm.name), view.snapshots().kept(vm.name)));
    vm.compare(found.getKey(), found.getValue());
  }

  /** Checks the files of a durable save. */
  @CanIgnoreReturnValue
  KnownSet fetch(Save save) {
    KnownSet set = cluster.find(save.id).orElse(KnownSet.getDefaultInstance());
    vm(save.vm).holds(save, SimulatedCluster.content(set.getVariant().getFilesList()));
    return set;
  }
}
