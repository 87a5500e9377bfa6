package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Joiner;
import com.google.common.base.Strings;
import com.google.common.hash.Hashing;
import com.google.common.io.ByteSource;
import dev.assetmanagerd.clustertests.bench.CountingS3.Stored;
import dev.assetmanagerd.clustertests.bench.VmCopies.Field;
import dev.assetmanagerd.log.v1.VmRecord;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Turns a registry with three real VMs into one with many, and fills the bucket to match.
 *
 * <p>The registry has format level 10. Its schema and the names of its recovery records can no
 * longer change, and the product's own upgrade derives what later levels need.
 */
final class LargeRegistry {
  /** Has its first save, which is the template's, and one save of three files. */
  private static final String LIVE = VmCopies.prototypeOf("live");

  /** Was never saved. It can still be undeleted. */
  private static final String DELETED = VmCopies.prototypeOf("deleted");

  /** Was saved once. */
  private static final String ERASED = VmCopies.prototypeOf("erased");

  private static final String OF_TEMPLATE =
      "(SELECT 'template' UNION SELECT asset_id FROM set_members WHERE set_id = 'template')";

  /** Longer than the leader looks for late uploads of erased VMs. */
  private static final Duration AGE = Duration.ofHours(2);

  /** How many VMs of each kind. */
  record Size(int live, int deleted, int erased) {
    Size tenth() {
      return new Size(live / 10, deleted / 10, erased / 10);
    }
  }

  private final Connection connection;
  private final Statement sql;
  private final CountingS3 bucket;
  private final Map<String, Stored> realObjects;

  /** Old enough for a sweep to report the objects that nothing refers to. */
  private final Instant written =
      Instant.now().minus(Duration.ofDays(2)).truncatedTo(ChronoUnit.SECONDS);

  private LargeRegistry(Connection connection, Statement sql, CountingS3 bucket) {
    this.connection = connection;
    this.sql = sql;
    this.bucket = bucket;
    this.realObjects = Map.copyOf(bucket.objects);
  }

  static void makePrototypes(VmCalls calls) {
    for (String name : List.of(LIVE, DELETED, ERASED)) {
      calls.create(name, VmCalls.TEMPLATE);
    }
    calls.run(LIVE);
    calls.run(ERASED);
    calls.delete(DELETED, false);
    calls.delete(ERASED, true);
  }

  /**
   * Copies the prototypes in the registry of a stopped node.
   *
   * @return the names of the live copies
   */
  static List<String> multiply(Path database, CountingS3 bucket, Size size)
      throws SQLException, IOException {
    try (Connection connection = DriverManager.getConnection("jdbc:sqlite:" + database);
        Statement sql = connection.createStatement()) {
      return new LargeRegistry(connection, sql, bucket).multiply(size);
    }
  }

  private List<String> multiply(Size size) throws SQLException, IOException {
    for (String setting :
        List.of(
            "journal_mode = OFF",
            "synchronous = OFF",
            "cache_size = -500000",
            "temp_store = MEMORY")) {
      sql.executeUpdate("PRAGMA " + setting);
    }
    connection.setAutoCommit(false);
    VmCopies live = copyVm(LIVE, size.live(), 0);
    copyRows(live, "assets", "id NOT IN " + OF_TEMPLATE, Map.of());
    copyRows(live, "asset_texts", "id NOT IN " + OF_TEMPLATE, Map.of("number", "NULL"));
    for (String table : List.of("asset_owners", "asset_metadata")) {
      copyRows(live, table, "asset_id NOT IN " + OF_TEMPLATE, Map.of());
    }
    copyRows(live, "set_members", "set_id <> 'template'", Map.of());
    copyRows(live, "snapshots", "true", Map.of());
    copyRows(live, "snapshot_notes", "true", Map.of());
    copyBlobs(live);

    VmCopies deleted = copyVm(DELETED, size.deleted(), 0);
    Map<String, String> numbered =
        Map.of("number", number("SELECT number FROM deleted_assets") + " + 1 + copy");
    copyRows(deleted, "deleted_assets", "true", numbered);
    copyRows(deleted, "deleted_members", "true", numbered);

    VmCopies erased = copyVm(ERASED, size.erased(), number("SELECT number FROM erasures"));
    copyRows(erased, "erasures", "true", Map.of("number", erased.erasureOf(0) + " + copy"));

    sql.execute(
        "UPDATE progress SET cluster_time_millis = cluster_time_millis + " + AGE.toMillis());
    connection.commit();
    return IntStream.range(0, size.live()).mapToObj(live::name).toList();
  }

  /** Copies what all kinds of VMs have, and leaves the fields of the copies in a table. */
  private VmCopies copyVm(String name, int count, long erasure) throws SQLException, IOException {
    Set<String> shared = new HashSet<>();
    rows("SELECT id, checksum FROM assets WHERE id IN " + OF_TEMPLATE)
        .forEach(row -> row.values().forEach(value -> shared.add(value.toString())));
    String named = " = '" + name + "'";
    VmRecord vm = VmRecord.parseFrom((byte[]) only("SELECT record FROM vms WHERE name" + named));
    VmCopies copies = new VmCopies(name, vm, count, shared, erasure, Optional.empty());
    if (name.equals(LIVE)) {
      copies =
          copies.withManifest(
              (byte[])
                  only(
                      "SELECT json FROM asset_metadata JOIN snapshots ON id = asset_id ORDER BY number DESC LIMIT 1"));
    }
    Field[] fields = Field.values();
    sql.execute("DROP TABLE IF EXISTS copies");
    sql.execute("CREATE TEMP TABLE copies (copy, " + Joiner.on(", ").join(fields) + ")");
    try (PreparedStatement insert =
        connection.prepareStatement(
            "INSERT INTO copies VALUES (?" + ", ?".repeat(fields.length) + ")")) {
      for (int copy = 0; copy < count; copy++) {
        insert.setInt(1, copy);
        for (int i = 0; i < fields.length; i++) {
          insert.setBytes(2 + i, copies.value(fields[i], copy));
        }
        insert.addBatch();
      }
      insert.executeBatch();
    }
    copyRows(copies, "vms", "name" + named, Map.of());
    copyRows(copies, "vm_ancestry", "name" + named, Map.of());
    copyRows(copies, "former_blobs", "vm" + named, Map.of());
    copyRecords(copies);
    return copies;
  }

