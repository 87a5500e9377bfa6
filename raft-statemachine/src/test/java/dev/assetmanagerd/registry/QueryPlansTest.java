package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.BlobTestCommands.LOCAL;
import static dev.assetmanagerd.registry.BlobTestCommands.PLAIN;
import static dev.assetmanagerd.registry.BlobTestCommands.condemn;
import static dev.assetmanagerd.registry.BlobTestCommands.forget;
import static dev.assetmanagerd.registry.BlobTestCommands.found;
import static dev.assetmanagerd.registry.BlobTestCommands.missing;
import static dev.assetmanagerd.registry.BlobTestCommands.register;
import static dev.assetmanagerd.registry.BlobTestCommands.reserve;
import static dev.assetmanagerd.registry.BlobTestCommands.uploaded;
import static dev.assetmanagerd.registry.Commands.acquire;
import static dev.assetmanagerd.registry.Commands.mark;
import static dev.assetmanagerd.registry.Commands.purge;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.AdvanceBuild;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.QuotaClaim;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.apply.ExpiredRowPruner;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Deletions, uploads and builds must cost the same for any number of assets. So the test checks
 * SQLite's plan of each statement that they run.
 */
class QueryPlansTest {
  /**
   * Indexes that contain only pending rows, all of which are wanted, and one that is only checked
   * for being empty.
   */
  private static final Set<String> WALKED =
      Set.of(
          "assets_deleting",
          "blobs_condemned",
          "builds_unfinished",
          "sessions_by_expiry",
          "UPLOADSIDX");

  /** Tables that stay small with any number of assets. */
  private static final Set<String> SMALL = Set.of("audit_policy", "backups", "progress", "quotas");

  private static final Pattern SCAN = Pattern.compile("SCAN (\\w+)(?: USING.* INDEX (\\w+))?");
  private static final IdleThreshold EVER = new IdleThreshold(0, Long.MAX_VALUE);
  private static final String KEY = "0f".repeat(32);

  private Path file;
  private Sql sql;
  private LogEntryApplier applier;

  @BeforeEach
  void open(@TempDir Path directory) {
    file = directory.resolve("live.db");
    sql = SqliteConnections.writer(file);
    applier = new LogEntryApplier(sql);
  }

  @AfterEach
  void close() {
    sql.close();
  }

  @Test
  void blobCommandsNeverScanATable() {
    apply(reserve("r1"), register(uploaded("a", PLAIN), "r1"));
    apply(reserve("r2"), register(uploaded("b", PLAIN), "r2"), acquire("a", "l", 5), mark("a"));
    apply(missing("b"), found("b"), mark(0, true, "a", "b"), purge("a", "b"));
    apply(reserve("r3"), reserve("r3"), condemn("x", "y"), forget("x"));

    assertLookUps(sql, 25);
  }

  @Test
  void buildCommandsNeverScanATable() {
    AdvanceBuild.Builder step = AdvanceBuild.newBuilder().setKey(KEY);
    apply(want(), advance(step.setStarting(AdvanceBuild.Starting.getDefaultInstance())));
    apply(register(result("a"), ""), want(), mark("a"), want());
    apply(advance(step.setAttempt(1).setFail(AdvanceBuild.Fail.getDefaultInstance())), want());

    assertLookUps(sql, 25);
  }

  @Test
  void uploadCommandsNeverScanATable() {
    apply(UploadTestCommands.open("u"), UploadTestCommands.append("u", 0, 5, "p"));
    apply(UploadTestCommands.complete("u", "a", 5), UploadTestCommands.complete("u", "a", 5));
    apply(UploadTestCommands.open("v"), UploadTestCommands.close("v"));
    ExpiredRowPruner.prune(sql, Long.MAX_VALUE, applier.formatLevel());

    assertLookUps(sql, 25);
  }

