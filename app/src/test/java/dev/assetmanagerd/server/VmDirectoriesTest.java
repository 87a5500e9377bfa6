package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.process.FailPoint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What an agent makes of the files in an owner's directory. */
@Tag("slow")
class VmDirectoriesTest extends VmFixture {
  @Test
  void prepareReplacesNoFileThatWasPlacedForAnotherVm() throws Exception {
    TestAgent agent = agent("shared");
    byte[] kernel = upload("of-the-other", 100);
    String request =
        "{'assetIds': ['of-the-other'], 'targetPath': '%s', 'preparedFor': 'other'}"
            .formatted(vm(agent, "one"));
    Path placed =
        Path.of(
            ok(agent.assets("PrepareAssets", request.replace('\'', '"')))
                .getAsJsonObject("assetPaths")
                .get("of-the-other")
                .getAsString());
    upload("shared.kernel", 200);
    ok(
        create(
            "shared.set",
            "{'name': '%s', 'assetId': 'shared.kernel', 'shared': true}, {'name': 'disk', 'assetId': 'shared.kernel'}"
                .formatted(placed.getFileName())));
    ok(call(agent, "Create", "shared", ", 'from': 'shared.set'"));

    assertThat(prepareVm(agent, "shared", "one", "").body()).contains("belongs to one VM");

    assertThat(placed).hasBinaryContent(kernel);
    Files.delete(placed);
    soon(() -> ok(prepareVm(agent, "shared", "one", "")));
  }

  @Test
  void retryTakesOverTheFilesOfAPrepareThatHasTimedOut() throws Exception {
    TestAgent agent = agent("late");
    createVm(agent, "late", "");
    begin(agent, "late", "one");
    pause(agent, "one", "1");
    save(agent, "late", PAUSED + RELEASE);
    AtomicInteger placements = new AtomicInteger();
    CountDownLatch timedOut = new CountDownLatch(1);
    agent.failPoints =
        point -> {
          if (point == FailPoint.PREPARE_AFTER_PLACE) {
            placements.incrementAndGet();
            Await.opens(timedOut, Duration.ofMinutes(1));
          }
        };
    agent.start();
    String target = ", 'targetPath': '" + vm(agent, "two") + "'";
    soon(() -> {
      assertThat(
              call(agent, "Prepare", "late", target, Map.of("Connect-Timeout-Ms", "2000"))
                  .statusCode())
          .isNotEqualTo(200);
      assertThat(placements).hasValue(1);
    });
    timedOut.countDown();
    soon(() -> assertThat(get(agent, "late").get("state").getAsString()).isEqualTo("free"));

    assertThat(begin(agent, "late", "two")).isEqualTo("resume 1");
    assertThat(placements).hasValue(1);
  }
}
