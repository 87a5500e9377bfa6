package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.history.Kind;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class LabelModelTest {

  private static Map<String, String> live(String onA, String onB) {
    return Map.of("a live", onA, "b live", onB);
  }

  private static Map<String, String> moveToB(long expectedOfA) {
    return Map.of(
        "a live", "", "b live", "x", "a expected", Long.toString(expectedOfA), "b expected", "0");
  }

  private static TopicScript onA() {
    return new TopicScript("a", "b")
        .ok(Kind.MOVE_LABEL, live("x", ""), Map.of("a revision", "1", "b revision", "0"));
  }

  private static TopicScript moving() {
    return onA()
        .ok(Kind.MOVE_LABEL, moveToB(1), Map.of("a revision", "2", "b revision", "1"))
        .meanwhile();
  }

  @Test
  void aMovingLabelIsOnExactlyOneAsset() {
    assertThat(moving().read(Kind.QUERY_BY_LABEL, live("x", "")).broken()).isEmpty();
    assertThat(moving().read(Kind.QUERY_BY_LABEL, live("", "x")).broken()).isEmpty();
    assertThat(moving().read(Kind.QUERY_BY_LABEL, live("x", "x")).broken())
        .containsExactly(CheckNames.LABELS);
    assertThat(moving().read(Kind.QUERY_BY_LABEL, live("", "")).broken())
        .containsExactly(CheckNames.LABELS);
  }

  @Test
  void aChangeIsAbortedExactlyIfItExpectsAnotherRevision() {
    assertThat(onA().refused(Kind.MOVE_LABEL, moveToB(0), "aborted").broken()).isEmpty();
    assertThat(onA().refused(Kind.MOVE_LABEL, moveToB(1), "aborted").broken())
        .containsExactly(CheckNames.LABELS);
    assertThat(
            moving()
                .ok(Kind.CHANGE_LABELS, Map.of("a note", "n", "a expected", "1"), Map.of())
                .broken())
        .containsExactly(CheckNames.LABELS);
  }

  @Test
  void anAbortedMoveChangesNeitherAsset() {
    assertThat(
            onA()
                .refused(Kind.MOVE_LABEL, moveToB(0), "aborted")
                .read(Kind.GET_LABELS, Map.of("b live", "x"))
                .broken())
        .containsExactly(CheckNames.LABELS);
  }

  @Test
  void aMoveOfUnknownOutcomeIsMadeWhollyOrNotAtAll() {
    assertThat(
            onA()
                .unknown(Kind.MOVE_LABEL, moveToB(1))
                .read(Kind.QUERY_BY_LABEL, live("", "x"))
                .broken())
        .isEmpty();
    assertThat(
            onA()
                .unknown(Kind.MOVE_LABEL, moveToB(1))
                .read(Kind.GET_LABELS, Map.of("b live", "x"))
                .read(Kind.GET_LABELS, Map.of("a live", "x"))
                .broken())
        .containsExactly(CheckNames.LABELS);
  }
}
