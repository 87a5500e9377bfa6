package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.RealServer;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Counts and disturbs the requests for recovery records and markers, on a real S3 server. */
@Tag("slow")
class RecoveryCostsTest extends VmFixture {
  @AutoClose private static FaultProxy store;

  @Override
  void configureNode() throws IOException {
    store = FaultProxy.start(RealServer.MINIO.shared().endpoint());
    node.useBucket(store.endpoint(), RealServer.MINIO.shared().newBucket());
  }

  private void awaitRecords() {
    soon(() ->
        assertThat(node.get(node.metricsPort, "/metrics").body())
            .contains("\nassetmanager_vms_unnoted 0"));
  }

  @Test
  void saveWritesOneRecordAndReadsNone() throws Exception {
    TestAgent host = agent("host");
    createVm(host, "counted", "");
    begin(host, "counted", "vm");
    awaitRecords();
    List<List<String>> costs = new ArrayList<>();

    for (int i = 0; i < 5; i++) {
      int before = store.requests().size();
      pause(host, "vm", "moment " + i);
      save(host, "counted", PAUSED);
      awaitRecords();
      costs.add(
          store.requests().stream()
              .skip(before)
              .filter(request -> request.toString().contains("counted"))
              .map(request -> request.query().contains("list-type") ? "LIST" : request.method())
              .toList());
    }

    // The leader's periodic run can overlap a save, and then looks twice.
    assertThat(costs).filteredOn(List.of("PUT", "LIST", "DELETE")::equals).hasSizeGreaterThan(2);
    node.run("vm", "delete", "counted", "--force");
  }

  @Test
  void nodeThatCannotSeeATakeoverStopsConfirming() throws Exception {
    image("blind");
    node.stop();
    node.storePoll = Duration.ofMillis(200);
    try {
      node.start();
      node.run("vm", "create", "seeing", "--from=blind.set"); // the node checks its store first
      store.inject(request -> request.query().contains("owner"), 1, new Fault.Status(403));
      AtomicInteger count = new AtomicInteger();

      soon(() ->
          assertThat(
                  node.call(
                          "assetmanagerd.vm.v1.VmService/CreateVm",
                          "{\"name\": \"blind-"
                              + count.incrementAndGet()
                              + "\", \"from\": \"blind.set\"}")
                      .body())
              .contains("the store does not know that yet"));
    } finally {
      node.storePoll = StoreOwnership.POLL_INTERVAL;
      store.heal();
      node.stop();
      DurableFiles.deleteRecursively(directory.resolve("node/data"));
      node.set("S3_BUCKET", RealServer.MINIO.shared().newBucket());
      node.start();
    }
  }

  @Test
  void recoveryCostsTwoRequestsForEachVm() throws Exception {
    image("base");
    node.run("vm", "create", "vm-0", "--from=base.set");
    int vms = 1;
    for (int count : List.of(15, 60)) {
      while (vms < count) {
        ok(
            node.call(
                "assetmanagerd.vm.v1.VmService/CreateVm",
                "{\"name\": \"vm-" + vms++ + "\", \"from\": \"vm:vm-0\"}"));
      }
      awaitRecords();
      node.stop();
      DurableFiles.deleteRecursively(directory.resolve("node/data"));
      node.start();
      int before = store.requests().size();

      assertThat(
              node.run("vm", "recover", "--force")
                  .lines()
                  .filter(line -> line.matches("vm-\\d+ +recovered.*")))
          .hasSize(count);

      // It reads each record, and looks for each manifest. The others go by time.
      assertThat(
              store.requests().stream()
                  .skip(before)
                  .filter(request -> !request.toString().matches(".*(owner|position|backups).*")))
          .hasSizeBetween(count, 2 * count + 20);
    }
  }
}
