package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.Lists;
import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a fleet of paused VMs costs, on a real S3 server. */
@Tag("slow")
class ManyVmsTest extends SavesFixture {
  private static final String DIRECT = "assetmanager_cache_received_bytes_total{source=\"bucket\"}";
  private static final String FROM_NODE =
      "assetmanager_cache_received_bytes_total{source=\"node\"}";

  @AutoClose private static FaultProxy store;

  @Override
  void configureNode() throws IOException {
    S3Server minio = RealServer.MINIO.shared();
    store = FaultProxy.start(minio.endpoint());
    node.useBucket(store.endpoint(), minio.newBucket())
        .set("UNDELETE_WINDOW", "1h")
        .set("REPLACED_WINDOW", "0s");
  }

  @AfterEach
  void healStore() {
    store.heal();
  }

  private static boolean isSigned(ProxiedRequest request) {
    return request.query().contains("X-Amz-Signature");
  }

  private TestAgent host(String id, String... options) throws Exception {
    TestAgent agent = agent(id, ObjectArrays.concat(options, "CACHE_PEERS=false"));
    // The answer to a report offers the bucket, and comes after the host is listed.
    soon(() -> assertThat(agent.saved().getMembersList()).isNotEmpty());
    return agent;
  }

  @CanIgnoreReturnValue
  private static String pause(TestAgent agent, byte[] memory, int page, String vm)
      throws Exception {
    dirty(agent, memory, page);
    return accepted(agent, vm, DIFF);
  }

  @Test
  void packsBypassTheNodeAndCostFewRequests() throws Exception {
    TestAgent source = host("direct", ROOMY);
    TestAgent target = host("direct-target", ROOMY);
    bootVm(source, "direct", ", 'keep': 3"); // or the requests that delete a save would be counted
    byte[] memory = bytes(1, 6 * MIB);
    network.take();

    store(source, "direct", running(source, memory));
    int requests = store.requests().size();
    ok(outcome(source, "direct", pause(source, memory, 3, "direct")));

    // The leader's periodic comparison with the store, and its health probe, may overlap the pause.
    // So may the deletion of recovery records that earlier calls have replaced.
    assertThat(store.requests().stream().skip(requests).map(ProxiedRequest::toString))
        .filteredOn(request -> !request.matches(".*notes(/|%2F)(position|revoked|erased|owner).*"))
        .filteredOn(request -> !request.contains("0".repeat(64)))
        .filteredOn(request -> !request.matches(".*method=DELETE.*/\\.notes/vms/.*"))
        .hasSizeLessThanOrEqualTo(10);
    assertThat(resume(target, "vm:direct")).isEqualTo(memory);
    assertThat(target.metric(DIRECT)).isGreaterThan(6 * MIB);
    assertThat(network.take()).isLessThan(2 * memory.length / 100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"refused", "flipped"})
  void hostThatCannotUseTheBucketGoesThroughTheNode(String how) throws Exception {
    TestAgent source = host(how, ROOMY);
    TestAgent target = host(how + "-target", ROOMY);
    bootVm(source, how, "");
    ok(target.prepare(how + ".kernel"));
    boolean refused = how.equals("refused");
    store.inject(
        request -> isSigned(request) && request.method().equals("PUT"),
        1,
        refused ? new Fault.Status(403) : new Fault.FlipRequest(999));
    store.inject(
        ManyVmsTest::isSigned, 1, refused ? new Fault.Status(403) : new Fault.FlipResponse(999));
    byte[] memory = bytes(how.length() + (refused ? 1 : 2), 5 * MIB);
    memory(source, memory);

    store(source, how, MEMORY);

    assertThat(resume(target, "vm:" + how)).isEqualTo(memory);
    assertThat(target.metric("assetmanager_agent_bucket_fallbacks_total{direction=\"download\"}"))
        .isOne();
    assertThat(target.metric(FROM_NODE)).isGreaterThan(5 * MIB);
    soon(() -> assertThat(hosts()).contains("cannot use the bucket").doesNotContain("X-Amz"));
  }

