package dev.assetmanagerd.registry;

import dev.assetmanagerd.registry.command.RegistryFeatures;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;

/**
 * SHA-256 of the data that must be equal on all replicas.
 *
 * <p>Rows are hashed in key order. Each row begins with {@code R}, followed by its columns: {@code
 * I} and eight bytes; {@code T}, four bytes of length, and UTF-8; {@code B}, four bytes of length,
 * and the bytes; or {@code N} for null. {@code E} ends a table. Data that may differ or are derived
 * are left out: the applied position, the physical layout, row ids, copies of columns, and counts
 * of labels.
 *
 * <p>The hash covers the data of the registry's format level. So all programs that support the
 * level compute the same hash. Tables and columns of a higher level are added at the end.
 */
final class StateHash {
  private static final int ROWS_BETWEEN_PAUSES = 1024;

  private final MessageDigest digest = sha256();
  private final ByteBuffer buffer = ByteBuffer.allocate(64 << 10);

  private final Runnable pause;
  private long rows;

  private StateHash(Runnable pause) {
    this.pause = pause;
  }

  /** Hashes the whole registry. Memory use does not depend on the registry's size. */
  static String of(Sql sql) {
    return of(sql, () -> {});
  }

  /**
   * Like {@link #of(Sql)}.
   *
   * @param pause called every {@link #ROWS_BETWEEN_PAUSES} rows; its exceptions are passed on
   */
  static String of(Sql sql, Runnable pause) {
    StateHash hash = new StateHash(pause);
    int level = Migrations.level(sql);
    for (TableDefinition table : RegistryFeatures.TABLES) {
      if (table.since().isIn(level)) {
        hash.add(sql, table);
      }
    }
    return hash.finish();
  }

  /** Hashes only the rows returned by the hash queries of these table definitions. */
  static String ofRows(Sql sql, List<TableDefinition> tables) {
    StateHash hash = new StateHash(() -> {});
    tables.forEach(table -> hash.add(sql, table));
    return hash.finish();
  }

  private void add(Sql sql, TableDefinition table) {
    String columns = table.hashColumns();
    text(table.name());
    sql.each(
        table.hashQuery(),
        row -> {
          tag('R');
          if (++rows % ROWS_BETWEEN_PAUSES == 0) {
            pause.run();
          }
          for (int i = 0; i < columns.length(); i++) {
            column(row, i + 1, columns.charAt(i));
          }
        });
    tag('E');
  }

  private void column(Row row, int column, char kind) {
    boolean mayBeNull = kind == 'i' || kind == 't';
    if (mayBeNull && row.isNull(column)) {
      tag('N');
    } else if (kind == 'T' || kind == 't') {
      bytes('T', row.text(column).getBytes(StandardCharsets.UTF_8));
    } else if (kind == 'B') {
      bytes('B', row.bytes(column));
    } else {
      reserve(9);
      buffer.put((byte) 'I').putLong(row.integer(column));
    }
  }

  private void text(String text) {
    bytes('T', text.getBytes(StandardCharsets.UTF_8));
  }

  private void bytes(char kind, byte[] bytes) {
    reserve(5);
    buffer.put((byte) kind).putInt(bytes.length);
    if (bytes.length > buffer.capacity()) {
      drain();
      digest.update(bytes);
    } else {
      reserve(bytes.length);
      buffer.put(bytes);
    }
  }

  private void tag(char tag) {
    reserve(1);
    buffer.put((byte) tag);
  }

  private void reserve(int bytes) {
    if (buffer.remaining() < bytes) {
      drain();
    }
  }

  private void drain() {
    digest.update(buffer.array(), 0, buffer.position());
    buffer.clear();
  }

  private String finish() {
    drain();
    return HexFormat.of().formatHex(digest.digest());
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }
}
