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
}
