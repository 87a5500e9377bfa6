package dev.assetmanagerd.server;

import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.io.Closer;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.storage.file.Preallocation;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.testsupport.FakeFirecracker.Mishap;
import dev.assetmanagerd.testsupport.QemuVersion;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Saves share a small file system with the cache, and with a guest that keeps writing. */
@Tag("slow")
@Tag("root")
class ConcurrentSavesTest extends VmFixture {
  private static final int GUESTS = Integer.getInteger("concurrent.guests", 6);
  private static final int MEMORY_BYTES = Integer.getInteger("concurrent.mib", 2) * MIB;
  private static final String SIZE = "size=" + 16L * MEMORY_BYTES;

  private final List<IOException> guestErrors = new CopyOnWriteArrayList<>();

  @Test
  void savesTakeTurnsOnADiskWithSpaceForThree() throws Exception {
    TestAgent agent = agent("drained");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, SIZE);
        agent;
        Closer vmms = Closer.create();
        ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor()) {
      agent.failPoints = _ -> writeAsGuest(disk);
      agent.start();
      image("drained");
      List<Callable<HttpResponse<String>>> saves = new ArrayList<>();
      for (int i = 0; i < GUESTS; i++) {
        String name = "drained" + i;
        FakeFirecracker vmm = boot(agent, "drained", name, bytes(i, MEMORY_BYTES));
        vmms.register(vmm::close);
        vmm.answers =
            (_, answer) -> {
              writeAsGuest(disk);
              return answer;
            };
        saves.add(() ->
            call(
                agent,
                "Save",
                name,
                ", " + LIVE + RELEASE,
                Map.of("Connect-Timeout-Ms", "300000")));
      }
      leaveFree(disk, 3L * MEMORY_BYTES);

      for (Future<HttpResponse<String>> save : callers.invokeAll(saves)) {
        ok(save.get());
      }

      assertThat(guestErrors).isEmpty();
      Files.delete(disk.directory().resolve("filler"));
      for (int i : List.of(0, GUESTS - 1)) {
        ok(call(agent, "Await", "drained" + i, ""));
        ok(prepareVm(agent, "drained" + i, "resumed" + i, ""));
        assertThat(vm(agent, "resumed" + i + "/memory")).hasBinaryContent(bytes(i, MEMORY_BYTES));
      }
    }
  }

  @Test
  void saveWhoseCopyCannotFitFailsBeforeThePause() throws Exception {
    TestAgent agent = agent("cramped");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, SIZE);
        agent) {
      agent.start();
      image("cramped");
      try (FakeFirecracker vmm = boot(agent, "cramped", "cramped", bytes(1, MEMORY_BYTES))) {
        leaveFree(disk, MEMORY_BYTES * 3L / 2);

        assertThat(reason(call(agent, "Save", "cramped", ", " + LIVE))).isEqualTo("HOST_FULL");
        assertThat(vmm.requests()).allMatch(request -> request.startsWith("GET"));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tmpfs", "xfs"})
  void changesOfADiskFitOrFailTheSaveBeforeThePause(String kind, @TempDir Path temp)
      throws Exception {
    String name = "changed-" + kind;
    try (ScratchFileSystem disk =
            kind.equals("xfs")
                ? ScratchFileSystem.xfs(temp)
                : ScratchFileSystem.tmpfs(temp, "size=64m");
        TestAgent agent = servers.agent(disk.directory(), name, node).start()) {
      image(name);
      try (FakeFirecracker vmm = boot(agent, name, name, bytes(3, MIB))) {
        Path drive = vm(agent, name + "/disk");
        Files.write(drive, bytes(4, 8 * MIB));
        leaveFree(disk, 10 * MIB);
        assertThat(reason(call(agent, "Save", name, ", " + LIVE))).isEqualTo("HOST_FULL");
        assertThat(vmm.requests()).allMatch(request -> request.startsWith("GET"));

        Files.delete(disk.directory().resolve("filler"));
        save(agent, name, ", " + LIVE);
        Files.write(drive, bytes(5, PAGE), WRITE);
        leaveFree(disk, 8 * MIB);
        save(agent, name, ", " + LIVE);
      }
    }
  }

  @Test
  void waitingSaveLeavesTheGuestToItsManager() throws Exception {
    TestAgent agent = agent("waiting", "MAX_CACHE_SIZE=1GiB");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, SIZE);
        agent;
        ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor()) {
      agent.start();
      image("waiting");
      try (FakeFirecracker first = boot(agent, "waiting", "ahead", bytes(6, 4 * MEMORY_BYTES));
          FakeFirecracker second = boot(agent, "waiting", "behind", bytes(7, MEMORY_BYTES))) {
        // Both would fit, but not while the first one's snapshot counts as used and as reserved.
        leaveFree(disk, 57L * MEMORY_BYTES / 4);
        first.mishaps = request -> request.startsWith("PUT") ? Mishap.HANG_BEFORE : Mishap.NONE;
        var ahead = callers.submit(() -> call(agent, "Save", "ahead", ", " + LIVE));
        await().until(first::isBlocked);
        var behind = callers.submit(() -> call(agent, "Save", "behind", ", " + LIVE));
        await().until(() -> second.requests().contains("GET /vm/config"));

        second.setPaused(true);
        first.unblock();

        ok(ahead.get());
        ok(behind.get());
        assertThat(second.isPaused()).isTrue();
        assertThat(second.requests()).noneMatch(request -> request.startsWith("PATCH"));
      }
    }
  }

  @Test
  void streamOfQemuTakesOnlyTheSpaceThatItMay(@TempDir Path temp) throws Exception {
    String qemu = QemuVersion.INSTALLED.program();
    Path device = Files.write(temp.resolve("device"), new byte[16 * MIB]);
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfs(temp, "size=64m");
        TestAgent agent = servers.agent(disk.directory(), "stream", node).start()) {
      createVm(agent, "stream", "");
      ok(prepareVm(agent, "stream", "stream", ""));
      Process vmm =
          new ProcessBuilder(
                  "%s -m 4 -nodefaults -display none -qmp unix:api.socket,server=on,wait=off -object memory-backend-file,id=m,size=16M,share=on,mem-path=%s -device ivshmem-plain,memdev=m,master=on"
                      .formatted(qemu, device)
                      .split(" "))
              .directory(vm(agent, "stream").toFile())
              .start();
      try {
        await().until(() -> Files.exists(vm(agent, "stream/api.socket")));
        save(agent, "stream", ", " + LIVE);

        leaveFree(disk, 6 * MIB);
        assertThat(call(agent, "Save", "stream", ", " + LIVE).body()).contains("was not paused");

        Files.delete(disk.directory().resolve("filler"));
        leaveFree(disk, 12 * MIB);
        Files.write(device, bytes(8, 16 * MIB), WRITE);
        assertThat(reason(call(agent, "Save", "stream", ", " + LIVE))).isEqualTo("HOST_FULL");
      } finally {
        vmm.destroyForcibly().waitFor();
      }
    }
  }

  @Test
  void prepareTakesNeitherReservedSpaceNorThatOfGuests() throws Exception {
    TestAgent agent = agent("reserved");
    agent.close();
    try (ScratchFileSystem disk = ScratchFileSystem.tmpfsAt(agent.directory, SIZE);
        agent) {
      agent.start();
      upload("reserved.disk", bytes(2, MEMORY_BYTES));
      ok(create("reserved.set", "{'name': 'disk', 'assetId': 'reserved.disk'}"));
      ok(call(agent, "Create", "reserved", ", 'from': 'reserved.set'"));

      try (DiskSpace save = DiskSpace.at(disk.directory())) {
        assertThat(save.tryResize(save.availableBytes() - MEMORY_BYTES / 2)).isTrue();
        assertThat(prepareVm(agent, "reserved", "reserved", "").body())
            .containsIgnoringCase("space");
      }
      ok(prepareVm(agent, "reserved", "reserved", ""));
    }
  }

  private static FakeFirecracker boot(TestAgent agent, String image, String name, byte[] memory)
      throws Exception {
    ok(call(agent, "Create", name, ", 'from': '" + image + ".set'"));
    ok(prepareVm(agent, name, name, ""));
    return vmm(vm(agent, name), memory);
  }

  private static void leaveFree(ScratchFileSystem disk, long bytes) throws IOException {
    Path root = disk.directory();
    assertThat(
            Preallocation.tryAllocate(
                root.resolve("filler"), root.toFile().getUsableSpace() - bytes))
        .isTrue();
  }

  /** Allocates new blocks, as a write to a sparse disk does. */
  private synchronized void writeAsGuest(ScratchFileSystem disk) {
    try {
      Files.delete(Files.write(disk.directory().resolve("guest"), new byte[16 * PAGE]));
    } catch (IOException e) {
      guestErrors.add(e);
    }
  }
}
