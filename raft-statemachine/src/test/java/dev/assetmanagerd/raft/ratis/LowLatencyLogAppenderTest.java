package dev.assetmanagerd.raft.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LowLatencyLogAppenderTest {
  @Test
  void signalBeforeTheWaitEndsOneWait() throws InterruptedException {
    var signal = new LowLatencyLogAppender.KeptSignal();
    signal.signal();
    signal.signal();

    assertThat(signal.await(1, TimeUnit.MINUTES)).isTrue();
    assertThat(signal.await(1, TimeUnit.MILLISECONDS)).isFalse();
  }
}
