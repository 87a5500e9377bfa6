package dev.assetmanagerd.clustertests.chaos.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import com.sun.net.httpserver.HttpServer;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Failure;
import dev.assetmanagerd.lease.v1.Lease;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class AgentChecksTest {
  @Test
  void clientKeepsItsConnectionAndDoesNotRepeatACallWhoseConnectionBreaks() throws Exception {
    List<InetSocketAddress> callers = new CopyOnWriteArrayList<>();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.getRequestBody().readAllBytes();
          callers.add(exchange.getRemoteAddress());
          if (callers.size() != 2) {
            exchange.sendResponseHeaders(200, -1);
          }
          exchange.close();
        });
    server.start();
    try {
      URI uri = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
      MetaldConnection client = new MetaldConnection(uri, new MachineSlowdown(10));
      var _ = client.call("AcquireAsset", Empty.getDefaultInstance());

      assertThatThrownBy(() -> client.call("AcquireAsset", Empty.getDefaultInstance()))
          .isInstanceOfSatisfying(Failure.class, failure -> assertThat(failure.answered).isFalse());
      assertThat(callers).hasSize(2).containsOnly(callers.getFirst());
    } finally {
      server.stop(0);
    }
  }

  @Test
  void failedCallExplainsOneLeaseAndNeverASecond() {
    VmLeases leases = new VmLeases();
    leases.acquireHasUnknownOutcome("unsure", "kernel");
    leases.releaseFailed("kept");

    assertThat(leases.wrong(List.of(lease("a", "unsure"), lease("kept", "vm")))).isEmpty();
    assertThat(leases.wrong(List.of(lease("a", "vm")))).hasSize(1);
    assertThat(leases.wrong(List.of(lease("a", "unsure"), lease("b", "unsure")))).hasSize(1);
    assertThat(leases.wrong(List.of(lease("kept", "vm"), lease("b", "vm")))).hasSize(1);
  }

  @Test
  void onlyACallThatWaitedLongCountsAsSlow() {
    assertThat(AgentRun.judge(List.of()).result()).isEqualTo(Verdict.Result.KEPT);
    assertThat(AgentRun.judge(List.of(failedAfter(0))).result()).isEqualTo(Verdict.Result.BROKEN);
    assertThat(AgentRun.judge(List.of(failedAfter(10))).result())
        .isEqualTo(Verdict.Result.UNDECIDED);
  }

  private static Failure failedAfter(int seconds) {
    return new Failure(
        "Call", System.nanoTime() - Duration.ofSeconds(seconds).toNanos(), false, "");
  }

  private static Lease lease(String id, String vm) {
    return Lease.newBuilder().setId(id).setAcquiredBy(vm).setAssetId("kernel").build();
  }
}