  @Test
  void commandsWithQuotasNeverScanATable() {
    QuotaClaim claim = QuotaTestCommands.claim("ci/one", Map.of("k", "v"), 5);
    Asset asset = Commands.asset("a").toBuilder().putLabels("k", "v").build();
    apply(Commands.raiseFormatLevel(3));
    apply(QuotaTestCommands.set(QuotaTestCommands.caller("ci/one"), 9999, 0));
    apply(QuotaTestCommands.set(QuotaTestCommands.caller("ci/*"), 9999, 0));
    apply(QuotaTestCommands.set(QuotaTestCommands.label("k", "v"), 9999, 0));
    apply(QuotaTestCommands.reserve("r", claim, 0), QuotaTestCommands.release("r"));
    apply(UploadTestCommands.open(UploadTestCommands.opening("u").setQuota(claim)));
    apply(UploadTestCommands.append("u", 0, 9, "p"), QuotaTestCommands.reserve("r", claim, 0));
    apply(QuotaTestCommands.register("ci/one", asset, "r"), mark("a"));
    ExpiredRowPruner.prune(sql, Long.MAX_VALUE, applier.formatLevel());

    assertLookUps(sql, 25);
  }

  @Test
  void vmCommandsNeverScanATable() {
    apply(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
    List<String> migration = sql.prepared();
    apply(QuotaTestCommands.set(QuotaTestCommands.label("team", "a"), 0, 99));
    apply(VmTestCommands.pause("a", "", set -> {}), VmTestCommands.pause("b", "a", set -> {}));
    apply(
        VmTestCommands.sync(HostState.Step.STEP_CLAIM, 1),
        VmTestCommands.pause("c", "b", set -> set.setClaim(1).setSaveNumber(1)));
    apply(
        VmTestCommands.sync(HostState.Step.STEP_RELEASE, 1),
        VmTestCommands.DELETE,
        VmTestCommands.collect("a", "c"),
        VmTestCommands.UNDELETE);
    VmRows vms = new VmRows(sql, FormatLevels.HIGHEST, 0);
    ListVmsRequest.Builder filter = ListVmsRequest.newBuilder();
    assertThat(vms.names(filter.build(), Visibility.ALL, 9)).hasSize(1);
    assertThat(vms.names(filter.putLabels("team", "a").build(), Visibility.ALL, 9)).hasSize(1);
    assertThat(vms.names(filter.clear().setPending(true).build(), Visibility.ALL, 9)).isEmpty();
    assertThat(vms.saves().deletable(9)).isEmpty();

    assertThat(
            sql.prepared().stream()
                .filter(text ->
                    !migration.contains(text)
                        && text.matches(
                            "(?s).*(vms|vm_labels|snapshot|set_members|channel_assets).*")))
        .hasSizeGreaterThan(20)
        .allSatisfy(statement -> {
          assertThat(walked(sql, statement)).isEmpty();
          // Nearly all snapshots expire in the future, so that range is a scan, too.
          if (statement.contains("vm = ?")) {
            assertThat(sql.list("EXPLAIN QUERY PLAN " + statement, row -> row.text(4)))
                .noneMatch(step -> step.contains("snapshots_by_expiry"));
          }
        });
  }

  @Test
  void queriesOfTheLeaderNeverScanATable() {
    apply(reserve("r1"), register(uploaded("a", PLAIN), "r1"), want());
    try (Sql reading = SqliteConnections.reader(file)) {
      reading.update("BEGIN");
      RegistryView view = new RegistryView(reading);
      Asset last = view.collectable(EVER, null, 10).getFirst();
      assertThat(view.collectable(EVER, last, 10)).isEmpty();
      assertThat(view.blobs().stored(LOCAL, null, 10)).hasSize(1);
      assertThat(view.blobs().storedLocations(LOCAL, "", 10)).containsExactly(PLAIN);
      assertThat(view.blobs().storedAt(LOCAL, PLAIN, 10)).hasSize(1);
      assertThat(view.blobs().unreferenced(LOCAL, List.of(PLAIN, "x"))).containsExactly("x");
      assertThat(view.blobs().isCondemned(LOCAL, PLAIN)).isFalse();
      assertThat(view.blobs().condemned(10)).isEmpty();
      assertThat(view.blobs().deleting(10)).isEmpty();
      assertThat(view.blobs().liveReferences(LOCAL, PLAIN)).isEqualTo(1);
      assertThat(view.builds().find(KEY)).isPresent();
      assertThat(view.leases().leasedChecksums(List.of("x", "y"))).isEmpty();
      assertThat(view.builds().unfinished(10)).hasSize(1);
      assertThat(view.builds().page("", 10)).hasSize(1);
      assertThat(view.uploads().find("u")).isEmpty();
      assertThat(view.uploads().parts("u")).isEmpty();
      assertThat(view.uploads().openIds("")).isEmpty();
      assertThat(view.uploads().notOpen(List.of("u"))).containsExactly("u");
      assertThat(view.hasDeadlines()).isTrue();
      assertThat(view.unfinished().builds()).isEqualTo(1);
      reading.update("COMMIT");

      assertLookUps(reading, 15);
    }
  }

  /** Checks the check itself. */
  @Test
  void scanOfATableIsDetected() {
    assertThat(walked(sql, "SELECT count(*) FROM assets")).isNotEmpty();
    assertThat(walked(sql, "SELECT id FROM assets WHERE name = 'x'")).isNotEmpty();
    assertThat(walked(sql, "SELECT id FROM leases WHERE acquired_at > 5")).isNotEmpty();
    assertThat(walked(sql, "SELECT id FROM assets WHERE id > 'x' ORDER BY name")).isNotEmpty();
    assertThat(walked(sql, "SELECT id FROM assets WHERE id = 'x'")).isEmpty();
  }

  private static void assertLookUps(Sql connection, int statementsMin) {
    List<String> statements = connection.prepared();
    assertThat(statements).hasSizeGreaterThan(statementsMin);
    for (String statement : statements) {
      assertThat(walked(connection, statement)).as(statement).isEmpty();
    }
  }

  /** Steps of a plan that read more rows than they return. */
  private static List<String> walked(Sql connection, String statement) {
    if (!statement.matches("(?s)\\s*(SELECT|INSERT|UPDATE|DELETE).*")) {
      return List.of();
    }
    List<String> plan = connection.list("EXPLAIN QUERY PLAN " + statement, row -> row.text(4));
    return plan.stream().filter(QueryPlansTest::isWalk).toList();
  }

  private static boolean isWalk(String step) {
    if (step.startsWith("USE TEMP B-TREE")) {
      return true;
    }
    Matcher scan = SCAN.matcher(step);
    if (!scan.matches() || scan.group(1).startsWith("sqlite_") || SMALL.contains(scan.group(1))) {
      return false;
    }
    String index = scan.group(2);
    return index == null || !WALKED.contains(index);
  }

  @CanIgnoreReturnValue
  private List<Outcome> apply(Command... commands) {
    sql.update("BEGIN IMMEDIATE");
    List<Outcome> outcomes =
        applier.apply(Commands.entry(TestRegistry.START, 0, List.of(commands)), 0, 1);
    sql.update("COMMIT");
    assertThat(outcomes).noneMatch(Outcome::hasRejection);
    return outcomes;
  }

  private static Asset result(String id) {
    return uploaded(id, "result").toBuilder()
        .putLabels("docker_image", "nginx")
        .putLabels("build_id", "b")
        .build();
  }

  private static Command want() {
    return Command.newBuilder()
        .setRequestBuild(
            RequestBuild.newBuilder()
                .setKey(KEY)
                .setImage("nginx")
                .putSelector("docker_image", "nginx")
                .setSuggestedAssetId("s")
                .setTimeoutMillis(1))
        .build();
  }

  private static Command advance(AdvanceBuild.Builder step) {
    return Command.newBuilder().setAdvanceBuild(step).build();
  }
}
