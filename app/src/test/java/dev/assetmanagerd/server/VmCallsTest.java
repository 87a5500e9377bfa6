package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.common.io.MoreFiles;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.rpc.ErrorInfo;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.StringWriter;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a program learns from the VM calls, and how it keeps a VM usable for years. */
@Tag("slow")
class VmCallsTest extends VmFixture {
  @Test
  void reasonsArriveOverEveryProtocolAlsoThroughAnAgent() throws Exception {
    TestAgent agent = agent("wire");
    createVm(agent, "wire", "");
    begin(agent, "wire", "one");
    ErrorInfo owned =
        ErrorInfo.newBuilder()
            .setDomain("assetmanagerd")
            .setReason("VM_OWNED")
            .putMetadata("owner_host", "wire")
            .putMetadata("owner_directory", vm(agent, "one").toString())
            .build();
    var request =
        RestoreVmRequest.newBuilder().setName("wire").setCheckpoint(head("wire", "id")).build();
    for (TestServer<?> at : List.of(node, agent)) {
      assertThat(ErrorProbe.overEveryProtocol(at, VmServiceGrpc.getRestoreVmMethod(), request))
          .containsExactly(owned, owned, owned);
      assertThat(
              ErrorProbe.overEveryProtocol(
                  at,
                  VmServiceGrpc.getDeleteVmMethod(),
                  DeleteVmRequest.newBuilder().setName("wire").build()))
          .containsOnly(owned);
      assertThat(
              ErrorProbe.overEveryProtocol(
                  at, VmServiceGrpc.getGetVmMethod(), GetVmRequest.getDefaultInstance()))
          .extracting(ErrorInfo::getReason)
          .containsOnly("INVALID_ARGUMENT");
    }
    StringWriter err = new StringWriter();
    assertThat(catchThrowable(() -> node.run(err, "vm", "delete", "wire", "-o", "json")))
        .isNotNull();
    assertThat(err.toString().lines())
        .last()
        .asString()
        .contains("\"reason\":\"VM_OWNED\"", "\"owner_host\":\"wire\"");
    assertThat(node.run("vm", "delete", "wire", "--force", "-o", "json"))
        .contains("OWNER_ABANDONED");
  }

  @Test
  void rejectionsThatNeedDifferentReactionsHaveDifferentReasons() throws Exception {
    TestAgent a = agent("why-a");
    TestAgent b = agent("why-b");
    createVm(a, "why", "");
    createVm(a, "why2", "");
    begin(a, "why", "one");
    String stale = ", 'ownershipToken': '0123456789abcdef-0'";
    assertThat(reason(prepareVm(b, "why", "one", ""))).isEqualTo("VM_OWNED");
    assertThat(reason(prepareVm(a, "why2", "one", ""))).isEqualTo("DIRECTORY_IN_USE");
    assertThat(reason(call(b, "Save", "why", ""))).isEqualTo("NOT_OWNER");
    assertThat(reason(call(a, "Save", "absent", ""))).isEqualTo("VM_NOT_FOUND");
    assertThat(reason(call(a, "Save", "why", stale))).isEqualTo("STALE_TOKEN");
    assertThat(reason(call(a, "Release", "why", stale + ", 'directory': '/earlier'")))
        .isEqualTo("STALE_TOKEN");
    Files.createSymbolicLink(vm(a, "link"), a.directory);
    for (var outside : List.of(vm(b, "one"), vm(a, "link/one"))) {
      assertThat(reason(call(a, "Prepare", "why2", ", 'targetPath': '" + outside + "'")))
          .isEqualTo("DIRECTORY_FORBIDDEN");
    }
    assertThat(reason(call(b, "Release", "why", stale + ", 'force': true")))
        .isEqualTo("STALE_TOKEN");
    assertThat(reason(call(a, "Create", "why", ", 'from': 'why.set'"))).isEqualTo("VM_EXISTS");
    assertThat(reason(call(a, "Restore", "why2", ", 'checkpoint': 'x'")))
        .isEqualTo("CHECKPOINT_NOT_FOUND");
    assertThat(reason(atNode("Save", "why", ""))).isEqualTo("NOT_AN_AGENT");
    assertThat(reason(call(a, "Get", "why", ", broken"))).isEqualTo("INVALID_ARGUMENT");
    assertThat(reason(a.prepare("absent"))).isEqualTo("ASSET_NOT_FOUND");
    assertThat(warnings(call(a, "Get", "why", ", 'typo': 1"))).containsExactly("UNKNOWN_FIELD");

    ok(call(a, "Release", "why", ""));
    ok(call(a, "Create", "adopted", ", 'directory': '" + vm(a, "one") + "'"));
    assertThat(
            List.of(
                atNode("Create", "copy", ", 'from': 'vm:adopted'"),
                atNode("Update", "adopted", ", 'discardMemory': true"),
                b.prepare("vm:adopted")))
        .extracting(VmCallsTest::reason)
        .containsOnly("VM_NEVER_SAVED");
    assertThat(reason(b.prepare("vm:absent"))).isEqualTo("VM_NOT_FOUND");
  }

