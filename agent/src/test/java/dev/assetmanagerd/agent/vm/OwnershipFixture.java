package dev.assetmanagerd.agent.vm;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.DurableSetFetcher;
import dev.assetmanagerd.agent.save.journal.JournalFiles;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.PackResources;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCacheOptions;
import dev.assetmanagerd.storage.cache.PinnedBlobs;
import dev.assetmanagerd.storage.place.FilePlacer;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Random;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A host with real claims and a real journal, and the VM "vm". */
abstract class OwnershipFixture {
  final FakeRegistry cluster = new FakeRegistry();
  private final Random random = new Random(1);
  @TempDir Path temp;

  /** Each idle thread keeps its buffers, so a pool for each test would fill the heap. */
  private static final PackResources PACKS = new PackResources();

  @AutoClose BlobCache cache;
  String hostId = "here";
  String bootId = "boot";
  Clock clock = Clock.fixed(Instant.ofEpochSecond(1000), ZoneOffset.UTC);
  SaveJournal journal;
  ClaimStore claims;
  VmOwnership ownership;
  VmStateReporter reports;
  VmRunLifecycle runs;

  @BeforeEach
  void open() throws IOException {
    cache =
        BlobCache.open(
            BlobCacheOptions.of(temp.resolve("cache"), 1 << 30, 1, Duration.ofMinutes(1)),
            PinnedBlobs.NONE,
            new Scheduler(clock, System::nanoTime));
    restart();
  }

  void restart() throws IOException {
    AssetFiles files =
        new AssetFiles(
            cache,
            asset -> List.of(),
            asset -> List.of(),
            asset -> "",
            SignatureCheck.none(),
            PACKS);
    journal =
        new SaveJournal(
            new JournalFiles(temp, temp.resolve("cache")),
            new DurableSetFetcher(cache, new SetFiles(files), Duration.ofMinutes(1)),
            new VmDirectoryRecords(
                temp.resolve("directories"), new FilePlacer(List.of(temp), clock)),
            FailPoints.off());
    DiskSpaceReserve disk = new DiskSpaceReserve(temp.resolve("reserve"));
    IdempotentResponseStore calls = new IdempotentResponseStore(temp.resolve("calls"), disk, clock);
    claims = new ClaimStore(temp.resolve("claims"), disk, journal, calls);
    ownership = new VmOwnership(hostId, claims, journal, cluster, random);
    reports = new VmStateReporter(ownership, claims, journal, entry -> "", clock);
    runs = new VmRunLifecycle(ownership, calls, bootId);
  }

  static DirectoryRecord directory(String path) {
    return DirectoryRecord.newBuilder()
        .setPath(path)
        .setInstance(path)
        .setIdentity("directory")
        .build();
  }

  @CanIgnoreReturnValue
  Claim prepare(String path) throws IOException {
    return ownership.prepare("vm", path, grant -> directory(path));
  }

  Claim claim() {
    return claims.find("vm").orElseThrow();
  }

  @CanIgnoreReturnValue
  SaveEntry save(String id, boolean release) throws IOException {
    Claim claim = claim();
    SaveEntry.Builder entry =
        SaveEntry.newBuilder()
            .setToken(id)
            .setAcceptedAt(clock.instant().getEpochSecond())
            .setDirectory(claim.getDirectory().toBuilder().setSequence(claim.getSaveNumber() + 1));
    entry.getSaveBuilder().setName("vm").setRelease(release);
    entry.getContentBuilder().addMarks(id).addHistory(id);
    entry
        .getSetBuilder()
        .setId(id)
        .setSeenRevision(5)
        .setClaim(claim.getId())
        .setSaveNumber(claim.getSaveNumber() + 1)
        .getVmBuilder()
        .setName("vm");
    return journal.accept(entry.build(), journal.begin(id, id));
  }

  void upload(SaveEntry save) throws IOException {
    cluster.vm.getHeadBuilder().setId(save.getToken());
    journal.markDurable(save, Asset.getDefaultInstance(), save.getContent(), ended -> {});
  }

  static void assertFails(Code code, String text, ThrowingCallable call) {
    assertThatThrownBy(call).hasMessageStartingWith(code.name()).hasMessageContaining(text);
  }

  void assertNoOfflineResume() throws IOException {
    restart();
    cluster.reachable = false;
    assertFails(Code.UNAVAILABLE, "", () -> prepare("/offline"));
    cluster.reachable = true;
  }
}
