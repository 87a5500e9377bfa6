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

  private final UnresponsivePeers lines =
      new UnresponsivePeers(
          member -> {
            asked.add(member);
            answer = new CompletableFuture<>();
            return answer;
          },
          () -> nanos);

  @Test
  void onlySilentMembersAreContacted() {
    assertThat(lines.look(Set.of("b"))).isEmpty();
    assertThat(asked).containsExactly("b");
  }

  @Test
  void unansweredCallsAreReportedPeriodically() {
    lines.look(Set.of("b"));
    pass(UnresponsivePeers.PATIENCE.minusMillis(1));
    assertThat(lines.look(Set.of("b"))).isEmpty();
    pass(Duration.ofMillis(1));
    assertThat(lines.look(Set.of("b"))).containsExactly("b");
    assertThat(lines.look(Set.of("b"))).isEmpty();
    pass(UnresponsivePeers.PATIENCE);
    assertThat(lines.look(Set.of("b"))).containsExactly("b");
  }

  @Test
  void answeringMemberIsNotReported() {
    lines.look(Set.of("b"));
    answer.complete(true);
    pass(UnresponsivePeers.PATIENCE.multipliedBy(2));
    assertThat(lines.look(Set.of("b"))).isEmpty();
    answer.complete(false);
    pass(UnresponsivePeers.PATIENCE);
    assertThat(lines.look(Set.of("b"))).containsExactly("b");
  }

  @Test
  void contactRestartsTheWait() {
    lines.look(Set.of("b"));
    pass(UnresponsivePeers.PATIENCE);
    assertThat(lines.look(Set.of())).isEqualTo(List.of());
    assertThat(lines.look(Set.of("b"))).isEmpty();
  }

  private void pass(Duration time) {
    nanos += time.toNanos();
  }
}
