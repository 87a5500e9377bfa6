package dev.assetmanagerd.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ClockSkewTest {
  private static final long NOON = 1_700_000_000_000L;

  private boolean leading;
  private long applied;
  private Duration staleness = Duration.ofDays(1);
  private long wall = NOON;
  private final ClockSkew skew =
      new ClockSkew(() -> leading, () -> applied, () -> staleness, () -> wall);

  @Test
  void newEntryRevealsTheLeadersClock() {
    applied = 10;
    staleness = Duration.ofMillis(100);
    skew.poll();
    assertThat(skew.millis()).isEmpty();

    wall = NOON + 500;
    skew.committed(11, NOON + 30_000);
    applied = 11;
    skew.poll();

    assertThat(skew.millis()).hasValue(-29_500);
  }

  @Test
  void oldEntriesDoNotRevealTheClock() {
    skew.committed(5, NOON - 3_600_000);
    applied = 5;
    skew.poll();
    assertThat(skew.millis()).as("never had everything").isEmpty();

    staleness = Duration.ZERO;
    skew.poll();
    assertThat(skew.millis()).as("has had everything since").isEmpty();
    skew.poll();
    assertThat(skew.millis()).as("an entry from before").isEmpty();

    staleness = Duration.ofMinutes(1);
    skew.poll();
    skew.committed(6, NOON - 60_000);
    applied = 6;
    skew.poll();
    assertThat(skew.millis()).as("after a minute without the leader").isEmpty();
  }

  @Test
  void leaderHasNoSkew() {
    leading = true;
    skew.poll();
    assertThat(skew.millis()).hasValue(0);
  }
}
