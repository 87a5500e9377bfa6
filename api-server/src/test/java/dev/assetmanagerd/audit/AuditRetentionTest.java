package dev.assetmanagerd.audit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.call.LocalRegistry;
import dev.assetmanagerd.log.v1.Command.KindCase;
import dev.assetmanagerd.registry.AuditPolicy;
import dev.assetmanagerd.registry.RegistryView;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditRetentionTest {
  private static final AuditPolicy WANTED = new AuditPolicy(3_600_000, 500);

  @TempDir Path directory;

  @Test
  void theLeaderSetsTheConfiguredRetentionOnce() {
    try (LocalRegistry registry = new LocalRegistry(directory.resolve("registry.db"))) {
      AuditRetention retention = new AuditRetention(registry, WANTED, Runnable::run);

      retention.look(1).join();
      retention.look(1).join();

      assertThat(registry.query(RegistryView::auditPolicy)).isEqualTo(WANTED);
      assertThat(registry.countApplied(KindCase.KEEP_AUDIT)).isEqualTo(1);
    }
  }

  @Test
  void formerLeadersChangeNothing() {
    try (LocalRegistry registry = new LocalRegistry(directory.resolve("registry.db"))) {
      AuditRetention retention = new AuditRetention(registry, WANTED, Runnable::run);

      assertThatThrownBy(() -> retention.look(2).join()).hasMessageContaining("the term 2 is over");

      assertThat(registry.query(RegistryView::auditPolicy)).isNotEqualTo(WANTED);
    }
  }
}
