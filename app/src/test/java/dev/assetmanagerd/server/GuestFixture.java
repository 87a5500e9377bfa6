package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;

/** One VM with a {@link RandomGuest}, whose host has XFS or ext4. */
abstract class GuestFixture extends VmFixture {
  final long seed = Long.getLong("shortcuts.seed", 1);
  private final PackThreads threads = new PackThreads();
  ScratchFileSystem xfs;
  ScratchFileSystem ext4;
  Random random;
  RandomGuest guest;
  String name;
  TestAgent host;
  Path home;

  @BeforeAll
  void mount() throws Exception {
    xfs = ScratchFileSystem.xfs(Files.createDirectory(directory.resolve("xfs")));
    ext4 = ScratchFileSystem.ext4(Files.createDirectory(directory.resolve("ext4")));
  }

  @AfterAll
  void unmount() throws IOException {
    for (ScratchFileSystem disk : Arrays.asList(xfs, ext4)) {
      if (disk != null) {
        disk.detach(); // the guest's mappings last until a garbage collection
      }
    }
  }

  @BeforeEach
  void treatTinyFilesAsLarge() {
    packSizes = new PackSizeThresholds(256, 500_000);
  }

  TestAgent agentOn(String type, String id) throws Exception {
    Path usual = directory;
    directory = (type.equals("xfs") ? xfs : ext4).directory();
    try {
      return agent(id, "MAX_CACHE_SIZE=60MiB");
    } finally {
      directory = usual;
    }
  }

  void boot(String type, String vm) throws Exception {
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

  void resume(String target) throws Exception {
    ok(prepareVm(host, name, target, ""));
    home = vm(host, target);
    assertGuestsBytes(home);
  }

  void assertGuestsBytes(Path files) throws IOException {
    assertThat(Arrays.mismatch(Files.readAllBytes(files.resolve("disk")), guest.disk))
        .as("disk in %s, seed %d", files, seed)
        .isEqualTo(-1);
    assertThat(Arrays.mismatch(Files.readAllBytes(files.resolve("memory")), guest.memory))
        .as("memory in %s, seed %d", files, seed)
        .isEqualTo(-1);
  }

  /** Waits for the last save, checks it, and returns its memory file. */
  @CanIgnoreReturnValue
  SetFile assertStored() throws Exception {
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
          expanded.resolve(file.getName()),
          threads);
    }
    assertGuestsBytes(expanded);
    return Maps.uniqueIndex(files, SetFile::getName).get("memory");
  }

  Path cached(Sha256 blob) {
    return host.directory.resolve("cache").resolve(blob.location());
  }

  /** Changes a byte, but not the time. */
  static void flip(Path file, int at) throws IOException {
    FileTime time = Files.getLastModifiedTime(file);
    write(file, at, new byte[] {(byte) ~Files.readAllBytes(file)[at]});
    Files.setLastModifiedTime(file, time);
  }
}
