package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.testsupport.WorkloadApiServer;
import dev.assetmanagerd.tls.TestAuthority;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Agents with certificates and the default policy. */
@Tag("slow")
class AgentTlsTest {
  private static final String AGENT = "/service/assetmanagerd-agent";
  private static final String NODE = "/service/assetmanagerd";
  private static final String METALD = "/service/metald";
  private static final String OPERATOR = "/service/assetmanagerd-cli";

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private final TestAuthority authority;

  AgentTlsTest() throws Exception {
    authority = new TestAuthority("one");
  }

  @Test
  void callerAndAgentBothNeedARoleAndTheAuditTrailNamesBoth() throws Exception {
    TestNode node = servers.node(directory.resolve("node"));
    node.set(tls(NODE));
    node.start();
    TestAgent first = agent("first", node, AGENT).start();
    TestAgent second = agent("second", node, AGENT).start();
    TestAgent stranger = agent("stranger", node, METALD).start();
    String file = Files.writeString(directory.resolve("kernel"), "a kernel").toString();
    soon(() -> run(node, OPERATOR, "audit", "list"));
    run(node, OPERATOR, "asset", "upload", file, "--type=kernel", "--id=k");

    run(first, METALD, "asset", "prepare", "k", "--target=" + first.lastVm());
    run(first, METALD, "lease", "acquire", "k", "--by=vm");

    assertThat(first.lastVm().resolve("vmlinux")).hasContent("a kernel");
    assertThat(run(node, OPERATOR, "audit", "list", "-o", "json"))
        .contains("spiffe://example" + METALD + " via spiffe://example" + AGENT);
    for (String caller : new String[] {METALD, OPERATOR}) {
      assertThatThrownBy(() -> run(first, caller, "asset", "delete", "k", "--force"))
          .hasMessageContaining("permission_denied");
    }
    assertThatThrownBy(() -> run(first, "/service/other", "asset", "get", "k"))
        .hasMessageContaining("permission_denied");
    soon(() ->
        assertThat(stranger.get(stranger.metricsPort, "/readyz").body())
            .contains("needs the role host"));
    assertThatThrownBy(() -> agent("pretender", node, NODE).start())
        .hasMessageContaining("it has the rights of a node");

    soon(() -> assertThat(run(node, OPERATOR, "asset", "where", "k")).contains("second"));
    node.deleteBlobs(8);
    run(second, METALD, "asset", "prepare", "k", "--target=" + second.lastVm());
    assertThat(second.lastVm().resolve("vmlinux")).hasContent("a kernel");
  }

  @Test
  void consumerCannotDiscardTheDiskOfAnotherVm() throws Exception {
    TestNode node = servers.node(directory.resolve("node"));
    node.set(tls(NODE));
    node.start();
    TestAgent agent = agent("first", node, AGENT).start();
    String file = Files.writeString(directory.resolve("image"), "an image").toString();
    soon(() -> run(node, OPERATOR, "asset", "upload", file, "--type=rootfs", "--id=r"));
    String target = "--target=" + agent.lastVm();
    soon(() -> run(agent, METALD, "asset", "prepare", "r", target, "--for=vm-1"));
    Path disk = Files.writeString(agent.lastVm().resolve("rootfs.ext4"), "rows");

    assertThatThrownBy(() -> run(agent, METALD, "asset", "prepare", "r", target, "--replace"))
        .hasMessageContainingAll("permission_denied", "replace: ", "snapshotter");
    assertThat(disk).hasContent("rows");

    run(agent, OPERATOR, "asset", "prepare", "r", target, "--replace");
    assertThat(disk).hasContent("an image");
  }

