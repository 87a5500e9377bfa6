package dev.assetmanagerd.raft.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

final class ConnectionWatchdogTest {
  private static final Map<String, String> ADDRESSES =
      Map.of("b", "10.0.0.2:9101", "c", "10.0.0.3:9101");

  private final List<String> reconnected = new ArrayList<>();
  private long nanos;

  @Test
  void onlyTheStuckConnectionIsReplaced() {
    watchdog(Set.of("b", "c"), () -> third(9101)).poll();
    assertThat(reconnected).containsExactly("c");
  }

  @Test
  void connectionsToOtherPortsAreIgnored() {
    watchdog(Set.of("b", "c"), () -> third(8081)).poll();
    assertThat(reconnected).isEmpty();
  }

  @Test
  void kernelIsNotQueriedWhileAllMembersAnswer() {
    watchdog(
            Set.of(),
            () -> {
              throw new AssertionError("asked");
            })
        .poll();
    assertThat(reconnected).isEmpty();
  }

  @Test
  void connectionOfASilentMemberIsReplaced() {
    ConnectionWatchdog watchdog = watchdog(Set.of("b"), Set::of);
    watchdog.poll();
    assertThat(reconnected).isEmpty();
    nanos = UnresponsivePeers.TIMEOUT.toNanos();
    watchdog.poll();
    assertThat(reconnected).containsExactly("b");
  }

  @Test
  void checksContinueAfterAFailure() throws Exception {
    List<Set<InetSocketAddress>> answers = new ArrayList<>();
    var watchdog = watchdog(Set.of("b"), () -> answers.remove(0));
    assertThatThrownBy(watchdog::poll).isInstanceOf(IndexOutOfBoundsException.class);
    answers.add(Set.of(end(2, 9101)));
    watchdog.poll();
    assertThat(reconnected).containsExactly("b");
  }

  private static Set<InetSocketAddress> third(int port) {
    try {
      return Set.of(end(3, port));
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }

  private ConnectionWatchdog watchdog(Set<String> silent, Supplier<Set<InetSocketAddress>> stuck) {
    var unresponsive =
        new UnresponsivePeers(member -> CompletableFuture.completedFuture(false), () -> nanos);
    return new ConnectionWatchdog(
        () -> silent, unresponsive, () -> ADDRESSES, stuck, reconnected::add);
  }

  private static InetSocketAddress end(int last, int port) throws UnknownHostException {
    return new InetSocketAddress(
        InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) last}), port);
  }
}
