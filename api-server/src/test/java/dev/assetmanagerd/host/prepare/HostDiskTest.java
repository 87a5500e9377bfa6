package dev.assetmanagerd.host.prepare;

import static dev.assetmanagerd.server.node.ServiceFixture.bytes;
import static dev.assetmanagerd.server.node.ServiceFixture.rootfs;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The cache and the ready copies of one host, whose store is remote. */
@Tag("slow")
class HostDiskTest {
  private static final int LARGE = 17 << 20;
  private static final int SMALL = 100_000;

  @TempDir private Path temp;
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private final AtomicLong cacheSeconds = new AtomicLong();
  private Path cacheDirectory;
  private BlobCache cache;
  private ServiceFixture service;

  @AfterEach
  void stop() throws Exception {
    while (!opened.isEmpty()) {
      opened.pop().close();
    }
  }

  @Test
  void emptiedCacheIsFilledAgain() throws IOException {
    start(temp.resolve("cache"), 10 * SMALL);
    upload("image", SMALL);
    prepare("image", "vm-1");

    MoreFiles.deleteDirectoryContents(cacheDirectory, RecursiveDeleteOption.ALLOW_INSECURE);
    Host.State shown = Hosts.where(service, "image").getState();
    prepare("image", "vm-2");

    assertThat(shown).isEqualTo(Host.State.STATE_ABSENT);
    assertThat(disk("vm-2")).hasSameBinaryContentAs(disk("vm-1"));
    assertThat(cacheDirectory.resolve("lock")).exists();
  }

  @Test
  void brokenCacheIsNotBlamedOnTheStore() throws IOException {
    start(temp.resolve("cache"), 10 * SMALL);
    upload("image", SMALL);
    Files.delete(cacheDirectory.resolve("partial"));
    Files.createFile(cacheDirectory.resolve("partial"));

    assertThatThrownBy(() -> prepare("image", "vm"))
        .hasMessageContaining("CACHE_DIR")
        .hasMessageNotContaining("store");
  }