  @Test
  void forkAtANodeHasTheAcceptedSaveOrSaysThatItMayNot() throws Exception {
    TestAgent agent = agent("source");
    createVm(agent, "source", "");
    AtomicBoolean stalled = new AtomicBoolean(true);
    agent.failPoints =
        point -> {
          if (point == FailPoint.PUBLISH_AFTER_PLAN && stalled.get()) {
            throw ApiErrors.unavailable("stalled");
          }
        };
    begin(agent.start(), "source", "one");
    pause(agent, "one", "new");
    String id = ok(call(agent, "Save", "source", PAUSED)).get("saveId").getAsString();
    String from = ", 'from': 'vm:source'";
    // An overloaded owner may answer too late, so each attempt needs its own name.
    AtomicInteger forks = new AtomicInteger();
    soon(() ->
        assertThat(atNode("Create", "fork" + forks.incrementAndGet(), from, Map.of()).body())
            .contains("unavailable", "SAVE_PENDING", id));

    stalled.set(false);
    soon(() ->
        assertThat(warnings(atNode("Create", "fork" + forks.incrementAndGet(), from)))
            .containsExactly("SOURCE_IN_USE"));
    assertThat(begin(agent, "fork" + forks.get(), "two")).isEqualTo("resume new");

    network.cut();
    HttpResponse<String> blind = atNode("Create", "blind", from, keyed("blind"));
    assertThat(ok(blind).get("warningDetails").toString()).contains("OWNER_UNREACHABLE", id);
    assertThat(warnings(atNode("Create", "blind", from, keyed("blind"))))
        .containsExactly("OWNER_UNREACHABLE");
  }

  @ParameterizedTest
  @ValueSource(strings = {"released", "wiped"})
  void unfitVmBootsFromItsDisksOnRequestAndKeepsItsPausedSave(String name) throws Exception {
    TestAgent agent = agent(name);
    createVm(agent, name, ", 'monitor': 'vmm-1'");
    begin(agent, name, "one");
    pause(agent, "one", "work");
    save(agent, name, PAUSED + (name.equals("released") ? RELEASE : ""));
    MoreFiles.deleteRecursively(vm(agent, "one"));
    String paused = head(name, "id");
    String boot = ", 'bootIfUnfit': true";
    String upgraded = ", 'monitor': 'vmm-2'";

    HttpResponse<String> unfit = prepareVm(agent, name, "two", upgraded);
    assertThat(unfit.body()).contains("HOST_UNFIT", "--boot-if-unfit");
    assertThat(ErrorProbe.of(unfit).getMetadataMap())
        .isEqualTo(Map.of("unmet", "monitor", "bootable", "true"));
    HttpResponse<String> booted =
        call(
            agent,
            "Prepare",
            name,
            ", 'targetPath': '" + vm(agent, "two") + "'" + upgraded + boot,
            keyed(name));
    assertThat(warnings(booted)).containsExactly("MEMORY_DROPPED", "CHECKPOINT_KEPT");
    assertThat(ok(booted).get("action").getAsString()).isEqualTo("boot");
    assertThat(vm(agent, "two/disk")).hasContent("work");
    assertThat(vm(agent, "two/memory")).doesNotExist();
    HttpResponse<String> repeated = prepareVm(agent, name, "two", upgraded + boot);
    assertThat(warnings(repeated)).containsExactly("MEMORY_DROPPED");
    assertThat(ok(repeated).get("saveId").getAsString()).isEqualTo(head(name, "id"));

    save(agent, name, "");
    save(agent, name, RELEASE);
    node.run("vm", "restore", name, paused);
    assertThat(ok(prepareVm(agent, name, "three", boot)).get("action").getAsString())
        .isEqualTo("resume");
    assertThat(reason(prepareVm(agent, name, "three", upgraded + boot)))
        .as("it may be running")
        .isEqualTo("HOST_UNFIT");
  }