  /**
   * @param special SQL for the columns that do not follow from the prototype's values
   */
  private void copyRows(VmCopies copies, String table, String where, Map<String, String> special)
      throws SQLException {
    List<Map<String, Object>> rows = rows("SELECT * FROM " + table + " WHERE " + where);
    if (rows.isEmpty()) {
      return;
    }
    List<String> columns = new ArrayList<>();
    for (String column : rows.getFirst().keySet()) {
      StringBuilder choice = new StringBuilder("CASE column1");
      for (int i = 0; i < rows.size(); i++) {
        choice.append(" WHEN " + i + " THEN " + expression(copies, rows.get(i).get(column)));
      }
      columns.add(special.getOrDefault(column, choice + " END"));
    }
    sql.execute(
        "INSERT INTO %s SELECT %s FROM copies CROSS JOIN (VALUES %s)"
            .formatted(
                table,
                String.join(", ", columns),
                IntStream.range(0, rows.size())
                    .mapToObj(i -> "(" + i + ")")
                    .collect(Collectors.joining(", "))));
  }

  private static String expression(VmCopies copies, @Nullable Object value) {
    if (value instanceof String text) {
      return "CAST(" + VmCopies.expression(copies.form(text.getBytes(UTF_8))) + " AS TEXT)";
    }
    return value instanceof byte[] bytes
        ? "CAST(" + VmCopies.expression(copies.form(bytes)) + " AS BLOB)"
        : String.valueOf(value);
  }

  /** The copied packs do not have their checksums, so a scrub would find them damaged. */
  private void copyBlobs(VmCopies copies) throws IOException {
    for (Map.Entry<String, Stored> real : realObjects.entrySet()) {
      String key = copies.form(real.getKey().getBytes(UTF_8));
      if (real.getKey().startsWith(CountingS3.STORE + "/.") || key.equals(real.getKey())) {
        continue;
      }
      String form = copies.form(real.getValue().content().read());
      for (int i = 0; i < copies.count(); i++) {
        int copy = i;
        add(
            new String(copies.fill(key, copy), ISO_8859_1),
            real.getValue().size(),
            () -> copies.fill(form, copy));
      }
    }
  }

  private void copyRecords(VmCopies copies) throws IOException {
    for (Map.Entry<String, Stored> real : realObjects.entrySet()) {
      String key = real.getKey();
      if (!key.contains("/" + copies.prototype() + "@")) {
        continue;
      }
      String form;
      try (InputStream in = new GZIPInputStream(real.getValue().content().openStream())) {
        form = copies.form(in.readAllBytes());
      }
      int size = (int) real.getValue().size() + 256;
      for (int i = 0; i < copies.count(); i++) {
        int copy = i;
        String name = copies.name(copy);
        String file =
            key.contains("/erased/")
                ? "erased/"
                    + name
                    + "@"
                    + Strings.padStart(
                        Long.toString(
                            Hashing.sha256().hashBytes(copies.fill(form, copy)).asLong() >>> 21),
                        19,
                        '0')
                : "vms/"
                    + Hashing.sha256().hashString(name, UTF_8).toString().substring(0, 2)
                    + "/"
                    + name
                    + key.substring(key.indexOf('@'));
        add(
            CountingS3.STORE + "/.notes/" + file,
            size,
            () -> compressed(copies.fill(form, copy), size));
      }
    }
  }

  /** Listings need the size without compressing. Readers of gzip ignore the zeros at the end. */
  private static byte[] compressed(byte[] record, int size) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      out.write(record);
    }
    return Arrays.copyOf(bytes.toByteArray(), size);
  }

  private interface Content {
    byte[] compute() throws IOException;
  }

  /** Adds an object whose content is computed when it is read. */
  private void add(String key, long size, Content content) {
    ByteSource source =
        new ByteSource() {
          @Override
          public InputStream openStream() throws IOException {
            return new ByteArrayInputStream(content.compute());
          }
        };
    bucket.objects.put(key, new Stored(source, size, "\"copied\"", "", written));
  }

  private long number(String query) throws SQLException {
    return ((Number) only(query)).longValue();
  }

  private Object only(String query) throws SQLException {
    List<Map<String, Object>> rows = rows(query);
    if (rows.size() != 1) {
      throw new SQLException(rows.size() + " rows instead of one for " + query);
    }
    return rows.getFirst().values().iterator().next();
  }

  private List<Map<String, Object>> rows(String query) throws SQLException {
    List<Map<String, Object>> rows = new ArrayList<>();
    try (ResultSet found = sql.executeQuery(query)) {
      while (found.next()) {
        Map<String, Object> row = new LinkedHashMap<>();
        for (int i = 1; i <= found.getMetaData().getColumnCount(); i++) {
          row.put(found.getMetaData().getColumnName(i), found.getObject(i));
        }
        rows.add(row);
      }
    }
    return rows;
  }
}
