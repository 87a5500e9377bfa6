package dev.assetmanagerd.raft.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class UnresponsivePeersTest {
  private final List<String> asked = new ArrayList<>();
  private CompletableFuture<Boolean> answer = new CompletableFuture<>();
  private long nanos;

  private final UnresponsivePeers peers =
      new UnresponsivePeers(
          member -> {
            asked.add(member);
            answer = new CompletableFuture<>();
            return answer;
          },
          () -> nanos);

  @Test
  void onlySilentMembersAreContacted() {
    assertThat(peers.poll(Set.of("b"))).isEmpty();
    assertThat(asked).containsExactly("b");
  }

  @Test
  void unansweredCallsAreReportedPeriodically() {
    peers.poll(Set.of("b"));
    pass(UnresponsivePeers.TIMEOUT.minusMillis(1));
    assertThat(peers.poll(Set.of("b"))).isEmpty();
    pass(Duration.ofMillis(1));
    assertThat(peers.poll(Set.of("b"))).containsExactly("b");
    assertThat(peers.poll(Set.of("b"))).isEmpty();
    pass(UnresponsivePeers.TIMEOUT);
    assertThat(peers.poll(Set.of("b"))).containsExactly("b");
  }

  @Test
  void answeringMemberIsNotReported() {
    peers.poll(Set.of("b"));
    answer.complete(true);
    pass(UnresponsivePeers.TIMEOUT.multipliedBy(2));
    assertThat(peers.poll(Set.of("b"))).isEmpty();
    answer.complete(false);
    pass(UnresponsivePeers.TIMEOUT);
    assertThat(peers.poll(Set.of("b"))).containsExactly("b");
  }

  @Test
  void contactRestartsTheWait() {
    peers.poll(Set.of("b"));
    pass(UnresponsivePeers.TIMEOUT);
    assertThat(peers.poll(Set.of())).isEqualTo(List.of());
    assertThat(peers.poll(Set.of("b"))).isEmpty();
  }

  private void pass(Duration time) {
    nanos += time.toNanos();
  }
}
