package dev.assetmanagerd.architecture;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.common.io.Resources;
import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaCodeUnitAccess;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The boundaries that the modules cannot enforce, and what no part of the program may do. */
@Tag("slow")
class BoundariesTest {
  private static final String ROOT = "dev.assetmanagerd.";
  private static final JavaClasses PROGRAM =
      ArchConfiguration.withThreadLocalScope(BoundariesTest::importProgram);

  private static final String USERS_OF_SAVES = "users-of-saves.txt";

  private static final String[] HTTP = {"com.linecorp.armeria..", "java.net.http..", "io.netty.."};

  private static final String SLEEP =
      ".*[.](Thread|TimeUnit|Uninterruptibles|LockSupport)[.](sleep.*|parkNanos|parkUntil)";
  private static final String REPEAT =
      ".*[.](scheduleWithFixedDelay|scheduleAtFixedRate)|java[.]util[.]Timer[.].*";
  private static final String DELAY =
      "(java|io[.]netty|com[.]linecorp)[.].*[.](schedule|delayedExecutor)";
  private static final String WALL_CLOCK =
      "java[.].*[.](currentTimeMillis|now|(Clock|InstantSource)[.](system|tick).*|Calendar[.]getInstance)";

  private static final String CONNECT_OR_START =
      ".*[.](ProcessBuilder[.]start.*|Runtime[.]exec|Socket[.]connect|SocketChannel[.]open|URL[.]open.*"
          + "|[a-zA-Z]*ChannelBuilder[.]for.*|HttpClient[.]new.*|HttpClients[.].*"
          + "|client[.]WebClient[.](builder|of)|NettyNioAsyncHttpClient[.]builder|LibC[.]connect.*)";

  /** Without arguments, these have no time limit. */
  private static final String UNTIMED_WAIT =
      "(java|io|com)[.].*(Future|FutureTask|Promise|Latch|Condition|Queue|Deque|Process|CompletionService)"
          + "[.](get|join|await.*|sync.*|take|waitFor)[(][)]"
          + "|.*[.]Uninterruptibles[.](get|await|take)Uninterruptibly[(][^,]*[)]"
          + "|.*[.]Futures[.]getUnchecked[(].*|java[.]net[.]Socket[.]connect[(][^,]*[)]"
          + "|.*[.]Await[.]FOREVER"
          + "|java[.]net[.]http[.]HttpClient[.]send[(].*"; // its timeout ends with the headers

  /** Reading libraries and generated code is slow, so the rules know those classes only by name. */
  private static JavaClasses importProgram(ArchConfiguration configuration) {
    configuration.setResolveMissingDependenciesFromClassPath(false);
    return new ClassFileImporter()
        .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
        .withImportOption(location -> !location.contains("/testsupport/")) // for tests, too
        .withImportOption(location -> !location.contains("-tests.jar"))
        .withImportOption(location -> !location.contains("/v1/"))
        .importPackages("dev.assetmanagerd");
  }

  @Test
  void allPartsAreLookedAt() {
    assertThat(PROGRAM.stream().map(JavaClass::getPackageName))
        .contains(
            ROOT + "registry",
            ROOT + "raft",
            ROOT + "storage.blob",
            ROOT + "storage.bounded",
            ROOT + "storage.nfs",
            ROOT + "storage.place",
            ROOT + "storage.s3",
            ROOT + "storage.scrub",
            ROOT + "cli",
            ROOT + "agent",
            ROOT + "server");
  }

  @Test
  void noPackageHasMoreThanSixtyClasses() {
    Map<String, Long> sizes =
        PROGRAM.stream()
            .filter(JavaClass::isTopLevelClass)
            .collect(Collectors.groupingBy(JavaClass::getPackageName, Collectors.counting()));
    assertThat(Maps.filterValues(sizes, size -> size > 60)).isEmpty();
  }

  @Test
  void noPackageSpansTwoModules() {
    Map<String, Set<String>> modules =
        PROGRAM.stream()
            .collect(
                Collectors.groupingBy(
                    JavaClass::getPackageName,
                    Collectors.mapping(BoundariesTest::moduleOf, Collectors.toSet())));
    assertThat(Maps.filterValues(modules, all -> all.size() > 1)).isEmpty();
  }

  /** The jar or directory that contains a class. */
  private static String moduleOf(JavaClass type) {
    String uri = type.getSource().orElseThrow().getUri().toString();
    return uri.substring(0, uri.lastIndexOf("/dev/assetmanagerd/"));
  }

