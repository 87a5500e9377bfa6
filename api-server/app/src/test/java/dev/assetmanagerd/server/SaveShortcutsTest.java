package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.util.JsonFormat;
import java.nio.channels.FileChannel;
import java.lang.ref.Reference;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.TinyFilesAreLarge;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.s3server.ScratchFileSystem;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares every shortcut of saves and resumes with what the guest wrote, and with a full expansion
 * of the store's blobs. {@code -Dshortcuts.seed} and {@code -Dshortcuts.steps} choose the random
 * history.
 */
@Tag("slow")
@ExtendWith(TinyFilesAreLarge.class)
class SaveShortcutsTest extends VmFixture {
  private final long seed = Long.getLong("shortcuts.seed", 1);
  private ScratchFileSystem xfs;
  private ScratchFileSystem ext4;
  private Random random;
  private RandomGuest guest;
  private String name;
  private TestAgent host;
  private Path home;

  @BeforeAll
  void mount() throws Exception {
    xfs = ScratchFileSystem.xfs(Files.createDirectory(directory.resolve("xfs")));
    ext4 = ScratchFileSystem.ext4(Files.createDirectory(directory.resolve("ext4")));
  }

  @AfterAll
  void unmount() {
    Stream.of(xfs, ext4)
        .filter(Objects::nonNull)
        .forEach(
            disk ->
                soon(
                    () -> {
                      System.gc(); // only a collection ends the guest's mappings
                      disk.close();
                    }));
  }

  private TestAgent agentOn(String type, String id) throws Exception {
    Path usual = directory;
    directory = (type.equals("xfs") ? xfs : ext4).directory();
    try {
      return agent(id, "MAX_CACHE_SIZE=60MiB");
    } finally {
      directory = usual;
    }
  }

  private void boot(String type, String vm) throws Exception {
    name = vm + "-" + type;
    random = new Random(seed);
    host = agentOn(type, name);
    guest = new RandomGuest(random, upload(name + ".disk", RandomGuest.BYTES));
    ok(create(name + ".set", "{'name': 'disk', 'assetId': '" + name + ".disk'}"));
    ok(call(host, "Create", name, ", 'from': '" + name + ".set'"));
    ok(prepareVm(host, name, "first", ""));
    home = vm(host, "first");
    save(host, name, guest.pause(home, false));
  }

  private void resume(String target) throws Exception {
    ok(prepareVm(host, name, target, ""));
    home = vm(host, target);
    assertGuestsBytes(home);
  }

  private void assertGuestsBytes(Path files) throws IOException {
    assertThat(Arrays.mismatch(Files.readAllBytes(files.resolve("disk")), guest.disk))
        .as("disk in %s, seed %d", files, seed)
        .isEqualTo(-1);
    assertThat(Arrays.mismatch(Files.readAllBytes(files.resolve("memory")), guest.memory))
        .as("memory in %s, seed %d", files, seed)
        .isEqualTo(-1);
  }

  /** Waits for the last save, checks it, and returns its memory file. */
  @CanIgnoreReturnValue
  private SetFile assertStored() throws Exception {
    soon(() -> ok(call(host, "Await", name, "")));
    GetSetResponse.Builder set = GetSetResponse.newBuilder();
    JsonFormat.parser()
        .merge(ok(sets(node, "GetSet", "{'id': 'vm:" + name + "'}")).toString(), set);
    Map<String, Path> blobs = new HashMap<>();
    set.getMembersList()
        .forEach(
            member -> blobs.put(member.getChecksum(), node.blobs().resolve(member.getLocation())));
    Path expanded = Files.createDirectories(directory.resolve("expanded"));
    List<SetFile> files = Manifests.files(set.getManifest());
    for (SetFile file : files) {
      Packs.expand(
          file,
          Lists.transform(Manifests.checksums(file), blobs::get),
          expanded.resolve(file.getName()));
    }
    assertGuestsBytes(expanded);
    return Maps.uniqueIndex(files, SetFile::getName).get("memory");
  }

