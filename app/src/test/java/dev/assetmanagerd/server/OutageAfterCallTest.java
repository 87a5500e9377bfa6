package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The cluster goes away right after it has answered. */
@Tag("slow")
final class OutageAfterCallTest extends SavesFixture {
  private static final String KEY = "Idempotency-Key";

  @Test
  void snapshotThatHasJustBecomeDurableResumesOnItsHost() throws Exception {
    TestAgent agent = agentWithVm("pausing", ROOMY);
    byte[] memory = bytes(1, 16 * PAGE);
    store(agent, "pausing", running(agent, memory));
    dirty(agent, memory, 3);
    String second = store(agent, "pausing", DIFF);
    cutOff(agent);

    assertThat(resume(agent, second)).isEqualTo(memory);
    assertThat(resume(agent.start(), second)).isEqualTo(memory);
  }

  @Test
  void repeatedAcquireLeavesNoLeaseAfterItsRelease() throws Exception {
    TestAgent agent = agent("leasing");
    upload("image", 100);
    prepare(agent, "image");
    String first = acquire(agent, "image", "vm-1", KEY, "one");
    acquire(agent, "image", "vm-2", KEY, "two");
    acquire(agent, "image", "vm-3", KEY, "three");
    cutOff(agent);

    assertThat(acquire(agent, "image", "vm-1", KEY, "one")).isEqualTo(first);
    ok(release(agent, first));
    agent.start();
    ok(release(agent, acquire(agent, "image", "vm-2", KEY, "two")));
    String running = acquire(agent, "image", "vm-3", KEY, "three");
    String offline = acquire(agent, "image", "vm-4", KEY, "four");
    network.heal();
    soon(() -> assertThat(agent.metric("assetmanager_agent_leases_pending")).isZero());
    assertThat(asset("image").get("referenceCount").getAsInt()).isEqualTo(2);

    agent.start();
    assertThat(
            acquire(
                agent, "image", "vm-4", KEY, "four", "Assetmanager-Consistency", "linearizable"))
        .isEqualTo(offline);
    ok(release(agent, running));
    ok(release(agent, offline));
    soon(() -> assertThat(asset("image").has("referenceCount")).isFalse());
  }
}
