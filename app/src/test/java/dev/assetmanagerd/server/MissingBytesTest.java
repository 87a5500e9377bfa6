package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.FormatMethod;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.packing.ChunkPacker;
import dev.assetmanagerd.packing.v1.PackedChunk;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.testsupport.TcpRelay;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Only the bytes that are missing travel between the command line, a node and agents. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MissingBytesTest {
  private static final int BLOCK = 4096;
  private static final int SIZE = 20 << 20;
  private static final int DATA = 1 << 20;
  private static final int CHANGED = 10 * BLOCK;

  /** What calls and indexes add to the data. */
  private static final int OVERHEAD = 20_000;

  @RegisterExtension final Servers servers = new Servers();
  private final Random random = new Random(1);
  private Path directory;
  private TestNode node;
  private TcpRelay wire;

  @BeforeAll
  void startNode(@TempDir Path temporary) throws Exception {
    directory = temporary;
    node = servers.node(directory.resolve("node")).start();
    wire = servers.add(TcpRelay.to(node.port));
  }

  /** Its data do not shrink, and lie in four places. */
  private byte[] image() {
    byte[] image = new byte[SIZE];
    for (int place = 0; place < 4; place++) {
      System.arraycopy(noise(DATA / 4), 0, image, place * (SIZE / 4), DATA / 4);
    }
    return image;
  }

  /** Has new blocks at the start, and all others at another place. */
  private byte[] nextVersion(byte[] image) {
    byte[] next = Arrays.copyOf(noise(CHANGED), SIZE);
    System.arraycopy(image, 0, next, CHANGED, SIZE - CHANGED);
    return next;
  }

  private byte[] noise(int bytes) {
    byte[] noise = new byte[bytes];
    random.nextBytes(noise);
    return noise;
  }

  /** Returns the standard error of a command that succeeds through the relay. */
  @CanIgnoreReturnValue
  @FormatMethod
  private String run(String line, Object... values) {
    String[] arguments =
        ObjectArrays.concat(
            line.formatted(values).strip().split(" +", -1), "--endpoint=" + wire.address());
    StringWriter err = new StringWriter();
    var _ = wire.take();
    int exitCode =
        Main.commandLineFor(arguments)
            .setOut(new PrintWriter(new StringWriter()))
            .setErr(new PrintWriter(err))
            .execute(arguments);
    assertThat(exitCode).as(err.toString()).isZero();
    return err.toString();
  }

  @CanIgnoreReturnValue
  private String upload(String id, byte[] bytes, String options) throws IOException {
    Path file = Files.write(directory.resolve("upload"), bytes);
    String err =
        run("asset upload %s --type kernel --progress plain --id %s %s", file, id, options);
    assertThat(Files.mismatch(blob(bytes), file)).isEqualTo(-1);
    return err;
  }

  private static String checksum(byte[] bytes) {
    return Hashing.sha256().hashBytes(bytes).toString();
  }

  private Path blob(byte[] bytes) {
    return node.blobs().resolve(checksum(bytes).substring(0, 2)).resolve(checksum(bytes));
  }

  private Path index(byte[] bytes) {
    return node.blobs().resolve(".indexes").resolve(checksum(bytes));
  }

  private static void damage(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[100] ^= 1;
    Files.delete(file);
    Files.write(file, bytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"--chunk-size=100000", "--resumable"})
  void uploadSendsNeitherZerosNorWhatTheClusterHas(String way) throws IOException {
    String id = way.replaceAll("\\W", "");
    byte[] image = image();

    assertThat(upload(id, image, way)).contains("1.0 MiB moved, 19.0 MiB skipped");
    assertThat(wire.take()).isBetween((long) DATA, (long) DATA + OVERHEAD);
    assertThat(index(image)).exists();

    assertThat(upload(id + "-again", image, way)).contains("0 B moved", "1.0 MiB reused");
    assertThat(wire.take()).isLessThan(OVERHEAD);

    upload(id + "-next", nextVersion(image), way + " --base " + id);
    assertThat(wire.take()).isBetween((long) CHANGED, (long) CHANGED + OVERHEAD);
  }

  @Test
  void downloadGetsNoZerosAndTextCompressed() throws Exception {
    byte[] image = image();
    Arrays.fill(image, DATA, 4 * DATA, (byte) 'x');
    upload("down", image, "");
    Path copy = directory.resolve("copy");

    run("asset download down --to %s", copy);
    // After noise, a chunk is sent without a try to compress it.
    assertThat(wire.take()).isLessThan(DATA + ChunkPacker.CHUNK_BYTES + OVERHEAD);
    assertThat(Files.mismatch(copy, blob(image))).isEqualTo(-1);

    run("asset download down --offset 1001 --length 7000000 --to %s", copy);
    assertThat(
            Arrays.mismatch(Files.readAllBytes(copy), Arrays.copyOfRange(image, 1001, 7_001_001)))
        .isEqualTo(-1);
    assertThat(node.get(node.metricsPort, "/metrics").body())
        .containsPattern(
            "assetmanager_transfer_bytes_total\\{direction=\"download\",kind=\"skipped\"} [1-9]");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--resumable"})
  void damagedBaseOrWrongIndexOnlyMakesTheUploadSendAll(String way) throws IOException {
    byte[] base = image();
    upload("base" + way, base, "");

    damage(index(base));
    assertThat(upload("a" + way, nextVersion(base), way + " --base base" + way))
        .doesNotContain("all data is sent");

    byte[] other = image();
    Files.delete(index(base));
    BlockIndex.write(Files.write(directory.resolve("other"), other), index(base));
    assertThat(upload("b" + way, nextVersion(other), way + " --base base" + way))
        .contains("all data is sent");

    damage(blob(base));
    assertThat(upload("repair" + way, base, way)).contains("all data is sent");
  }

  @Test
  void agentsFetchOnlyNewBlocksFromTheNodeAndFromEachOther() throws Exception {
    byte[] first = image();
    byte[] second = nextVersion(first);
    upload("first", first, "");
    upload("second", second, "");
    Files.delete(index(first));
    damage(index(second));

    TestAgent one = servers.agent(directory, "one", node).start();
    TestAgent two = servers.agent(directory, "two", node).start();
    for (TestAgent agent : List.of(one, two)) {
      if (agent.equals(two)) {
        // A prepare would turn to the node if the other agent took half a second to answer.
        await().until(() -> node.run("host", "list", "-o", "name").lines().anyMatch("two"::equals));
        node.run("asset", "prefetch", "first", "--hosts=two");
        node.run("asset", "prefetch", "second", "--hosts=two");
      }
      assertThat(Arrays.mismatch(agent.kernel("first"), first)).isEqualTo(-1);
      assertThat(Arrays.mismatch(agent.kernel("second"), second)).isEqualTo(-1);

      String source = agent.equals(one) ? "node" : "swarm";
      assertThat(agent.metric("assetmanager_cache_received_bytes_total{source=\"" + source + "\"}"))
          .isEqualTo(DATA + CHANGED);
      assertThat(agent.metric("assetmanager_cache_reused_bytes_total")).isEqualTo(DATA);
      assertThat(agent.metric("assetmanager_cache_skipped_bytes_total"))
          .isEqualTo(2 * (SIZE - DATA) - CHANGED);
      await()
          .until(() ->
              node.run("asset", "where", "second", "--hosts=one", "-o", "json")
                  .contains("STATE_PRESENT"));
    }
    two.stop();
    one.stop();
    assertThat(index(first)).exists();
  }

  @Test
  void indexGoesWithItsBlobOrInTheNextSweep() throws IOException {
    byte[] kept = image();
    byte[] deleted = image();
    upload("kept", kept, "");
    upload("deleted", deleted, "");
    Path leftBehind = Files.copy(index(kept), index(noise(1)));

    run("asset delete deleted --now --force");
    await().atMost(Duration.ofSeconds(30)).until(() -> Files.notExists(blob(deleted)));
    assertThat(index(deleted)).doesNotExist();

    run("gc sweep");
    assertThat(leftBehind).doesNotExist();
    assertThat(index(kept)).exists();
  }

  @Test
  void chunkThatClaimsTooMuchOrMisusesABaseIsRefusedAndLeavesNothing() throws Exception {
    upload("small", noise(100), "");
    PackedChunk.Run.Builder ofBase = PackedChunk.Run.newBuilder().setLength(101).setBaseOffset(0);
    Map<PackedChunk.Builder, String> refusals =
        Map.of(
            PackedChunk.newBuilder()
                .addRuns(PackedChunk.Run.newBuilder().setLength(1 << 20).setZeros(true)),
            "INVALID_ARGUMENT: size_bytes: is 101, but the stream has at least 1048576",
            PackedChunk.newBuilder().addRuns(ofBase),
            "INVALID_ARGUMENT: packed: a run has the base_offset 0",
            PackedChunk.newBuilder().addRuns(ofBase).setBaseId("none"),
            "FAILED_PRECONDITION: packed.base_id: cannot read \"none\"",
            PackedChunk.newBuilder().addRuns(ofBase).setBaseId("small"),
            "no byte at offset 100");
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", node.port).usePlaintext().build();
    try {
      var checked = NodeClient.withHeader(channel, "assetmanager-checksum", checksum(noise(1)));
      refusals.forEach((chunk, refusal) -> assertRefused(checked, chunk, refusal));
      assertRefused(
          channel,
          PackedChunk.newBuilder().addRuns(ofBase).setBaseId("small"),
          "announced its checksum");
    } finally {
      channel.shutdownNow();
    }
    await().untilAsserted(() -> assertThat(node.blobs().resolve(".staging")).isEmptyDirectory());
  }

  private static void assertRefused(Channel channel, PackedChunk.Builder chunk, String refusal) {
    assertThatExceptionOfType(StatusException.class)
        .isThrownBy(() -> {
          var call = AssetManagerServiceGrpc.newBlockingV2Stub(channel).uploadAsset();
          var metadata =
              UploadAssetMetadata.newBuilder()
                  .setName("bad")
                  .setType(AssetType.ASSET_TYPE_KERNEL)
                  .setSizeBytes(101);
          call.write(UploadAssetRequest.newBuilder().setMetadata(metadata).build());
          call.write(UploadAssetRequest.newBuilder().setPacked(chunk).build());
          call.halfClose();
          call.read();
        })
        .withMessageContaining(refusal);
  }
}
