package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Signature;
import java.util.HexFormat;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A snapshot has the files and the parent that its VM has. */
@Tag("slow")
class VmHistoryTest extends SavesFixture {

  private TestAgent resumed(String name, byte[] memory, String files) throws Exception {
    TestAgent agent = agent(name);
    bootVm(agent, name, ", 'monitor': 'firecracker 1.16.1'");
    memory(agent, memory);
    if (files.contains("state")) {
      Files.writeString(vm(agent, "vm/state"), "a state");
    }
    store(agent, name, files + ", 'release': true");
    takeOver(agent, name);
    return agent;
  }

  @Test
  void diffBelongsOntoTheLastSnapshotOfItsDirectory() throws Exception {
    byte[] memory = bytes(2, 8 * PAGE);
    TestAgent agent = resumed("diffs", memory, MEMORY);
    dirty(agent, memory, 1);
    store(agent, "diffs", DIFF);
    dirty(agent, memory, 3);
    store(agent, "diffs", DIFF + ", 'release': true");

    takeOver(agent, "diffs");
    assertThat(vm(agent, "vm/memory")).hasBinaryContent(memory);
  }

  @ParameterizedTest
  @ValueSource(strings = {"variant", "writable", "replaced"})
  void snapshotHasTheRootDiskOfItsVm(String kind) throws Exception {
    byte[] own = upload(kind + ".own", 512);
    upload(kind + ".other", 512);
    String root = "{'name': 'root', 'assetId': '" + kind + ".%s', 'shared': true}";
    ok(
        sets(
            node,
            "CreateSet",
            "{'id': '%s', 'manifest': {'variants': [{'requires': {'monitor': 'x'}, 'files': [%s]}, {'files': [%s]}]}}"
                .formatted(
                    kind,
                    root.formatted("own"),
                    root.formatted(kind.equals("variant") ? "other" : "own"))));
    TestAgent agent = agent(kind);
    start(
        agent,
        kind,
        ", 'monitor': 'x'"
            + (kind.equals("writable") ? ", 'disks': [{'name': 'root', 'shared': false}]" : ""));
    ok(VmFixture.call(agent, "Create", kind, ", 'directory': '" + vm(agent, "vm") + "'"));
    if (!kind.equals("variant")) {
      if (kind.equals("replaced")) {
        Files.delete(vm(agent, "vm/root"));
      }
      own = bytes(5, 512);
      write(vm(agent, "vm/root"), 0, own);
    }
    memory(agent, bytes(6, 100));

    ok(prepare(agent, store(agent, kind, MEMORY), "clone", ", 'monitor': 'x'"));
    assertThat(vm(agent, "clone/root")).hasBinaryContent(own);
  }

  @Test
  void inheritedKernelKeepsTheProofOfItsSignedSet() throws Exception {
    upload("unsigned", 100);
    ok(create("signed", "{'name': 'vmlinux', 'assetId': 'unsigned', 'shared': true}"));
    Signature signature = Signature.getInstance("Ed25519");
    signature.initSign(signer.getPrivate());
    signature.update(HexFormat.of().parseHex(asset("signed").get("checksum").getAsString()));
    node.run(
        "asset",
        "add-signature",
        "signed",
        Files.write(directory.resolve("signature"), signature.sign()).toString());
    Path policy =
        Files.writeString(directory.resolve("policy"), policyFor("unsigned") + "  type kernel\n");
    TestAgent agent = agent("signed");
    soon(() -> assertThat(agent.prepare("unsigned").body()).contains("signature"));
    startVm(agent, "proved", "signed", "");
    byte[] memory = bytes(8, 8 * PAGE);
    memory(agent, memory);

    store(agent, "proved", LAST_MEMORY);
    purge("signed");
    TestAgent strict = agent("strict", "SIGNATURE_POLICY_FILE=" + policy);
    takeOver(strict, "proved");
    dirty(strict, memory, 1);
    assertThat(resume(strict, store(strict, "proved", DIFF))).isEqualTo(memory);
    upload("stranger", bytes(9, 100), "--type=kernel");
    Files.writeString(policy, policyFor("stranger"));
    JsonObject manifest =
        ok(sets(node, "GetSet", "{'id': 'vm:proved'}")).getAsJsonObject("manifest");
    String borrowed =
        "{\"manifest\": {\"proofs\": %s, \"variants\": [{\"files\": [{\"name\": \"vmlinux\", \"assetId\": \"stranger\", \"checksum\": %s}]}]}}"
            .formatted(manifest.get("proofs"), asset("stranger").get("checksum"));
    soon(() ->
        assertThat(node.call("assetmanagerd.set.v1.SetService/CheckSnapshot", borrowed).body())
            .contains("met neither"));
  }
}