  private Path cached(Sha256 blob) {
    return host.directory.resolve("cache").resolve(blob.location());
  }

  /** Changes a byte, but not the time. */
  private static void flip(Path file, int at) throws IOException {
    FileTime time = Files.getLastModifiedTime(file);
    write(file, at, new byte[] {(byte) ~Files.readAllBytes(file)[at]});
    Files.setLastModifiedTime(file, time);
  }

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
    host.start();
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
    soon(
        () ->
            assertThat(SetFiles.derivedNames(last))
                .noneMatch(file -> Files.exists(cached(new Sha256(file)))));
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

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void damageFoundInOneVersionDoesNotComeBackFromAnother(boolean inEarlier) throws Exception {
    boot("xfs", "shared-" + inEarlier);
    Sha256 earlier = SetFiles.nameOf(assertStored());
    save(host, name, guest.pause(home, true) + RELEASE);
    Sha256 later = SetFiles.nameOf(assertStored());
    flip(cached(earlier), 5);
    flip(cached(later), 5); // on the device, they share this block

    assertThat(host.cache().verify(inEarlier ? earlier : later)).isFalse();

    resume("again");
  }

  @Test
  void damageFoundInTheCacheDoesNotComeBackFromAPendingSave() throws Exception {
    boot("xfs", "linked");
    Sha256 parent = SetFiles.nameOf(assertStored());
    cutOff(host);
    try {
      ok(call(host, "Save", name, guest.pause(home, true) + RELEASE));
      flip(cached(parent), 5);
      assertThat(host.cache().verify(parent)).isFalse();

      resume("again");
    } finally {
      network.heal();
    }
  }

  @Test
  void uploadDoesNotPutKnownDamageBackIntoTheCache() throws Exception {
    boot("xfs", "uploaded");
    Sha256 parent = SetFiles.nameOf(assertStored());
    cutOff(host);
    ok(call(host, "Save", name, guest.pause(home, true) + RELEASE));
    flip(cached(parent), 5);
    assertThat(host.cache().verify(parent)).isFalse();
    network.heal();
    assertStored();

    host.start(); // forgets the damage

    resume("again");
  }

  /** Returns the cached memory of the VM's durable save, which is intact. */
  @CanIgnoreReturnValue
  private Path bootAndFindDamageElsewhere(String vm) throws Exception {
    boot("xfs", vm);
    Path memory = cached(SetFiles.nameOf(assertStored()));
    Sha256 other = new Sha256(TestWeb.sha256(upload(vm + ".other", 100)));
    prepare(host, vm + ".other");
    flip(cached(other), 5);
    assertThat(host.cache().verify(other)).isFalse();
    return memory;
  }

  @Test
  void pendingSavesStaySmallAfterDamageElsewhere() throws Exception {
    bootAndFindDamageElsewhere("unharmed");
    cutOff(host);

    for (int round = 0; round < 2; round++) {
      ok(call(host, "Save", name, guest.pause(home, true) + RELEASE));
      resume("round" + round);
    }

    String memory = TestWeb.sha256("memory".getBytes(US_ASCII));
    assertThat(LiveStore.entries(host.directory.resolve("cache/pending")))
        .anyMatch(file -> file.endsWith(memory + ".diff"))
        .noneMatch(file -> file.endsWith(memory + ".plain"));
  }

  @Test
  void pageCacheDoesNotHideDamageOfAPendingSaveOnceTheDriveIsSuspect() throws Exception {
    Path parent = bootAndFindDamageElsewhere("hidden");
    cutOff(host);
    ok(call(host, "Save", name, guest.pause(home, true) + RELEASE));
    resume("before");
    ok(call(host, "Release", name, ""));
    damageOnDrive(parent);

    resume("after");
  }

