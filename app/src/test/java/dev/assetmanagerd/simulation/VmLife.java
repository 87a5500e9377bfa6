package dev.assetmanagerd.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.Message;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmResponse;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** One VM name on two hosts, and a caller who follows the manual. The steps build on this. */
final class VmLife implements AutoCloseable {
  final Script script;
  final SimulatedNode node;
  final VmCalls calls;
  final List<SimulatedHost> hosts = new ArrayList<>();

  /** Calls that have succeeded, and may arrive again at any time. */
  final List<Call<?, ?>> answered = new ArrayList<>();

  VmOracle oracle;

  private final Path directory;
  private final ResourceCloser parts = new ResourceCloser();
  private final int memoryPages;
  private int images;

  /** The current run, or else the last one. */
  private Guest guest;

  private boolean running;

  /** Whether the last owner may still be uploading or releasing. */
  private boolean unsettled;

  VmLife(Script script, Path directory, SimulatedNode node) {
    this(script, directory, node, "vm" + script.name, Guest.PAGES);
  }

  VmLife(Script script, Path directory, SimulatedNode node, String name, int memoryPages) {
    this.memoryPages = memoryPages;
    this.script = script;
    this.directory = directory;
    this.node = node;
    this.calls = new VmCalls(script, name);
  }

  void startHosts() throws Exception {
    hosts.add(parts.add(newHost("a")));
    hosts.add(
        parts.add(
            new SimulatedHost(
                script, Script.CI_SEED.isPresent() ? mountXfs() : directory, "b", node)));
    for (SimulatedHost host : hosts) {
      host.start();
    }
  }

  /** Saves and resumes take other paths with reflinks. Needs root. */
  private Path mountXfs() throws Exception {
    ScratchFileSystem xfs =
        ScratchFileSystem.xfs(Files.createDirectory(directory.resolve("xfs" + script.name)));
    var _ = parts.<AutoCloseable>add(xfs::detach); // killed agents leave files open
    return xfs.directory();
  }

  /** Creates another VM on the same hosts, for steps that need more memory or no checkpoints. */
  VmLife neighbour(String suffix, int memoryPages) throws Exception {
    VmLife other = new VmLife(script, directory, node, calls.name() + "-" + suffix, memoryPages);
    other.hosts.addAll(hosts);
    other.create(VmOracle.DEFAULT_KEEP);
    return other;
  }

  SimulatedHost newHost(String name) throws IOException {
    return new SimulatedHost(script, directory, name, node);
  }

  SimulatedHost anyHost() {
    return script.anyOf(hosts);
  }

  SimulatedHost otherThan(SimulatedHost host) {
    return hosts.get(1 - hosts.indexOf(host));
  }

  /** A larger VM gets no empty disk, which would distort the space that its steps measure. */
  Image newImage() throws Exception {
    return Image.upload(
        script,
        node,
        calls.name() + "-image" + ++images,
        memoryPages == Guest.PAGES && script.oneIn(5));
  }

  void create() throws Exception {
    create(1 + script.below(3));
  }

  void create(int keep) throws Exception {
    Image image = newImage();
    oracle = new VmOracle(keep);
    oracle.newHead(
        send(calls.create(node, CreateVmRequest.newBuilder().setFrom(image.id()).setKeep(keep)))
            .getVm(),
        image.content());
  }

  /** Makes a call that must succeed, and keeps it for replays. */
  @CanIgnoreReturnValue
  <S extends Message> S send(Call<?, S> call) {
    answered.add(call);
    return call.ok();
  }

  Guest guest() {
    return guest;
  }

  /** Starts the VM unless it runs, and lets it work. */
  @CanIgnoreReturnValue
  Guest running() throws IOException {
    if (!running) {
      start(anyHost());
    }
    guest.work();
    return guest;
  }

  @CanIgnoreReturnValue
  Guest start(SimulatedHost host) throws IOException {
    return start(host, PrepareVmRequest.newBuilder());
  }

  @CanIgnoreReturnValue
  Guest start(SimulatedHost host, PrepareVmRequest.Builder request) throws IOException {
    if (unsettled && !host.equals(guest.host)) {
      settle();
    }
    var call = calls.prepare(host, request);
    return started(call, call.ok());
  }

