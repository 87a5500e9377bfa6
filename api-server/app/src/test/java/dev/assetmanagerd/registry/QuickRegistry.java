package dev.assetmanagerd.registry;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.sql.Sql;
import java.nio.file.Path;
import java.util.List;

/** A registry for one thread. It reads on the writer's connection, so it rarely has to commit. */
public final class QuickRegistry implements AutoCloseable {
  private final Sql sql;
  private final RegistryWriter writer;
  private RegistryView view;
  private long index;

  public QuickRegistry(Path file) {
    sql = Connections.writer(file);
    writer = new RegistryWriter(sql, file);
    writer.begin();
    view = new RegistryView(sql);
  }

  /** The view learns the clock and the format level from the next entry without commands. */
  @CanIgnoreReturnValue
  public List<Outcome> apply(LogEntry entry) {
    List<Outcome> outcomes = writer.apply(entry, ++index);
    if (outcomes.isEmpty()) {
      writer.commit(new LogPosition(1, index));
      writer.begin();
      view = new RegistryView(sql);
    }
    return outcomes;
  }

  public RegistryView view() {
    return view;
  }

  @Override
  public void close() {
    writer.rollback();
    sql.close();
  }
}
