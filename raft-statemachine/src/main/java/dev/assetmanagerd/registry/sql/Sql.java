package dev.assetmanagerd.registry.sql;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.protobuf.MessageLite;
import dev.assetmanagerd.registry.model.RegistryBusyException;
import dev.assetmanagerd.registry.model.RegistryException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.sqlite.ProgressHandler;
import org.sqlite.SQLiteConfig;
import org.sqlite.SQLiteConnection;
import org.sqlite.SQLiteErrorCode;
import org.sqlite.SQLiteOpenMode;

/**
 * An SQLite connection with a cache of prepared statements.
 *
 * <p>Transactions begin and end with explicit statements and not with JDBC's auto-commit mode. Not
 * thread-safe. All failures are {@link RegistryException}s. Statements may use the names of {@link
 * SqlConstants}.
 */
public final class Sql implements AutoCloseable {
  /**
   * The size of the statement cache, which closes the least recently used statement when full. It
   * needs a limit, because listings use a different statement for each combination of filters. It
   * must hold all of the writer's, which are several hundred, because compiling one costs as much
   * as running ten.
   */
  private static final int STATEMENTS_MAX = 512;

  /**
   * Matches a LIMIT that is a bare parameter. SQLite would recompile such a statement on every use,
   * so "+ 0" is appended.
   */
  private static final Pattern BOUND_LIMIT = Pattern.compile("LIMIT \\?\\d*");

  /** Steps of SQLite's virtual machine between two checks whether a read has to end. */
  private static final int STEPS_PER_CHECK = 1000;

  /** A read is long beyond this many characters and bytes. They suffice for any asset, twice. */
  private static final int LONG_READ_SIZE = 300_000;

  /** Or beyond this CPU time. A clock would also count the time that other threads have taken. */
  private static final long LONG_READ_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private final Connection connection;
  private final Map<String, PreparedStatement> statements = new LinkedHashMap<>(64, 0.75f, true);
  private String lastStarted = "";

  private int longestList;
  private @Nullable BooleanSupplier ended;
  private boolean checksEnded;
  private @Nullable Runnable whenLong;
  private long sizeRead;
  private long cpuNanosAtFirstCheck;

  /** Why the running statement is being interrupted, if {@link #whenLong} has failed. */
  private @Nullable RegistryBusyException refusal;

  private Sql(Connection connection) {
    this.connection = connection;
  }

  /**
   * Opens a file.
   *
   * @param create whether to create the file if it does not exist
   */
  public static Sql open(Path file, boolean create) {
    SQLiteConfig config = new SQLiteConfig();
    config.setGetGeneratedKeys(false); // it would cost a query after each update
    config.setOpenMode(SQLiteOpenMode.NOMUTEX); // the driver locks the connection itself
    config.resetOpenMode(SQLiteOpenMode.CREATE);
    if (create) {
      config.setOpenMode(SQLiteOpenMode.CREATE);
    }
    try {
      var connection =
          (SQLiteConnection) config.createConnection("jdbc:sqlite:" + file.toAbsolutePath());
      // Otherwise the driver tries a BEGIN and a COMMIT of its own after each statement. SQLite
      // itself still commits statements outside of transactions.
      connection.getConnectionConfig().setAutoCommit(false);
      return new Sql(connection);
    } catch (SQLException e) {
      throw new RegistryException("cannot open " + file, e);
    }
  }

  /** Executes a one-off statement, such as DDL, without caching it. */
  public void execute(String sql) {
    try (Statement statement = connection.createStatement()) {
      statement.execute(SqlConstants.expand(sql));
    } catch (SQLException e) {
      throw failed(sql, e);
    }
  }

  /** Runs a statement that changes rows, and returns their number. */
  public int update(String sql, @Nullable Object... arguments) {
    try {
      return prepare(sql, arguments).executeUpdate();
    } catch (SQLException e) {
      throw failed(sql, e);
    }
  }

  /**
   * Rolls back the open transaction. After some failures, such as a full disk, SQLite has done so
   * already.
   */
  public void rollback() {
    ended = null;
    whenLong = null;
    try {
      update("ROLLBACK");
    } catch (RegistryException e) {
      if (!String.valueOf(e.getCause()).contains("no transaction is active")) {
        throw e;
      }
    }
  }

  /**
   * Makes statements fail with {@link RegistryBusyException} once {@code condition} is true, until
   * the next {@link #rollback}. The condition is checked on the thread that runs the statement.
   */
  public void endWhen(BooleanSupplier condition) {
    if (!checksEnded) {
      onProgress(STEPS_PER_CHECK, this::hasEnded);
      checksEnded = true;
    }
    ended = condition;
  }

