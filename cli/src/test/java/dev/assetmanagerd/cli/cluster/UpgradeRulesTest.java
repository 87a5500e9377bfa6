package dev.assetmanagerd.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.backup.v1.Backup;
import dev.assetmanagerd.backup.v1.ListBackupsResponse;
import dev.assetmanagerd.cli.base.CheckResults;
import dev.assetmanagerd.cli.cluster.ClusterView.Answer;
import dev.assetmanagerd.cli.cluster.UpgradeRules.Question;
import dev.assetmanagerd.cluster.v1.GetClusterStatusResponse;
import dev.assetmanagerd.cluster.v1.ListMembersResponse;
import dev.assetmanagerd.cluster.v1.Member;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.text.CheckResult;
import dev.assetmanagerd.text.CheckResult.Result;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Whether an upgrade may begin, and whether a node may be stopped for it. */
class UpgradeRulesTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");
  private static final long COMMITTED = 5_000;
  private static final long MAX_LAG = 1_000;
  private static final Question BEGIN = question(null, null);

  private final ListMembersResponse.Builder members =
      ListMembersResponse.newBuilder().setCommitIndex(COMMITTED);
  private final GetClusterStatusResponse.Builder status = GetClusterStatusResponse.newBuilder();
  private final ListBackupsResponse.Builder backups = backedUp(Duration.ofHours(3));

  private static Question question(@Nullable String without, @Nullable String to) {
    return new Question(
        Optional.ofNullable(without), Optional.ofNullable(to), MAX_LAG, Duration.ofHours(25));
  }

  private static ListBackupsResponse.Builder backedUp(Duration ago) {
    return ListBackupsResponse.newBuilder()
        .setHasPlace(true)
        .addBackups(
            Backup.newBuilder()
                .setState(Backup.State.STATE_COMPLETE)
                .setCompletedAt(NOW.minus(ago).getEpochSecond()));
  }

  private static NodeStatus.Builder well(String version) {
    return NodeStatus.newBuilder()
        .setRole("follower")
        .setReady(true)
        .setAppliedIndex(COMMITTED)
        .setVersion(version)
        .setFormatLevel(12)
        .setFormatLevelMax(12);
  }

  private static NodeStatus.Builder silent() {
    return NodeStatus.newBuilder().setRole("unreachable").setError("connection refused");
  }

  /** Adds the voters n1, n2 and so on. The first is the leader. */
  private void cluster(NodeStatus.Builder... nodes) {
    for (int i = 1; i <= nodes.length; i++) {
      members.addMembers(Member.newBuilder().setNodeId("n" + i).setRole("voter").setLeader(i == 1));
      status.addNodes(nodes[i - 1].setNodeId("n" + i));
    }
  }

  private void clusterOf(String... versions) {
    cluster(Arrays.stream(versions).map(UpgradeRulesTest::well).toArray(NodeStatus.Builder[]::new));
  }

  private CheckResults ask(Question question) {
    return UpgradeRules.apply(
        question,
        new ClusterView(Answer.of(members.build()), status.build(), Answer.of(backups.build())),
        NOW);
  }

  private static CheckResult found(CheckResults findings, String name) {
    return findings.all().stream()
        .filter(finding -> finding.name().equals(name))
        .findFirst()
        .orElseThrow();
  }

  private void assertOnlyProblem(Question question, String name, String... words) {
    CheckResults findings = ask(question);
    assertThat(findings.good()).isFalse();
    assertThat(findings.all())
        .filteredOn(finding -> finding.result() == Result.problem)
        .extracting(CheckResult::name)
        .containsExactly(name);
    assertThat(found(findings, name).found()).contains(words);
    assertThat(found(findings, name).advice()).isNotEmpty();
  }

  @Test
  void healthyClusterMayBeUpgradedWithItsLeaderLast() {
    clusterOf("0.1.0", "0.1.0", "0.1.0");

    assertThat(ask(BEGIN).all()).extracting(CheckResult::result).containsOnly(Result.ok);
    assertThat(found(ask(BEGIN), "leader").found()).isEqualTo("n1 leads; it goes last");
    assertThat(ask(question("n2", null)).all())
        .extracting(CheckResult::result)
        .containsOnly(Result.ok);
    CheckResults leader = ask(question("n1", null));
    assertThat(leader.good()).isTrue();
    assertThat(found(leader, "leader").result()).isEqualTo(Result.warning);
  }

  @Test
  void upgradeDoesNotBeginOrStopANodeWhileAnotherIsDown() {
    cluster(well("0.1.0"), well("0.1.0"), silent());

    assertOnlyProblem(BEGIN, "members", "n3 does not answer", "connection refused");
    assertOnlyProblem(
        question("n2", null), "majority", "without n2, 1 of 3 voters", "2 are needed");
    assertThat(ask(question("n3", null)).good()).as("n3 is down already").isTrue();
  }

  @Test
  void inAClusterOfFiveANodeMayBeStoppedWhileAnotherIsDown() {
    cluster(well("0.1.0"), well("0.1.0"), silent(), well("0.1.0"), well("0.1.0"));

    CheckResults findings = ask(question("n2", null));
    assertThat(findings.good()).isTrue();
    assertThat(found(findings, "members").result()).isEqualTo(Result.warning);
  }

  @Test
  void listenersDoNotCountForTheMajority() {
    cluster(well("0.1.0"), well("0.1.0"), silent());
    members.addMembers(Member.newBuilder().setNodeId("n4").setRole("listener"));
    status.addNodes(well("0.1.0").setNodeId("n4").setRole("listener"));

    assertOnlyProblem(question("n2", null), "majority", "1 of 3 voters");
    assertThat(ask(question("n4", null)).good()).isTrue();
  }

  @Test
  void nodesThatLagOrAreNotReadyCountAsMissing() {
    cluster(well("0.1.0"), well("0.1.0"), well("0.1.0").setAppliedIndex(COMMITTED - MAX_LAG - 1));
    assertOnlyProblem(BEGIN, "lag", "n3 lacks 1001 entries");
    assertOnlyProblem(question("n2", null), "majority", "1 of 3 voters");

    status.setNodes(2, well("0.1.0").setNodeId("n3").setAppliedIndex(COMMITTED - MAX_LAG));
    assertThat(ask(question("n2", null)).good()).isTrue();

    status.setNodes(2, well("0.1.0").setNodeId("n3").setReady(false));
    assertOnlyProblem(BEGIN, "members", "n3 is not ready");
    assertOnlyProblem(question("n2", null), "majority", "1 of 3 voters");
  }

  @Test
  void upgradeDoesNotBeginWithoutALeaderOrWhileMembersChange() {
    clusterOf("0.1.0", "0.1.0", "0.1.0");
    CheckResults leaderless =
        UpgradeRules.apply(
            question("n2", null),
            new ClusterView(Answer.none("no leader"), status.build(), Answer.none("no leader")),
            NOW);
    assertThat(found(leaderless, "leader").found()).isEqualTo("none is known: no leader");
    assertThat(found(leaderless, "majority").result()).isEqualTo(Result.problem);
    assertThat(found(leaderless, "backup").result()).isEqualTo(Result.problem);

    members.setChanging(true);
    assertOnlyProblem(BEGIN, "membership", "in progress");
  }

  @ParameterizedTest
  @CsvSource({
    "0.1.0, 0.1.0, 0.2.0, ok, ok",
    "0.1.0, 0.1.0, 0.1.1, ok, ok",
    "0.1.0, 0.2.0-SNAPSHOT, 0.2.0, ok, ok",
    "0.1.0-SNAPSHOT, 0.2.0~20261226011649.0+e8447b49, 0.2.0+e8447b49, ok, ok",
    "0.1.0-SNAPSHOT, 0.1.0-SNAPSHOT, 0.2.0~0.0+unknown, ok, ok",
    "0.1.0, 0.2.0, 0.1.3, ok, ok",
    "0.2.0, 0.2.0, 0.1.0, ok, warning",
    "0.1.0, 0.1.0, 0.3.0, ok, problem",
    "0.1.0, 0.2.0, 0.3.0, ok, problem",
    "0.1.0, 0.3.0, 0.2.0, problem, ok",
    "0.9.0, 0.9.0, 1.0.0, ok, problem",
    "0.1.0, development, 0.1.0, problem, problem",
    "development, development, development, ok, ok",
    "development, development, 0.1.0, ok, problem",
    "0.1.0, 0.1.0, newest, ok, problem",
  })
  void versionsMayBeOneMinorVersionApart(
      String one, String other, String to, Result versions, Result step) {
    clusterOf(one, one, other);

    CheckResults findings = ask(question(null, to));
    assertThat(found(findings, "versions").result()).isEqualTo(versions);
    assertThat(found(findings, "step").result()).isEqualTo(step);
  }

  @Test
  void formatLevelIsTheSameOnAllNodesAndKnownToAll() {
    clusterOf("0.1.0", "0.1.0", "0.1.0");
    status.getNodesBuilder(1).setFormatLevel(2);
    assertOnlyProblem(BEGIN, "format-level", "n1 is at 12, n2 is at 2");

    status.getNodesBuilder(1).setFormatLevel(12).setFormatLevelMax(0);
    assertOnlyProblem(BEGIN, "format-level", "a node's program knows 2");

    status.getNodesBuilderList().forEach(node -> node.setFormatLevel(12).setFormatLevelMax(13));
    assertThat(found(ask(BEGIN), "format-level").result()).isEqualTo(Result.warning);
    assertThat(found(ask(BEGIN), "format-level").advice()).contains("cluster upgrade");
  }

  @Test
  void rollingUpgradeToThisReleaseNeedsLevelTwelve() {
    clusterOf("0.5.0", "0.5.0", "0.5.0");
    status.getNodesBuilderList().forEach(node -> node.setFormatLevel(11));

    assertOnlyProblem(question(null, "0.6.0"), "format-level", "11, and a rolling upgrade");
    assertOnlyProblem(question("n2", null), "format-level", "needs 12");
    assertThat(found(ask(BEGIN), "format-level").advice()).contains("cluster upgrade", "0.5.0");
    assertThat(found(ask(question(null, "0.5.1")), "format-level").result())
        .isEqualTo(Result.warning);
  }

  @Test
  void latestBackupIsRecentIfBackupsAreConfigured() {
    clusterOf("0.1.0", "0.1.0", "0.1.0");
    backups.clear().mergeFrom(backedUp(Duration.ofHours(26)).build());
    assertOnlyProblem(BEGIN, "backup", "26 h 0 min old", "25 h");

    backups.mergeFrom(backedUp(Duration.ofHours(1)).build());
    assertThat(ask(BEGIN).good()).isTrue();

    backups.clearBackups();
    assertOnlyProblem(BEGIN, "backup", "there is none yet");

    backups.setHasPlace(false);
    assertThat(ask(BEGIN).good()).isTrue();
    assertThat(found(ask(BEGIN), "backup").result()).isEqualTo(Result.warning);
  }

  @Test
  void oldBackupIsOnlyAWarningWithoutABackupLocation() {
    clusterOf("0.1.0", "0.1.0", "0.1.0");
    backups.clear().mergeFrom(backedUp(Duration.ofHours(26)).setHasPlace(false).build());

    assertThat(ask(BEGIN).good()).isTrue();
    CheckResult backup = found(ask(BEGIN), "backup");
    assertThat(backup.result()).isEqualTo(Result.warning);
    assertThat(backup.found())
        .contains("26 h 0 min old", "no location is configured", "default backups do not count");
  }
}
