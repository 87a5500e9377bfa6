package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.io.Closer;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProductProgram;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.server.agent.AgentCommand;
import dev.assetmanagerd.storage.place.BootId;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmResponse;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.UndeleteVmRequest;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * An agent that reaches the nodes only through its own relays, with its calls for VMs. Thread-safe.
 */
record VmHost(
    String id,
    AgentProcess process,
    Path failPoints,
    Path bootId,
    List<TcpRelay> lines,
    SaveHost calls) {
  /** How a prepare has ended. After an error, the response is empty. */
  record Prepared(VmHost host, Path directory, Answer answer, PrepareVmResponse response) {}

  /** How a save has ended. After an error, the id is empty. */
  record Saved(Answer answer, String id) {}

  /**
   * The relays get a name, so the agent takes them for another machine, and ignores the nodes' own
   * addresses on loopback.
   */
  static VmHost start(
      String id,
      TestCluster nodes,
      Path directory,
      Encryption tls,
      Map<String, String> moreOptions,
      SaveCounts counts,
      Closer all)
      throws IOException {
    List<TcpRelay> lines = new ArrayList<>();
    for (Node node : nodes.nodes()) {
      TcpRelay line = TcpRelay.to(node.apiPort());
      all.register(line::close);
      lines.add(line);
    }
    Map<String, String> options = new HashMap<>(tls.settings(id));
    options.putAll(moreOptions);
    options.put(
        "AGENT_NODES",
        lines.stream()
            .map(line -> line.address().replace("127.0.0.1", "relay.test"))
            .collect(Collectors.joining(",")));
    Path failPoints = Files.createDirectories(directory.resolve("fail-points-" + id));
    List<String> program = new ArrayList<>(ProductProgram.agent());
    program.add(1, "-Dassetmanagerd.failpoints=" + failPoints);
    Path bootId =
        Files.writeString(directory.resolve("boot-id-" + id), UUID.randomUUID().toString());
    program.add(1, "-D" + BootId.FILE_PROPERTY + "=" + bootId);
    Path names =
        Files.writeString(directory.resolve("hosts-" + id), "127.0.0.1 localhost relay.test\n");
    program.add(1, "-Djdk.net.hosts.file=" + names);
    // The VMs are tiny, and would otherwise get neither layers nor the shortcuts for large files.
    program.add(1, "-D" + AgentCommand.SMALL_BYTES_PROPERTY + "=256");
    var process = new AgentProcess(nodes, directory.resolve(id), options, program, true);
    all.register(process::close);
    ManagedChannel channel =
        tls.secure(NettyChannelBuilder.forTarget(process.uri().getAuthority())).build();
    all.register(channel::shutdownNow);
    return new VmHost(id, process, failPoints, bootId, lines, new SaveHost(channel, counts));
  }

  <Q> Answer answer(MethodDescriptor<Q, VmResponse> method, Q request) {
    return Answer.of(() -> calls.call(method, request).getWarningsList());
  }

  Vm get(String name) {
    return calls
        .call(VmServiceGrpc.getGetVmMethod(), GetVmRequest.newBuilder().setName(name).build())
        .getVm();
  }

  Prepared prepare(String name, Path target) {
    var request = PrepareVmRequest.newBuilder().setName(name).setTargetPath(target.toString());
    var response = PrepareVmResponse.newBuilder();
    Answer answer =
        Answer.of(() ->
            response
                .mergeFrom(calls.call(VmServiceGrpc.getPrepareVmMethod(), request.build()))
                .getWarningsList());
    return new Prepared(this, target, answer, response.build());
  }

  /** Gives up soon, and does not retry. */
  Answer prepareOnce(String name, Path target) {
    var request = PrepareVmRequest.newBuilder().setName(name).setTargetPath(target.toString());
    return Answer.of(() ->
        VmServiceGrpc.newBlockingStub(calls.agent())
            .withDeadlineAfter(3, TimeUnit.SECONDS)
            .prepareVm(request.build())
            .getWarningsList());
  }

  /** Does not retry, so the caller sees a full cache. */
  Saved saveOnce(SaveRunningVmRequest.Builder request) {
    return calls.saved(() ->
        VmServiceGrpc.newBlockingStub(calls.agent())
            .withDeadlineAfter(2, TimeUnit.MINUTES)
            .saveRunningVm(request.build()));
  }

  Saved save(SaveRunningVmRequest.Builder request) {
    return calls.save(request);
  }

  Answer awaitDurable(String name) {
    return await(AwaitVmRequest.newBuilder().setName(name));
  }

  Answer await(AwaitVmRequest.Builder request) {
    return answer(VmServiceGrpc.getAwaitVmMethod(), request.build());
  }

  Answer release(String name, boolean force) {
    return answer(
        VmServiceGrpc.getReleaseVmMethod(),
        ReleaseVmRequest.newBuilder().setName(name).setForce(force).build());
  }

  Answer delete(String name, boolean force) {
    return answer(
        VmServiceGrpc.getDeleteVmMethod(),
        DeleteVmRequest.newBuilder().setName(name).setForce(force).build());
  }

  Answer undelete(String name) {
    return answer(
        VmServiceGrpc.getUndeleteVmMethod(), UndeleteVmRequest.newBuilder().setName(name).build());
  }

  @Override
  public String toString() {
    return id;
  }
}