  /** Damages all files that share this file's first block, but not their pages in memory. */
  private void damageOnDrive(Path file) throws Exception {
    String overwriteFirstSector =
        """
        sync -f "$0"
        sector=$(xfs_bmap "$0" | awk 'NR > 1 && $3 != "hole" { print $3 + 0; exit }')
        dd if=/dev/urandom of="$1" seek="$sector" count=1 conv=notrunc
        """;
    Path drive = xfs.directory().resolveSibling("image");
    assertThat(exec("sh", "-ec", overwriteFirstSector, file.toString(), drive.toString())).isZero();
  }

  /** The agent finds the damage in the image, while the page cache hides it in the VM's disk. */
  private void findDamageBeneathDisk(Sha256 image) throws Exception {
    assertThat(Files.readAllBytes(home.resolve("disk"))).isEqualTo(guest.disk);
    damageOnDrive(home.resolve("disk"));
    PageCache.drop(cached(image));
    assertThat(host.cache().verify(image)).isFalse();
  }

  @Test
  void reusedDiskIsVerifiedOnTheDrive() throws Exception {
    bootAndFindDamageElsewhere("reused");
    Sha256 image = new Sha256(TestWeb.sha256(guest.disk));
    guest.writeDisk(home.resolve("disk"), 550 * PAGE, bytes(1, PAGE));
    save(host, name, guest.pause(home, true) + RELEASE);
    findDamageBeneathDisk(image);

    resume("first");
  }

  @Test
  void damagedKernelOfAPendingSaveIsFetchedAgain() throws Exception {
    name = "inherits";
    host = agentOn("xfs", name);
    Semaphore uploads = new Semaphore(0);
    host.failPoints = point -> {
      if (point == FailPoint.PUBLISH_AFTER_PLAN) {
        uploads.acquireUninterruptibly();
        uploads.release();
      }
    };
    host.start();
    try {
      createVm(host, name, "");
      begin(host, name, "one");
      pause(host, "one", "moment");
      ok(call(host, "Save", name, PAUSED + RELEASE));
      Sha256 kernel = new Sha256(TestWeb.sha256("kernel of inherits".getBytes(US_ASCII)));
      flip(cached(kernel), 5);
      assertThat(host.cache().verify(kernel)).isFalse();

      begin(host, name, "two");

      assertThat(vm(host, "two/vmlinux")).hasContent("kernel of inherits");
    } finally {
      uploads.release();
    }
  }

  @Test
  void damageFoundInAPendingSaveDoesNotComeBackFromItsParent() throws Exception {
    boot("xfs", "fallback");
    byte[] disk = guest.disk.clone();
    byte[] memory = guest.memory.clone();
    guest.writeDisk(home.resolve("disk"), 350 * PAGE, bytes(1, 200 * PAGE)); // too much for a diff
    cutOff(host);
    var saved = ok(call(host, "Save", name, guest.pause(home, true)));
    damageOnDrive(home.resolve("disk"));
    LiveStore.entries(host.directory.resolve("cache/pending")).forEach(PageCache::drop);
    network.heal();
    soon(() -> assertThat(call(host, "Await", name, "").body()).contains("data_loss"));
    ok(sets(host.api, "DiscardSnapshot", "{'id': " + saved.get("saveId") + "}"));
    ok(call(host, "Release", name, ", 'force': true"));
    guest.disk = disk;
    System.arraycopy(memory, 0, guest.memory, 0, memory.length);

    resume("again");
  }

  @Test
  void saveDoesNotCloneBlocksOfASuspectDrive() throws Exception {
    boot("xfs", "cloned");
    Sha256 image = new Sha256(TestWeb.sha256(guest.disk));
    guest.writeDisk(home.resolve("disk"), 350 * PAGE, bytes(1, 200 * PAGE));
    // The mapping keeps the intact page in memory, even if the machine drops its caches.
    try (FileChannel disk = FileChannel.open(home.resolve("disk"))) {
      var intact = disk.map(FileChannel.MapMode.READ_ONLY, 0, disk.size()).load();
      findDamageBeneathDisk(image);

      save(host, name, guest.pause(home, true) + RELEASE);
      Reference.reachabilityFence(intact);
    }

    assertStored();
  }

