package dev.assetmanagerd.raft.ratis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds TCP connections of this machine on which the kernel keeps retransmitting without an answer.
 *
 * <p>TCP doubles the time between retransmissions. So a connection that was cut for ten seconds may
 * need another ten after the network is back, while a new one works at once. {@code /proc/net/tcp}
 * tells the number of retransmissions (field {@code retrnsmt}, see proc(5)). Where that file is
 * missing, as outside Linux, no connection counts as stuck. Thread-safe.
 *
 * <p>Delete this class with {@link ConnectionWatchdog}, when Ratis supports gRPC's keepalive.
 */
final class StuckConnections {
  private static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

  private static final String ESTABLISHED = "01";
  private static final String SYN_SENT = "02";

  /**
   * Retransmissions after which a connection counts as stuck. TCP waits at least 0.2, 0.4 and 0.8
   * s.
   */
  private static final int REPETITIONS_OF_DATA = 3;

  /** Retransmissions after which a connection attempt counts as stuck. This takes 3 s. */
  private static final int REPETITIONS_OF_SYN = 2;

  private static final int REMOTE = 2;
  private static final int STATE = 3;
  private static final int RETRANSMITS = 6;
  private static final int V4_HEX = 8;
  private static final int HEX = 16;
  private static final Pattern BLANKS = Pattern.compile("\\s+");

  private final List<Path> tables;

  StuckConnections() {
    this(TABLES);
  }

  /** For tests: reads these files instead of those in {@code /proc/net}. */
  StuckConnections(List<Path> tables) {
    this.tables = tables;
  }

  /**
   * Remote ends of all stuck connections.
   *
   * @throws UncheckedIOException if a table exists but cannot be read
   */
  Set<InetSocketAddress> remotes() {
    Set<InetSocketAddress> stuck = new HashSet<>();
    for (Path table : tables) {
      try (Stream<String> lines = Files.lines(table, StandardCharsets.US_ASCII)) {
        lines.skip(1).map(line -> BLANKS.split(line.strip())).forEach(row -> add(row, stuck));
      } catch (NoSuchFileException none) {
        // not Linux, or no IPv6
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return stuck;
  }

  private static void add(String[] row, Set<InetSocketAddress> stuck) {
    if (row.length > RETRANSMITS && isStuck(row[STATE], row[RETRANSMITS])) {
      stuck.add(address(row[REMOTE]));
    }
  }

  private static boolean isStuck(String state, String retransmits) {
    int repeated = Integer.parseUnsignedInt(retransmits, HEX);
    return (state.equals(ESTABLISHED) && repeated >= REPETITIONS_OF_DATA)
        || (state.equals(SYN_SENT) && repeated >= REPETITIONS_OF_SYN);
  }

  /**
   * Parses a socket address from {@code /proc/net/tcp}, where the IP address consists of
   * hexadecimal four-byte words in the machine's byte order.
   */
  private static InetSocketAddress address(String hex) {
    int colon = hex.indexOf(':');
    ByteBuffer words = ByteBuffer.allocate(colon / 2);
    for (int at = 0; at < colon; at += V4_HEX) {
      int word = HexFormat.fromHexDigits(hex, at, at + V4_HEX);
      words.order(ByteOrder.nativeOrder()).putInt(word);
    }
    try {
      // An IPv4 address mapped into IPv6 is converted to IPv4.
      return new InetSocketAddress(
          InetAddress.getByAddress(words.array()), Integer.parseInt(hex.substring(colon + 1), HEX));
    } catch (UnknownHostException e) {
      throw new IllegalStateException("invalid address from the kernel: " + hex, e);
    }
  }
}
