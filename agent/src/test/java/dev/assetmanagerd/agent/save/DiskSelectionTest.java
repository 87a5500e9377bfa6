package dev.assetmanagerd.agent.save;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.storage.file.FileModes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which files of its directory a SaveVm includes. */
class DiskSelectionTest extends SaveFixture {
  @BeforeEach
  void boot() throws IOException {
    prepare(FIRECRACKER);
  }

  @Test
  void saveHasTheDisksTheSettingsAndTheSharedFiles() throws IOException {
    write(VmSettingsFile.NAME, "settings");
    write("disk.log", "x".repeat(64 << 10));
    write("initrd.img", "not a disk");
    Files.createFile(Files.createDirectory(vm.resolve("dev")).resolve("kvm"));
    pauseFull();
    SaveEntry save = save(paused().setCheckpoint("before"));
    assertThat(names(save))
        .containsExactly("memory", "state", "disk", "vmlinux", VmSettingsFile.NAME);
    assertThat(warnings(save)).isEmpty();
    assertThat(stored(save, "disk")).isEqualTo("a disk");
    assertThat(stored(save, "vmlinux")).isEqualTo("kernel");
    assertThat(save.getContent().getMembersList())
        .extracting(Asset::getId)
        .containsExactly("kernel");
    assertThat(save.getContent().getHistoryList()).containsExactly(save.getToken(), "image");
    assertThat(save.getSet().getSaveNumber()).isEqualTo(1);
    assertThat(save.getSet().getNote().getCheckpoint()).isEqualTo("before");
    assertThat(save.getSet().getNote().getUses().getMonitorList())
        .containsExactly("memory", "state");
  }

  @ParameterizedTest
  @CsvSource({
    "data.raw, x",
    "data.vmdk, x",
    "OVMF_VARS.fd, x",
    "data.img, x",
    "data, XFSB",
    "state.img, KDMV"
  })
  void diskIsRecognisedByItsNameOrItsFirstBytes(String name, String start) throws IOException {
    write(name, start + pages("d"));
    SaveEntry save = save(stopped());
    assertThat(stored(save, name)).isEqualTo(start + pages("d"));
    assertThat(warnings(save)).isEmpty();
  }

  @Test
  void newDiskOfAStoppedVmCanBeNamed() throws IOException {
    write("data.raw", "data");
    assertThat(names(save(stopped().addFiles(file("data.raw"))))).contains("data.raw");
  }

  @ParameterizedTest
  @ValueSource(strings = {"vol1", "ram.img", "app-state"})
  void declaredDiskKeepsItsRoleWhateverItsName(String name) throws IOException {
    write(name, "first");
    resume(save(stopped().addFiles(file(name).setDisk(true))));
    write(name, "second");
    SaveEntry save = save(stopped());
    assertThat(stored(save, name)).isEqualTo("second");
    assertThat(save.getSet().getNote().getUses().getMonitorList()).isEmpty();
  }

  @Test
  void fileOfUnknownRoleMustBeDeclared() throws IOException {
    write("vol1", "data");
    pauseFull();
    for (var call : List.of(stopped(), paused())) {
      assertThatThrownBy(() -> save(call.addFiles(file("vol1")))).hasMessageContaining("--disk");
    }
    save(paused().addFiles(file("vol1").setDisk(true)));
    assertThat(names(save(stopped()))).containsExactly("disk", "vol1", "vmlinux");
    assertThat(warnings(save(stopped().addOmit("vol1")))).isEmpty();
  }

  @Test
  void memoryIsNeverMistakenForADisk() throws IOException {
    pauseInto("guest.raw", 'a', 0);
    assertThat(names(save(paused("guest.raw", false)))).doesNotContain("guest.raw");
    assertThatThrownBy(() -> save(stopped().addFiles(file("state").setDisk(true))))
        .hasMessageContaining("another name");
    write("disk", "shut down");
    SaveEntry save = save(stopped());
    assertThat(names(save)).containsExactly("disk", "vmlinux");
    assertThat(warnings(save)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "hard link, data.ext4",
    "symbolic link, data",
    "symbolic link, kernel-src.ext4",
    "subdirectory, drives",
    "deep subdirectory, volumes",
    "copy, blob",
    "copy, ram.img",
    "copy, state.img"
  })
  void possibleDiskThatIsLeftOutIsRefusedUntilItIsOmitted(String how, String name)
      throws IOException {
    Path volume = Files.writeString(home.resolve("volume"), "d".repeat(64 << 10));
    switch (how) {
      case "hard link" -> Files.createLink(vm.resolve(name), volume);
      case "symbolic link" -> Files.createSymbolicLink(vm.resolve(name), volume);
      case "subdirectory" ->
          Files.copy(volume, Files.createDirectory(vm.resolve(name)).resolve("data.ext4"));
      case "deep subdirectory" ->
          Files.write(
              Files.createDirectories(vm.resolve(name + "/a/b")).resolve("data"),
              new byte[1 << 20]);
      default -> Files.copy(volume, vm.resolve(name));
    }
    assertLeftOut(name);
  }

