package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.CondemnBlobs;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.MoveStore;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreRulesTest {
  private static final StorageBackend S3 = StorageBackend.STORAGE_BACKEND_S3;
  private static final Command FINISH = step(MoveStore.newBuilder().setFinish(true));
  private static final Command BEGIN =
      step(
          MoveStore.newBuilder()
              .setBegin(
                  MoveStore.Plan.newBuilder()
                      .setSource(StorageBackend.STORAGE_BACKEND_LOCAL)
                      .setTarget(S3)));

  private TestRegistry registry;

  @BeforeEach
  void open(@TempDir Path directory) {
    registry = new TestRegistry(directory.resolve("live.db"));
    registry.apply(Commands.raiseFormatLevel(6), at("live"));
  }

  @AfterEach
  void close() {
    registry.close();
  }

  @Test
  void liveDeletedAndBackedUpBlobsMoveAndCondemnedOnesStayCondemned() {
    Command.Builder delete = Commands.mark("deleted").toBuilder();
    delete.getMarkDeletingBuilder().setUndeleteMillis(60_000);
    registry.apply(at("gone"), Commands.mark("gone"), at("deleted"), delete.build(), at("kept"));
    registry.apply(
        BackupTestCommands.begin("b"), Commands.mark("kept"), Commands.purge("kept"), BEGIN);
    assertThat(left())
        .extracting(StoreRows.Blob::location)
        .containsExactly("deleted", "kept", "live");

    copyAll();
    registry.apply(FINISH);

    assertThat(registry.asset("live").getBackend()).isEqualTo(S3);
    assertThat(
            read(view -> view.deleted().find("deleted", 0)).orElseThrow().getAsset().getBackend())
        .isEqualTo(S3);
    List<String> orphans =
        read(view -> view.blobs().unreferenced(S3, List.of("deleted", "kept", "live", "orphan")));
    assertThat(orphans).containsExactly("orphan");
    assertThat(condemned()).containsExactly(new BlobRef(S3, "gone"));
  }

  @Test
  void anAssetIsEitherCopiedOrRefused() {
    registry.apply(BEGIN);
    copyAll();
    registry.apply(at("just before"));
    assertThat(registry.rejection(FINISH).getRule()).isEqualTo(Rejection.Rule.RULE_STORE_MOVE);

    copyAll();
    registry.apply(FINISH);

    RegisterSet.Builder halfMoved =
        RegisterSet.newBuilder()
            .setSet(RegisterAsset.newBuilder().setStoreId("m"))
            .addFiles(at("file").getRegisterAsset());
    assertThat(
            registry.apply(
                at("just after"),
                BlobTestCommands.condemn("live"),
                Command.newBuilder().setRegisterSet(halfMoved).build(),
                Command.newBuilder().setImportAssets(ImportAssets.getDefaultInstance()).build()))
        .allMatch(outcome -> outcome.getRejection().getRule() == Rejection.Rule.RULE_STORE_LEFT);
  }

  @Test
  void aDirectUploadHoldsTheMoveUp() {
    assertThat(
            registry
                .one(
                    UploadTestCommands.open(
                        UploadTestCommands.opening("u")
                            .setDirect(true)
                            .setChecksum(BlobTestCommands.CHECKSUM)))
                .hasRejection())
        .isFalse();
    registry.apply(BEGIN);
    copyAll();
    assertThat(registry.one(FINISH).hasRejection()).isTrue();

    registry.apply(UploadTestCommands.close("u"));
    assertThat(registry.one(FINISH).hasRejection()).isFalse();
  }

  @Test
  void whatWasCondemnedInAFormerBucketDoesNotTakeACopy() {
    registry.apply(
        Command.newBuilder()
            .setCondemnBlobs(CondemnBlobs.newBuilder().setBackend(S3).addLocations("live"))
            .build(),
        BEGIN);
    copyAll();
    registry.apply(FINISH);

    assertThat(condemned()).isEmpty();
  }

  @Test
  void copiesOfAnAbortedMoveDoNotCount() {
    registry.apply(BEGIN);
    copyAll();
    registry.apply(step(MoveStore.newBuilder().setAbort(true)), BEGIN);

    assertThat(left()).hasSize(1);
  }

  private void copyAll() {
    for (StoreRows.Blob blob : left()) {
      registry.apply(
          step(
              MoveStore.newBuilder()
                  .setCopied(
                      MoveStore.Copy.newBuilder()
                          .setLocation(blob.location())
                          .setChecksum(blob.checksum()))));
    }
  }

  private List<StoreRows.Blob> left() {
    return read(view -> view.store().left("", 10));
  }

  private List<BlobRef> condemned() {
    return read(view -> view.blobs().condemned(10));
  }

  private <T> T read(Function<RegistryView, T> query) {
    return registry.database.read(query);
  }

  private static Command at(String location) {
    return Commands.register(Commands.asset(location).toBuilder().setLocation(location).build());
  }

  private static Command step(MoveStore.Builder step) {
    return Command.newBuilder().setMoveStore(step.setId("m")).build();
  }
}
