package dev.assetmanagerd.raft.read;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeaderLeaseClockTest {
  @ParameterizedTest
  @CsvSource({
    "100, 100, 100",
    "100, 101, 100",
    "0, 5000, 5000",
    "100, -5000, 100",
    "0, 9000000000000000, 31536000000"
  })
  void clockFollowsTheFasterOfBothClocks(
      long monotonicMillis, long wallMillis, long countedMillis) {
    AtomicLong nanos = new AtomicLong();
    AtomicLong millis = new AtomicLong();
    LeaderLeaseClock clock = new LeaderLeaseClock(nanos::get, millis::get);

    nanos.set(TimeUnit.MILLISECONDS.toNanos(monotonicMillis));
    millis.set(wallMillis);

    assertThat(Duration.ofNanos(clock.getAsLong())).hasMillis(countedMillis);
  }
}