  @Test
  @Tag("root")
  void cacheWithoutInodesSaysSoAndRecovers() throws Exception {
    Path disk = mount(ScratchFileSystem.tmpfs(temp, "size=4m,nr_inodes=16"));
    start(disk.resolve("cache"), 10 * SMALL);
    upload("image", SMALL);
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 16; i++) {
                Files.createFile(disk.resolve("other-" + i));
              }
            })
        .isInstanceOf(IOException.class);

    for (int i = 0; i < 2; i++) { // a fetch needs one inode for its file, and one for a directory
      assertThatThrownBy(() -> prepare("image", "vm"))
          .hasMessageContaining("RESOURCE_EXHAUSTED: the disk of the cache has no inodes left");
      Files.delete(disk.resolve("other-" + i));
    }
    Files.delete(disk.resolve("other-2"));

    prepare("image", "vm");
    assertThat(disk("vm")).hasSize(SMALL);
  }

  @Test
  @Tag("root")
  void readyCopiesGoBeforeCachedFilesWhenAFetchFindsTheDiskFull() throws Exception {
    Path disk = mount(ScratchFileSystem.ext4(temp));
    Files.createSymbolicLink(temp.resolve("jail"), Files.createDirectory(disk.resolve("jail")));
    start(disk.resolve("cache"), 10L * LARGE);
    Asset first = upload("first", LARGE);
    upload("needed", LARGE / 2);
    assertThat(Hosts.prefetch(service, "first").getReadyCopies()).isEqualTo(1);
    long free = Files.getFileStore(disk).getUnallocatedSpace();
    Process fill = new ProcessBuilder("fallocate", "-l", "" + free, disk + "/others").start();
    var _ = fill.waitFor(); // it may fail, after it has taken all that it could
    try (FileChannel others = FileChannel.open(disk.resolve("others"), StandardOpenOption.WRITE)) {
      others.truncate(others.size() - (1 << 20));
    }

    assertThat(Hosts.prefetch(service, "needed").getState()).isEqualTo(Host.State.STATE_PRESENT);

    assertThat(cached(first)).exists();
    assertThat(service.copies.all()).isEmpty();
  }

  @Test
  void fileOfADeletedAssetIsEvictedFirst() throws IOException {
    start(temp.resolve("cache"), 5 * SMALL / 2);
    Asset oldest = fetch("oldest");
    Asset deleted = fetch("deleted");
    delete("deleted");

    fetch("needed");

    assertThat(cached(oldest)).exists();
    assertThat(cached(deleted)).doesNotExist();
  }

  @Test
  void fileOfAPurgedAssetGoesByItself() throws IOException {
    start(temp.resolve("cache"), 10 * SMALL);
    Asset live = fetch("live");
    Asset deleted = fetch("deleted");
    Asset purged = fetch("purged");
    delete("deleted");
    delete("purged");
    purge("purged");
    cacheSeconds.addAndGet(60);

    await().atMost(Duration.ofSeconds(20)).until(() -> Files.notExists(cached(purged)));
    assertThat(cached(deleted)).as("while it can be undeleted").exists();

    purge("deleted");
    await().atMost(Duration.ofSeconds(20)).until(() -> Files.notExists(cached(deleted)));
    assertThat(cached(live)).exists();
  }

  @Test
  void copyThatIsCountedAfterAnEvictionIsUsable() throws IOException {
    assumeNoReflinks();
    start(temp.resolve("cache"), LARGE + SMALL / 2);
    Asset image = upload("image", LARGE);
    assertThat(Hosts.prefetch(service, "image").getReadyCopies()).isEqualTo(1);
    fetch("other");
    assertThat(cached(image)).doesNotExist();

    assertThat(Hosts.prefetch(service, "image").getReadyCopies()).isEqualTo(1);
    prepare("image", "vm");

    assertThat(service.module.prepareCounters().files.get(PlacementMethod.READY)).isEqualTo(1);
  }

  @Test
  void damagedFileOfTheCacheGetsNoCopyAndIsFetchedAgain() throws IOException {
    assumeNoReflinks();
    start(temp.resolve("cache"), 10L * LARGE);
    Asset image = upload("image", LARGE);
    prepare("image", "vm-1");
    FileTime time = Files.getLastModifiedTime(cached(image));
    Files.setPosixFilePermissions(cached(image), PosixFilePermissions.fromString("rw-r--r--"));
    Files.setLastModifiedTime(Files.write(cached(image), bytes(LARGE, 0)), time);

    Hosts.prefetch(service, "image");
    prepare("image", "vm-2");

    assertThat(Files.mismatch(disk("vm-1"), disk("vm-2"))).isEqualTo(-1);
  }

  private void assumeNoReflinks() throws IOException {
    Assumptions.assumeFalse(
        Set.of("xfs", "btrfs").contains(Files.getFileStore(temp).type()),
        "does not apply with reflinks");
  }

  private Path mount(ScratchFileSystem disk) {
    opened.push(disk);
    return disk.directory();
  }

  private void start(Path directory, long maxBytes) throws IOException {
    cacheDirectory = directory;
    cache =
        BlobCache.open(
            BlobCacheOptions.of(directory, maxBytes, 2, Duration.ofSeconds(20)),
            digests -> Set.of(),
            new Scheduler(
                ((InstantSource) () -> Instant.ofEpochSecond(cacheSeconds.get()))
                    .withZone(ZoneOffset.UTC),
                System::nanoTime));
    opened.push(cache);
    service =
        ServiceFixture.on(
            temp,
            Map.of(
                "STORAGE_BACKEND", "nfs",
                "NFS_PATH", temp.resolve("blobs").toString(),
                "MAX_ASSET_SIZE", "104857600",
                "UNDELETE_WINDOW", "1h"),
            SharedDirectoryBlobStore.open(temp.resolve("blobs"), "n1"),
            new RemoteAssetSources(Optional.of(cache), Map.of(), digest -> List.of()),
            transfers -> transfers);
    opened.push(service);
  }

  @CanIgnoreReturnValue
  private Asset upload(String id, int size) {
    return service.upload(rootfs(id).setId(id), bytes(size, id.hashCode()));
  }

  @CanIgnoreReturnValue
  private Asset fetch(String id) {
    Asset asset = upload(id, SMALL);
    prepare(id, "vm-of-" + id);
    return asset;
  }

  private void prepare(String id, String vm) {
    var _ =
        service
            .stubWithHeader("assetmanager-ahead", "0")
            .prepareAssets(
                PrepareAssetsRequest.newBuilder()
                    .addAssetIds(id)
                    .setTargetPath(service.vmRoot.resolve(vm).toString())
                    .build());
  }

  private void delete(String id) {
    var _ = service.stub().deleteAsset(DeleteAssetRequest.newBuilder().setId(id).build());
  }

  private void purge(String id) {
    var _ =
        GarbageServiceGrpc.newBlockingStub(service.channel())
            .purgeDeletedAssets(PurgeDeletedAssetsRequest.newBuilder().setAssetId(id).build());
  }

  private Path cached(Asset asset) {
    return cacheDirectory.resolve(new Sha256(asset.getChecksum()).location());
  }

  private Path disk(String vm) {
    return service.vmRoot.resolve(vm).resolve("rootfs.ext4");
  }
}
