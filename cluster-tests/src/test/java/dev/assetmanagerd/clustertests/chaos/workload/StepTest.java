package dev.assetmanagerd.clustertests.chaos.workload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class StepTest {
  private static final int DRAWS = 200_000;

  @Test
  void stepsAreChosenByWeight() {
    Map<Step, Long> drawn = new EnumMap<>(Step.class);
    SplittableRandom random = new SplittableRandom(7);
    for (int i = 0; i < DRAWS; i++) {
      drawn.merge(Step.draw(random), 1L, Long::sum);
    }
    double sum = Arrays.stream(Step.values()).mapToInt(Step::weight).sum();
    for (Step step : Step.values()) {
      assertThat(drawn.getOrDefault(step, 0L) / (double) DRAWS)
          .as(step.name())
          .isCloseTo(step.weight() / sum, within(0.004));
    }
  }

  @Test
  void sameSeedGivesTheSameSteps() {
    assertThat(draws(3)).isEqualTo(draws(3)).isNotEqualTo(draws(4));
  }

  private static List<Step> draws(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    return Stream.generate(() -> Step.draw(random)).limit(100).toList();
  }
}
