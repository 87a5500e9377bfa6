package dev.assetmanagerd.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TimedProcessTest {
  private static TimedProcess start(String script, Duration limit) throws IOException {
    return TimedProcess.start("the script", new ProcessBuilder("sh", "-c", script), limit);
  }

  @Test
  void programThatEndsInTimeGivesItsOutputAndExitCode() throws IOException {
    try (TimedProcess program = start("echo hello; exit 3", Duration.ofMinutes(1))) {
      assertThat(program.readOutput()).isEqualTo("hello\n");
      assertThat(program.awaitExit()).isEqualTo(3);
    }
  }

  @Test
  void programThatHangsIsKilledWhileItsOutputIsRead() throws IOException {
    try (TimedProcess program = start("exec sleep 1000", Duration.ofMillis(50))) {
      assertThat(program.readOutput()).isEmpty();
      assertThatIOException()
          .isThrownBy(program::awaitExit)
          .withMessageStartingWith("the script did not end within");
    }
  }

  @Test
  void closingEndsTheDescendantsToo() throws IOException {
    ProcessHandle child;
    try (TimedProcess program = start("sleep 1000; true", Duration.ofMinutes(1))) {
      child =
          await()
              .until(() -> program.process().children().findAny(), Optional::isPresent)
              .orElseThrow();
    }
    // Where nothing reaps orphans, a killed one counts as alive, but has no command.
    await().until(() -> child.info().command().isEmpty());
  }
}
