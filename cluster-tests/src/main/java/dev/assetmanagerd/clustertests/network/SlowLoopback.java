package dev.assetmanagerd.clustertests.network;

import com.google.common.net.InetAddresses;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Puts all nodes on this machine, with traffic between members over connections that can be slowed
 * down. The members know each host only by the loopback address of its {@link SlowLine}.
 * Thread-safe.
 */
public final class SlowLoopback implements Network {
  private static final String ADDRESS = "127.0.0.1";
  private static final String LINE_ADDRESS = "127.0.1.1";

  private final FreePorts ports = new FreePorts();
  private final Map<String, SlowLine> lines = new ConcurrentHashMap<>();

  /** Reserves nothing yet. */
  public SlowLoopback() {}

  @Override
  public Host newHost(String name) {
    Host host =
        new Host(name, ADDRESS, LINE_ADDRESS, ports.next(), ports.next(), ports.next(), List.of());
    try {
      lines.put(
          name,
          SlowLine.open(
              new InetSocketAddress(InetAddresses.forString(LINE_ADDRESS), host.raftPort()),
              new InetSocketAddress(InetAddresses.forString(ADDRESS), host.raftPort()),
              System::nanoTime));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return host;
  }

  /** Delays everything that members send to a host, and its answers, by this time. */
  public void delay(String host, Duration delay) {
    SlowLine line = lines.get(host);
    if (line == null) {
      throw new IllegalArgumentException("no host " + host + " among " + lines.keySet());
    }
    line.delay(delay.toNanos());
  }

  /** Removes all delays. */
  public void heal() {
    lines.values().forEach(line -> line.delay(0));
  }

  @Override
  public void close() {
    lines.values().forEach(SlowLine::close);
    ports.close();
  }
}
