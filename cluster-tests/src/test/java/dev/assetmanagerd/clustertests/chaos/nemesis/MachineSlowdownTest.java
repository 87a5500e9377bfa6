package dev.assetmanagerd.clustertests.chaos.nemesis;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

final class MachineSlowdownTest {
  private static final Duration LIMIT = Duration.ofSeconds(15);
  private static final double RATE = 250;

  @Test
  void fastMachineGetsTheUsualLimitsAndRates() {
    MachineSlowdown fast = MachineSlowdown.of(Duration.ofSeconds(2));
    assertThat(fast.stretch(LIMIT)).isEqualTo(LIMIT);
    assertThat(fast.slow(RATE)).isEqualTo(RATE);
  }

  @Test
  void machineThatIsFourTimesSlowerGetsAQuarterOfTheCallsAndTwiceTheLimits() {
    MachineSlowdown slow = MachineSlowdown.of(Duration.ofSeconds(20));
    assertThat(slow.stretch(LIMIT)).isEqualTo(Duration.ofSeconds(30));
    assertThat(slow.slow(RATE)).isEqualTo(RATE / 4);
  }
}