  /**
   * Runs {@code action} once, on the reading thread, if the statements before the next {@link
   * #rollback} do much work. It may block, or end the read with a {@link RegistryBusyException}.
   * CPU time counts only after {@link #endWhen}.
   */
  public void whenLong(Runnable action) {
    sizeRead = 0;
    cpuNanosAtFirstCheck = 0;
    whenLong = action;
  }

  void count(int size) {
    sizeRead += size;
    if (sizeRead > LONG_READ_SIZE) {
      becomeLong();
    }
  }

  /** Most reads end before their first check, and so never pay for asking the kernel. */
  private void checkCpuTime() {
    long now = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    if (cpuNanosAtFirstCheck == 0) {
      cpuNanosAtFirstCheck = now;
    } else if (now - cpuNanosAtFirstCheck > LONG_READ_NANOS) {
      becomeLong();
    }
  }

  private void becomeLong() {
    Runnable action = whenLong;
    if (action != null) {
      whenLong = null;
      action.run();
    }
  }

  private boolean hasEnded() {
    try {
      if (whenLong != null) {
        checkCpuTime();
      }
    } catch (RegistryBusyException e) {
      refusal = e; // an exception cannot pass through SQLite
      return true;
    }
    return ended != null && ended.getAsBoolean();
  }

  /** Runs a statement that must change exactly one row. Any other number is a bug or damage. */
  public void updateOne(String sql, @Nullable Object... arguments) {
    int changed = update(sql, arguments);
    if (changed != 1) {
      throw new RegistryException(changed + " rows changed instead of 1: " + sql);
    }
  }

  /** Passes each row to {@code consumer} as it is read. No rows are collected. */
  public void each(String sql, Consumer<Row> consumer, @Nullable Object... arguments) {
    try (ResultSet results = prepare(sql, arguments).executeQuery()) {
      Row row = new Row(results, this);
      while (results.next()) {
        consumer.accept(row);
      }
    } catch (SQLException e) {
      throw failed(sql, e);
    }
  }

  /** Whether a row passes a test. Stops reading at the first that does. */
  @CheckReturnValue
  public boolean any(String sql, Predicate<Row> test, @Nullable Object... arguments) {
    try (ResultSet results = prepare(sql, arguments).executeQuery()) {
      Row row = new Row(results, this);
      while (results.next()) {
        if (test.test(row)) {
          return true;
        }
      }
      return false;
    } catch (SQLException e) {
      throw failed(sql, e);
    }
  }

  /** All rows. The SQL must limit their number. For rows with labels, use {@link #page}. */
  @CheckReturnValue
  public <T> List<T> list(String sql, Function<Row, T> mapper, @Nullable Object... arguments) {
    List<T> rows = new ArrayList<>();
    each(sql, row -> rows.add(mapper.apply(row)), arguments);
    longestList = Math.max(longestList, rows.size());
    return rows;
  }

  /**
   * The rows up to and including the first that does not fit into a page; see {@link PageBytes}.
   */
  @CheckReturnValue
  public <T extends MessageLite> List<T> page(
      String sql, Function<Row, T> mapper, @Nullable Object... arguments) {
    return pageOf(sql, mapper, entry -> entry, arguments);
  }

  /** Does the same for rows of which {@code content} is the large part. */
  @CheckReturnValue
  public <T> List<T> pageOf(
      String sql,
      Function<Row, T> mapper,
      Function<T, MessageLite> content,
      @Nullable Object... arguments) {
    List<T> rows = new ArrayList<>();
    PageBytes page = new PageBytes();
    var _ =
        any(
            sql,
            row -> rows.add(mapper.apply(row)) && !page.fits(content.apply(rows.getLast())),
            arguments);
    longestList = Math.max(longestList, rows.size());
    return rows;
  }

  /** The text in the first column of all rows. The SQL must limit their number. */
  @CheckReturnValue
  public List<String> texts(String sql, @Nullable Object... arguments) {
    return list(sql, row -> row.text(1), arguments);
  }

  /** Whether the query has a row. */
  @CheckReturnValue
  public boolean exists(String sql, @Nullable Object... arguments) {
    return any(sql, row -> true, arguments);
  }

  /** The most rows that {@link #list} has returned at once since the last call of this. */
  public int takeLongestList() {
    int longest = longestList;
    longestList = 0;
    return longest;
  }

