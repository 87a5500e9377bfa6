package dev.assetmanagerd.agent.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.AgentState;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StateFileTest {
  @ParameterizedTest
  @ValueSource(ints = {-48, 48})
  @EnabledOnOs(OS.LINUX)
  void ageOfTheLastContactIgnoresTheWallClock(int hours, @TempDir Path directory) {
    new StateFile(directory, "c", Clock.systemUTC())
        .save(
            new OfflineCatalog(
                AgentState.getDefaultInstance(), Optional.of(Duration.ofMinutes(30))));

    OfflineCatalog loaded =
        new StateFile(directory, "c", Clock.offset(Clock.systemUTC(), Duration.ofHours(hours)))
            .load();

    assertThat(loaded.age().orElseThrow())
        .isBetween(Duration.ofMinutes(30), Duration.ofMinutes(40));
  }
}