  @Test
  void storageServesNoHttp() {
    check(
        noClasses()
            .that()
            .resideInAPackage(ROOT + "storage..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(HTTP));
  }

  @Test
  void theStateMachineKnowsNoHttp() {
    check(
        noClasses()
            .that()
            .resideInAnyPackage(ROOT + "registry..", ROOT + "raft..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(HTTP));
  }

  /** What is applied on every replica has to come out the same everywhere. */
  @Test
  void theRegistryKnowsNeitherRatisNorTimeNorChanceNorTheNetwork() {
    check(
        noClasses()
            .that()
            .resideInAPackage(ROOT + "registry..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(ROOT + "raft..", "org.apache.ratis..", "io.grpc..", "java.net..")
            .orShould()
            .dependOnClassesThat()
            .haveNameMatching("java[.].*(Clock|Instant|Random|UUID).*")
            .orShould()
            .callMethod(System.class, "nanoTime"));
  }

  @Test
  void onlyTheRaftAdapterKnowsRatisAndOnlyTheRegistryAndWhatIsImportedSqlite() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "raft..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("org.apache.ratis.."));
    check(
        noClasses()
            .that()
            .resideOutsideOfPackages(
                ROOT + "registry..", ROOT + "raft..", ROOT + "importer.olddaemon..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("java.sql..", "org.sqlite.."));
  }

  @Test
  void onlyTheObjectStoreKnowsTheAwsSdk() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "storage.s3..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("software.amazon.."));
  }

  @Test
  void onlyWhatObservesCallsKnowsOpenTelemetry() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "telemetry..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.opentelemetry.."));
  }

  @Test
  void onlyTheServerPutsThePartsTogether() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "server..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(ROOT + "server.."));
    check(
        classes()
            .that()
            .resideInAPackage(ROOT + "config..")
            .should()
            .onlyBeAccessed()
            .byAnyPackage(
                ROOT + "config",
                ROOT + "dev",
                ROOT + "doctor",
                ROOT + "admin",
                ROOT + "setup..",
                ROOT + "server",
                ROOT + "server.daemon",
                ROOT + "server.node",
                ROOT + "server.agent"));
  }

  /** A class that stops referring to VMs and their saves leaves the list. None may join it. */
  @Test
  void onlyListedClassesKnowAboutSavingVms() throws IOException {
    var saving =
        resideInAnyPackage(
            ROOT + "vm..", ROOT + "*.vm..", ROOT + "agent.save..", ROOT + "registry.table.vm..");
    Set<String> users =
        PROGRAM.stream()
            .filter(saving.negate())
            .filter(any ->
                any.getDirectDependenciesFromSelf().stream()
                    .map(Dependency::getTargetClass)
                    .anyMatch(saving))
            .map(any -> any.getName().replace(ROOT, "").replaceFirst("[$].*", ""))
            .collect(Collectors.toCollection(TreeSet::new));
    Set<String> listed =
        Set.copyOf(Resources.readLines(Resources.getResource(USERS_OF_SAVES), UTF_8));
    assertThat(Sets.difference(users, listed))
        .as("move what these classes know about VMs into a package of VMs")
        .isEmpty();
    assertThat(Sets.difference(listed, users)).as("remove these from " + USERS_OF_SAVES).isEmpty();
  }

  @Test
  void noTwoFoldersImportEachOther() {
    check(slices().matching(ROOT + "(**)").should().beFreeOfCycles());
  }

  @Test
  void onlyTheConfigurationAndOneClassOfTheCommandLineReadTheEnvironment() {
    check(
        noClasses()
            .that()
            .doNotHaveFullyQualifiedName(ROOT + "cli.base.UserEnvironment")
            .and()
            .resideOutsideOfPackage(ROOT + "config..")
            .should()
            .callMethod(System.class, "getenv")
            .orShould()
            .callMethod(System.class, "getenv", String.class));
  }

  @Test
  void onlyAwaitSleeps() {
    assertThat(usersOf(SLEEP)).containsExactly("base.Await");
  }

  /** Tests can control only the periodic work that runs on the scheduler. */
  @Test
  void onlyTheSchedulerRepeatsWork() {
    assertThat(usersOf(REPEAT))
        .as("watch the progress of one call, and end with it")
        .containsExactlyInAnyOrder(
            "call.EarlyTimeoutResponder", "agent.cluster.PresignedBucketClient");
  }

  /** A task that schedules itself again, or a loop with a pause, would be a timer too. */
  @Test
  void onlyTimeoutsAndLongCallsHaveDelaysOrThreadsOfTheirOwn() {
    assertThat(usersOf(DELAY))
        .containsExactlyInAnyOrder(
            "base.Job",
            // Timeouts of calls, and pauses between their attempts.
            "agent.catalog.OfflineAnswers",
            "agent.cluster.FailoverCall",
            "agent.cluster.UnaryForwarding",
            "cluster.member.LeadershipTransfer",
            "connect.RequestReader",
            "http.AssetRoutes",
            "raft.base.Timers",
            "raft.ratis.SerializedAppends",
            "storage.http.HttpExchanges",
            "tls.SpiffeWorkloadClient",
            "watch.WatchDispatcher",
            // Each of these delays one action.
            "host.prepare.ReadyCopyPolicy",
            "process.LogLevels",
            "server.daemon.DaemonCommand");
    assertThat(usersOf(ROOT + "base[.]Threads[.]start"))
        .containsExactlyInAnyOrder(
            // These keep a call open, or wait for input.
            "agent.catalog.CatalogUpdater",
            "agent.image.AgentReporter",
            "client.FrozenNodeWatchdog",
            "cluster.member.ClusterJoin",
            "raft.apply.ApplyThread",
            // These do one piece of work.
            "cli.asset.UploadSourceFile",
            "packing.ParallelFiles",
            "raft.apply.ReplicaHashes",
            "server.AgentTrainingRun",
            "server.agent.AgentCommand",
            "server.agent.ReloadableAgent");
  }

  /** Each of these gives every request or program a time limit. Use one of them. */
  @Test
  void onlyClassesThatSetTimeLimitsReachOtherProcesses() {
    assertThat(usersOf(CONNECT_OR_START))
        .containsExactlyInAnyOrder(
            "agent.cluster.BucketProxySelector",
            "agent.cluster.PresignedBucketClient",
            "base.TimedProcess",
            "build.BuilderdClient",
            "cli.asset.DirectUpload",
            "client.NodeClient",
            "cluster.peer.connection.PeerConnection",
            "dev.DevCluster",
            "doctor.AgentChecks",
            "doctor.NodeChecks",
            "raft.ratis.EarlyElection",
            "server.agent.InheritedSocket",
            "server.agent.WarmUpCalls",
            "storage.http.HttpExchanges",
            "storage.s3.S3Clients",
            // These keep a stream or a server running, and limit each wait for it.
            "dev.DevProcess",
            "server.AgentTrainingRun",
            "tls.SpiffeWorkloadClient");
  }

  /**
   * Give a new wait a timeout. The listed classes wait only for calls that have a time limit, for
   * work in this process, or for futures that are done.
   */
  @Test
  void nobodyWaitsForAnotherProcessWithoutATimeLimit() {
    Predicate<String> untimed = Pattern.compile(UNTIMED_WAIT).asMatchPredicate();
    String forCalls =
        """
        AgentChecks AnyMemberClient AutomaticFormatUpgrade BlockRangeReader ClusterBootstrap ClusterClient
        ClusterJoin ClusterLeave DirectUpload FleetPrefetcher LineageMismatchDetector LocalBuilds
        MemberChanges MemberStatuses ReadAhead ReplicaCheck ParallelTasks ReplicaHashCollector
        StoreMover StoreService
        """;
    String forOwnThreads =
        """
        BackgroundWriteback DaemonCommand DeletionWorker DevCommand ErasureReconciler HttpServers
        LostBlobCheck LowLatencyLogAppender RecoveryRecordMover RegistryStateMachine ReplicaHashes
        ResumableUploadStreams SparseDigest UploadSourceFile VmReconciler
        """;
    String neverBlocking =
        "Await CallScope PendingCommand SysdumpFiles TimeLimitedIoRunner WatchDispatcher";
    assertThat(users(use -> untimed.test(use.getTarget().getFullName())))
        .map(name -> name.replaceFirst(".*[.]", ""))
        .isSubsetOf((forCalls + forOwnThreads + neverBlocking).split("\\s"));
  }

  /** All other classes are given a clock, so that tests can replace it. */
  @Test
  void onlyCommandsStartupCodeAndListedClassesReadTheWallClock() {
    assertThat(usersOf(WALL_CLOCK))
        .filteredOn(name -> !name.matches("(cli|admin|doctor|server|setup)[.].*"))
        .containsExactlyInAnyOrder(
            // These only pass the clock to the parts that they create.
            "base.Scheduler",
            "raft.RaftNode",
            "client.Credentials",
            "telemetry.Tracing",
            // These compare it with file times, which come from the kernel's clock.
            "storage.file.SparseFiles",
            "storage.place.ContentIdAttribute",
            // These compare it with the dates in HTTP headers.
            "http.AssetGetHandler",
            "storage.http.HttpRetries");
  }

  @Test
  void nobodyUsesAGlobalRandomGenerator() {
    assertThat(usersOf("java[.].*[.](Math[.]random|ThreadLocalRandom[.]current)")).isEmpty();
  }

  @Test
  void textIsNeverReadOrWrittenInThePlatformsCharset() {
    check(
        noClasses()
            .should()
            .callMethod(Charset.class, "defaultCharset")
            .orShould()
            .callConstructor(String.class, byte[].class)
            .orShould()
            .callMethod(String.class, "getBytes")
            .orShould()
            .callConstructor(java.io.InputStreamReader.class, java.io.InputStream.class)
            .orShould()
            .callConstructor(java.io.FileReader.class, String.class)
            .orShould()
            .callConstructor(java.io.FileWriter.class, String.class));
  }

  /** Returns the top-level classes that call these methods, or have a reference to one. */
  private static List<String> usersOf(String methods) {
    Predicate<String> wanted = Pattern.compile(methods).asMatchPredicate();
    return users(use ->
        use instanceof JavaCodeUnitAccess<?>
            && wanted.test(use.getTargetOwner().getName() + "." + use.getName()));
  }

  private static List<String> users(Predicate<JavaAccess<?>> wanted) {
    return PROGRAM.stream()
        .flatMap(any -> any.getAccessesFromSelf().stream())
        .filter(wanted)
        .map(use -> use.getOriginOwner().getName().replace(ROOT, "").replaceFirst("[$].*", ""))
        .distinct()
        .toList();
  }

  private static void check(ArchRule rule) {
    rule.check(PROGRAM);
  }
}