  /** The first row, if there is one. */
  @CheckReturnValue
  public <T> Optional<T> first(String sql, Function<Row, T> mapper, @Nullable Object... arguments) {
    try (ResultSet results = prepare(sql, arguments).executeQuery()) {
      return results.next() ? Optional.of(mapper.apply(new Row(results, this))) : Optional.empty();
    } catch (SQLException e) {
      throw failed(sql, e);
    }
  }

  /** The integer in the first column of the only row. */
  @CheckReturnValue
  public long integer(String sql, @Nullable Object... arguments) {
    return first(sql, row -> row.integer(1), arguments)
        .orElseThrow(() -> new RegistryException("no row: " + sql));
  }

  /** The text in the first column of the only row. */
  @CheckReturnValue
  public String text(String sql) {
    return first(sql, row -> row.text(1))
        .orElseThrow(() -> new RegistryException("no row: " + sql));
  }

  /**
   * Defines an SQL function of this connection, which gets its arguments as text. Null arrives as
   * empty text.
   */
  public void function(String name, Consumer<List<String>> body) {
    try {
      org.sqlite.Function.create(
          connection,
          name,
          new org.sqlite.Function() {
            @Override
            protected void xFunc() throws SQLException {
              String[] arguments = new String[args()];
              for (int i = 0; i < arguments.length; i++) {
                arguments[i] = Objects.requireNonNullElse(value_text(i), "");
              }
              body.accept(Arrays.asList(arguments));
            }
          });
    } catch (SQLException e) {
      throw failed(name, e);
    }
  }

  /**
   * Reports each step of SQLite's virtual machine, with the statement that was started last. Slows
   * the connection down.
   */
  public void onEachStep(Consumer<String> observer) {
    onProgress(
        1,
        () -> {
          observer.accept(lastStarted);
          return false;
        });
  }

  private void onProgress(int steps, BooleanSupplier interrupt) {
    try {
      ProgressHandler.setHandler(
          connection,
          steps,
          new ProgressHandler() {
            @Override
            protected int progress() {
              return interrupt.getAsBoolean() ? 1 : 0;
            }
          });
    } catch (SQLException e) {
      throw new RegistryException("cannot observe the registry database", e);
    }
  }

  /** The cached statements; the last one used is at the end. */
  public List<String> prepared() {
    return List.copyOf(statements.keySet());
  }

  private PreparedStatement prepare(String sql, @Nullable Object[] arguments) throws SQLException {
    lastStarted = sql;
    PreparedStatement statement = statements.get(sql);
    if (statement == null) {
      String text = SqlConstants.expand(sql);
      statement = connection.prepareStatement(BOUND_LIMIT.matcher(text).replaceAll("$0 + 0"));
      statements.put(sql, statement);
      if (statements.size() > STATEMENTS_MAX) {
        String oldest = statements.keySet().iterator().next();
        PreparedStatement dropped = statements.remove(oldest);
        if (dropped != null) {
          dropped.close();
        }
      }
    }
    for (int i = 0; i < arguments.length; i++) {
      bind(statement, i + 1, arguments[i]);
    }
    return statement;
  }

  private static void bind(PreparedStatement statement, int position, @Nullable Object argument)
      throws SQLException {
    switch (argument) {
      case String text -> statement.setString(position, text);
      case Long number -> statement.setLong(position, number);
      case Integer number -> statement.setInt(position, number);
      case byte[] bytes -> statement.setBytes(position, bytes);
      case null -> statement.setObject(position, null);
      default ->
          throw new IllegalArgumentException(
              "cannot bind an SQL parameter of " + argument.getClass());
    }
  }

  /**
   * Removes a failed statement from the cache, because the driver has closed it. Otherwise the same
   * query would fail for ever after a single error.
   */
  private RegistryException failed(String sql, SQLException cause) {
    PreparedStatement statement = statements.remove(sql);
    if (statement != null) {
      try {
        statement.close();
      } catch (SQLException e) {
        cause.addSuppressed(e);
      }
    }
    RegistryBusyException refused = refusal;
    if (refused != null) {
      refusal = null;
      return refused;
    }
    if (cause.getErrorCode() == SQLiteErrorCode.SQLITE_INTERRUPT.code) {
      return new RegistryBusyException(
          "a long read of the registry was ended, because the writes meanwhile needed too much disk space");
    }
    return new RegistryException(
        "the registry database could not run this statement: " + sql, cause);
  }

  @Override
  public void close() {
    try {
      for (PreparedStatement statement : statements.values()) {
        statement.close();
      }
      statements.clear();
      connection.close();
    } catch (SQLException e) {
      throw new RegistryException("cannot close the registry database", e);
    }
  }
}
