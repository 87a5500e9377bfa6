package dev.assetmanagerd.vm.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.vm.erasure.ErasureReconciler;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.erasure.StoredMessages;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What sweeps, recoveries and erasures still notice although they ask the store so little. */
class RecoveryFromListingsTest {
  private StoredFleet fleet;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    fleet = new StoredFleet(directory);
  }

  @AfterEach
  void stop() {
    fleet.close();
  }

  @Test
  void truncatedBlobDamagesItsVmUntilItIsBack() throws IOException {
    Asset pack = fleet.store("cut").getMembers(0).getAsset();
    fleet.store("whole");
    fleet.node.plant(pack.getLocation(), new byte[1]);
    assertThat(fleet.recover()).isEqualTo(Map.of("cut", "damaged", "whole", "recovered"));

    fleet.node.plant(pack.getLocation(), new byte[(int) pack.getSizeBytes()]);
    assertThat(fleet.recover()).containsEntry("cut", "damaged");

    fleet.node.plant(pack.getLocation(), pack.getId().getBytes(StandardCharsets.UTF_8));
    assertThat(fleet.recover()).containsEntry("cut", "unchanged");
  }

  @Test
  void erasureAfterARecoverySparesAForkWhoseRecordHasJustArrived() throws IOException {
    RecoveryRecord origin = fleet.store("origin");
    fleet.recover();
    fleet.runJobsAfter(Duration.ofHours(2));
    RecoveryRecord fork = fleet.storeFork("fork", origin);

    fleet.resetCounts();
    fleet.erase("origin");
    Scheduler jobs = fleet.node.module.scheduler();
    jobs.runNow("asset-reaper");
    assertThat(fleet.scans).hasValue(0);
    assertThat(origin.getMembersList()).allMatch(fleet::hasBlob);

    jobs.runNow("vm-reconciler");
    jobs.runNow("asset-reaper");
    assertThat(origin.getMembersList().stream().filter(fleet::hasBlob))
        .containsExactlyElementsOf(fork.getMembersList());
    assertThat(fleet.recover()).containsEntry("fork", "unchanged");
  }

  @Test
  void scanThatHoldsFewNamesStillVisitsEachVmOnce() throws IOException {
    List<String> names = IntStream.range(0, 20).mapToObj(i -> "vm-" + i).toList();
    for (String name : names) {
      fleet.storeErased(name, Duration.ZERO);
    }
    fleet.recover();
    StoreMetadataFiles files = fleet.node.blobs.files();
    for (String file : files.list(".notes/vms/")) {
      files.delete(file);
    }

    List<String> visited = new ArrayList<>();
    for (var scan = new VmRecoveryScan(fleet.node.module.node().registry(), 0, 3);
        !scan.isDone();
        scan.advance()) {
      visited.addAll(scan.list(new RecoveryRecordFiles(files)).keySet());
    }

    assertThat(visited).containsExactlyInAnyOrderElementsOf(names);
  }

  @Test
  void erasuresBeyondWhatAListingRemembersAreRepeatedOnce() throws IOException {
    for (int i = 0; i < 8; i++) {
      fleet.storeErased("vm-" + i, Duration.ZERO);
    }
    NodeContext node = fleet.node.module.node();
    var records =
        new ErasureRecords(
            node.registry(), fleet.node.blobs, () -> StorageBackend.STORAGE_BACKEND_LOCAL);
    var reconciler = new ErasureReconciler(records, Runnable::run, 3);
    reconciler.reconcile(node.clock().instant(), false);
    long index = fleet.node.registry.index();

    reconciler.reconcile(node.clock().instant(), false);

    assertThat(fleet.node.registry.countApplied(Command.KindCase.RECOVER_ERASURE)).isEqualTo(8);
    assertThat(fleet.node.registry.index()).isEqualTo(index);
  }

  @Test
  void largeRecordIsReadUnlessItsFieldsWouldFillTheHeap() throws IOException {
    RecoveryRecord large =
        RecoveryRecord.newBuilder()
            .addAllSaves(Collections.nCopies(100_000, DeletedRecord.getDefaultInstance()))
            .build();
    assertThat(StoredMessages.decode("large", StoredMessages.encode(large), large)).contains(large);

    ByteArrayOutputStream bomb = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bomb)) {
      for (int fields = 0;
          fields <= StoreMetadataFiles.MAX_BYTES / 32;
          fields += large.getSavesCount()) {
        large.writeTo(out);
      }
    }
    assertThat(StoredMessages.decode("bomb", bomb.toByteArray(), large).isPresent()).isFalse();
  }
}