  @Test
  void agentTakesItsIdentityFromTheWorkloadApiAndStartsVmsWithoutTheNode() throws Exception {
    TestNode node = servers.node(directory.resolve("node"));
    try (var ofNode = workloadApi("n", NODE);
        var ofAgent = workloadApi("a", AGENT);
        var ofMetald = workloadApi("m", METALD);
        var ofOperator = workloadApi("o", OPERATOR)) {
      TestAgent agent = servers.agent(directory, "first", node);
      String metald = "--spiffe-socket=" + ofMetald.socket();
      String operator = "--spiffe-socket=" + ofOperator.socket();
      node.set("TLS_MODE", "spiffe");
      node.set("SPIFFE_SOCKET", ofNode.socket().toString());
      agent.set("TLS_MODE", "spiffe").set("TLS_PEER_NAMES", "spiffe://example" + NODE);
      agent.set("SPIFFE_SOCKET", ofNode.socket().toString());
      assertThatThrownBy(agent::start).hasMessageContaining("it has the rights of a node");
      agent.set("SPIFFE_SOCKET", ofAgent.socket().toString());

      node.start();
      agent.start();
      String file = Files.writeString(directory.resolve("kernel"), "a kernel").toString();
      soon(() -> node.run("audit", "list", operator));
      node.run("asset", "upload", file, "--type=kernel", "--id=k", operator);
      agent.run("asset", "prepare", "k", "--target=" + agent.lastVm(), metald);
      agent.run("lease", "acquire", "k", "--by=vm", metald);

      assertThat(node.run("audit", "list", "-o", "json", operator))
          .contains("spiffe://example" + METALD + " via spiffe://example" + AGENT);
      soon(() -> assertThat(agent.savedIds()).contains("k"));
      node.stop();

      agent.start();
      Path offline = agent.lastVm().resolveSibling("offline");
      agent.run("asset", "prepare", "k", "--target=" + offline, metald);
      assertThat(offline.resolve("vmlinux")).hasContent("a kernel");
    }
  }

  @Test
  void secondAgentReadsFromTheFirstAndAnUploadThroughOneCountsForItsCaller() throws Exception {
    TestNode node = servers.node(directory.resolve("node"));
    node.set(tls(NODE));
    node.set("ACCESS_POLICY", AGENT + "=host+producer," + OPERATOR + "=operator");
    byte[] bytes = new byte[8 << 20];
    new Random(1).nextBytes(bytes);
    String file = Files.write(directory.resolve("kernel"), bytes).toString();
    try (TcpRelay toNode = TcpRelay.recording(2, node.port)) {
      node.advertise(toNode.address());
      node.start();
      TestAgent first = agent("first", node, AGENT).set("AGENT_NODES", toNode.address()).start();
      TestAgent second = agent("second", node, AGENT).set("AGENT_NODES", toNode.address()).start();
      soon(() ->
          run(
              node,
              OPERATOR,
              "quota",
              "set",
              "--caller=spiffe://example" + OPERATOR,
              "--max-assets=1"));
      run(first, OPERATOR, "asset", "upload", file, "--type=kernel", "--id=k");
      soon(() -> run(node, OPERATOR, "asset", "prefetch", "k", "--hosts=first"));
      assertThat(toNode.received.size()).isGreaterThan(bytes.length);
      toNode.received.reset();

      soon(() -> run(node, OPERATOR, "asset", "prefetch", "k", "--hosts=second"));
      run(second, METALD, "asset", "prepare", "k", "--target=" + second.lastVm());

      assertThat(second.lastVm().resolve("vmlinux")).binaryContent().isEqualTo(bytes);
      assertThat(toNode.received.size()).as("bytes from the node").isLessThan(bytes.length / 20);
      assertThatThrownBy(() -> run(first, OPERATOR, "asset", "upload", file, "--type=kernel"))
          .hasMessageContaining("1 are used");
    }
  }

