package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ChannelModelTest {

  private static Map<String, String> to(String asset) {
    return Map.of(Terms.TARGET, asset);
  }

  private static Map<String, String> to(String asset, long expected) {
    return Map.of(Terms.TARGET, asset, Terms.EXPECTED, Long.toString(expected));
  }

  private static Map<String, String> at(String asset, long revision) {
    return Map.of(Terms.TARGET, asset, Terms.REVISION, Long.toString(revision));
  }

  private static TopicScript atA() {
    return new TopicScript("c/1").ok(Kind.MOVE_CHANNEL, to("a"), at("a", 1));
  }

  private static TopicScript atB() {
    return atA().ok(Kind.MOVE_CHANNEL, to("b"), at("b", 2));
  }

  @Test
  void aHistoryWithoutAnswersIsKept() {
    assertThat(new TopicScript("c/1").broken()).isEmpty();
    assertThat(atA().refused(Kind.MOVE_CHANNEL, to("b"), "unavailable").broken()).isEmpty();
  }

  @Test
  void aReadSeesTheOldTargetOnlyDuringTheMove() {
    assertThat(atB().meanwhile().read(Kind.GET_BY_CHANNEL, to("a")).broken()).isEmpty();
    assertThat(atB().read(Kind.GET_BY_CHANNEL, to("a")).broken())
        .containsExactly(CheckNames.CHANNELS);
    assertThat(atB().ok(Kind.ACQUIRE_BY_CHANNEL, Map.of(), to("a")).broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aMoveToThePresentTargetGetsNoRevision() {
    assertThat(atA().ok(Kind.MOVE_CHANNEL, to("a"), at("a", 1)).broken()).isEmpty();
    assertThat(atA().ok(Kind.MOVE_CHANNEL, to("a"), at("a", 2)).broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aMoveIsAbortedExactlyIfItExpectsAnotherRevision() {
    assertThat(atB().refused(Kind.MOVE_CHANNEL, to("c", 1), "aborted").broken()).isEmpty();
    assertThat(atB().ok(Kind.MOVE_CHANNEL, to("c", 1), at("c", 3)).broken())
        .containsExactly(CheckNames.CHANNELS);
    assertThat(atB().refused(Kind.MOVE_CHANNEL, to("c", 2), "aborted").broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aSecondRollbackDoesNotReturnToWhatTheFirstLeft() {
    assertThat(
            atB()
                .ok(Kind.ROLL_BACK_CHANNEL, Map.of(), at("a", 3))
                .refused(Kind.ROLL_BACK_CHANNEL, Map.of(), "failed_precondition")
                .broken())
        .isEmpty();
    assertThat(
            atB()
                .ok(Kind.ROLL_BACK_CHANNEL, Map.of(), at("a", 3))
                .ok(Kind.ROLL_BACK_CHANNEL, Map.of(), at("b", 4))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aDeletedChannelIsGoneAndCountsAnew() {
    assertThat(
            atB()
                .ok(Kind.DELETE_CHANNEL, Map.of(), Map.of())
                .notFound(Kind.GET_CHANNEL)
                .ok(Kind.MOVE_CHANNEL, to("a", 0), at("a", 1))
                .broken())
        .isEmpty();
    assertThat(
            atB()
                .ok(Kind.DELETE_CHANNEL, Map.of(), Map.of())
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
    assertThat(atB().notFound(Kind.QUERY_BY_CHANNEL).broken()).containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aWaitingMoveEndsOnceAtAnyTime() {
    assertThat(
            atA()
                .ok(Kind.WARM_CHANNEL, to("b"), at("a", 1))
                .read(Kind.GET_BY_CHANNEL, to("a"))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .isEmpty();
    assertThat(
            atA()
                .ok(Kind.WARM_CHANNEL, to("b"), at("a", 1))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .read(Kind.GET_BY_CHANNEL, to("a"))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aMoveThatWasGivenUpOrReplacedIsNeverMade() {
    assertThat(
            atA()
                .ok(Kind.WARM_CHANNEL, to("b"), at("a", 1))
                .read(Kind.GET_CHANNEL, Map.of(Terms.WARMING, ""))
                .read(Kind.GET_BY_CHANNEL, to("a"))
                .broken())
        .isEmpty();
    assertThat(
            atA()
                .ok(Kind.WARM_CHANNEL, to("b"), at("a", 1))
                .read(Kind.GET_CHANNEL, Map.of(Terms.WARMING, "", Terms.TARGET, "a"))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
    assertThat(
            atA()
                .ok(Kind.WARM_CHANNEL, to("b"), at("a", 1))
                .ok(Kind.MOVE_CHANNEL, to("c"), to("c"))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aMoveOfUnknownOutcomeTakesEffectAtMostOnce() {
    assertThat(
            atA()
                .unknown(Kind.MOVE_CHANNEL, to("b"))
                .read(Kind.GET_BY_CHANNEL, to("a"))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .isEmpty();
    assertThat(
            atA()
                .unknown(Kind.MOVE_CHANNEL, to("b"))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .ok(Kind.MOVE_CHANNEL, to("a"), at("a", 3))
                .read(Kind.GET_BY_CHANNEL, to("b"))
                .broken())
        .containsExactly(CheckNames.CHANNELS);
  }

  @Test
  void aRepeatedMoveHasNoSecondEffect() {
    assertThat(
            atA()
                .key("k")
                .ok(Kind.MOVE_CHANNEL, to("b"), at("b", 2))
                .ok(Kind.MOVE_CHANNEL, to("c"), at("c", 3))
                .key("k")
                .ok(Kind.MOVE_CHANNEL, to("b"), at("b", 2))
                .read(Kind.GET_BY_CHANNEL, to("c"))
                .broken())
        .isEmpty();
  }
}