  @CanIgnoreReturnValue
  Guest started(Call<PrepareVmRequest, PrepareVmResponse> call, PrepareVmResponse response)
      throws IOException {
    assertThat(running).as("rule 1: the VM runs elsewhere").isFalse();
    answered.add(call);
    guest =
        new Guest(
            script,
            (SimulatedHost) call.callee(),
            Path.of(call.request().getTargetPath()),
            response.getOwnershipToken(),
            oracle.prepared(call.request(), response),
            memoryPages);
    running = true;
    unsettled = true;
    return guest;
  }

  /** Returns a correct request for a full or diff snapshot of the guest. */
  SaveRunningVmRequest.Builder pause() throws IOException {
    return running()
        .live()
        .setAllowDiff(!script.oneIn(3))
        .setOwnershipToken(script.oneIn(2) ? guest.token : "")
        .setCheckpoint(script.oneIn(12) ? "kept" : "");
  }

  /** Shuts the guest down, and returns a request that saves only its disks. */
  SaveVmRequest.Builder shutDown() throws IOException {
    running().endVmm();
    return SaveVmRequest.newBuilder().setRelease(true);
  }

  void save(SaveVmRequest.Builder request) {
    var call = calls.save(guest.host, request);
    saved(call, call.ok(), guest.now());
  }

  @CanIgnoreReturnValue
  SaveVmResponse save(SaveRunningVmRequest.Builder request) {
    var call = calls.save(guest.host, request);
    SaveVmResponse response = call.ok();
    saved(call, response, guest.now());
    return response;
  }

  void saved(Call<?, SaveVmResponse> call, SaveVmResponse response, Moment content) {
    SaveCall sent =
        call.request() instanceof SaveRunningVmRequest live
            ? SaveCall.of(live)
            : SaveCall.of((SaveVmRequest) call.request());
    SaveVmRequest request = sent.request();
    boolean memory =
        sent.usesVmm()
            || request.getFilesList().stream()
                .anyMatch(file -> file.getName().equals(Moment.MEMORY));
    if (memory) {
      oracle.accepted(response.getSaveId(), content, !request.getCheckpoint().isEmpty());
    } else {
      oracle.acceptedDisks(response.getSaveId(), content.withoutMemory());
    }
    answered.add(call);
    running = !request.getRelease();
    unsettled = true;
    if (sent.usesVmm() && running) {
      Script.await("the guest runs again", () -> !guest.vmm().isPaused());
    } else if (sent.usesVmm()) {
      assertThat(guest.vmm().isPaused()).as("rule 1: a released guest stays paused").isTrue();
      guest.endVmm();
    }
  }

  /** Gives up what the guest has written since its last save. */
  void release() {
    send(calls.release(guest.host));
    guest.endVmm();
    running = false;
    unsettled = true;
  }

  /** The operator has ended the run by force. */
  void evicted() {
    running = false;
    unsettled = false;
  }

  /** Saves and releases the VM if it runs. The save may stay pending. */
  void stop() throws IOException {
    if (running) {
      save(pause().setRelease(true));
    }
  }

  void free() throws IOException {
    stop();
    settle();
  }

  /** Waits until the last save is durable, and compares the cluster's view with the oracle's. */
  void settle() {
    if (unsettled) {
      guest.host.resumeUploads();
      oracle.durable(calls.await(guest.host).ok().getVm());
      unsettled = false;
    }
    Vm vm = calls.get(node).ok().getVm();
    oracle.durable(vm);
    oracle.listed(vm);
    assertThat(vm.getOwner().getHost())
        .as("rule 1: the owner")
        .isEqualTo(running ? guest.host.id() : "");
  }

  /** Whatever has happened, a correct caller can save the VM and resume it on another host. */
  void checkProgress() throws IOException {
    SimulatedHost host = running().host;
    free();
    start(otherThan(host));
  }

  /** Reads every retained save on a host that has cached nothing. */
  void end() throws Exception {
    free();
    try (SimulatedHost fresh = newHost("fresh")) {
      fresh.start();
      for (String id : oracle.retained()) {
        calls.verify(fresh, id, oracle.content(id));
      }
    }
  }

  @Override
  public void close() {
    parts.close();
  }
}
