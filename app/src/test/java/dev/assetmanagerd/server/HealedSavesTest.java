package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.HealBlobRequest;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Hosts restore the bytes of snapshots that the store has lost. */
@Tag("slow")
class HealedSavesTest extends SavesFixture {

  /** Flips a bit of a set's first member, and returns the right bytes. */
  @CanIgnoreReturnValue
  private byte[] damage(String set) throws Exception {
    Path blob = blob(member(set));
    byte[] right = Files.readAllBytes(blob);
    assertThat(blob.toFile().setWritable(true)).isTrue();
    write(blob, 1000, new byte[] {(byte) (right[1000] ^ 1)});
    return right;
  }

  private String status(String id) throws Exception {
    return asset(id).get("status").getAsString();
  }

  @Test
  void baseThatOneHostFindsDamagedIsHealedByAnother() throws Exception {
    TestAgent owner = agentWithVm("owner");
    byte[] memory = bytes(1, 200 * PAGE);
    memory(owner, memory);
    String first = store(owner, "owner", MEMORY);
    byte[] right = damage(first);
    memory[0]++;
    memory(owner, memory);
    String second = store(owner, "owner", MEMORY);
    TestAgent other = agent("other", "CACHE_PEERS=false");

    assertThat(other.prepare(second).body()).contains("data_loss");

    soon(() -> assertThat(resume(other, second)).isEqualTo(memory));
    assertThat(blob(member(first))).hasBinaryContent(right);
    assertThat(Files.getPosixFilePermissions(blob(member(first))))
        .doesNotContain(PosixFilePermission.OTHERS_READ);
    ok(outcome(owner, "owner", first));
  }

  @Test
  void hostWithTheBytesResumesAtOnceAfterALostMemberOrManifest() throws Exception {
    TestAgent agent = agent("resumer");
    byte[] memory = Arrays.copyOf(bytes(2, MIB), 3 * MIB);
    uploadSnapshot("resumed", memory);
    assertThat(resume(agent, "resumed")).isEqualTo(memory);

    for (Path blob : List.of(blob(member("resumed")), blob(asset("resumed")))) {
      Files.delete(blob);
      node.run("gc", "sweep");

      assertThat(resume(agent, "resumed")).isEqualTo(memory);
      assertThat(blob).exists();
    }
  }

  @Test
  void damageThatNobodyCanHealIsNeitherConfirmedNorBuiltOn() throws Exception {
    TestAgent agent = agentWithVm("bare");
    TestAgent other = agent("bare2", "CACHE_PEERS=false");
    byte[] memory = bytes(3, 8 * PAGE);
    memory(agent, memory);
    String broken = store(agent, "bare", MEMORY);
    byte[] right = damage(broken);
    Files.delete(cached(agent, right).orElseThrow());
    String id = member(broken).get("id").getAsString();

    assertThat(node.get(node.port, "/assets/" + id).statusCode()).isNotEqualTo(200);

    soon(() -> assertThat(status(broken)).endsWith("ERROR"));
    node.run("gc", "sweep");
    assertThat(outcome(agent, "bare", broken).body()).contains("data_loss");
    assertThat(outcome(other, "bare", broken).body()).contains("data_loss");
    memory[0]++;
    memory(agent, memory);
    String later = store(agent, "bare", MEMORY);
    assertThat(resume(other, later)).isEqualTo(memory);
  }

  @Test
  void onlyTheRecordedBytesOfALostAssetAreTaken() throws Exception {
    byte[] right = upload("kernel", PAGE);
    Path blob = blob(asset("kernel"));
    assertThat(heal("kernel", right)).isEqualTo(Status.Code.ALREADY_EXISTS);
    assertThat(heal("unknown", right)).isEqualTo(Status.Code.NOT_FOUND);
    Files.delete(blob);
    node.run("gc", "sweep");

    for (byte[] wrong :
        List.of(bytes(4, PAGE), Arrays.copyOf(right, PAGE - 1), Arrays.copyOf(right, PAGE + 1))) {
      assertThat(heal("kernel", wrong)).isEqualTo(Status.Code.INVALID_ARGUMENT);
    }
    assertThat(blob).doesNotExist();
    assertThat(heal("kernel", right)).isEqualTo(Status.Code.OK);
    assertThat(status("kernel")).endsWith("AVAILABLE");
  }

  private Status.Code heal(String id, byte[] bytes) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", node.port).usePlaintext().build();
    HealBlobRequest.Builder request = HealBlobRequest.newBuilder().setAssetId(id).setUrgent(true);
    request.getChunkBuilder().setData(ByteString.copyFrom(bytes));
    try {
      var _ =
          ClientCalls.blockingUnaryCall(
              channel, AgentServiceGrpc.getHealBlobMethod(), CallOptions.DEFAULT, request.build());
      return Status.Code.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    } finally {
      channel.shutdownNow();
    }
  }
}
