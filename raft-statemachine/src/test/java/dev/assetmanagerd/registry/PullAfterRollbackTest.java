package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.RollBackChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A rollback that reaches the log just before the result of a pull still holds. */
class PullAfterRollbackTest {
  private static final String CHANNEL = "os/stable";
  private static final Asset BAD =
      Commands.asset("bad").toBuilder().setChecksum("b".repeat(64)).build();

  private static Command move(String assetId, boolean pulled) {
    return Command.newBuilder()
        .setMoveChannel(
            MoveChannel.newBuilder().setName(CHANNEL).setAssetId(assetId).setPulled(pulled))
        .build();
  }

  @Test
  void neitherAReusedNorANewAssetOfAPullUndoesIt(@TempDir Path directory) {
    try (var registry = new TestRegistry(directory.resolve("registry.db"))) {
      registry.apply(
          Commands.raiseFormatLevel(13),
          Commands.register("good"),
          Commands.register(BAD),
          move("good", false),
          move("bad", true),
          Command.newBuilder()
              .setRollBackChannel(RollBackChannel.newBuilder().setName(CHANNEL))
              .build());
      Command.Builder pulled =
          Commands.register(BAD.toBuilder().setId("again").build()).toBuilder();
      pulled.getRegisterAssetBuilder().getBuiltBuilder().setChannel(CHANNEL);
      pulled.getRegisterAssetBuilder().getArrivalBuilder().setPulled(true);

      assertThat(registry.rejection(move("bad", true)).getMessage()).contains("does not undo");
      assertThat(registry.rejection(pulled.build()).getMessage()).contains("does not undo");
      assertThat(registry.exists("again")).isFalse();
      assertThat(registry.one(move("bad", false)).hasRejection()).isFalse();
    }
  }
}