  @Test
  void diffsStackInAnOutageWithoutDisplacingImages() throws Exception {
    byte[] kernel = upload("kept-kernel", 2 * MIB);
    TestAgent agent = host("stack", "MAX_CACHE_SIZE=12MiB");
    prepare(agent, "kept-kernel");
    bootVm(agent, "stack", "");
    byte[] memory = bytes(2, 4 * MIB);
    store(agent, "stack", running(agent, memory));
    String id = pause(agent, memory, 1, "stack");
    ok(outcome(agent, "stack", id)); // the cache has this one only as a pack

    cutOff(agent);
    for (int i = 2; i <= 12; i++) {
      id = pause(agent, memory, i % 5, "stack");
    }
    agent.start();

    assertThat(resume(agent, id)).isEqualTo(memory);
    assertThat(agent.kernel("kept-kernel")).isEqualTo(kernel);
    network.heal();
    ok(outcome(agent, "stack", id));
    assertThat(resume(host("stack-target", ROOMY), "vm:stack")).isEqualTo(memory);
  }

  @Test
  void replacedSnapshotsLeaveStoreAndHostButADeletedVmKeepsItsWindow() throws Exception {
    TestAgent agent = host("replace");
    bootVm(agent, "replace", ", 'keep': 1");
    byte[] memory = bytes(3, MIB);
    store(agent, "replace", running(agent, memory));
    store.injectTimes(request -> request.method().equals("DELETE"), 5, new Fault.Status(503));
    pause(agent, memory, 1, "replace");
    pause(agent, memory, 2, "replace");
    String third = pause(agent, memory, 3, "replace");
    String last = pause(agent, memory, 4, "replace");
    ok(outcome(agent, "replace", last));

    soon(() -> assertThat(agent.savedIds()).contains(last).doesNotContain(third));
    soon(() -> assertThat(node.run("asset", "where", last)).containsPattern("replace +present"));
    ok(VmFixture.call(agent, "Delete", "replace", ", 'force': true"));
    soon(() ->
        assertThat(node.run("asset", "deleted", "-o", "name"))
            .contains(last)
            .doesNotContain(third));
    soon(() ->
        assertThat(node.get(node.metricsPort, "/metrics").body())
            .containsPattern("assetmanager_blobs_condemned 0")
            .containsPattern("assetmanager_blob_deletions_failed_total 0"));
    assertThat(agent.saved().getMissingList()).isEmpty();
  }

  @Test
  void burstsOfPausesAndResumesWait() throws Exception {
    TestAgent source = host("burst");
    TestAgent target = host("burst-target");
    Map<String, String> patient = Map.of("Connect-Timeout-Ms", "240000");
    bootVm(source, "burst", "");
    List<Callable<HttpResponse<String>>> boots = new ArrayList<>();
    List<Callable<HttpResponse<String>>> pauses = new ArrayList<>();
    List<Callable<HttpResponse<String>>> resumes = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      String name = "burst-" + i;
      boots.add(() -> {
        ok(VmFixture.call(source, "Create", name, ", 'from': 'burst.set'", patient));
        var answer = VmFixture.prepareVm(source, name, name, "");
        Files.writeString(vm(source, name + "/memory"), name);
        return answer;
      });
      pauses.add(() -> VmFixture.call(source, "Save", name, ", " + MEMORY, patient));
      resumes.add(() -> prepare(target, "vm:" + name, name, "", "Connect-Timeout-Ms", "240000"));
    }

    for (var some : Lists.partition(boots, 10)) {
      atOnce(some);
    }
    atOnce(pauses);
    await()
        .atMost(Duration.ofMinutes(10))
        .until(() -> source.metric("assetmanager_agent_snapshots_pending") == 0);
    atOnce(resumes);

    assertThat(vm(target, "burst-299/memory")).hasContent("burst-299");
  }

  private static void atOnce(List<Callable<HttpResponse<String>>> calls) throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      for (Future<HttpResponse<String>> answer : threads.invokeAll(calls)) {
        ok(answer.get());
      }
    } finally {
      threads.shutdownNow();
    }
  }
}
