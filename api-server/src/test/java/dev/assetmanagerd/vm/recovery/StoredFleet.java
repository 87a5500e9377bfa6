package dev.assetmanagerd.vm.recovery;

import com.google.common.reflect.Reflection;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.recovery.v1.RecoverVmsRequest;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.Erasure;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * One node without Raft, on the store of a lost cluster. The VMs' records and blobs are written
 * directly, which is far quicker than making them by calls. Jobs run only when the test says so.
 */
final class StoredFleet implements AutoCloseable {
  static final Duration DAY = Duration.ofDays(1);

  final ServiceFixture node;
  final BlobStore countedStore;

  /** By the names of the threads, without their numbers. Pages of a listing do not count. */
  final Map<String, Integer> requests = new ConcurrentHashMap<>();

  /** The most rows of one statement, or names of one listing, that each thread has held. */
  final Map<String, Integer> rows = new ConcurrentHashMap<>();

  /** How often the listing of all VMs' records has begun. */
  final AtomicInteger scans = new AtomicInteger();

  /** The number of read transactions. */
  final AtomicInteger reads = new AtomicInteger();

  StoredFleet(Path directory) throws IOException {
    Files.createDirectories(directory);
    BlobStore[] counted = {null};
    node =
        ServiceFixture.with(
            directory,
            Map.of(ServiceFixture.FROZEN, "", "UNDELETE_WINDOW", "1h", "GC_RATE_LIMIT", "10000"),
            store -> counted[0] = counted(BlobStore.class, store));
    countedStore = counted[0];
    node.registry.reportRowsTo(count -> {
      reads.incrementAndGet();
      rows.merge(thread(), count, Math::max);
    });
    node.module.scheduler().awaitIdle();
  }

  private static String thread() {
    return Thread.currentThread().getName().replaceAll("-?\\d+", "");
  }

