package dev.assetmanagerd.registry.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.registry.model.RegistryException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SqlTest {
  @TempDir Path directory;

  @Test
  void statementWorksAgainAfterAFailure() {
    try (Sql sql = Sql.open(directory.resolve("any.db"), true)) {
      for (int i = 0; i < 2; i++) {
        assertThatExceptionOfType(RegistryException.class)
            .isThrownBy(() -> sql.integer("SELECT abs(?)", Long.MIN_VALUE))
            .havingCause()
            .withMessageContaining("integer overflow");
        assertThat(sql.integer("SELECT abs(?)", -5L)).isEqualTo(5);
      }
    }
  }

  /** The schema's checks and partial indexes have these numbers in their text. */
  @Test
  void namesStandForTheStoredNumbers() {
    assertThat(SqlConstants.expand("{AVAILABLE}{DELETING}{ERROR} {SET}{SET_FILE}{SNAPSHOT_FILE}"))
        .isEqualTo("234 567");
    assertThat(SqlConstants.expand("{BUILD_WANTED}{BUILD_COMPLETED}{BUILD_FAILED}"))
        .isEqualTo("145");
    assertThat(SqlConstants.expand("{BACKUP_PENDING}{BACKUP_COMPLETE}{BACKUP_FORGETTING}"))
        .isEqualTo("123");
  }

  @Test
  void unknownNameIsAnError() {
    try (Sql sql = Sql.open(directory.resolve("any.db"), true)) {
      assertThat(sql.exists("SELECT 1 WHERE 2 = {AVAILABLE}")).isTrue();
      assertThatExceptionOfType(RegistryException.class)
          .isThrownBy(() -> sql.exists("SELECT 1 WHERE 2 = {AVAILIBLE}"))
          .withMessageContaining("{AVAILIBLE}");
    }
  }
}
