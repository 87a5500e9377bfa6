package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.testsupport.TestJvm;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.OwnerServiceGrpc;
import dev.assetmanagerd.vm.v1.PendingSave;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.openqa.selenium.Keys;

/** The console on a node with more VMs than fit on a page. */
@Tag("slow")
@Tag("clients")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ConsoleVmsTest {
  @RegisterExtension static final Clusters CLUSTERS = new Clusters();

  private static final String MARKUP = "<img src=x onerror=alert('x')>";
  private static final String HOST = "ip-10-120-33-207.eu-central-1.compute.internal";
  private static final String READER = AccessTokens.generate(new SecureRandom());
  private static final String SAVED = name(0);
  private static final String REFUSED = name(1);

  @TempDir private static Path directory;
  @AutoClose private static Browser browser;
  private static HttpServer origin;
  private static TestCluster cluster;
  private static Node node;

  @BeforeAll
  static void start() throws IOException {
    browser = new Browser();
    origin = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    origin.start();
    Path tokens =
        Files.writeString(
            directory.resolve("tokens"),
            AccessTokens.line("guest", READER, "reader", Optional.empty()));
    cluster =
        CLUSTERS.start(
            1,
            options ->
                options
                    .withJvm(
                        TestJvm.options(
                            TestJvm.QUICK, "-Xmx512m", "-Xmn24m", VmRecoveryTest.FAST_POLLS))
                    .with("UNDELETE_WINDOW", "2h")
                    .with("ACCESS_TOKENS_FILE", tokens.toString())
                    .with("BUILDER", "builtin")
                    .with("CLUSTER_ID", "sample")
                    .with("GC_ENABLED", "true")
                    .with("HTTP_SOURCE_HOSTS", originHost())
                    .with("HTTP_SOURCE_ALLOW_PRIVATE", "true")
                    .with("HTTP_SOURCE_ALLOW_PLAIN", "true"));
    node = cluster.leader();
    Path files = Files.createDirectory(directory.resolve("files"));
    Files.writeString(files.resolve("disk"), "new");
    Cli.ok(List.of(node), "set upload --id image " + files);
    Cli.ok(List.of(node), "set upload --id mistake " + files);
    Cli.ok(List.of(node), "asset delete mistake");
    var vms = VmServiceGrpc.newBlockingStub(node.channel());
    for (int i = 0; i < 52; i++) {
      vms.createVm(
          CreateVmRequest.newBuilder()
              .setName(name(i))
              .setFrom("image")
              .setKeep(1)
              .setTtlSeconds(7200)
              .putLabels("customer", name(i / 2))
              .putLabels("note", MARKUP)
              .build());
    }
    vms.deleteVm(DeleteVmRequest.newBuilder().setName(name(51)).build());
    saveThreeTimes(cluster);
    long now = Instant.now().getEpochSecond();
    report(REFUSED, PendingSave.newBuilder().setAcceptedAt(now).setProblem(MARKUP));
    report(name(2), PendingSave.newBuilder().setAcceptedAt(now - 3600));
    report(name(3), PendingSave.newBuilder().setAcceptedAt(now).setLost(true));
  }

  @AfterAll
  static void stopOrigin() {
    if (origin != null) {
      origin.stop(0);
    }
  }

  private static String originHost() {
    return "127.0.0.1:" + origin.getAddress().getPort();
  }

  private static String name(int number) {
    return "c0de00%02d-8d4b-4a60-b9d8-04ad6b0c8e9d".formatted(number);
  }

  private static void saveThreeTimes(TestCluster cluster) throws IOException {
    try (AgentProcess agent = AgentProcess.unsupervised(cluster, directory.resolve("host-1"))) {
      agent.awaitListening();
      var channel =
          ManagedChannelBuilder.forTarget(agent.uri().getAuthority()).usePlaintext().build();
      try {
        var vms = VmServiceGrpc.newBlockingStub(channel);
        Path target = cluster.jailerDirectory().resolve(MARKUP);
        vms.prepareVm(
            PrepareVmRequest.newBuilder().setName(SAVED).setTargetPath(target.toString()).build());
        for (int i = 0; i < 3; i++) {
          Files.writeString(target.resolve("disk"), "no" + i);
          vms.saveVm(
              SaveVmRequest.newBuilder()
                  .setName(SAVED)
                  .setCheckpoint(i == 0 ? MARKUP : "")
                  .build());
          vms.awaitVm(AwaitVmRequest.newBuilder().setName(SAVED).build());
        }
      } finally {
        channel.shutdownNow();
      }
    }
  }

  /** Claims a VM and reports a save, as an agent does. */
  private static void report(String name, PendingSave.Builder save) {
    var owners = OwnerServiceGrpc.newBlockingStub(node.channel());
    var state = HostState.newBuilder().setName(name).setClaim(1);
    state.getOwnerBuilder().setHost(HOST).setDirectory("/srv/jailer/firecracker/" + name + "/root");
    owners.syncVm(state.setStep(HostState.Step.STEP_CLAIM).build());
    state.addPendingBuilder().setClaim(1).setSave(save.setId(name + ".1").setHost(HOST));
    owners.syncVm(state.setStep(HostState.Step.STEP_REPORT).build());
  }

  @ParameterizedTest
  @CsvSource({"1366, light", "800, light", "390, dark"})
  void pagesFitTheScreenWithUuidsAsNames(int width, String colours) throws IOException {
    browser.screen(width, colours);
    browser.open(node, "");
    for (String page :
        List.of(
            "vms?text=c0de000",
            "vm?name=" + SAVED,
            "vm?name=" + REFUSED,
            "sets",
            "overview",
            "garbage?snapshots=shown")) {
      browser.goTo(page);
      browser.picture("uuids-" + page.replaceAll("\\W", "-") + "-" + width);

      assertThat(browser.texts("[role=alert], main img")).as(page).isEmpty();
      assertThat(browser.scrollingSideways()).as(page).isEmpty();
      if (page.startsWith("vm")) {
        assertThat(browser.violations()).as(page).isEmpty();
      }
    }
  }

  @Test
  void vmsComeInPagesAndAreFoundByNameAndLabel() {
    browser.open(node, "vms");
    assertThat(browser.texts(".name")).hasSize(50);
    browser.type("a[href*='page=']", Keys.ENTER);
    browser.awaitText("tr:only-child .name", name(50));

    browser.type(".label-fields input", "customer=" + name(3), Keys.ENTER);
    browser.awaitText(".name", name(6));
    assertThat(browser.texts(".name")).containsExactly(name(6), name(7));
    assertThat(browser.texts("[data-name=Expires]")).allMatch(text -> text.startsWith("20"));
    assertThat(browser.texts("[data-name=State] .idle")).containsExactly("free", "free");
    assertThat(browser.texts(".start")).containsOnly("would boot, image: image");
    browser.type("[name=text]", "0007-", Keys.ENTER);
    browser.awaitText("tr:only-child .name", name(7));
    browser.awaitText(".command", "vm list --label=customer=" + name(3) + " 0007-");

    browser.open(node, "vms?only=deleted");
    browser.type(".name a", Keys.ENTER);
    browser.awaitText(".command", "vm undelete " + name(51));
  }

  @Test
  void vmShowsItsOwnerAndHistoryAsTyped() {
    browser.open(node, "vm?name=" + SAVED);

    assertThat(browser.texts(".facts").toString())
        .contains("host-1, since", "/" + MARKUP, "note=" + MARKUP, "2 hours", "not while owned");
    assertThat(browser.texts("[data-name=Checkpoint]")).containsExactly("", MARKUP);
  }

  @Test
  void overviewShowsRefusedOldAndLostSavesButNoFreshOne() {
    report(name(4), PendingSave.newBuilder().setAcceptedAt(Instant.now().getEpochSecond()));
    browser.open(node, "overview");

    assertThat(browser.texts(".findings li:has([href^='#vm']) .message"))
        .satisfiesExactly(
            why -> assertThat(why).isEqualTo(MARKUP),
            why -> assertThat(why).contains("waited for 1 h"),
            why -> assertThat(why).contains("never become the head"));
    browser.type(".findings [href^='#vm']", Keys.ENTER);
    browser.awaitText("[aria-label='pending saves']", HOST);
  }

  @Test
  void overviewDropsAFailedPullWhenItsSourceSucceeds() {
    String source = "http://" + originHost() + "/late.img";
    String pull = "asset pull " + source + " --type disk-image --name ";
    assertThat(Cli.run(List.of(node), (pull + "first").split(" ", -1)).exitCode()).isNotZero();
    browser.open(node, "overview");
    assertThat(browser.texts(".findings").toString()).contains(source);

    origin.createContext(
        "/late.img",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, 4096);
            exchange.getResponseBody().write(new byte[4096]);
          }
        });
    Cli.ok(List.of(node), pull + "second");

    browser.open(node, "overview");
    assertThat(browser.texts(".findings").toString()).doesNotContain(source);
  }

  @Test
  void replacedSnapshotsAreHiddenAndTotalsAgreeWithTheList() {
    // Three snapshots have expired, one of them with a file. The set "mistake" has a file, too.
    browser.open(node, "garbage?snapshots=shown");
    browser.awaitText("[aria-label='deleted assets'] tr:nth-child(6)", "mistake");
    assertThat(browser.texts("[aria-label^=Undo]")).isEmpty();
    browser.open(node, "garbage");
    assertThat(browser.texts("[aria-label='deleted assets'] tbody tr")).hasSize(2);

    browser.open(node, "assets");
    String found = browser.texts("h2").getFirst().replace(" found", "");
    for (String page : List.of("overview", "storage", "cluster")) {
      browser.goTo(page);
      assertThat(browser.texts(".figures div"))
          .as(page)
          .contains("Assets" + found, "Files of sets3");
    }
  }

  @Test
  void vmsAreCountedAndFilteredByHostAndState() {
    browser.open(node, "overview");
    assertThat(browser.texts(".figures div"))
        .contains("VMs51")
        .noneMatch(text -> text.startsWith("Size"));
    browser.open(node, "hosts");
    assertThat(browser.texts("[data-name=VMs]")).containsExactly("1");
    browser.type("[data-name=VMs] a", Keys.ENTER);
    browser.awaitText("tr:only-child .name", SAVED);
    browser.open(node, "vms?only=owned");
    assertThat(browser.texts(".name")).contains(SAVED, REFUSED).doesNotContain(name(9));
    browser.open(node, "vms?only=free");
    assertThat(browser.texts(".name")).contains(name(9)).doesNotContain(SAVED);
    assertThat(browser.texts("[data-name=Saved]")).containsOnly("never");
  }

  @Test
  void savesAreHiddenAmongAssetsAndCalledSavesInTheAudit() {
    browser.open(node, "assets?type=set");
    assertThat(browser.texts(".identity code")).containsExactly("image");
    browser.open(node, "assets?type=set&saves=shown");
    assertThat(browser.texts(".identity code")).hasSizeGreaterThan(5);
    browser.open(node, "audit");
    assertThat(browser.texts("[data-name=Action]")).contains("Save VM", "Create VM");
  }

  @Test
  void readerSeesImageDisksAndOriginButNoActions() {
    browser.open(node, "vms");
    browser.driver.executeScript("sessionStorage.setItem('token', arguments[0])", READER);
    try {
      browser.open(node, "vm?name=" + name(9));
      assertThat(browser.texts(".facts div"))
          .contains("Imagedisk (set-file)", "Originthe set image");
      assertThat(browser.texts("[data-name=File]")).containsExactly("disk");
      assertThat(browser.texts("main button")).containsOnly("Copy");
    } finally {
      browser.driver.executeScript("sessionStorage.clear()");
    }
  }

  /** Runs after the tests that count assets and VMs, like the next two. */
  @Test
  @Order(Order.DEFAULT + 1)
  void rejectedImportIsListedAmongBuildsButNotOnTheOverview() throws IOException {
    Path archive = Files.writeString(directory.resolve("broken.tar"), "no archive");
    Cli.ok(List.of(node), "asset upload --type disk-image --id import-1 " + archive);
    assertThat(Cli.run(List.of(node), "asset", "pull", "archive://import-1").exitCode())
        .isNotZero();
    browser.open(node, "builds");
    browser.awaitText("tr", "an imported archivefailed");
    browser.open(node, "overview");
    assertThat(browser.texts(".findings").toString()).doesNotContain("archive");
  }

  @Test
  @Order(Order.DEFAULT + 2)
  void vmIsRestoredOnceItIsFreeThenForkedAndDeleted() {
    browser.open(node, "vm?name=" + SAVED);
    browser.press("Restore");
    browser.confirm();
    browser.awaitText("dialog [role=alert]", "host-1");
    Cli.ok(List.of(node), "vm release --force " + SAVED);
    browser.confirm();
    browser.awaitText("[data-name=Checkpoint]", "before restore");

    browser.press("Fork " + SAVED);
    browser.type("dialog [name=name]", "copy", Keys.ENTER);
    browser.awaitText(".facts", "a fork of " + SAVED);
    browser.press("Delete copy");
    browser.confirm();
    browser.awaitText(".command", "vm undelete copy");
  }

  /** Also takes the picture for the manual. */
  @Test
  @Order(Order.DEFAULT + 3)
  void listShowsAFleetThatTwoHostsHaveRun() throws IOException {
    SampleVms.addTo(cluster, directory);
    browser.screen(1280, "light");
    browser.open(node, "vms?label.env=prod");
    assertThat(browser.texts("[data-name=Owner]")).contains("host-a", "host-b", "");
    browser.picture("readme");
  }

  @Test
  @Order(Order.DEFAULT + 4) // by now, the first backup is due
  void defaultBackupsAreListedWithCommandsThatWork() throws IOException {
    browser.open(node, "backups");
    browser.awaitText("[aria-label='default backups']", "store://000001-");
    List<String> commands =
        browser.texts(".command").stream().map(text -> text.replace("assetmanagerd ", "")).toList();
    assertThat(commands).hasSize(3);
    browser.picture("default-backups");

    String endpoint = " --endpoint=" + node.apiAddress();
    assertThat(run(commands.get(0) + endpoint)).contains("store://000001-");
    assertThat(run(commands.get(1).replace("--to=", "--to=" + directory + "/") + endpoint))
        .contains("complete");
    browser.awaitText("[aria-label=backups]", "complete");
    assertThat(run(commands.get(2))).isNotEmpty();
    assertThat(directory.resolve("restored")).isNotEmptyDirectory();
  }

  /** Runs a command with the node's variables, but with another data directory. */
  private static String run(String line) {
    var elsewhere = Map.of("DATA_DIR", directory.resolve("restored").toString());
    CommandResult result = cluster.run(node, elsewhere, line.split(" ", -1));
    assertThat(result.exitCode()).as("%s: %s", line, result.output()).isZero();
    return result.output();
  }

  @Test
  void pagesWorkWhenVmsAreRefusedAsBelowTheirFormatLevel() {
    browser.open(node, "hosts");
    browser.driver.executeScript(
        """
        const real = fetch;
        window.fetch = async (url, options) => url.includes("VmService")
          ? Response.json({code: "failed_precondition"}, {status: 400}) : real(url, options);
        """);

    browser.type("nav [href='#vms']", Keys.ENTER);
    browser.awaitText("main", "after \"cluster upgrade\"");
    browser.type("nav [href='#overview']", Keys.ENTER);
    browser.awaitText("section:first-of-type .state", "");
    assertThat(browser.texts("main").toString()).doesNotContain("is unknown");
  }
}