  @Test
  void requirementCanBeChangedAndStaysRemoved() throws Exception {
    TestAgent agent = agent("rack");
    createVm(agent, "rack", ", 'requires': {'label.zone': 'other'}");
    ok(atNode("Create", "rack2", ", 'from': 'vm:rack', 'requires': {'label.zone': ''}"));
    begin(agent, "rack2", "fork");
    assertThat(reason(prepareVm(agent, "rack", "one", ", 'bootIfUnfit': true")))
        .isEqualTo("HOST_UNFIT");
    soon(() -> assertThat(get(agent, "rack").has("owner")).isFalse());
    ok(atNode("Create", "rack3", ", 'from': 'vm:rack', 'requires': {'arch': 's390x'}"));
    assertThat(get(agent, "rack3").get("head").toString()).contains("s390x");
    node.run("vm", "update", "rack", "--require=label.zone=rack");
    begin(agent, "rack", "one");
    assertThat(reason(atNode("Update", "rack", ", 'requires': {'label.zone': ''}")))
        .isEqualTo("VM_OWNED");
    pause(agent, "one", "1");
    save(agent, "rack", PAUSED + RELEASE + ", 'checkpoint': 'old'");

    node.run("vm", "update", "rack", "--require=label.zone=", "--require=cpu_model=");
    assertThat(get(agent, "rack").get("head").toString())
        .contains("cpu_vendor", "resume")
        .doesNotContain("cpu_model", "label.zone");
    assertThatThrownBy(() -> node.run("vm", "update", "rack", "--require=zone=a"))
        .hasMessageContaining("label.KEY");
    node.run("vm", "restore", "rack", "old");
    assertThat(begin(agent.set("NODE_LABELS", "zone=new").start(), "rack", "two"))
        .isEqualTo("resume 1");
  }

  @Test
  void checkpointNameMeansTheNewestAndRestoresDoNotPileUp() throws Exception {
    TestAgent agent = agent("reset");
    createVm(agent, "reset", "");
    begin(agent, "reset", "one");
    String golden = ", 'checkpoint': 'golden'";
    for (String moment : List.of("1", "22", "333")) {
      pause(agent, "one", moment);
      save(agent, "reset", PAUSED + (moment.equals("333") ? RELEASE : golden));
    }
    String latest = head("reset", "id");
    assertThat(reason(atNode("Update", "reset", ", 'removeCheckpoints': ['golden']")))
        .isEqualTo("CHECKPOINT_AMBIGUOUS");
    assertThat(warnings(atNode("Restore", "reset", golden + ", 'noUndo': true")))
        .containsExactly("CHECKPOINT_AMBIGUOUS");
    for (int i = 0; i < Integer.getInteger("restores", 10); i++) {
      ok(atNode("Restore", "reset", golden + ", 'noUndo': true"));
    }
    assertThat(get(agent, "reset").getAsJsonArray("saves"))
        .hasSizeLessThanOrEqualTo(6)
        .asString()
        .contains(latest)
        .doesNotContain("before restore");
    assertThat(begin(agent, "reset", "two")).isEqualTo("resume 22");
  }