  /** Btrfs, ZFS and swap begin with zeros, and a guest can write anything to a raw disk. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        ".data",
        ".hidden/data",
        "back\\slash",
        "line\nbreak",
        "state",
        "vmstate",
        "app-state",
        "snapshot-1",
        "mem-store",
        "mem0",
        "ram0",
        "kernel",
        "kernel-build.img",
        "initrd.img",
        "vmlinux-data",
        "wal.log",
        "wal.log.1",
        "volumes/app-state",
        "volumes/.data"
      })
  void noNameAndNoContentHidesADisk(String path) throws IOException {
    Path file = vm.resolve(path);
    Files.createDirectories(file.getParent());
    for (String start : List.of("", "a line\n".repeat(512), "\177ELF", "QEVM")) {
      for (int bytes : List.of(1 << 20, 1_000_000)) {
        Files.write(file, Arrays.copyOf(start.getBytes(UTF_8), bytes));
        assertThatThrownBy(() -> save(stopped())).hasMessageContaining("--omit");
      }
    }
    assertThat(names(save(stopped().addOmit(path)))).containsExactly("disk", "vmlinux");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "mkdir drives; ln -s /volumes/1 drives/data",
        "mkdir drives; printf 'QFI\\373%4000s' >drives/data",
        "head -c 4096 /dev/zero >drives",
        "head -c 1M /dev/zero >drives; chmod a-w drives",
        "head -c 528K /dev/zero >drives-state",
        "yes | head -c 528K >drives-disk",
        "head -c 1000 /dev/zero >drives-disk",
        "ln -s /volumes/1 drives-snapshot",
        "head -c 1M /dev/zero >\"$(printf 'drives\\351')\""
      })
  void diskOfAnyKindIsNoticedAtAnyDepth(String script) throws Exception {
    assertThat(new ProcessBuilder("sh", "-c", script).directory(vm.toFile()).start().waitFor())
        .isZero();
    assertThatThrownBy(() -> save(stopped())).hasMessageContainingAll("drives", "--omit");
  }

  @Test
  void omittedDiskDoesNotStandForItsNeighbours() throws IOException {
    Files.createDirectory(vm.resolve("drives"));
    write("drives/scratch.img", "unwanted");
    write("drives/work.img", "wanted");
    var call = stopped().addOmit("drives/scratch.img");
    assertThatThrownBy(() -> save(call)).hasMessageContaining("drives/work.img");
    assertThat(warnings(save(call.addOmit(vm + "/drives/work.img")))).isEmpty();
  }

  @Test
  void usualFilesOfAVmmNeedNoOption() throws IOException {
    Files.createDirectory(vm.resolve("run"));
    for (String name : List.of("memory", "memory.new", "vm.mem", ".assetmanagerd-1.tmp")) {
      Files.write(vm.resolve(name), new byte[1 << 20]);
    }
    for (String name :
        List.of("vmstate", "run/truncated.log", "run/old.log.1.gz", "initramfs-6.1.img")) {
      Files.write(vm.resolve(name), new byte[PAGE]);
    }
    Files.write(vm.resolve(".history"), new byte[PAGE + 1]);
    write("rootfs.ext4.sha256", "0123  rootfs.ext4\n");
    write("run/root.pub", "ssh-ed25519 AAAA\n");
    Files.createSymbolicLink(vm.resolve("console.log"), home);
    assertThat(names(save(stopped()))).containsExactly("disk", "vmlinux");
  }

  @Test
  void consoleOrProgramThatHappensToFillWholeSectorsIsNoDisk() throws IOException {
    write("console", "booted\r\n".repeat(8 << 10));
    write("firecracker", "\177ELF".repeat(16 << 10));
    write("metrics", "{\"block\":" + "1".repeat(PAGE - 11) + "}\n");
    Map<String, String> starts =
        Map.of(
            "microvm-initrd.cpio", "070701",
            "kernel-6.12", "\0".repeat(514) + "HdrS",
            "Image", "\0".repeat(56) + "ARMd");
    for (var start : starts.entrySet()) {
      Files.write(
          vm.resolve(start.getKey()), Arrays.copyOf(start.getValue().getBytes(UTF_8), PAGE));
    }
    assertThat(names(save(stopped()))).containsExactly("disk", "vmlinux");
  }

  @Test
  void hardLinkedDiskIsSavedOnlyIfNobodyElseCanHaveLinkedIt() throws IOException {
    Files.createLink(vm.resolve("data.img"), Files.writeString(home.resolve("volume"), "data"));
    var call = stopped().addFiles(file("data.img"));
    for (String mode : List.of("rwxrwx---", "rwx---rwx")) {
      FileModes.setPermissions(vm, mode);
      assertThatThrownBy(() -> save(call)).hasMessageContaining("other hard links");
    }
    FileModes.setPermissions(vm, "rwxr-xr-x");
    assertThat(stored(save(call), "data.img")).isEqualTo("data");
  }

  @Test
  void symbolicLinkIsNeverFollowed() throws IOException {
    Files.createSymbolicLink(
        vm.resolve("data.img"), Files.writeString(home.resolve("volume"), "data"));
    assertThatThrownBy(() -> save(stopped().addFiles(file("data.img").setDisk(true))))
        .hasMessageContaining("not a regular file");
  }

  @Test
  void replacedKernelIsSavedAsTheVmHasIt() throws IOException {
    write("vmlinux", "another kernel");
    assertThat(stored(save(stopped()), "vmlinux")).isEqualTo("another kernel");
  }

  @Test
  void diskThatIsEmptyOrGoneIsRejected() throws IOException {
    write("disk", "");
    assertThatThrownBy(() -> save(stopped())).hasMessageContaining("0 bytes");
    Files.delete(vm.resolve("disk"));
    assertThatThrownBy(() -> save(stopped())).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> save(stopped().addOmit("disk")))
        .hasMessageContaining("nothing to save");
  }

  @ParameterizedTest
  @CsvSource({
    "mem-store.xfs, false",
    "mem-store.xfs, true",
    "app-state.raw, false",
    "app-state.raw, true"
  })
  void namedDiskIsNotTakenForMemoryOrState(String name, boolean withMemory) throws IOException {
    write(name, "XFSB" + pages("d"));
    if (withMemory) {
      pauseFull();
    }
    var call = withMemory ? paused() : stopped();
    assertThatThrownBy(() -> save(call.clone().addFiles(file(name))))
        .hasMessageContaining("--disk");
    resume(save(call.addFiles(file(name).setDisk(true))));
    assertThat(names(save(stopped()))).contains(name);
  }

  @ParameterizedTest
  @ValueSource(strings = {"app-state.raw", "ram.img"})
  void diskWithoutAHeaderThatSoundsLikeMemoryOrStateMustBeDeclared(String name) throws IOException {
    write(name, "data");
    assertThatThrownBy(() -> save(stopped().addFiles(file(name)))).hasMessageContaining("--disk");
    pauseFull();
    assertThatThrownBy(() -> save(paused().addFiles(file(name)))).hasMessageContaining("--disk");

    assertThat(warnings(save(paused().addFiles(file(name).setDisk(true))))).isEmpty();
  }

  @Test
  void logsAreNeitherMemoryNorState() throws IOException {
    prepare("qemu");
    for (String name : List.of("snapshot.log", "snapshot.log.1", "state.lock", "memory.log")) {
      write(name, "text");
    }
    assertThat(names(save(stopped()))).containsExactlyInAnyOrder("disk", "vmlinux");

    write("state", "QEVM and the memory");
    assertThat(warnings(save(paused().removeFiles(0)))).isEmpty();
  }

  @Test
  void configurationOfCloudHypervisorBelongsToItsSnapshot() throws IOException {
    prepare("cloud-hypervisor 45");
    var snapshot = stopped().setAssumeConsistent(true);
    for (String name : List.of("config.json", "state.json", "memory-ranges")) {
      write(name, "of the snapshot");
      snapshot.addFiles(file(name));
    }
    resume(save(snapshot));
    Files.delete(vm.resolve("config.json"));
    write("disk", "after a shutdown");

    assertThat(names(save(stopped()))).containsExactlyInAnyOrder("disk", "vmlinux");
  }
}
