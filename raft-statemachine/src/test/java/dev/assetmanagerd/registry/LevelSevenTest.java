package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** During an upgrade, this program and the released one apply the same log. */
class LevelSevenTest {
  /** What {@link #history} returns with the jars of release 49fb3257. */
  private static final String RELEASED =
      "223340856d977963f1bffe6f83ed103cf0c6ab487bf4674b78473b7f8b497f24";

  @Test
  void snapshotsHaveTheOutcomesAndStatesOfTheRelease(@TempDir Path directory) {
    assertThat(history(directory.resolve("registry"))).isEqualTo(RELEASED);
  }

  static String history(Path file) {
    Random random = new Random(7);
    Hasher all = Hashing.sha256().newHasher();
    try (TestRegistry registry = new TestRegistry(file)) {
      registry.one(Commands.raiseFormatLevel(7));
      for (int entry = 0; entry < 300; entry++) {
        registry.reading += 500L * random.nextInt(3);
        registry
            .apply(Stream.generate(() -> command(random)).limit(10).toArray(Command[]::new))
            .forEach(outcome -> all.putBytes(outcome.toByteArray()));
        all.putUnencodedChars(registry.hash());
      }
    }
    return all.hash().toString();
  }

  private static Command command(Random random) {
    String id = "s" + random.nextInt(12);
    String vm = List.of("", "a", "a", "b").get(random.nextInt(4));
    Command.Builder command = Command.newBuilder();
    switch (random.nextInt(14)) {
      case 0 -> command.getExpireVmBuilder().setName(vm);
      case 1 -> command.getUndeleteAssetBuilder().setAssetId(id);
      case 2 -> command.mergeFrom(Commands.acquire(id, "lease" + random.nextInt(), 1));
      case 3 ->
          command.mergeFrom(
              QuotaTestCommands.set(
                  QuotaTestCommands.label("k", "v"),
                  4096L * random.nextInt(40),
                  random.nextInt(40)));
      case 4 ->
          command.mergeFrom(
              QuotaTestCommands.reserve(
                  "r", QuotaTestCommands.claim("", Map.of("k", "v"), 4096), random.nextInt(9000)));
      case 5, 6 ->
          command
              .getMarkDeletingBuilder()
              .addAssetIds(id)
              .setUndeleteMillis(9000)
              .setEndLeases(true);
      case 7, 8, 9 ->
          command
              .getMarkDeletingBuilder()
              .addAssetIds(id)
              .setUndeleteMillis(3000)
              .setOnlyExpired(random.nextBoolean())
              .setReason(MarkDeleting.Reason.REASON_GARBAGE);
      default -> {
        RegisterSet.Builder set =
            command
                .getRegisterSetBuilder()
                .setSet(
                    part(id, AssetType.ASSET_TYPE_SET)
                        .setQuotaReservationId(random.nextBoolean() ? "r" : ""))
                .addFiles(part(id + ".file", AssetType.ASSET_TYPE_SNAPSHOT_FILE))
                .setKeep(random.nextInt(4));
        set.getSnapshotBuilder().setVm(vm).setTtlMillis(2000L * random.nextInt(3));
        for (int i = 0; i < 16; i++) {
          set.addAncestors(
              "s"
                  + random.nextInt(12)
                  + (i % 2 == 0 ? "" : "@" + Commands.asset(id).getChecksum()));
        }
        if (random.nextInt(4) == 0) {
          set.addMembersBuilder()
              .setAssetId("s" + random.nextInt(12) + ".file")
              .setChecksum(Commands.asset(id).getChecksum());
        }
      }
    }
    return command.build();
  }

  private static RegisterAsset.Builder part(String id, AssetType type) {
    return RegisterAsset.newBuilder()
        .setAsset(Commands.asset(id).toBuilder().setType(type).putLabels("k", "v"));
  }
}
