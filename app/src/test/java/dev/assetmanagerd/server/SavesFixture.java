package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.Maps;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;

/** Saves and resumes VMs. Unless a test says otherwise, the VM's directory is "vm". */
abstract class SavesFixture extends SetFixture {
  static final int PAGE = 4096;
  static final String ROOMY = "MAX_CACHE_SIZE=200MiB";
  static final String MEMORY = "'files': [{'name': 'memory'}], 'assumeConsistent': true";
  static final String LAST_MEMORY = MEMORY + ", 'release': true";

  /** For a snapshot that the agent takes of {@link #vmm}. */
  static final String LIVE = "'socket': 'api.socket'";

  /** The same, where it must be a diff. */
  static final String DIFF = LIVE + ", 'allowDiff': true";

  /** By the directories of their VMs. */
  private static final Map<Path, FakeFirecracker> VMMS = new ConcurrentHashMap<>();

  /** The VMM in a directory. If there is none, it starts with this memory. */
  @CanIgnoreReturnValue
  static FakeFirecracker vmm(Path directory, byte[] memory) throws IOException {
    if (Files.notExists(directory.resolve("api.socket"))) {
      FakeFirecracker ended =
          VMMS.put(directory, new FakeFirecracker(directory, "api.socket", memory));
      if (ended != null) {
        ended.close();
      }
    }
    return VMMS.get(directory);
  }

  @AfterAll
  void endVmms() throws IOException {
    for (FakeFirecracker vmm : Maps.filterKeys(VMMS, vm -> vm.startsWith(directory)).values()) {
      vmm.close();
    }
  }

  /** Starts a guest, and returns the fields that save it. */
  static String running(TestAgent agent, byte[] memory) throws IOException {
    vmm(vm(agent, "vm"), memory);
    return LIVE;
  }

  @CanIgnoreReturnValue
  static Path memory(TestAgent agent, byte[] bytes) throws IOException {
    return Files.write(Files.createDirectories(vm(agent, "vm")).resolve("memory"), bytes);
  }

  /** Changes a page of the model and of the guest. */
  static void dirty(TestAgent agent, byte[] memory, int page) throws IOException {
    byte[] changed = bytes(Arrays.hashCode(memory), PAGE);
    vmm(vm(agent, "vm"), memory).write(page * PAGE, changed);
    ByteBuffer.wrap(memory).put(page * PAGE, changed);
  }

  static void resize(Path file, long bytes) throws IOException {
    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
      out.setLength(bytes);
    }
  }

  /** Creates a VM of a set that has only a kernel, and prepares it. */
  void bootVm(TestAgent agent, String name, String more) throws Exception {
    upload(name + ".kernel", 100);
    ok(
        create(
            name + ".set",
            "{'name': 'vmlinux', 'assetId': '" + name + ".kernel', 'shared': true}"));
    startVm(agent, name, name + ".set", more);
  }

  /** Starts an agent with such a VM, which has the agent's name. */
  TestAgent agentWithVm(String name, String... options) throws Exception {
    TestAgent agent = agent(name, options);
    bootVm(agent, name, "");
    return agent;
  }

  static void startVm(TestAgent agent, String name, String from, String more) throws Exception {
    ok(VmFixture.call(agent, "Create", name, ", 'from': '" + from + "'" + more));
    takeOver(agent, name);
  }

  /** Prepares a VM that is free, or that this host has released. */
  static void takeOver(TestAgent agent, String name) throws Exception {
    DurableFiles.deleteRecursively(vm(agent, "vm"));
    ok(VmFixture.prepareVm(agent, name, "vm", ""));
  }

  static HttpResponse<String> offer(TestAgent agent, String name, String fields) throws Exception {
    return VmFixture.call(agent, "Save", name, ", " + fields);
  }

  /** Returns the id of the save, which may still be pending. */
  @CanIgnoreReturnValue
  static String accepted(TestAgent agent, String name, String fields) throws Exception {
    JsonObject answer = ok(offer(agent, name, fields));
    if (Files.getFileStore(agent.directory).type().matches("ext4|xfs|btrfs")) {
      assertThat(answer.has("diff")).as("a diff").isEqualTo(fields.contains(DIFF));
    }
    return answer.get("saveId").getAsString();
  }

  static HttpResponse<String> outcome(TestAgent agent, String name, String id) {
    return await()
        .pollDelay(Duration.ZERO)
        .atMost(Duration.ofMinutes(1))
        .until(
            () -> VmFixture.call(agent, "Await", name, ", 'saveId': '" + id + "'", Map.of()),
            answer -> answer.statusCode() != 503);
  }

  /** Returns the id of the durable save. */
  @CanIgnoreReturnValue
  static String store(TestAgent agent, String name, String fields) throws Exception {
    String id = accepted(agent, name, fields);
    ok(outcome(agent, name, id));
    return id;
  }

  /** Stores memory as a snapshot that belongs to no VM. */
  void uploadSnapshot(String id, byte[] memory) throws IOException {
    Path files = Files.createTempDirectory(directory, id);
    Files.write(files.resolve("memory"), memory);
    node.run("set", "upload", files.toString(), "--snapshot", "--shared=memory", "--id=" + id);
  }

  static byte[] resume(TestAgent agent, String id) throws Exception {
    ok(agent.prepare(id));
    return Files.readAllBytes(agent.lastVm().resolve("memory"));
  }

  /** Replaces the VM by one of this set. */
  static void start(TestAgent agent, String id, String more) throws Exception {
    DurableFiles.deleteRecursively(vm(agent, "vm"));
    ok(prepare(agent, id, "vm", more));
  }

  void purge(String id) {
    node.run("asset", "delete", id, "--force");
    node.run("asset", "purge", id);
  }

  JsonObject asset(String id) throws Exception {
    return ok(node.call("asset.v1.AssetManagerService/GetAsset", "{\"id\": \"" + id + "\"}"))
        .getAsJsonObject("asset");
  }

  /** The member of the first file of a set. */
  JsonObject member(String set) throws Exception {
    return asset(
        sets(node, "GetSet", "{'id': '" + set + "'}")
            .body()
            .replaceFirst(".*?\"assetId\":\"([^\"]+).*", "$1"));
  }

  Path blob(JsonObject asset) {
    return node.blobs().resolve(asset.get("location").getAsString());
  }
}
