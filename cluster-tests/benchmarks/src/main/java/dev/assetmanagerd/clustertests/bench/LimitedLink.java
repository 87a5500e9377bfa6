package dev.assetmanagerd.clustertests.bench;

import java.io.IOException;
import java.net.NetworkInterface;
import java.nio.file.Path;

/** Limits each direction of all connections to a port on loopback together, until it is closed. */
final class LimitedLink implements AutoCloseable {
  private final Path directory;
  private final boolean limited;

  /**
   * @param megabits a second; 0 for no limit
   */
  LimitedLink(int port, int megabits, Path directory) throws IOException {
    this.directory = directory;
    this.limited = megabits > 0;
    if (!limited) {
      return;
    }
    if (NetworkInterface.networkInterfaces().anyMatch(one -> !one.getName().equals("lo"))) {
      throw new IOException("a limited link needs a network namespace of its own");
    }
    tc("qdisc add dev lo root handle 1: htb");
    limit("1:1", "sport " + port, megabits);
    limit("1:2", "dport " + port, megabits);
  }

  private void limit(String flow, String match, int megabits) {
    tc(
        "class add dev lo parent 1: classid %s htb rate %dmbit burst 256k cburst 256k quantum 65536"
            .formatted(flow, megabits));
    tc(
        "filter add dev lo parent 1: protocol ip u32 match ip %s 0xffff flowid %s"
            .formatted(match, flow));
  }

  private void tc(String arguments) {
    var _ = MeasuredCommand.ofLine("tc " + arguments, directory);
  }

  @Override
  public void close() {
    if (limited) {
      tc("qdisc del dev lo root");
    }
  }
}
