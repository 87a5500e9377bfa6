package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.watch.v1.VmDetail.Event;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The cases that random histories lack: upgrades, restarts and rollbacks. */
class VmChangesTest {
  private static final Command SAVE_WITH_TTL =
      VmTestCommands.pause("a", "", set -> set.getSnapshotBuilder().setTtlMillis(9000));

  @TempDir private Path directory;

  @Test
  void expiryIsReportedOnceAcrossRestartsAndRollbacks() {
    try (TestRegistry registry = open()) {
      registry.apply(Commands.raiseFormatLevel(9), SAVE_WITH_TTL);
      registry.advanceClock(8999);
      assertThat(events(registry)).isEmpty();
    }
    try (TestRegistry registry = open()) {
      applyAndRollBack(registry, 9000);
      registry.advanceClock(1);
      assertThat(events(registry)).containsExactly(Event.EVENT_EXPIRED);
    }
    try (TestRegistry registry = open()) {
      registry.reading++;
      registry.apply(VmTestCommands.collect("a"));
      assertThat(events(registry)).isEmpty();
    }
  }

  @Test
  void vmFromBeforeAnUpgradeIsReportedAlthoughTheFirstAttemptWasRolledBack() {
    try (TestRegistry registry = open()) {
      registry.apply(Commands.raiseFormatLevel(7), SAVE_WITH_TTL);
      applyAndRollBack(registry, 0, Commands.raiseFormatLevel(8));

      registry.apply(
          Commands.raiseFormatLevel(8),
          VmTestCommands.sync(HostState.Step.STEP_CLAIM, 1),
          VmTestCommands.sync(HostState.Step.STEP_RELEASE, 1));

      assertThat(events(registry)).containsExactly(Event.EVENT_CLAIMED, Event.EVENT_RELEASED);
    }
  }

  private TestRegistry open() {
    return new TestRegistry(directory.resolve("registry"));
  }

  private static void applyAndRollBack(TestRegistry registry, long reading, Command... commands) {
    RegistryWriter writer = registry.database.writer();
    writer.begin();
    writer.apply(
        Commands.entry(registry.wall, reading, List.of(commands)), registry.next().index());
    writer.rollback();
  }

  private static List<Event> events(TestRegistry registry) {
    return registry.database.writer().changes().orElseThrow().stream()
        .flatMap(change -> change.getVm().getEventsList().stream())
        .toList();
  }
}
