package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.call.ApiServices;
import dev.assetmanagerd.call.registry.FinalAnswers;
import dev.assetmanagerd.testsupport.TcpRelay;
import io.grpc.MethodDescriptor;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A request stays in the network, and reaches a node after its caller has had an answer. */
@Tag("slow")
final class DelayedCallsTest extends HostFixture {
  private static final String KEY = "Idempotency-Key";
  private static final String CHANNELS = "assetmanagerd.channel.v1.ChannelService/";

  private static Map<String, String> firstAttempt(String key) {
    return Map.of(KEY, key, "Assetmanager-Stamp", "0");
  }

  private static String move(String channel, String id) {
    return "{\"name\": \"%s\", \"assetId\": \"%s\"}".formatted(channel, id);
  }

  @Test
  void everyWriteThatTakesAKeyMakesItsRefusalFinal() throws Exception {
    node.awaitHighestLevel();
    List<String> refused = new ArrayList<>();
    for (var service : ApiServices.all()) {
      if (Set.of("BackupService", "ClusterService", "MemberService").stream()
          .anyMatch(service.getName()::endsWith)) {
        continue; // these ignore keys
      }
      for (MethodDescriptor<?, ?> method : service.getMethods()) {
        String name = method.getFullMethodName();
        if (MethodAccessRule.of(method).changes()
            && method.getType() == MethodDescriptor.MethodType.UNARY
            && !FinalAnswers.IGNORING_KEYS.contains(method.getBareMethodName())) {
          String request = name.endsWith("/ReleaseVm") ? "{\"force\": true}" : "{}";
          Map<String, String> headers =
              Map.of(KEY, name, "Assetmanager-Stamp", "0", "Assetmanager-Lease-Ttl", "1h");
          HttpResponse<String> answer = node.call(name, request, headers);
          if (answer.statusCode() != 200) {
            refused.add(name);
            assertThat(answer.headers().map()).as(name).containsKey("trailer-assetmanager-stamp");
            assertThat(
                    node.call(name, request, headers)
                        .headers()
                        .firstValue("trailer-assetmanager-reason"))
                .as(name)
                .contains("stamp_outdated");
          }
        }
      }
    }
    assertThat(refused).hasSizeGreaterThan(40);
  }

  @Test
  void aRefusedMoveOfAChannelDoesNotUndoALaterRollout() throws Exception {
    node.awaitHighestLevel();
    TestAgent agent = agent("moving");
    String method = CHANNELS + "MoveChannel";
    String early = move("rolled/stable", "second");
    assertThat(agent.call(method, early, Map.of(KEY, "early")).statusCode()).isEqualTo(404);
    upload("second", 100);
    upload("third", 100);
    ok(node.call(method, move("rolled/stable", "third")));

    assertThat(node.call(method, early, firstAttempt("early")).statusCode()).isEqualTo(409);

    assertThat(ok(node.call(CHANNELS + "GetChannel", "{\"name\": \"rolled/stable\"}")).toString())
        .doesNotContain("second");
    ok(agent.call(method, early, Map.of(KEY, "early"))); // a deliberate retry
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLeaseEndsUpOnTheImageThatTheAgentNamedAlthoughTheChannelHasMoved(boolean keyed)
      throws Exception {
    String host = "leasing-" + keyed;
    String channel = host + "/stable";
    upload(host + "-old", 100);
    upload(host + "-new", 100);
    ok(node.call(CHANNELS + "MoveChannel", move(channel, host + "-old")));
    TestAgent agent = agent(host);
    ok(agent.prepare(channel));
    cutOff(agent);
    String lease = keyed ? acquire(agent, channel, "vm", KEY, host) : acquire(agent, channel, "vm");

    ok(node.call(CHANNELS + "MoveChannel", move(channel, host + "-new")));
    ok(
        node.call(
            "asset.v1.AssetManagerService/AcquireAsset",
            "{\"assetId\": \"%s\", \"acquiredBy\": \"vm\"}".formatted(channel),
            Map.of(
                KEY,
                keyed ? host : lease,
                "Assetmanager-Host",
                host,
                "Assetmanager-Lease-Id",
                lease)));
    assertThat(assetOf(lease)).isEqualTo(host + "-new");
    network.heal();

    soon(() -> assertThat(agent.metric("assetmanager_agent_leases_pending")).isZero());
    assertThat(assetOf(lease)).isEqualTo(host + "-old");
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void anAttemptThatArrivesAfterTheReleaseDoesNotBringTheLeaseBack(boolean keyed, boolean byChannel)
      throws Exception {
    node.awaitHighestLevel();
    String host = "released-" + keyed + "-" + byChannel;
    upload(host, 100);
    ok(node.call(CHANNELS + "MoveChannel", move(host + "/stable", host)));
    String reference = byChannel ? host + "/stable" : host;
    TestAgent agent = agent(host);
    ok(agent.prepare(reference));
    cutOff(agent);
    String lease =
        keyed ? acquire(agent, reference, host, KEY, host) : acquire(agent, reference, host);
    network.heal();
    soon(() -> assertThat(agent.metric("assetmanager_agent_leases_pending")).isZero());
    assertThat(assetOf(lease)).isEqualTo(host);
    ok(agent.assets("ReleaseAsset", "{\"leaseId\": \"" + lease + "\"}"));
    soon(() -> assertThat(leasesOf(host)).doesNotContain(lease));

    var _ =
        node.call(
            "asset.v1.AssetManagerService/AcquireAsset",
            "{\"assetId\": \"%s\", \"acquiredBy\": \"%s\"}".formatted(reference, host),
            Map.of(
                KEY,
                keyed ? host : lease,
                "Assetmanager-Stamp",
                "0",
                "Assetmanager-Host",
                host,
                "Assetmanager-Lease-Id",
                lease));

    assertThat(leasesOf(host)).doesNotContain(host);
  }

  @Test
  void aLeaseIsDeliveredOnANewConnectionWhileTheRequestsOfTheOldOneStall() throws Exception {
    upload("stalled", 100);
    TestAgent agent = agent("stalled");
    prepare(agent, "stalled");
    network.stall(TcpRelay.Direction.REQUESTS);

    String lease = acquire(agent, "stalled", "stalled-vm");

    soon(() -> assertThat(agent.metric("assetmanager_agent_leases_pending")).isZero());
    assertThat(assetOf(lease)).isEqualTo("stalled");
  }

  private String leasesOf(String holder) throws Exception {
    return ok(node.call(
            "assetmanagerd.lease.v1.LeaseService/ListLeases",
            "{\"acquiredBy\": \"" + holder + "\"}"))
        .toString();
  }

  private String assetOf(String lease) throws Exception {
    return ok(node.call(
            "assetmanagerd.lease.v1.LeaseService/GetLease", "{\"leaseId\": \"" + lease + "\"}"))
        .getAsJsonObject("lease")
        .get("assetId")
        .getAsString();
  }
}
