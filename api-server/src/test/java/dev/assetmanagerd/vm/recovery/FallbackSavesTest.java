package dev.assetmanagerd.vm.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.NoteBlobs;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmVersion;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.Save;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What retention must not delete after somebody restores a damaged VM to an old checkpoint. */
class FallbackSavesTest {
  /**
   * A record lists saves, the head first. The save "b4" has the epoch b and the sequence number 4,
   * and every history begins with a1 and a2. "!" marks a checkpoint, and "?" a save without its
   * file. Commas separate records, and a recovery runs at each semicolon and at the end.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a3 a1!, a4? a1!                   | a3
          a4? a3? a1!                       | a3
          a2 a1!; a3 a1!, a4? a1!           | a3
          a2? a1!; a4? a3                   | a3
          a2 a1!; b5? a1!, c3 a1!           | a2 c3
          b3 a1!; b6? a1! c5!               | b3
          b3; b6? c5! a1!                   | b3
          b4, b8? a1!; c3, c7? a1!          | b4 c3
          b5 b4, b8? a1!, c3, c7? a1!       | b5 c3
          b4 b3 a1! c7! c6; b9? b8? a1! c7! | b4
          c6 c5 a1!; b9? b4 a1! c7!         | b4
          c3 a1!; b4 a1!, b8? b7? a1!       | b4 c3
          """)
  void newestIntactSaveOfEachHistoryBecomesACheckpoint(
      String recoveries, String kept, @TempDir Path directory) throws IOException {
    try (StoredFleet fleet = new StoredFleet(directory)) {
      recover(fleet, recoveries);

      assertThat(checkpointsAfterRestore(fleet)).contains(kept.split(" ", -1));
    }
  }

  @Test
  void damageThatIsFoundAfterADivergenceCountsToo(@TempDir Path directory) throws IOException {
    try (StoredFleet fleet = new StoredFleet(directory)) {
      recover(fleet, "b4 b3 a1!; c7 c6 a1!");
      var missing = NoteBlobs.newBuilder().addMissingAssetIds("c7-disk");
      fleet
          .node
          .module
          .node()
          .registry()
          .proposeInTerm(0, Command.newBuilder().setNoteBlobs(missing));

      assertThat(checkpointsAfterRestore(fleet)).contains("b4", "c6");
    }
  }

  private static void recover(StoredFleet fleet, String recoveries) throws IOException {
    for (String records : recoveries.split("; ", -1)) {
      for (String record : records.split(", ", -1)) {
        store(fleet, record.split(" ", -1));
      }
      fleet.recover();
    }
  }

  private static List<String> checkpointsAfterRestore(StoredFleet fleet) {
    var vms = VmServiceGrpc.newBlockingStub(fleet.node.channel());
    var _ = vms.restoreVm(RestoreVmRequest.newBuilder().setName("vm").setCheckpoint("a1").build());
    return vms
        .getVm(GetVmRequest.newBuilder().setName("vm").build())
        .getVm()
        .getSavesList()
        .stream()
        .filter(save -> !save.getCheckpoint().isEmpty())
        .map(Save::getId)
        .toList();
  }

  private static void store(StoredFleet fleet, String[] saves) throws IOException {
    RecoveryRecord.Builder vm = fleet.record("vm");
    var ancestry = new VmVersionVector(List.of(VmVersionVector.version('a', 2)));
    for (String text : saves) {
      String id = text.substring(0, 2);
      VmVersion origin = VmVersionVector.version(id.charAt(0), Long.parseLong(id.substring(1)));
      ancestry = ancestry.union(new VmVersionVector(List.of(origin)));
      DeletedRecord.Builder member =
          fleet.blob(vm, id + "-disk", AssetType.ASSET_TYPE_SNAPSHOT_FILE);
      Asset file = member.getAsset();
      if (text.endsWith("?")) {
        Files.delete(fleet.node.blobDirectory.resolve(file.getLocation()));
      }
      Manifest.Builder manifest = Manifest.newBuilder();
      manifest
          .addVariantsBuilder()
          .addFilesBuilder()
          .setName("disk")
          .setAssetId(file.getId())
          .setChecksum(file.getChecksum())
          .setSizeBytes(file.getSizeBytes());
      ByteString json = Manifests.write(manifest.build());
      DeletedRecord.Builder save =
          fleet.blob(vm, id, AssetType.ASSET_TYPE_SET, json.toByteArray()).setMetadata(json);
      save.addMembersBuilder().setAssetId(file.getId()).setChecksum(file.getChecksum());
      save.getSnapshotBuilder()
          .setVm("vm")
          .setUid(StoredFleet.uid(vm))
          .setNumber(origin.getSequence())
          .setOrigin(origin)
          .getNoteBuilder()
          .setCheckpoint(text.endsWith("!") ? id : "");
      vm.addSaves(save).addMembers(member);
    }
    long sequence = ancestry.latest().getSequence();
    vm.setSequence(sequence)
        .addAllAncestry(ancestry.stored())
        .getRecordBuilder()
        .setRevision(sequence);
    fleet.put(vm);
  }
}
