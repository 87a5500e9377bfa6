package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.io.Closer;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.nemesis.FaultPrerequisite;
import dev.assetmanagerd.clustertests.chaos.nemesis.PowerLossDisk;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;

/** A host whose small cache runs full, and whose disk loses power. For one thread. */
final class FragileHost {
  /** What a VM has last done when the power fails. */
  enum PowerCut {
    /** The agent has accepted a save that only this host has. */
    POWER_CUT_AFTER_SAVE,
    /** The guest has written to its disk, without a flush. */
    POWER_CUT_WHILE_RUNNING,
    /** The guest has flushed a write to its disk. */
    POWER_CUT_AFTER_WRITE,
    POWER_CUT_AFTER_PREPARE
  }

  /** Far more than the cache can hold. */
  private static final int MAX_SAVES = 100;

  /** Most of the memory, because a save takes space only for the pages that have changed. */
  private static final int PAGES_PER_SAVE = 500;

  final VmHost host;
  private final Path root;
  private final Optional<PowerLossDisk> disk;

  FragileHost(TestCluster nodes, Path directory, Encryption tls, SaveCounts counts, Closer all)
      throws IOException {
    root = directory.resolve("disk");
    disk =
        FaultPrerequisite.POWER.missing().isPresent()
            ? Optional.empty()
            : Optional.of(PowerLossDisk.mount(directory, root));
    disk.ifPresent(mounted -> all.register(mounted::close));
    Path jails = Files.createDirectories(root.resolve("jails"));
    host =
        VmHost.start(
            "a2",
            nodes,
            directory,
            tls,
            Map.of(
                "AGENT_DIR",
                root.resolve("agent").toString(),
                "PREPARE_ROOTS",
                nodes.jailerDirectory() + "," + jails,
                "MAX_CACHE_SIZE",
                "16MiB"),
            counts,
            all);
  }

  /** Saves pile up in an outage. The one that does not fit must cost none of the others. */
  void fillCache(ModelVm.Ground others, Random random) throws IOException {
    ModelVm vm = resumedVm(others, random);
    SaveRunningVmRequest.Builder request;
    Answer answer;
    int saves = 0;
    try {
      disconnect();
      do {
        vm.guest().writePages(PAGES_PER_SAVE);
        request = vm.run(false);
        answer = vm.offerOnce(request);
      } while (answer.isAccepted() && ++saves < MAX_SAVES);
    } finally {
      host.lines().forEach(TcpRelay::heal);
    }
    VmRule.BYTES_STAY.expectRefusal("a save into a full cache", answer, Code.RESOURCE_EXHAUSTED);
    vm.settle();
    vm.checkBytes(vm.otherHost(), vm.last());
    vm.save(request);
    vm.move();
    vm.delete();
  }

  /** Does nothing on a machine that cannot mount a disk. */
  void cutPower(ModelVm.Ground others, Random random) throws IOException {
    if (disk.isEmpty()) {
      return;
    }
    Map<PowerCut, ModelVm> vms = new EnumMap<>(PowerCut.class);
    for (PowerCut kind : PowerCut.values()) {
      vms.put(kind, resumedVm(others, random));
    }
    Path unflushed = root.resolve("unflushed-" + UUID.randomUUID());
    try {
      disconnect();
      for (var vm : vms.entrySet()) {
        before(vm.getKey(), vm.getValue());
        vm.getValue().guest().stop();
      }
      Files.writeString(host.bootId(), UUID.randomUUID().toString());
      Files.writeString(unflushed, "data");
      host.process().cutPower(disk.get());
    } finally {
      host.lines().forEach(TcpRelay::heal);
    }
    if (Files.exists(unflushed) && Files.readString(unflushed).equals("data")) {
      throw new BrokenPromise(CheckNames.ENOUGH, "the power cut has kept unflushed data");
    }
    for (var entry : vms.entrySet()) {
      ModelVm vm = entry.getValue();
      after(entry.getKey(), vm);
      vm.move(); // compares all bytes with the last accepted save
      vm.delete();
      others.counts().count(entry.getKey());
    }
  }

  private static void before(PowerCut kind, ModelVm vm) throws IOException {
    switch (kind) {
      case POWER_CUT_AFTER_SAVE -> vm.save(vm.run());
      case POWER_CUT_WHILE_RUNNING -> vm.guest().run();
      case POWER_CUT_AFTER_WRITE -> {
        vm.guest().run();
        DurableFiles.syncFile(vm.guest().directory().resolve(Guest.DISK));
      }
      case POWER_CUT_AFTER_PREPARE -> {}
    }
  }

  private static void after(PowerCut kind, ModelVm vm) throws IOException {
    switch (kind) {
      case POWER_CUT_AFTER_SAVE -> vm.settle();
      case POWER_CUT_WHILE_RUNNING ->
          VmRule.ONE_MOMENT.expectRefusal(
              "a save through a socket from before a reboot",
              vm.offerOnce(SaveHost.request(vm.name, true)),
              Code.FAILED_PRECONDITION);
      case POWER_CUT_AFTER_WRITE, POWER_CUT_AFTER_PREPARE -> {
        var _ = vm.saveDisks();
      }
    }
  }

  private void disconnect() throws IOException {
    for (TcpRelay line : host.lines()) {
      line.cut();
    }
  }

  /** Returns a VM that another host has saved, and that now runs on this host's disk. */
  private ModelVm resumedVm(ModelVm.Ground others, Random random) throws IOException {
    VmHost other = others.hosts().getFirst();
    var ground =
        new ModelVm.Ground(
            List.of(host, other), others.jails(), others.template(), others.counts());
    ModelVm vm = ModelVm.create(ground, other, random);
    vm.start(other);
    vm.save(vm.run().setRelease(true));
    vm.settle();
    vm.start(host.prepare(vm.name, root.resolve("jails").resolve(vm.name)));
    return vm;
  }
}
