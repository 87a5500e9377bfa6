package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.DiffRanges;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares every shortcut of saves and resumes with what the guest wrote, and with a full expansion
 * of the store's blobs. {@code -Dshortcuts.seed} and {@code -Dshortcuts.steps} choose the random
 * history.
 */
@Tag("slow")
class SaveShortcutsTest extends GuestFixture {
  private void loseOrDamageTables() throws IOException {
    for (Path file : DurableFiles.list(host.directory.resolve("cache/ee"), "*")) {
      try {
        byte[] bytes = Files.readAllBytes(file);
        if (new String(bytes, US_ASCII).startsWith("AMTABL1")) {
          switch (random.nextInt(4)) {
            case 0 -> Files.delete(file);
            case 1 -> resize(file, random.nextInt(bytes.length));
            default -> flip(file, random.nextInt(bytes.length));
          }
        }
      } catch (NoSuchFileException e) {
        // The agent has just evicted the table of an older save.
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ext4", "xfs"})
  void randomHistoryComesBackExactly(String type) throws Exception {
    boot(type, "random");
    List<TestAgent> hosts = List.of(host, agentOn(type, name + "-second"));
    Semaphore uploads = new Semaphore(1);
    for (TestAgent agent : hosts) {
      agent.failPoints =
          point -> {
            if (point == FailPoint.PUBLISH_AFTER_PLAN) {
              uploads.acquireUninterruptibly();
              uploads.release();
            }
          };
      agent.start();
    }
    for (int step = 0; step < Integer.getInteger("shortcuts.steps", 10); step++) {
      uploads.acquireUninterruptibly();
      try {
        for (int pending = random.nextInt(3); pending > 0; pending--) {
          if (runAndSave()) {
            resume(random.nextBoolean() ? home.getFileName().toString() : "pending" + step);
          }
        }
      } finally {
        uploads.release();
      }
      boolean released = runAndSave();
      assertStored();
      if (random.nextInt(4) == 0) {
        loseOrDamageTables();
      }
      if (released && random.nextBoolean()) {
        resume(home.getFileName().toString());
      } else if (released) {
        DurableFiles.deleteRecursively(home);
        host = hosts.get(random.nextInt(2));
        resume("moved" + step);
      }
    }
  }

  /** Returns whether the save has released the VM. */
  private boolean runAndSave() throws Exception {
    for (int changes = random.nextInt(4); changes > 0; changes--) {
      guest.changeDisk(home.resolve("disk"));
    }
    boolean release = random.nextBoolean();
    ok(
        call(
            host,
            "Save",
            name,
            guest.pause(home, random.nextInt(3) > 0) + (release ? RELEASE : "")));
    return release;
  }

  @Test
  void diskStaysInPlaceUnlessItIsOpenOrHasChanged() throws Exception {
    boot("ext4", "kept");
    Path disk = home.resolve("disk");
    Object inode = Files.getAttribute(disk, "unix:ino");
    save(host, name, guest.pause(home, true) + RELEASE);
    resume("first");
    assertThat(Files.readAttributes(disk, "unix:ino,nlink"))
        .isEqualTo(Map.of("ino", inode, "nlink", 1));

    save(host, name, guest.pause(home, true) + RELEASE);
    flip(disk, 5);
    resume("first");

    save(host, name, guest.pause(home, true) + RELEASE);
    try (RandomAccessFile oldVmm = new RandomAccessFile(disk.toFile(), "rw")) {
      resume("first");
      oldVmm.writeLong(1);
    }
    assertGuestsBytes(home);
  }

  /** Each child of the agent's process starts with the descriptors that read the disk. */
  @Test
  void diskStaysInPlaceIfAChildHasItOpenForAMoment() throws Exception {
    boot("ext4", "inherited");
    Path disk = home.resolve("disk");
    Object inode = Files.getAttribute(disk, "unix:ino");
    save(host, name, guest.pause(home, true) + RELEASE);

    var prepare = new FutureTask<>(() -> prepareVm(host, name, "first", ""));
    Thread.ofPlatform().start(prepare);
    // The agent gives the disk a second name just before it reads it.
    while (!prepare.isDone() && linksOf(disk) == 1) {
      Thread.onSpinWait();
    }
    try (var _ = Files.newByteChannel(disk)) {
      new ProcessBuilder("sleep", "0.3").redirectInput(disk.toFile()).start();
    } catch (IOException e) {
      // The disk is being moved into place, so this round is too late to show anything.
    }
    ok(prepare.get());

    assertGuestsBytes(home);
    assertThat(Files.getAttribute(disk, "unix:ino")).isEqualTo(inode);
  }

  /** Returns 0 if the file does not exist. */
  private static int linksOf(Path file) throws IOException {
    try {
      return (Integer) Files.getAttribute(file, "unix:nlink");
    } catch (NoSuchFileException e) {
      return 0;
    }
  }

  @Test
  void mergeFetchesADamagedLayerAgain() throws Exception {
    boot("ext4", "merged");
    save(host, name, guest.pause(home, true));
    String layer = assertStored().getChecksum();
    flip(cached(new Sha256(layer)), 80); // in the bitmap of the pages that become zeros

    for (int saves = 0; Manifests.checksums(assertStored()).contains(layer); saves++) {
      assertThat(saves).isLessThan(8);
      save(host, name, guest.pause(home, true));
    }
    assertThat(assertStored().getPack().getSizeBytes()).isLessThan(64 * PAGE);
  }

  @Test
  void forkSharesTheBlocksOfItsTemplateEvenAfterMerges() throws Exception {
    boot("xfs", "template");
    save(host, name, guest.pause(home, true));
    SetFile template = assertStored();
    TestAgent first = host;
    ok(call(host, "Create", "fork", ", 'from': 'vm:" + name + "'"));
    name = "fork";
    host = agentOn("xfs", "forking");
    resume("fork");
    for (int i = 0; i < 6; i++) {
      guest.writeDisk(home.resolve("disk"), i * PAGE, bytes(i, PAGE));
      save(host, name, guest.pause(home, true) + (i == 5 ? RELEASE : ""));
    }
    assertThat(Manifests.checksums(assertStored())).containsAll(Manifests.checksums(template));

    host = first;
    resume("fork");

    assertThat(
            DiffRanges.bytes(
                FileExtents.differences(cached(SetFiles.nameOf(template)), home.resolve("memory"))
                    .orElseThrow()))
        .isLessThan(RandomGuest.BYTES / 2);
  }

  /** Saves the VM on another host until its last save here has expired and is merged away. */
  private void runElsewhere(TestAgent other, SetFile left) throws Exception {
    TestAgent first = host;
    DurableFiles.deleteRecursively(home);
    host = other;
    resume("away");
    do {
      save(host, name, guest.pause(home, true));
    } while (Manifests.checksums(assertStored()).contains(left.getChecksum()));
    save(host, name, guest.pause(home, true) + RELEASE);
    DurableFiles.deleteRecursively(home);
    host = first;
    soon(() -> assertThat(cached(new Sha256(left.getChecksum()))).doesNotExist());
  }

  /** An agent that stops between a change of a save and its description forgets the save. */
  private void restartOnceTheSaveIsKnown() throws Exception {
    // Changes arrive in order, so the host that knows this channel has seen those of the save.
    String channel = name + "/marker";
    String head =
        ok(sets(node, "GetSet", "{'id': 'vm:" + name + "'}"))
            .getAsJsonObject("asset")
            .get("id")
            .getAsString();
    node.run("channel", "move", channel, name + ".disk");
    soon(() ->
        assertThat(host.saved().getChannelsList())
            .anyMatch(known -> known.getName().equals(channel)));
    soon(() -> assertThat(host.savedIds()).contains(head));
    node.run("channel", "delete", channel);
    host.start();
  }

  /** The first bytes of a table have its random key, which only a derived table shares. */
  private byte[] tableKey(SetFile file) throws IOException {
    return Arrays.copyOf(Files.readAllBytes(cached(PageHashTableCache.nameOf(file))), PAGE);
  }

  /** Resumes the VM, and checks how much of its memory was written. */
  private void assertPatched(SetFile left, String target) throws Exception {
    Path before = Files.createLink(host.directory.resolve(target), cached(SetFiles.nameOf(left)));
    resume(target);
    assertThat(
            DiffRanges.bytes(FileExtents.differences(before, home.resolve("memory")).orElseThrow()))
        .isLessThan(RandomGuest.BYTES / 8);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ext4", "xfs"})
  void returningVmStartsFromItsExpiredVersionUntilItIsDeleted(String type) throws Exception {
    boot(type, "returning");
    TestAgent other = agentOn(type, name + "-second");
    save(host, name, guest.pause(home, true) + RELEASE);
    SetFile left = assertStored();
    restartOnceTheSaveIsKnown();
    runElsewhere(other, left);
    byte[] key = tableKey(left);
    if (type.equals("xfs")) {
      assertPatched(left, "back");
    } else {
      resume("back");
    }
    assertThat(tableKey(assertStored())).isEqualTo(key);

    save(host, name, guest.pause(home, true) + RELEASE);
    SetFile last = assertStored();
    runElsewhere(other, last);
    assertThat(cached(PageHashTableCache.nameOf(last))).exists();
    assertThat(cached(PageHashTableCache.nameOf(left))).doesNotExist();
    node.run("vm", "delete", name, "--force");
    soon(() ->
        assertThat(List.of(SetFiles.nameOf(last), PageHashTableCache.nameOf(last)))
            .noneMatch(blob -> Files.exists(cached(blob))));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void restoredCheckpointIsMadeFromALaterVersionUnlessThatIsDamaged(boolean damaged)
      throws Exception {
    boot("xfs", "restored-" + damaged);
    save(host, name, guest.pause(home, true) + ", 'checkpoint': 'early'");
    byte[] early = guest.memory.clone();
    save(host, name, guest.pause(home, true) + ", 'checkpoint': 'late'" + RELEASE);
    SetFile later = assertStored();
    byte[] late = guest.memory.clone();
    host = agentOn("xfs", name + "-second");
    resume("later");
    restore("early", early);
    if (damaged) {
      flip(cached(SetFiles.nameOf(later)), 5);
      resume("restored");
    } else {
      assertPatched(later, "restored");
    }

    restore("late", late);
    resume("undone");
  }

  private void restore(String checkpoint, byte[] memory) throws Exception {
    ok(call(host, "Release", name, ""));
    assertStored();
    ok(call(host, "Restore", name, ", 'checkpoint': '" + checkpoint + "'"));
    System.arraycopy(memory, 0, guest.memory, 0, memory.length);
  }

  @Test
  void smallPatchedCloneHasItsCrcAndNoDamageOfItsBase() throws Exception {
    packSizes =
        new PackSizeThresholds(PackSizeThresholds.USUAL.smallBytes(), packSizes.usualPieceBytes());
    boot("xfs", "small");
    assertStored();
    for (int round = 0; round < 2; round++) {
      save(host, name, guest.pause(home, true) + RELEASE);
      Sha256 memory = SetFiles.nameOf(assertStored());
      resume("round" + round);
      assertThat(host.cache().crc(memory)).hasValue(SparseCrc.of(home.resolve("memory")));
    }
    Path base = cached(SetFiles.nameOf(assertStored()));
    save(host, name, guest.pause(home, true) + RELEASE);
    assertStored();
    flip(base, 5);
    resume("damaged");
  }

  @Test
  void resumeOnAnotherFileSystemChecksTheFileAndItsEarlierVersion() throws Exception {
    boot("xfs", "copied");
    Path earlier = cached(SetFiles.nameOf(assertStored()));
    save(host, name, guest.pause(home, true) + RELEASE);
    flip(cached(SetFiles.nameOf(assertStored())), 5);
    flip(earlier, 5); // on the device, they share this block
    TestAgent agent = host;

    try (ScratchFileSystem other =
            ScratchFileSystem.tmpfsAt(Files.createDirectory(vm(host, "other")), "size=24m");
        agent) {
      resume(other.directory().resolve("vm").toString());
    }
  }

  private void bootFromImage(TestAgent agent, String vm, int diskBytes) throws Exception {
    host = agent;
    name = vm;
    upload(name + ".disk", bytes(3, diskBytes));
    ok(create(name + ".set", "{'name': 'disk', 'assetId': '" + name + ".disk'}"));
    ok(call(host, "Create", name, ", 'from': '" + name + ".set'"));
    ok(prepareVm(host, name, "first", ""));
    home = vm(host, "first");
  }

  /** Fills the disk between the save and its upload. */
  private void saveWithFreeSpace(ScratchFileSystem disk, int freeBytes) throws Exception {
    cutOff(host);
    ok(call(host, "Save", name, ""));
    host.close();
    Path filler = disk.directory().resolve("filler");
    Files.write(filler, new byte[(int) disk.directory().toFile().getUsableSpace() - freeBytes]);
    network.heal();
    ok(call(host.start(), "Await", name, "", Map.of("Connect-Timeout-Ms", "20000")));
    Files.delete(filler);
  }

  @Test
  void firstLayerOnAnImageLeavesAFullDisk() throws Exception {
    TestAgent agent = agent("tight", "MAX_CACHE_SIZE=60MiB");
    agent.close();
    try (ScratchFileSystem disk =
            ScratchFileSystem.tmpfsAt(agent.directory.resolve("cache"), "size=24m");
        agent) {
      bootFromImage(agent.start(), "tight", 6 * MIB);
      write(home.resolve("disk"), 0, bytes(4, PAGE));

      saveWithFreeSpace(disk, 0);
    }
  }

  @Test
  void mergeWaitsUntilItLeavesSpaceForGuests() throws Exception {
    TestAgent agent = agent("crowded", "MAX_CACHE_SIZE=60MiB");
    agent.close();
    try (ScratchFileSystem disk =
            ScratchFileSystem.tmpfsAt(agent.directory.resolve("cache"), "size=24m");
        agent) {
      bootFromImage(agent.start(), "crowded", 2 * MIB);
      write(home.resolve("disk"), 0, bytes(4, 2 * MIB));
      saveWithFreeSpace(disk, 3 * MIB);
      assertThat(ok(sets(node, "GetSet", "{'id': 'vm:crowded'}")).toString())
          .contains("crowded.disk");

      write(home.resolve("disk"), 0, bytes(5, PAGE));
      save(host, name, "");
      assertThat(ok(sets(node, "GetSet", "{'id': 'vm:crowded'}")).toString())
          .doesNotContain("crowded.disk");
    }
  }
}