  @Test
  void repeatedSaveWithReleaseReportsThatSaveUnlessItMayMeanNewerData() throws Exception {
    TestAgent a = agent("again-a");
    createVm(a, "again", "");
    begin(a, "again", "one");
    pause(a, "one", "1");
    JsonElement first = ok(call(a, "Save", "again", PAUSED + RELEASE)).get("saveId");
    assertThat(ok(call(a, "Save", "again", PAUSED + RELEASE)).get("saveId")).isEqualTo(first);
    ok(call(a, "Await", "again", ""));
    assertThat(warnings(call(a.start(), "Save", "again", PAUSED + RELEASE)))
        .contains("ALREADY_SAVED");

    TestAgent b = agent("again-b");
    String token =
        ", 'ownershipToken': " + ok(prepareVm(b, "again", "one", "")).get("ownershipToken");
    assertThat(reason(call(a, "Save", "again", PAUSED + RELEASE))).isEqualTo("NOT_OWNER");
    pause(b, "one", "22");
    save(b, "again", PAUSED + RELEASE + token);
    begin(a, "again", "two");
    assertThat(ok(call(b, "Save", "again", PAUSED + RELEASE + token)).get("saveId").getAsString())
        .isEqualTo(head("again", "id"));
    assertThat(warnings(call(b, "Await", "again", token))).isEmpty();
    assertThat(reason(call(agent("again-c"), "Await", "again", token))).isEqualTo("NOT_OWNER");
    assertThat(warnings(call(b, "Await", "again", ""))).containsExactly("OTHER_OWNER");

    Files.writeString(vm(b, "one/state"), "the guest has run since");
    assertThat(reason(call(b, "Save", "again", PAUSED + RELEASE + token))).isEqualTo("NOT_OWNER");
  }

  @Test
  void lateAndReplayedCallsNeitherDescribeNorChangeASuccessor() throws Exception {
    image("late");
    String from = ", 'from': 'late.set'";
    JsonElement uid =
        ok(atNode("Create", "late", from, keyed("create"))).getAsJsonObject("vm").get("uid");
    String old = ", 'uid': " + uid;
    String forced = ", 'force': true, 'ownershipToken': '0123456789abcdef-0'";
    ok(atNode("Release", "late", forced, keyed("release")));
    ok(atNode("Delete", "late", old, keyed("delete")));
    ok(atNode("Create", "late", from));
    JsonObject successor = ok(atNode("Get", "late", ""));

    for (var replay :
        List.of(
            atNode("Create", "late", from, keyed("create")),
            atNode("Release", "late", forced, keyed("release")),
            atNode("Delete", "late", old, keyed("delete")))) {
      assertThat(ok(replay).toString()).contains(uid.toString(), "deleted", "late.set");
    }
    assertThat(
            List.of(
                atNode("Delete", "late", old),
                atNode("Delete", "late", ", 'uid': 'unknown', 'erase': true"),
                atNode("Update", "late", old + ", 'keep': 9"),
                atNode("Restore", "late", old + ", 'checkpoint': '" + head("late", "id") + "'")))
        .extracting(VmCallsTest::reason)
        .containsOnly("VM_REPLACED");
    assertThat(ok(atNode("Delete", "late", old + ", 'erase': true")).toString())
        .contains(uid.toString(), "deleted");
    for (String command : List.of("delete late", "update late --keep=9", "restore late any")) {
      assertThatThrownBy(() -> node.run(("vm " + command + " --uid=").split(" ")))
          .hasMessageContaining("must not be empty");
    }
    assertThat(ok(atNode("Get", "late", "")).getAsJsonObject("vm").get("options"))
        .isEqualTo(successor.getAsJsonObject("vm").get("options"));
  }

