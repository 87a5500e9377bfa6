package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.leader.LeaderJobs;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.raft.data.BootstrapMembers;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.server.daemon.DaemonCommand;
import dev.assetmanagerd.server.node.NodeRaftMember;
import dev.assetmanagerd.server.node.OnRaftTest;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import dev.assetmanagerd.tls.TestAuthority;
import dev.assetmanagerd.tls.TlsFiles;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Runs {@code doctor} on healthy and broken hosts. */
@Tag("slow")
class DoctorTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";
  private static final int PROBLEM = 5;

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private TestNode node;
  private Map<String, String> environment;

  /** The exit code and the output of the command. */
  private record Report(int exitCode, String text) {
    /** The result, the finding and the advice of a check. */
    String of(String check) {
      for (JsonElement one :
          JsonParser.parseString(text).getAsJsonObject().getAsJsonArray("checks")) {
        JsonObject found = one.getAsJsonObject();
        if (found.get("name").getAsString().equals(check)) {
          return Stream.of("result", "found", "advice")
              .map(part -> found.get(part).getAsString())
              .collect(Collectors.joining(": "));
        }
      }
      throw new AssertionError("no check " + check + " in " + text);
    }
  }

  @BeforeEach
  void aHost() throws IOException {
    node = servers.node(directory.resolve("host"));
    environment = new TreeMap<>(node.environment());
    for (String made : List.of("data", "blobs", "cache", "jails")) {
      Files.createDirectories(directory.resolve("host").resolve(made));
    }
  }

  private void set(String option, Object value) {
    environment.put(PREFIX + option, value.toString());
  }

  private Report examine() throws IOException {
    Path file = directory.resolve("assetmanagerd.env");
    Files.write(
        file,
        environment.entrySet().stream()
            .map(entry -> entry.getKey() + "=\"" + entry.getValue() + '"')
            .toList());
    return run("--env-file", file.toString(), "-o", "json");
  }

  private static Report run(String... arguments) {
    StringWriter printed = new StringWriter();
    CommandLine program = Main.commandLineFor("doctor");
    program.setOut(new PrintWriter(printed)).setErr(new PrintWriter(printed));
    int exitCode =
        program.execute(
            Stream.concat(Stream.of("doctor"), Stream.of(arguments)).toArray(String[]::new));
    return new Report(exitCode, printed.toString());
  }

  private List<String> files() throws IOException {
    try (Stream<Path> files = Files.walk(directory.resolve("host"))) {
      return files.map(Path::toString).sorted().toList();
    }
  }

  @Test
  void nextStoreIsExaminedToo() throws IOException {
    Path next = Files.createDirectory(directory.resolve("next"));
    set(
        "NEXT_STORE_FILE",
        Files.write(
            directory.resolve("next.env"),
            List.of(PREFIX + "STORAGE_BACKEND=nfs", PREFIX + "NFS_PATH=" + next)));

    assertThat(examine().of("next-store"))
        .startsWith("problem: " + next)
        .contains("mount the export");
  }

  @Test
  void hostOfAStoppedNodeIsExaminedAndLeftUnchanged() throws IOException {
    environment.put("ASSETMANAGERD_JAVA_OPTS", "-Xmx64m -XX:MaxDirectMemorySize=16m");
    List<String> before = files();

    Report report = examine();

    assertThat(report.of("disk-sync")).contains("p50 ", "p99 ", "writes in " + directory);
    assertThat(report.of("disk-space")).contains("GiB free");
    assertThat(report.of("data-space")).contains("Raft snapshots and backups may need");
    assertThat(report.of("blob-store"))
        .doesNotStartWith("problem") // a slow disk is a warning
        .contains("written, renamed and read");
    assertThat(report.of("placement")).startsWith("ok: ").contains("read-only files are linked");
    assertThat(report.of("placement")).containsPattern("writable ones (?!copied)|on one XFS");
    assertThat(report.of("ports")).startsWith("ok: free").contains(":" + node.raftPort);
    assertThat(report.of("tls")).startsWith("warning: disabled");
    assertThat(report.of("java")).startsWith("ok: " + Runtime.version().feature());
    assertThat(report.of("memory")).startsWith("ok: a node may take 280 MiB (-Xmx 64 MiB)");
    assertThat(report.of("clock")).doesNotStartWith("problem");
    assertThat(files()).isEqualTo(before);
  }

  @Test
  void portsOfARunningNodeAreFineAndOtherNodesAreIdentified() throws Exception {
    TestNode stranger = servers.node(directory.resolve("stranger"));
    stranger.set("CLUSTER_ID", "other");
    node.launch();
    stranger.launch();
    TestNode nobody = servers.node(directory);
    set(
        "CLUSTER_PEERS",
        "%s,n2=127.0.0.1:%d/127.0.0.1:%d,n3=127.0.0.1:%d/127.0.0.1:%d"
            .formatted(
                environment.get(PREFIX + "CLUSTER_PEERS"),
                nobody.raftPort,
                nobody.port,
                stranger.raftPort,
                stranger.port));

    Report report = examine();

    assertThat(report.exitCode()).isEqualTo(PROBLEM);
    assertThat(report.of("ports")).startsWith("ok: n1 runs");
    assertThat(report.of("node-n3")).startsWith("problem: ").contains("of cluster \"other\"");
    assertThat(report.of("node-n2")).startsWith("warning: ").contains("cannot be reached");
  }

  /** Replaces the node's variables by those of an agent with the ports and directory of a host. */
  private void anAgentOn(TestServer<?> host, Path own) {
    environment.clear();
    set("AGENT_NODES", "127.0.0.1:" + node.port);
    set("HOST_ID", "a1");
    set("AGENT_DIR", own);
    set("AGENT_PORT", host.port);
    set("OTEL_PROMETHEUS_PORT", host.metricsPort);
    set("PREPARE_ROOTS", own.resolve("jails"));
    set("TLS_MODE", "disabled");
  }

  @Test
  void runningAgentIsRecognisedAndItsMistakesAreNamed() throws Exception {
    String first = "node-127.0.0.1:" + node.port;
    node.start();
    TestAgent agent = servers.agent(directory, "a1", node);
    agent.start().awaitState();
    anAgentOn(agent, agent.directory);

    Report good = examine();
    assertThat(good.of("ports")).startsWith("ok: a1 runs");
    assertThat(good.of("state-file")).startsWith("ok: 0 assets");
    assertThat(good.of("empty-disks")).contains("mke2fs");
    assertThat(good.of("cluster")).startsWith("ok: 1 of 1");

    assertThat(good.of("host-id")).startsWith("ok: a1");
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.writeString(image.resolve("disk"), "a disk");
    node.run("set", "upload", image.toString(), "--id=image");
    HostFixture.soon(() -> node.run("vm", "create", "web", "--from=image"));
    agent.run("vm", "prepare", "web", "--target=" + agent.lastVm());

    set("HOST_ID", "n1");
    Report namesake = examine();
    assertThat(namesake.of(first)).startsWith("problem: n1 is the id of a node");
    assertThat(namesake.of("host-id")).startsWith("warning: ").contains("set HOST_ID=a1");
    assertThat(namesake.of("ports")).startsWith("problem: ").contains("does not answer");

    set("CLUSTER_ID", "other");
    set("CACHE_DIR", Files.writeString(directory.resolve("file"), "in the way"));
    Report stranger = examine();
    assertThat(stranger.exitCode()).isEqualTo(PROBLEM);
    assertThat(stranger.of(first)).startsWith("problem: ").contains("correct AGENT_NODES");
    assertThat(stranger.of("state-file")).startsWith("warning: ").contains("belongs to");
    assertThat(stranger.of("cache")).startsWith("problem: CACHE_DIR");
  }

  @Test
  void agentNeedsACertificateOfItsOwnWithTheRoleHost() throws Exception {
    TestAuthority authority = new TestAuthority("one");
    TlsFiles ofNode = authority.write(directory.resolve("n1"), authority.issue(TestAuthority.NODE));
    String first = "node-127.0.0.1:" + node.port;
    node.useTls(directory.resolve("n1"))
        .set("TLS_PEER_NAMES", "n1.nodes")
        .set("ACCESS_POLICY", "a1.agents=host");
    node.start();
    anAgentOn(servers.node(directory), directory.resolve("a1"));
    assertThat(examine().of(first)).startsWith("problem: ").contains("compare TLS_MODE");

    use(ofNode);
    assertThat(examine().of("tls")).startsWith("problem: ").contains("rights of a node");

    use(
        authority.write(
            directory.resolve("x"),
            authority.issue(name -> name.subject("CN=x").addSanDnsName("x.agents"))));
    Report withoutRole = examine();
    assertThat(withoutRole.of("tls")).startsWith("warning: ").contains("not for 127.0.0.1");
    assertThat(withoutRole.of(first)).startsWith("problem: ").contains("the role host");

    use(
        authority.write(
            directory.resolve("x"),
            authority.issue(name -> name.subject("CN=a1").addSanDnsName("a1.agents"))));
    assertThat(examine().of(first)).startsWith("ok: ");
    assertThat(directory.resolve("a1")).doesNotExist();
  }

  private void use(TlsFiles files) {
    set("TLS_MODE", "file");
    set("TLS_PEER_NAMES", "n1.nodes");
    set("TLS_CERT_FILE", files.certificate().path());
    set("TLS_KEY_FILE", files.key().path());
    set("TLS_CA_FILE", files.authorities().path());
  }

  @Test
  void interruptedFirstStartReachesTheNewestFormatLevel() throws Exception {
    stopBeforeTheLevelIsRaised(options ->
        options.bootstrap(BootstrapMembers.of(options.clusterId(), Map.of("n1", "0123"))));

    node.launch();
    await()
        .atMost(Duration.ofSeconds(30))
        .ignoreExceptions()
        .untilAsserted(() ->
            assertThat(node.run("cluster", "members")).contains("level   " + FormatLevels.HIGHEST));
    assertThat(examine().of("format-level")).startsWith("ok: " + FormatLevels.HIGHEST);
  }

  @Test
  void formatLevelBelowTheProgramsIsAWarning() throws Exception {
    stopBeforeTheLevelIsRaised(asAnOlderProgram -> asAnOlderProgram);

    node.launch().awaitReady();
    assertThat(examine().of("format-level"))
        .startsWith("warning: ")
        .contains("level 12 of " + FormatLevels.HIGHEST, "cluster upgrade");
  }

  /** Starts Raft alone, so nothing raises the level. */
  private void stopBeforeTheLevelIsRaised(UnaryOperator<RaftNodeOptions> change) throws Exception {
    NodeConfig config = node.config();
    try (TlsSetup security = TlsSetup.open(config, new Scheduler());
        RaftNode raft =
            RaftNode.start(
                change.apply(NodeRaftMember.options(config, security)),
                new OnRaftTest.NoPeers(),
                new LeaderJobs(new Scheduler()),
                new Scheduler())) {
      assertThat(raft.formatLevel()).isEqualTo(FormatLevels.BASE);
    }
  }

  @Test
  void problemsAreFoundAndDoNotStopOtherChecks() throws IOException {
    Path blobs = directory.resolve("host").resolve("blobs");
    Files.createDirectories(blobs);
    Files.writeString(blobs.resolve(".staging"), "in the way");
    set("PREPARE_ROOTS", Files.writeString(directory.resolve("file"), "in the way, too"));
    environment.put("ASSETMANAGERD_JAVA_OPTS", "-Xmx64m -Xmx900000g");
    try (ServerSocket taken = new ServerSocket(node.port, 1, InetAddress.getLoopbackAddress())) {
      assertThat(taken.isBound()).isTrue();

      Report report = examine();

      assertThat(report.exitCode()).isEqualTo(PROBLEM);
      assertThat(report.of("ports")).startsWith("problem: 127.0.0.1:" + node.port);
      assertThat(report.of("memory")).startsWith("problem: ");
      assertThat(report.of("blob-store")).startsWith("problem: ").contains(".staging");
      assertThat(report.of("placement")).startsWith("problem: ").contains("is not a directory");
      assertThat(report.of("disk-sync")).contains("p99");
    }
  }

  @Test
  void diskWithoutInodesIsAProblem() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(directory, "size=1m,nr_inodes=2")) {
      Files.createFile(disk.directory().resolve("last"));
      set("PREPARE_ROOTS", disk.directory());

      Report report = examine();

      assertThat(report.of("disk-space")).startsWith("problem: ").contains("0 of 2 inodes free");
      assertThat(report.of("placement")).contains("no inodes left");
    }
  }

  @Test
  void bucketIsTestedWithAnObjectAndItsSecretIsNotShown() throws Exception {
    S3Server server = S3Server.shared();
    set("STORAGE_BACKEND", "s3");
    set("S3_BUCKET", server.newBucket());
    set("S3_ENDPOINT", server.endpoint());
    set("S3_PATH_STYLE", true);
    set("S3_REGION", "us-east-1");
    set("S3_ACCESS_KEY_ID", "key");
    set("S3_SECRET_ACCESS_KEY", "hush-hush");

    Report good = examine();
    assertThat(good.of("blob-store")).contains("stored, read and deleted");
    assertThat(good.text()).doesNotContain("hush-hush");

    set("S3_BUCKET", "no-such-bucket");
    Report missing = examine();
    assertThat(missing.exitCode()).isEqualTo(PROBLEM);
    assertThat(missing.of("blob-store")).startsWith("problem: ").contains("no-such-bucket");
    assertThat(missing.text()).doesNotContain("hush-hush");
  }

  @Test
  void certificateMustNameTheAddressesOfTheNode() throws Exception {
    TestAuthority authority = new TestAuthority("one");
    TlsFiles files = authority.write(directory, authority.issue(TestAuthority.NODE));
    set("TLS_MODE", "file");
    set("TLS_CERT_FILE", files.certificate().path());
    set("TLS_KEY_FILE", files.key().path());
    set("TLS_CA_FILE", files.authorities().path());
    assertThat(examine().of("tls")).startsWith("ok: ").contains(" left");

    set("CLUSTER_PEERS", "n1=host.example:%d/host.example:%d".formatted(node.raftPort, node.port));
    assertThat(examine().of("tls")).startsWith("problem: ").contains("not for host.example");

    set("TLS_KEY_FILE", files.certificate().path());
    assertThat(examine().of("tls")).startsWith("problem: ").contains("TLS_KEY_FILE");
  }

  @Test
  void invalidLineOfTheEnvironmentFileIsNamedByItsNumberOnly() throws IOException {
    Path file = directory.resolve("odd.env");
    Files.writeString(file, "# ours\n\nA='b'\nSECRET=\"hush\"hush\"\n");

    Report report = run("--env-file", file.toString());

    assertThat(report.exitCode()).isEqualTo(DaemonCommand.EXIT_REFUSED);
    assertThat(report.text()).contains("line 4").doesNotContain("hush");
  }

  @Test
  void missingAgentIgnoredVariablesAndOldDataAreNamed() throws IOException {
    set("TLS_MODE", "spiffe");
    set("SPIFFE_SOCKET", directory.resolve("agent.sock"));
    set("DATABASE_PATH", Files.writeString(directory.resolve("assets.db"), "old"));
    environment.put("gc_enabled", "false");

    Report report = examine();

    assertThat(report.of("tls")).contains("problem", "agent.sock does not exist", "TLS_MODE");
    assertThat(report.of("variables")).contains("warning", PREFIX + "GC_ENABLED");
    assertThat(report.of("old-data")).contains("assetmanagerd import " + directory);
  }
}
