package dev.assetmanagerd.raft.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class StateMachinePauseWatchdogTest {
  private final Queue<Runnable> scheduled = new ArrayDeque<>();
  private final List<Throwable> stuck = new ArrayList<>();
  private boolean paused = true;
  private final StateMachinePauseWatchdog watch =
      new StateMachinePauseWatchdog(
          (task, millis) -> scheduled.add(task), () -> paused, stuck::add);

  @Test
  void endlessPauseIsReportedOnce() {
    watch.begin();
    assertThat(pollsUntilEnd()).isEqualTo(StateMachinePauseWatchdog.POLLS_MAX);
    assertThat(stuck).singleElement().asString().contains("a snapshot was received");
  }

  @Test
  void shortPausesDoNotAddUp() {
    for (int pause = 0; pause < 3; pause++) {
      paused = true;
      watch.begin();
      for (int poll = 1; poll < StateMachinePauseWatchdog.POLLS_MAX; poll++) {
        scheduled.remove().run();
      }
      paused = false;
      pollsUntilEnd();
    }
    assertThat(stuck).isEmpty();
  }

  @Test
  void eachPauseIsMeasuredFromItsStart() {
    watch.begin();
    for (int poll = 1; poll < StateMachinePauseWatchdog.POLLS_MAX; poll++) {
      scheduled.remove().run();
    }
    watch.begin();
    scheduled.remove().run(); // the last check during the first pause
    assertThat(stuck).isEmpty();
  }

  private int pollsUntilEnd() {
    int polls = 0;
    while (!scheduled.isEmpty()) {
      scheduled.remove().run();
      polls++;
    }
    return polls;
  }
}