  @Test
  void snapshotterHasOnlySnapshotsAndVmsAndAReaderCannotTouchThem() throws Exception {
    TestNode node = servers.node(directory.resolve("node"));
    String policy =
        AGENT
            + "=host+snapshotter,"
            + METALD
            + "=consumer,/mine=snapshotter,/viewer=reader,/plain=host";
    node.set(tls(NODE));
    node.set("ACCESS_POLICY", policy);
    node.start();
    TestAgent agent = agent("first", node, AGENT).set("ACCESS_POLICY", policy).start();
    String vm = Files.createDirectories(agent.lastVm()).toString();
    String memory = Files.writeString(Path.of(vm, "memory"), "a secret").toString();
    String to = "--to=" + directory.resolve("copy");

    soon(() -> run(agent, "/mine", "set", "upload", vm, "--snapshot", "--id=s"));

    for (ThrowingRunnable refused :
        List.<ThrowingRunnable>of(
            () -> run(agent, METALD, "set", "upload", vm, "--snapshot"),
            () -> run(node, AGENT, "asset", "upload", memory, "--type=kernel"),
            () -> run(node, AGENT, "set", "upload", vm),
            () -> run(node, AGENT, "channel", "move", "a/b", "s"),
            () -> run(node, METALD, "set", "download", "s", to),
            () -> run(node, "/viewer", "set", "download", "s", to),
            () -> run(agent, "/viewer", "set", "download", "s", to))) {
      assertThatThrownBy(refused::run).hasMessageContaining("permission_denied");
    }
    TestAgent lacksTheRole = agent("plain", node, "/plain").set("ACCESS_POLICY", policy).start();
    soon(() -> run(lacksTheRole, "/mine", "asset", "list"));
    assertThatThrownBy(() -> run(lacksTheRole, "/mine", "set", "upload", vm, "--snapshot"))
        .hasMessageContaining("snapshotter");
    lacksTheRole.stop();
    run(node, "/mine", "set", "download", "s", to);
    assertThat(directory.resolve("copy/memory")).hasContent("a secret");

    onlySnapshotterLeadsAVmThroughItsLife(agent, node);
    assertThatThrownBy(() -> run(agent, "/mine", "asset", "delete", "s"))
        .hasMessageContaining("permission_denied");
  }

  private void onlySnapshotterLeadsAVmThroughItsLife(TestAgent agent, TestNode node)
      throws Exception {
    Path source = Files.createDirectories(agent.lastVm().resolveSibling("source"));
    Files.writeString(source.resolve("disk"), "a disk");
    run(agent, "/mine", "set", "upload", source.toString(), "--snapshot", "--id=disks");
    String prepare = "prepare life --target=" + source.resolveSibling("life");
    Path export = directory.resolve("export");
    for (String line :
        List.of(
            "create life --from=disks",
            prepare,
            "save life --checkpoint=first",
            "release life",
            "wait life",
            "restore life first",
            "update life --keep=3",
            "create fork --from=vm:life",
            "export life --to=" + export,
            prepare + "2",
            "release life --force",
            "delete life",
            "undelete life")) {
      String[] words = ("vm " + line).split(" ");
      assertThatThrownBy(() -> run(agent, "/viewer", words), "%s", line)
          .hasMessageContaining("permission_denied");
      run(agent, "/mine", words);
    }
    assertThat(run(agent, "/viewer", "vm", "list")).contains("life", "fork");
    assertThat(run(agent, "/viewer", "vm", "get", "life")).contains("first");
    assertThatThrownBy(() -> run(node, "/mine", "vm", "import", export.toString(), "--name=copy"))
        .hasMessageContaining("permission_denied");
    assertThat(run(node, "/viewer", "asset", "list", "--type=set", "-o=json"))
        .doesNotContain("import of");
  }

  private WorkloadApiServer workloadApi(String folder, String name) throws Exception {
    var api = new WorkloadApiServer(Files.createDirectory(directory.resolve(folder)), authority);
    api.issue("spiffe://example" + name, Duration.ofHours(1));
    return api.start();
  }

  private TestAgent agent(String id, TestNode node, String name) throws Exception {
    return servers.agent(directory, id, node).set(tls(name));
  }

  private Map<String, String> tls(String name) throws Exception {
    Path files = directory.resolve("tls" + name);
    if (Files.notExists(files)) {
      authority.write(
          files,
          authority.issue(certificate ->
              TestAuthority.NODE
                  .apply(certificate)
                  .addSanIpAddress("127.0.0.2")
                  .addSanUriName(URI.create("spiffe://example" + name))));
    }
    return Map.of(
        "TLS_MODE", "file",
        "TLS_CERT_FILE", files + "/cert.pem",
        "TLS_KEY_FILE", files + "/key.pem",
        "TLS_CA_FILE", files + "/ca.pem",
        "TLS_PEER_NAMES", "spiffe://example" + NODE);
  }

  @CanIgnoreReturnValue
  private String run(TestServer<?> at, String caller, String... words) throws Exception {
    Map<String, String> tls = tls(caller);
    String[] options = {
      "--tls-cert=" + tls.get("TLS_CERT_FILE"),
      "--tls-key=" + tls.get("TLS_KEY_FILE"),
      "--tls-ca=" + tls.get("TLS_CA_FILE")
    };
    return at.run(ObjectArrays.concat(words, options, String.class));
  }

  private static void soon(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(30)).untilAsserted(assertion);
  }
}
