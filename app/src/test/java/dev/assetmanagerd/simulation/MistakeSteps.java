package dev.assetmanagerd.simulation;

import static dev.assetmanagerd.client.ErrorReason.HOST_UNFIT;
import static dev.assetmanagerd.client.ErrorReason.NOT_OWNER;
import static dev.assetmanagerd.client.ErrorReason.OWNERSHIP_UNCONFIRMED;
import static dev.assetmanagerd.client.ErrorReason.SNAPSHOT_INCONSISTENT;
import static dev.assetmanagerd.client.ErrorReason.SNAPSHOT_UNVERIFIED;
import static dev.assetmanagerd.client.ErrorReason.STALE_TOKEN;
import static dev.assetmanagerd.client.ErrorReason.VMM_FAILED;
import static dev.assetmanagerd.client.ErrorReason.VM_OWNED;
import static dev.assetmanagerd.client.ErrorReason.VM_RUNNING;
import static dev.assetmanagerd.simulation.VmCalls.saving;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.simulation.Script.Step;
import dev.assetmanagerd.testsupport.FakeFirecracker.Mishap;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Mistakes of a caller that the manual promises to catch. */
record MistakeSteps(Script script, VmLife vm, VmCalls calls) {
  List<Step> all() {
    return List.of(
        new Step("resume the guest during its save", this::resumeEarly),
        new Step("save a snapshot of one's own", this::saveOwnSnapshot),
        new Step("save only the disks of a guest that runs", this::saveDisksOfRunningGuest),
        new Step("save a guest that has not run", this::saveUnusedGuest),
        new Step("lose a snapshot", this::loseSnapshot),
        new Step("prepare a VM that runs", this::prepareTwice),
        new Step("act for an earlier run", this::useEarlierRun),
        new Step("prepare on a host that does not fit", this::useUnfitHost),
        new Step("clone the owner's host", this::cloneHost));
  }

  private void resumeEarly() throws IOException {
    Guest guest = vm.running();
    var call = calls.save(guest.host, vm.pause().setRelease(script.oneIn(2)));
    var attempt = call.stopAt(guest.host, FailPoint.SAVE_AFTER_SNAPSHOT);
    guest.vmm().setPaused(false);
    guest.write(script.anyOf(guest.now().disks()));
    guest.host.breakpoints.resume(FailPoint.SAVE_AFTER_SNAPSHOT);
    call.end(attempt).rejected("rule 3: a disk is newer than the memory", SNAPSHOT_INCONSISTENT);
  }

  private void saveOwnSnapshot() throws IOException {
    Guest guest = vm.running();
    SaveVmRequest.Builder request = saving(guest.snapshot());
    calls
        .save(guest.host, request.clone().clearAssumeConsistent())
        .rejected("rule 3: the guest may have run since", SNAPSHOT_UNVERIFIED);
    SaveVmRequest.Builder diff = request.clone();
    diff.getFilesBuilder(0).setDiff(true);
    calls.save(guest.host, diff).rejected("no call accepts a caller's diff", SNAPSHOT_UNVERIFIED);
    vm.save(request);
    assertThat(vm.save(vm.pause()).getDiff()).as("a diff after a caller's snapshot").isFalse();
  }

  private void saveDisksOfRunningGuest() throws IOException {
    Guest guest = vm.running();
    var _ = guest.live();
    for (var request :
        List.of(
            SaveVmRequest.newBuilder().setRelease(script.oneIn(2)),
            saving(guest.snapshot()).setRelease(true))) {
      calls.save(guest.host, request).rejected("rule 1: the guest can run on", VM_RUNNING);
    }
    vm.save(saving(guest.snapshot()));
  }

  private void saveUnusedGuest() throws IOException {
    vm.running();
    vm.stop();
    vm.start(vm.anyHost());
    vm.save(SaveVmRequest.newBuilder().setRelease(true));
    assertThat(vm.running().now().files()).containsKey(Moment.STATE);
  }

  /** The VMM forgets its dirty pages, and the agent never hears of that snapshot. */
  private void loseSnapshot() throws IOException {
    Guest guest = vm.running();
    vm.save(vm.pause());
    guest.vmm().mishaps = request -> request.startsWith("PUT") ? Mishap.DISCONNECT : Mishap.NONE;
    calls.save(guest.host, vm.pause()).rejected("the VMM has not answered", VMM_FAILED);
    guest.vmm().mishaps = _ -> Mishap.NONE;
    vm.save(vm.pause().setAllowDiff(true));
    vm.checkProgress();
  }

  private void prepareTwice() throws IOException {
    Guest owner = vm.running();
    for (SimulatedHost host : vm.hosts) {
      assertThat(calls.prepare(host).rejected("rule 1: the VM has an owner", VM_OWNED))
          .containsEntry("owner_host", owner.host.id());
    }
  }

  private void useEarlierRun() throws IOException {
    Guest earlier = vm.running();
    vm.stop();
    vm.running();
    calls
        .save(earlier.host, saving(earlier.snapshot()).setDirectory(earlier.directory.toString()))
        .rejected("rule 1: only the owner saves", NOT_OWNER);
    calls
        .save(earlier.host, vm.pause().setOwnershipToken(earlier.token))
        .rejected(
            "the token is that of an earlier run",
            earlier.host.equals(vm.guest().host) ? STALE_TOKEN : NOT_OWNER);
    calls
        .release(earlier.host, ReleaseVmRequest.newBuilder().setOwnershipToken(earlier.token))
        .send();
    vm.settle();
  }

  private void useUnfitHost() throws Exception {
    vm.running();
    vm.free();
    try (SimulatedHost unfit = vm.newHost("unfit")) {
      unfit.set("NODE_LABELS", "gpu=no");
      unfit.start();
      calls.prepare(unfit).rejected("the VM's set requires a label", HOST_UNFIT);
      Script.await(
          "a failed prepare leaves the VM free", () -> !calls.get(vm.node).ok().getVm().hasOwner());
    }
  }

  private void cloneHost() throws Exception {
    Guest guest = vm.running();
    vm.save(vm.pause());
    vm.settle();
    try (SimulatedHost clone = vm.newHost("clone")) {
      guest.host.kill();
      Trees.copy(guest.host.root.resolve("agent"), clone.root.resolve("agent"));
      clone.set("PREPARE_ROOTS", clone.root.resolve("jails") + "," + guest.directory.getParent());
      // Both share one file system here, but a real clone would not see the owner's directory.
      Path hidden = Files.move(guest.directory, guest.directory.resolveSibling("hidden"));
      clone.start();
      calls.prepare(clone).rejected("rule 1: a clone is not the owner", OWNERSHIP_UNCONFIRMED);
      calls.release(clone).rejected("rule 1: a clone is not the owner", OWNERSHIP_UNCONFIRMED);
      Files.move(hidden, guest.directory);
    }
    guest.host.start();
    vm.settle();
  }
}
