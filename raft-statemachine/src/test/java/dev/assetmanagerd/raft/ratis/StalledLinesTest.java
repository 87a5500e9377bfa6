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

final class StalledLinesTest {
  private static final Map<String, String> ADDRESSES =
      Map.of("b", "10.0.0.2:9101", "c", "10.0.0.3:9101");

  private final List<String> reconnected = new ArrayList<>();
  private long nanos;

  @Test
  void onlyTheStuckConnectionIsReplaced() {
    lines(Set.of("b", "c"), () -> third(9101)).look();
    assertThat(reconnected).containsExactly("c");
  }

  @Test
  void connectionsToOtherPortsAreIgnored() {
    lines(Set.of("b", "c"), () -> third(8081)).look();
    assertThat(reconnected).isEmpty();
  }

  @Test
  void kernelIsNotQueriedWhileAllMembersAnswer() {
    lines(
            Set.of(),
            () -> {
              throw new AssertionError("asked");
            })
        .look();
    assertThat(reconnected).isEmpty();
  }

  @Test
  void connectionOfASilentMemberIsReplaced() {
    StalledLines lines = lines(Set.of("b"), Set::of);
    lines.look();
    assertThat(reconnected).isEmpty();
    nanos = UnresponsivePeers.PATIENCE.toNanos();
    lines.look();
    assertThat(reconnected).containsExactly("b");
  }

  @Test
  void checksContinueAfterAFailure() throws Exception {
    List<Set<InetSocketAddress>> answers = new ArrayList<>();
    var lines = lines(Set.of("b"), () -> answers.remove(0));
    assertThatThrownBy(lines::look).isInstanceOf(IndexOutOfBoundsException.class);
    answers.add(Set.of(end(2, 9101)));
    lines.look();
    assertThat(reconnected).containsExactly("b");
  }

  private static Set<InetSocketAddress> third(int port) {
    try {
      return Set.of(end(3, port));
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }

  private StalledLines lines(Set<String> silent, Supplier<Set<InetSocketAddress>> stuck) {
    var deaf =
        new UnresponsivePeers(member -> CompletableFuture.completedFuture(false), () -> nanos);
    return new StalledLines(() -> silent, deaf, () -> ADDRESSES, stuck, reconnected::add);
  }

  private static InetSocketAddress end(int last, int port) throws UnknownHostException {
    return new InetSocketAddress(
        InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) last}), port);
  }
}
