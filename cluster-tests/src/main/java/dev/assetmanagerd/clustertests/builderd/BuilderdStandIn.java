package dev.assetmanagerd.clustertests.builderd;

import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProductProgram;
import dev.assetmanagerd.clustertests.builderd.v1.Behaviour;
import dev.assetmanagerd.clustertests.builderd.v1.ForgetBuildsRequest;
import dev.assetmanagerd.clustertests.builderd.v1.GetCountsRequest;
import dev.assetmanagerd.clustertests.builderd.v1.GetCountsResponse;
import dev.assetmanagerd.clustertests.builderd.v1.StandInControlGrpc;
import dev.assetmanagerd.clustertests.builderd.v1.StandInControlGrpc.StandInControlBlockingStub;
import dev.assetmanagerd.clustertests.builderd.v1.UploadSamplesRequest;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.TestJvm;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.awaitility.Awaitility;

/** Runs the stand-in for builderd as a process, and controls it. Not thread-safe. */
public final class BuilderdStandIn implements AutoCloseable {
  private static final Duration START_MAX = Duration.ofMinutes(2);
  private static final int CALL_MAX_SECONDS = 10;

  private final FreePorts ports;
  private final int port;
  private final ChildProcess process;
  private final ManagedChannel channel;
  private Behaviour behaviour = Behaviour.newBuilder().setDurationMillis(1_000).build();

  private BuilderdStandIn(FreePorts ports, int port, ChildProcess process) {
    this.ports = ports;
    this.port = port;
    this.process = process;
    this.channel = NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
  }

  /**
   * Starts the stand-in and returns when it answers. Its builds take a second.
   *
   * @param log its output is appended to this file
   */
  public static BuilderdStandIn start(Path log) {
    FreePorts ports = new FreePorts();
    int port = ports.next();
    List<String> command = new ArrayList<>(TestJvm.command("-Xmx256m"));
    command.addAll(ProductProgram.helperJvmArguments());
    command.addAll(List.of(StandInMain.class.getName(), Integer.toString(port)));
    BuilderdStandIn standIn =
        new BuilderdStandIn(ports, port, ChildProcess.start("builderd", command, Map.of(), log));
    try {
      Awaitility.await("builderd's stand-in answers")
          .atMost(START_MAX)
          .ignoreExceptions()
          .until(() -> standIn.counts().getCreateCalls() == 0);
      return standIn;
    } catch (RuntimeException e) {
      standIn.close();
      throw e;
    }
  }

  /** Returns the value for BUILDERD_ENDPOINT. */
  public String endpoint() {
    return "http://127.0.0.1:" + port;
  }

  /** Changes the behaviour from now on. */
  public void behave(UnaryOperator<Behaviour.Builder> change) {
    behaviour = change.apply(behaviour.toBuilder()).build();
    var _ = control().setBehaviour(behaviour);
  }

  /** Makes it upload to these nodes, trying them in this order. */
  public void uploadTo(List<Node> nodes) {
    behave(
        now -> now.clearUploadTo().addAllUploadTo(nodes.stream().map(Node::apiAddress).toList()));
  }

  /** Makes it upload its samples, as builderd does at each start. */
  public void uploadSamples() {
    var _ =
        control()
            .withDeadlineAfter(START_MAX)
            .uploadSamples(UploadSamplesRequest.getDefaultInstance());
  }

  /** Returns the stand-in's own counts. */
  public GetCountsResponse counts() {
    return control().getCounts(GetCountsRequest.getDefaultInstance());
  }

  /** Makes the stand-in forget all its builds. */
  public void forgetBuilds() {
    var _ = control().forgetBuilds(ForgetBuildsRequest.getDefaultInstance());
  }

  private StandInControlBlockingStub control() {
    channel.resetConnectBackoff();
    return StandInControlGrpc.newBlockingStub(channel)
        .withDeadlineAfter(CALL_MAX_SECONDS, TimeUnit.SECONDS);
  }

  @Override
  public void close() {
    channel.shutdownNow();
    process.close();
    ports.close();
  }
}
