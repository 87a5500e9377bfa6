package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.time.Duration;
import java.util.Base64;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * One node, and agents that reach it through a relay. Ids must differ among the tests of a class.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class HostFixture {
  static final String OFFLINE = "assetmanager-offline";
  static final int MIB = 1 << 20;

  private final Random random = new Random(1);
  @RegisterExtension final Servers servers = new Servers();
  Path directory;
  TestNode node;
  TcpRelay network;
  KeyPair signer;

  /** For the agents that start from now on. */
  PackSizeThresholds packSizes = PackSizeThresholds.USUAL;

  @BeforeAll
  void createNode(@TempDir Path temporary) throws Exception {
    directory = temporary;
    node = new TestNode(directory.resolve("node"));
    network = servers.add(TcpRelay.recording(2, node.port));
    Files.writeString(directory.resolve("policy"), policyFor("none"));
    signer = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
    byte[] key = signer.getPublic().getEncoded();
    Files.writeString(
        directory.resolve("key.pub"),
        "-----BEGIN PUBLIC KEY-----\n"
            + Base64.getEncoder().encodeToString(key)
            + "\n-----END PUBLIC KEY-----\n");
    resetOptions();
    servers.add(node).start(); // added last, so that it stops before what its options name
  }

  /** A policy that wants a signature on one asset. */
  static String policyFor(String name) {
    return "rule test\n  label name=" + name + "\n  key key.pub\n";
  }

  /** Gives the node the options of the class. */
  void resetOptions() throws IOException {
    node.resetOptions()
        .advertise(network.address())
        .set("SIGNATURE_POLICY_FILE", directory.resolve("policy"));
    configureNode();
  }

  void configureNode() throws IOException {}

  /** Restarts the node with the registry of a backup. */
  void restore(Path backup) throws Exception {
    node.restore(backup);
    node.start();
  }

  @AfterEach
  void stopAgents() {
    network.heal();
    servers.stopAgents();
    network.received.reset();
  }

  /**
   * Starts an agent with a cache of 10 MiB and options as NAME=VALUE, and waits until it follows
   * the cluster.
   */
  TestAgent agent(String id, String... options) throws Exception {
    return servers
        .agent(directory, id, node)
        .set("AGENT_NODES", network.address())
        .with("MAX_CACHE_SIZE=10MiB", "NODE_LABELS=zone=" + id)
        .with(options)
        .packSizes(packSizes)
        .start()
        .awaitState();
  }

  /** Cuts the network, and waits until the agent knows. */
  void cutOff(TestAgent agent) throws IOException {
    network.cut();
    soon(() -> assertThat(agent.metric("assetmanager_agent_connected")).isZero());
  }

  String hosts() throws Exception {
    return node.call("assetmanagerd.prefetch.v1.PrefetchService/ListHosts", "{}").body();
  }

  /** Uploads random bytes. */
  @CanIgnoreReturnValue
  byte[] upload(String id, int size, String... options) throws IOException {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return upload(id, bytes, options);
  }

  @CanIgnoreReturnValue
  byte[] upload(String id, byte[] bytes, String... options) throws IOException {
    String[] words = {
      "asset",
      "upload",
      Files.write(directory.resolve("upload"), bytes).toString(),
      "--id=" + id,
      "--label=name=" + id
    };
    node.run(
        ObjectArrays.concat(
            words, options.length == 0 ? new String[] {"--type=kernel"} : options, String.class));
    return bytes;
  }

  static Optional<Path> cached(TestAgent agent, byte[] bytes) throws IOException {
    String checksum = TestWeb.sha256(bytes);
    try (Stream<Path> files = Files.walk(agent.directory.resolve("cache"))) {
      return files
          .filter(file -> file.endsWith(checksum) && file.toFile().length() == bytes.length)
          .findAny();
    } catch (UncheckedIOException fileHasJustGone) {
      return cached(agent, bytes);
    }
  }

  /** Prepares an asset, and waits until the agent could do that offline after a restart. */
  static void prepare(TestAgent agent, String id) throws Exception {
    ok(agent.prepare(id));
    soon(() -> assertThat(agent.savedIds()).contains(id));
  }

  /** Returns the id of the lease. */
  @CanIgnoreReturnValue
  static String acquire(TestAgent agent, String id, String vm, String... headers) throws Exception {
    return ok(agent.assets(
            "AcquireAsset",
            "{\"assetId\": \"%s\", \"acquiredBy\": \"%s\"}".formatted(id, vm),
            headers))
        .get("leaseId")
        .getAsString();
  }

  static HttpResponse<String> release(TestAgent agent, String lease) throws Exception {
    return agent.assets("ReleaseAsset", "{\"leaseId\": \"" + lease + "\"}");
  }

  @CanIgnoreReturnValue
  static JsonObject ok(HttpResponse<String> answer) {
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return JsonParser.parseString(answer.body()).getAsJsonObject();
  }

  /** Polls less often as time passes, because a command or a page of metrics costs much CPU. */
  static void soon(ThrowingRunnable assertion) {
    await()
        .pollInterval((count, last) -> Duration.ofMillis(Math.min(300, 20L * count)))
        .atMost(Duration.ofSeconds(45))
        .untilAsserted(assertion);
  }
}
