package dev.assetmanagerd.raft.read;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class LeaderReadIndexTest {
  @ParameterizedTest
  @ValueSource(longs = {1_000, 1_001, 5_000, 3_600_000})
  void leaseIsShorterThanTheDefaultTimeout(long ownMillis) {
    assertThat(LeaderReadIndex.leaseNanos(Duration.ofMillis(ownMillis)))
        .isEqualTo(Duration.ofMillis(360).toNanos());
  }

  @Test
  void leaseIsShorterThanAShortTimeout() {
    assertThat(LeaderReadIndex.leaseNanos(Duration.ofMillis(150)))
        .isEqualTo(Duration.ofMillis(54).toNanos());
  }
}
