package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.PrepareRaces.Rival;
import dev.assetmanagerd.clustertests.chaos.history.ActivityCounts;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.ObservedAsset;
import dev.assetmanagerd.clustertests.chaos.history.Outcome;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.clustertests.chaos.report.Summary;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What a prepare may answer while its asset is deleted, or its channel moves. */
final class PrepareRacesTest {
  private static final String CHANNEL = "os/stable";
  private static final List<String> CANDIDATES = List.of("a", "b");

  private static Value file(String asset, String content, Map<String, String> facts) {
    List<ObservedAsset> seen =
        List.of(ObservedAsset.available(asset, ObservedAsset.NOT_SAID, content));
    return new Value(seen, Map.of(), List.of(), false, false, facts);
  }

  private static Outcome placed(String content) {
    return Script.ok(file("a", content, Map.of()));
  }

  private static Outcome target(String asset, String content) {
    return Script.ok(file(asset, content, Map.of(Terms.TARGET, asset)));
  }

  private static Script registered() {
    return new Script().register(0, 0, 10, "c1");
  }

  /** Adds a prepare from 100 to 200. */
  private static Script prepare(Script script, Outcome outcome) {
    return script.call(1, 100, 200, Kind.PREPARE, "a", Input.NONE, outcome);
  }

  private static Script prepareByChannel(Script script, Outcome outcome) {
    Input input = Input.NONE.withCandidates(CANDIDATES);
    return script.call(1, 100, 200, Kind.PREPARE_BY_CHANNEL, CHANNEL, input, outcome);
  }

  private static Script move(Script script, long from, String asset, Outcome outcome) {
    Input input = Input.of(Map.of(Terms.TARGET, asset)).withCandidates(CANDIDATES);
    return script.call(0, from, from + 10, Kind.MOVE_CHANNEL, CHANNEL, input, outcome);
  }

  /** The channel points to a, and moves to b at the given time. */
  private static Script movedAt(long from) {
    Input b = Input.NONE.withContent("c2");
    Script script =
        registered().call(0, 11, 15, Kind.REGISTER, "b", b, Script.ok(file("b", "c2", Map.of())));
    return move(move(script, 20, "a", Script.ok(Value.DONE)), from, "b", Script.ok(Value.DONE));
  }

  private static List<String> broken(Script script) {
    return HistoryChecks.all(
            script.history(), Optional.empty(), Duration.ofMinutes(1), SearchBudget.USUAL)
        .stream()
        .filter(verdict -> !verdict.isKept())
        .map(Verdict::check)
        .toList();
  }

  @Test
  void deletionDuringAPrepareMayComeFirstOrLast() {
    for (Outcome outcome :
        List.of(placed("c1"), Script.fail("not_found"), Script.fail("failed_precondition"))) {
      assertThat(broken(prepare(registered().delete(0, 120, 130), outcome))).isEmpty();
    }
  }

  @Test
  void raceExcusesNoLossAndNoInternalError() {
    for (String code : List.of("data_loss", "internal")) {
      Outcome outcome = new Outcome.Unknown(code, "");
      assertThat(broken(prepare(registered().delete(0, 120, 130), outcome)))
          .containsExactly(CheckNames.OUTCOMES);
      assertThat(broken(prepareByChannel(movedAt(110).delete(0, 130, 140), outcome)))
          .containsExactly(CheckNames.OUTCOMES);
    }
  }

  @Test
  void prepareOfAnAvailableAssetFindsIt() {
    assertThat(broken(prepare(registered().delete(0, 210, 220), Script.fail("not_found"))))
        .containsExactly(CheckNames.LINEARIZABLE);
    Outcome directory = new Outcome.Fail("failed_precondition", "target_path: is read-only");
    assertThat(broken(prepare(registered(), directory))).isEmpty();
  }

  @Test
  void prepareGivesTheBytesThatTheIdHadDuringTheCall() {
    assertThat(broken(prepare(replaced(), placed("c2")))).isEmpty();
    assertThat(broken(prepare(replaced(), placed("c1")))).containsExactly(CheckNames.LINEARIZABLE);
  }

  private static Script replaced() {
    return registered().delete(0, 20, 30).register(0, 40, 50, "c2");
  }

  @Test
  void prepareExcusesNoLeaseThatBeginsAfterIt() {
    Script script = prepare(registered(), placed("c1")).get(0, 210, 220, 0);
    assertThat(broken(script.get(0, 230, 240, 1))).containsExactly(CheckNames.LINEARIZABLE);
  }