  @ParameterizedTest
  @ValueSource(strings = {"set", "disk"})
  void damageFoundInASaveDoesNotComeBackFromItsImage(String asset) throws Exception {
    boot("xfs", "image-" + asset);
    damageOnDrive(home.resolve("disk"));
    for (Sha256 file : host.cache().digests()) {
      if (Sha256.isMadeUp(file.hex())) {
        var unused = host.cache().verify(file);
      }
    }
    assertThat(host.cache().hasFoundCorruption()).isTrue();

    PageCache.drop(cached(new Sha256(TestWeb.sha256(guest.disk))));
    Path other = vm(host, "other");
    host.api.run("asset", "prepare", name + "." + asset, "--target=" + other);

    assertThat(TestNode.filesOfSize(other, guest.disk.length))
        .allSatisfy(file -> assertThat(Arrays.mismatch(Files.readAllBytes(file), guest.disk)).isEqualTo(-1));
  }

  private void restore(String checkpoint, byte[] memory) throws Exception {
    ok(call(host, "Release", name, ""));
    assertStored();
    ok(call(host, "Restore", name, ", 'checkpoint': '" + checkpoint + "'"));
    System.arraycopy(memory, 0, guest.memory, 0, memory.length);
  }

  @Test
  void smallPatchedCloneHasItsCrcAndNoDamageOfItsBase() throws Exception {
    String tiny = System.clearProperty(PackSizeThresholds.SMALL_PROPERTY);
    try {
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
    } finally {
      System.setProperty(PackSizeThresholds.SMALL_PROPERTY, tiny);
    }
  }

  @Test
  void diffThatWasClonedAndWrittenAgainKeepsItsHoles() throws Exception {
    boot("xfs", "rewritten");
    Path diff = home.resolve("saved");
    Files.delete(diff);
    resize(diff, RandomGuest.BYTES);
    write(diff, 0, bytes(1, 70 * PAGE));
    // A save that fails late has cloned and read the diff. The VMM then adds the next one to it.
    assertThat(Reflink.ofPlatform().tryClone(diff, xfs.directory().resolve("clone"))).isTrue();
    assertThat(Files.readAllBytes(diff)).hasSize(RandomGuest.BYTES);
    byte[] pages = bytes(2, 70 * PAGE);
    write(diff, 0, pages);
    System.arraycopy(pages, 0, guest.memory, 0, pages.length);
    Files.writeString(home.resolve("state"), "later");

    save(
        host,
        name,
        ", 'files': [{'name': 'memory', 'source': 'saved', 'diff': true}, {'name': 'state'}]");

    assertStored();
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

  @ParameterizedTest
  @ValueSource(strings = {"durable", "pending"})
  void snapshotOfALayeredSaveReservesSpaceForItsWholePack(String parent) throws Exception {
    bootFromImage(agent(parent, ROOMY), parent, 2 * MIB);
    write(home.resolve("disk"), 0, bytes(4, 2 * MIB));
    if (parent.equals("durable")) {
      save(host, name, RELEASE);
      start(host, "vm:" + name, "");
      cutOff(host);
    } else {
      cutOff(host);
      ok(call(host, "Save", name, RELEASE));
      start(host, "vm:" + name, "");
    }
    write(vm(host, "vm/disk"), 0, bytes(5, PAGE));
    long before = reservedBytes();

    ok(publish(host, name + ".snapshot", "'packed': true, 'files': [{'name': 'disk'}]"));

    long reserved = reservedBytes() - before;
    network.heal();
    ok(outcome(host, name + ".snapshot"));
    assertThat(Files.size(blob(member(name + ".snapshot")))).isBetween(2L * MIB, reserved);
  }

  private long reservedBytes() throws IOException {
    long bytes = 0;
    for (Path save : DurableFiles.list(host.directory.resolve("cache/pending"), "*")) {
      for (Path file : DurableFiles.list(save, "*.packing")) {
        bytes += Files.size(file);
      }
    }
    return bytes;
  }
}