  private <T> T counted(Class<T> type, T target) {
    return Reflection.newProxy(
        type,
        (proxy, method, arguments) -> {
          Object result;
          try {
            result = method.invoke(target, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
          String name = arguments == null ? "" : arguments[0].toString();
          if (result instanceof StoreMetadataFiles files) {
            return counted(StoreMetadataFiles.class, files);
          }
          if (result instanceof List<?> names) {
            rows.merge(thread(), names.size(), Math::max);
          }
          if (name.equals(".notes/vms/") || name.equals(".notes/vms/ff/")) {
            scans.incrementAndGet();
          }
          if (!name.isEmpty() && !name.endsWith("/")) {
            requests.merge(thread(), 1, Integer::sum);
          }
          return result;
        });
  }

  void resetCounts() {
    requests.clear();
    rows.clear();
    scans.set(0);
    reads.set(0);
  }

  int allRequests() {
    return requests.values().stream().mapToInt(count -> count).sum();
  }

  /** Stores a VM with two saves of three files each. */
  @CanIgnoreReturnValue
  RecoveryRecord store(String name) throws IOException {
    RecoveryRecord.Builder vm = record(name);
    for (int number = 2; number > 0; number--) {
      List<DeletedRecord> files = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        files.add(
            blob(vm, name + "-" + number + "-" + i, AssetType.ASSET_TYPE_SNAPSHOT_FILE).build());
      }
      addSave(vm, number, files);
    }
    return put(vm);
  }

  /** Stores a VM that has the files of another one's head. */
  @CanIgnoreReturnValue
  RecoveryRecord storeFork(String name, RecoveryRecord origin) throws IOException {
    RecoveryRecord.Builder fork = record(name);
    addSave(fork, 1, origin.getMembersList().subList(0, 3));
    return put(fork);
  }

  /** Stores what is left of a VM that was erased. */
  void storeErased(String name, Duration ago) throws IOException {
    RecoveryRecord.Builder vm = record(name);
    vm.getRecordBuilder().setDeleted(true).setDeletedRevision(2);
    put(vm);
    new ErasureRecords(
            node.module.node().registry(), node.blobs, () -> StorageBackend.STORAGE_BACKEND_LOCAL)
        .write(
            Erasure.newBuilder()
                .setName(name)
                .setRevision(2)
                .setUid(uid(vm))
                .addUids(uid(vm))
                .setErasedAt(node.registry.wallMillis() / 1000 - ago.toSeconds())
                .build());
  }

  RecoveryRecord.Builder record(String name) {
    RecoveryRecord.Builder vm = RecoveryRecord.newBuilder().setName(name).setSequence(2);
    vm.getRecordBuilder()
        .setRevision(2)
        .setFirstNumber(1)
        .setCreatedAt(1)
        .setWritesRecorded(true)
        .getOptionsBuilder()
        .setKeep(2);
    return vm;
  }

  static String uid(RecoveryRecord.Builder vm) {
    return VmRows.uid(vm.getName(), vm.getRecord());
  }

  private void addSave(RecoveryRecord.Builder vm, int number, List<DeletedRecord> files) {
    DeletedRecord.Builder save = blob(vm, vm.getName() + "-" + number, AssetType.ASSET_TYPE_SET);
    save.setMetadata(ByteString.copyFromUtf8("{}"))
        .getSnapshotBuilder()
        .setVm(vm.getName())
        .setUid(uid(vm))
        .setNumber(number);
    for (DeletedRecord file : files) {
      save.addMembersBuilder()
          .setAssetId(file.getAsset().getId())
          .setChecksum(file.getAsset().getChecksum());
    }
    vm.addSaves(save).addAllMembers(files);
  }

  DeletedRecord.Builder blob(RecoveryRecord.Builder writer, String id, AssetType type) {
    return blob(writer, id, type, id.getBytes(StandardCharsets.UTF_8));
  }

  DeletedRecord.Builder blob(
      RecoveryRecord.Builder writer, String id, AssetType type, byte[] bytes) {
    String checksum = ServiceFixture.sha256(bytes);
    String location = new Sha256(checksum).location() + ".100000001";
    node.plant(location, bytes);
    DeletedRecord.Builder blob = DeletedRecord.newBuilder();
    blob.getWriterBuilder().setVm(writer.getName()).setUid(uid(writer));
    blob.getAssetBuilder()
        .setId(id)
        .setName(id)
        .setType(type)
        .setStatus(AssetStatus.ASSET_STATUS_AVAILABLE)
        .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
        .setLocation(location)
        .setChecksum(checksum)
        .setSizeBytes(bytes.length);
    return blob;
  }

  @CanIgnoreReturnValue
  RecoveryRecord put(RecoveryRecord.Builder vm) throws IOException {
    new RecoveryRecordFiles(node.blobs.files()).put(vm.build());
    return vm.build();
  }

  /** Runs {@code vm recover}, and returns the result for each VM. */
  @CanIgnoreReturnValue
  Map<String, String> recover() {
    Map<String, String> results = new HashMap<>();
    var recovery = RecoveryServiceGrpc.newBlockingStub(node.channel());
    var done = recovery.recoverVms(RecoverVmsRequest.newBuilder().setRestart(true).build());
    while (true) {
      done.getVmsList().forEach(vm -> results.put(vm.getName(), vm.getResult()));
      if (done.getPartsDone() == done.getParts()) {
        return results;
      }
      done =
          recovery.recoverVms(
              RecoverVmsRequest.newBuilder().setPartsDone(done.getPartsDone()).build());
    }
  }

  void erase(String name) {
    var _ =
        VmServiceGrpc.newBlockingStub(node.channel())
            .deleteVm(DeleteVmRequest.newBuilder().setName(name).setErase(true).build());
  }

  /** Lets time pass for the jobs, and waits for those that become due. */
  void runJobsAfter(Duration time) {
    node.module.scheduler().advance(time);
    node.module.scheduler().awaitIdle();
  }

  boolean hasBlob(DeletedRecord asset) {
    return Files.exists(node.blobDirectory.resolve(asset.getAsset().getLocation()));
  }

  @Override
  public void close() {
    node.close();
  }
}