  @Test
  void replayedDeletionDoesNotAdviseDiscardingTheSavesOfASuccessor() throws Exception {
    TestAgent agent = agent("heir");
    agent.failPoints =
        point -> {
          if (point == FailPoint.PUBLISH_AFTER_PLAN) {
            throw ApiErrors.unavailable("stalled");
          }
        };
    createVm(agent.start(), "heir", "");
    ok(call(agent, "Delete", "heir", "", keyed("heir")));
    ok(call(agent, "Create", "heir", ", 'from': 'heir.set'"));
    begin(agent, "heir", "one");
    pause(agent, "one", "work");
    String id = ok(call(agent, "Save", "heir", PAUSED)).get("saveId").getAsString();

    assertThat(warnings(call(agent, "Delete", "heir", "", keyed("heir")))).isEmpty();
    assertThat(ok(call(agent, "Delete", "heir", ", 'force': true")).toString()).contains(id);
  }

  @Test
  void overlappingAttemptsAllDescribeTheVmOfTheFirst() throws Exception {
    image("race");
    Callable<List<String>> lives =
        () -> {
          List<String> uids = new ArrayList<>();
          for (int life = 0; life < 4; life++) {
            for (var answer :
                List.of(
                    atNode("Create", "race", ", 'from': 'race.set'", keyed("born" + life)),
                    atNode("Delete", "race", "", keyed("gone" + life)))) {
              uids.add(ok(answer).getAsJsonObject("vm").get("uid").getAsString());
            }
          }
          return uids;
        };
    ExecutorService callers = Executors.newCachedThreadPool();
    var attempts = callers.invokeAll(Collections.nCopies(6, lives));
    callers.shutdown();

    for (var attempt : attempts) {
      assertThat(attempt.get()).isEqualTo(attempts.getFirst().get());
    }
    assertThat(attempts.getFirst().get().stream().distinct()).hasSize(4);
  }

  @Test
  void imageFollowsTheHeadAndAnOldKernelNamesItsCheckpoint() throws Exception {
    TestAgent agent = agent("shop");
    createVm(agent, "shop", ", 'keep': 1");
    image("next");
    begin(agent, "shop", "one");
    pause(agent, "one", "work");
    save(agent, "shop", PAUSED);
    pause(agent, "one", "more work");
    save(agent, "shop", PAUSED + RELEASE + ", 'checkpoint': 'golden'");
    String golden = head("shop", "id");
    assertThat(head("shop", "image")).isEqualTo("shop.set");
    node.run("vm", "update", "shop", "--image=next.set");
    assertThat(node.run("vm", "get", "shop"))
        .containsPattern("image +next.set")
        .contains("vmlinux=next.kernel");
    begin(agent, "shop", "two");
    save(agent, "shop", RELEASE);

    String named = "the checkpoint \"golden\" of the VM \"shop\"";
    assertThat(node.run("gc", "explain", "shop.kernel")).contains(named);
    assertThat(node.run("gc", "explain", golden)).contains("shop", "\"golden\"");
    soon(() ->
        assertThatThrownBy(() -> node.run("asset", "delete", "shop.kernel"))
            .hasMessageContainingAll(named, "--remove-checkpoint " + golden));
    node.run("vm", "restore", "shop", "golden");
    assertThat(head("shop", "image")).isEqualTo("shop.set");
    assertThatThrownBy(() -> node.run("asset", "delete", golden))
        .hasMessageContaining("the VM shop keeps it as the checkpoint");
    assertThat(node.run("asset", "delete", golden, "--force")).contains(named);
  }

  private HttpResponse<String> atNode(String verb, String name, String more) throws Exception {
    return atNode(verb, name, more, Map.of("Connect-Timeout-Ms", "60000"));
  }

  private HttpResponse<String> atNode(
      String verb, String name, String more, Map<String, String> headers) throws Exception {
    return node.call(
        "assetmanagerd.vm.v1.VmService/" + verb + "Vm",
        ("{'name': '" + name + "'" + more + "}").replace('\'', '"'),
        headers);
  }

  private static Map<String, String> keyed(String key) {
    return Map.of("Idempotency-Key", key, "Connect-Timeout-Ms", "60000");
  }

  private String head(String name, String field) throws Exception {
    return ok(atNode("Get", name, ""))
        .getAsJsonObject("vm")
        .getAsJsonObject("head")
        .get(field)
        .getAsString();
  }
}