  @Test
  void prepareByChannelGetsATargetOfItsTime() {
    for (Outcome outcome : List.of(target("a", "c1"), target("b", "c2"))) {
      assertThat(broken(prepareByChannel(movedAt(110).delete(0, 130, 140), outcome))).isEmpty();
    }
    assertThat(broken(prepareByChannel(movedAt(50), target("a", "c1"))))
        .containsExactly(CheckNames.CHANNELS);
    assertThat(broken(prepareByChannel(movedAt(110), target("b", "c1"))))
        .containsExactly(CheckNames.LINEARIZABLE);
  }

  @Test
  void prepareByChannelIsRefusedOnlyDuringAMoveAndADeletion() {
    Outcome refused = Script.fail("not_found");
    assertThat(broken(prepareByChannel(movedAt(110).delete(0, 130, 140), refused))).isEmpty();
    assertThat(broken(prepareByChannel(movedAt(110), refused)))
        .containsExactly(CheckNames.OUTCOMES);
    assertThat(broken(prepareByChannel(movedAt(50).delete(0, 130, 140), refused)))
        .containsExactly(CheckNames.OUTCOMES);
  }

  @Test
  void retryMayMissTheTargetOfItsLostAttempt() {
    for (String code : List.of("not_found", "failed_precondition")) {
      assertThat(broken(retried(movedAt(50).delete(0, 130, 140), "k", code))).isEmpty();
      assertThat(broken(retried(movedAt(50).delete(0, 70, 80), "k", code))).isEmpty();
      for (Script wrong :
          List.of(
              retried(movedAt(50), "k", code),
              retried(movedAt(31).delete(0, 70, 80), "k", code),
              retried(movedAt(50).delete(0, 70, 80), "another", code))) {
        assertThat(broken(wrong)).containsExactly(CheckNames.OUTCOMES);
      }
    }
  }

  /**
   * Adds a prepare with the key k that is lost from 45 to 100, and one that is refused after it.
   */
  private static Script retried(Script script, String key, String code) {
    Input input = Input.NONE.withTtlMillis(1).withCandidates(CANDIDATES);
    Outcome lost = new Outcome.Unknown("deadline_exceeded", "");
    return script
        .key("k")
        .call(1, 45, 100, Kind.PREPARE_BY_CHANNEL, CHANNEL, input, lost)
        .key(key)
        .call(1, 100, 200, Kind.PREPARE_BY_CHANNEL, CHANNEL, input, Script.fail(code));
  }

  @Test
  void channelMovesExactlyToAvailableAssets() {
    assertThat(broken(move(registered(), 20, "b", Script.fail("not_found")))).isEmpty();
    assertThat(broken(move(registered(), 20, "a", Script.fail("not_found"))))
        .containsExactly(CheckNames.LINEARIZABLE);
    assertThat(broken(move(registered(), 20, "b", Script.ok(Value.DONE))))
        .containsExactly(CheckNames.LINEARIZABLE);
  }

  @Test
  void prepareWithoutLeasesIsNoAcknowledgedWrite() {
    Script script = prepare(registered(), placed("c1")).delete(0, 1000, 1010);
    assertThat(ActivityCounts.of(script.history()).writes()).isEqualTo(2);
    assertThat(WriteGaps.of(script.history()).longest()).isEqualTo(Duration.ofSeconds(1));
    assertThat(LeaderlessTime.of(script.history()).nanos(10_000_000, 20_000_000)).isPositive();
  }

  @Test
  void onlyChangesOfItsAssetDuringAPrepareCount() {
    Value took = Value.listed(List.of(ObservedAsset.available("b", 0, "")), false);
    Script script =
        prepareByChannel(movedAt(110).delete(0, 130, 140), target("a", "c1"))
            .call(2, 150, 160, Kind.COLLECT, CANDIDATES, Input.NONE, Script.ok(took), 0)
            .call(3, 141, 170, Kind.PREPARE, "a", Input.NONE, Script.fail("not_found"))
            .call(4, 141, 170, Kind.PREPARE, "b", Input.NONE, Script.fail("not_found"));

    assertThat(PrepareRaces.of(script.history()).with(Rival.DELETION)).hasSize(1);
    assertThat(Summary.markdown("Races", script.history(), List.of()))
        .contains("| deletion | 1 | 1 | 0 | 1 | 0 |")
        .contains("| collection | 1 | 0 | 0 | 0 | 1 |")
        .contains("| move | 1 | 1 | 0 | 1 | 0 |");
  }
}
