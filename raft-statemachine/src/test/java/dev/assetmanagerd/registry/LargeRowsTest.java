package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecoverErasure;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.registry.command.ReplacedSaves;
import dev.assetmanagerd.vm.v1.Erasure;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A limit on the number of rows does not protect the heap from rows that are large. */
class LargeRowsTest {
  @AutoClose private TestRegistry registry;

  @BeforeEach
  void open(@TempDir Path directory) {
    registry = new TestRegistry(directory.resolve("registry.db"));
    registry.apply(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
  }

  @Test
  void entryReportsNoChangesIfTheirLabelsAreTooLargeToKeep() {
    Asset.Builder asset = Commands.asset("a").toBuilder();
    IntStream.range(0, 64).forEach(i -> asset.putLabels("key" + i, "x".repeat(1024)));
    registry.apply(Commands.register(asset.build()));
    registry.apply(leases(0, 200));
    registry.apply(leases(200, 400));
    assertThat(registry.database.writer().changes().map(List::size)).contains(200);

    registry.apply(Commands.mark(0, true, "a"));
    assertThat(registry.database.writer().changes().isPresent()).isFalse();

    registry.apply(Commands.register("b"));
    assertThat(registry.database.writer().changes().map(List::size)).contains(1);
  }

  @Test
  void recoveryRecordKeepsEverySaveButNotAllOfTheirLabels() {
    Asset image = Commands.asset("image").toBuilder().putLabels("team", "api").build();
    registry.apply(Commands.register(image));
    for (int save = 1; save <= 80; save++) {
      registry.apply(
          VmTestCommands.pause(
              "s" + save,
              "s" + (save - 1),
              set -> {
                set.setKeep(100);
                set.addMembersBuilder().setAssetId("image").setChecksum(image.getChecksum());
                for (int i = 0; i < 63; i++) {
                  set.getSetBuilder().getAssetBuilder().putLabels("key" + i, "x".repeat(1024));
                  set.getFilesBuilder(0).getAssetBuilder().putLabels("key" + i, "x".repeat(1024));
                }
              }));
    }

    RecoveryRecord record =
        registry
            .database
            .read(view -> new ReplacedSaves(view.context()).recordOf("vm"))
            .orElseThrow();

    assertThat(record.getSavesList()).hasSize(80);
    assertThat(record.getMembersList())
        .hasSize(81)
        .filteredOn(member -> member.getAsset().getId().equals("image"))
        .extracting(member -> member.getAsset().getLabelsMap())
        .containsExactly(image.getLabelsMap());
    assertThat(record.getSaves(0).getAsset().getLabelsMap()).hasSize(64);
    assertThat(record.getSerializedSize()).isLessThan(5 << 20);
  }

  private static Command[] leases(int from, int to) {
    return IntStream.range(from, to)
        .mapToObj(i -> Commands.acquire("a", "lease-" + i, 60))
        .toArray(Command[]::new);
  }

  @Test
  void pageOfLargeErasuresEndsEarly() {
    Erasure.Builder large = Erasure.newBuilder().setName("vm").addHosts("x".repeat(900_000));
    for (int i = 0; i < 8; i++) {
      registry.apply(
          Command.newBuilder()
              .setRecoverErasure(
                  RecoverErasure.newBuilder()
                      .setErasure(large)
                      .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL))
              .build());
    }

    List<Erasure> first = registry.database.read(view -> view.erasures().after(0, 256));
    long last = first.getLast().getNumber();
    List<Erasure> rest = registry.database.read(view -> view.erasures().after("vm", last, 256));

    assertThat(List.of(first.size(), rest.size())).containsExactly(5, 3);
  }

  @Test
  void erasureOfCountlessBlobsFitsIntoAResponseToAnAgent() {
    List<String> blobs = Collections.nCopies(250_000, "x".repeat(77));
    Erasure erasure =
        Erasure.newBuilder().addAllLocations(blobs).addAllRecentLocations(blobs).build();

    Erasure forHosts = registry.database.read(view -> view.erasures().forCaches(erasure));

    assertThat(forHosts.getSerializedSize()).isBetween(1 << 20, 15 << 20);
  }
}
