package dev.assetmanagerd.registry;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.ChangeLabels;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeleteChannel;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.ReleaseImage;
import dev.assetmanagerd.log.v1.RemoveSignatures;
import dev.assetmanagerd.log.v1.RollBackChannel;
import dev.assetmanagerd.log.v1.RollBackImage;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Random commands about channels, image names, labels, signatures and deleted assets. */
final class RandomRollouts {
  private final Random random;
  private final Supplier<String> assetId;

  /** Ids that may have been deleted, the latest last. */
  private final List<String> deleted = new ArrayList<>(List.of("none"));

  /** The last move that was to wait, which the next end most often means. */
  private MoveChannel warming = MoveChannel.getDefaultInstance();

  /** The same for image names. */
  private ReleaseImage release = ReleaseImage.getDefaultInstance();

  RandomRollouts(Random random, Supplier<String> assetId) {
    this.random = random;
    this.assetId = assetId;
  }

  private String channel() {
    return "line/" + random.nextInt(2);
  }

  String reference() {
    return random.nextInt(5) == 0 ? channel() : assetId.get();
  }

  private Note note() {
    return Note.newBuilder()
        .setCaller("forged")
        .setMovedBy("p" + random.nextInt(2))
        .setReason("r" + random.nextInt(9))
        .build();
  }

  Command.Builder move() {
    MoveChannel.Builder move =
        MoveChannel.newBuilder()
            .setName(random.nextInt(40) == 0 ? "plain" : channel())
            .setAssetId(reference())
            .setNote(note());
    if (random.nextInt(6) == 0) {
      move.setExpectedRevision(random.nextInt(3));
    }
    if (random.nextInt(3) == 0) {
      move.setKeep(random.nextInt(20) == 0 ? 51 : random.nextInt(3));
    }
    if (random.nextInt(3) == 0) {
      // The end must name the deadline, and only that of an endless wait is known here.
      move.setWarmMillis(random.nextInt(5) == 0 ? random.nextInt(20) - 2 : Long.MAX_VALUE)
          .setWarmHosts("n" + random.nextInt(2))
          .setWarmPercent(random.nextInt(4) == 0 ? random.nextInt(110) : 0);
      warming = move.build();
    }
    return Command.newBuilder().setMoveChannel(move);
  }

  Command.Builder endWarming() {
    return Command.newBuilder()
        .setEndWarming(
            EndWarming.newBuilder()
                .setName(warming.getName())
                .setAssetId(random.nextInt(8) == 0 ? assetId.get() : warming.getAssetId())
                .setDeadlineMillis(Long.MAX_VALUE)
                .setError(random.nextInt(4) == 0 ? "late" : ""));
  }

  Command.Builder rollBack() {
    RollBackChannel.Builder back =
        RollBackChannel.newBuilder()
            .setName(channel())
            .setToRevision(random.nextInt(3) == 0 ? random.nextInt(5) - 1 : 0)
            .setNote(note());
    if (random.nextInt(6) == 0) {
      back.setExpectedRevision(random.nextInt(4));
    }
    return Command.newBuilder().setRollBackChannel(back);
  }

  Command.Builder releaseImage(String name) {
    ReleaseImage.Builder next =
        ReleaseImage.newBuilder().setName(name).setAssetId(assetId.get()).setNote(note());
    if (random.nextInt(3) == 0) {
      next.getWarmMoveBuilder().setWarmMillis(Long.MAX_VALUE);
      release = next.build();
    }
    return Command.newBuilder().setReleaseImage(next);
  }

  Command.Builder rollBackImage(String name) {
    return Command.newBuilder()
        .setRollBackImage(
            RollBackImage.newBuilder()
                .setName(name)
                .setToAssetId(random.nextInt(4) == 0 ? assetId.get() : ""));
  }

  Command.Builder endImageWarming() {
    Command.Builder end = endWarming();
    end.getEndWarmingBuilder()
        .setOfImage(true)
        .setName(release.getName())
        .setAssetId(release.getAssetId());
    return end;
  }

  Command.Builder deleteChannel() {
    return Command.newBuilder().setDeleteChannel(DeleteChannel.newBuilder().setName(channel()));
  }

  Command.Builder changeLabels() {
    ChangeLabels.Builder change = ChangeLabels.newBuilder();
    for (int i = random.nextInt(30) == 0 ? 0 : 1 + random.nextInt(2); i > 0; i--) {
      Edit.Builder edit = change.addEditsBuilder().setAssetId(assetId.get());
      if (random.nextInt(3) > 0) {
        edit.putSet(random.nextInt(40) == 0 ? "" : key(), value());
      }
      if (random.nextInt(3) == 0) {
        edit.addRemove(key());
      }
      if (random.nextInt(5) == 0) {
        edit.setExpectedRevision(random.nextInt(2));
      }
      if (random.nextInt(8) == 0) {
        edit.putExpectedLabels(key(), value());
      }
    }
    return Command.newBuilder().setChangeLabels(change);
  }

  private String key() {
    return random.nextInt(3) > 0 ? "k" : "l";
  }

  private String value() {
    return "v" + random.nextInt(2);
  }

  long undeleteMillis(List<String> ids) {
    if (random.nextInt(3) == 0) {
      return 0;
    }
    deleted.addAll(ids);
    return random.nextInt(60_000) - 1_000L;
  }

  Command.Builder undelete() {
    return Command.newBuilder()
        .setUndeleteAsset(
            UndeleteAsset.newBuilder()
                .setAssetId(
                    deleted.get(deleted.size() - 1 - random.nextInt(Math.min(3, deleted.size()))))
                .setNumber(random.nextInt(6) == 0 ? random.nextInt(3) : 0));
  }

  Command.Builder purge() {
    return Command.newBuilder()
        .setPurgeDeleted(
            PurgeDeleted.newBuilder()
                .setAssetId(random.nextInt(3) == 0 ? assetId.get() : "")
                .setAll(random.nextInt(5) == 0)
                .setNumber(random.nextInt(4) == 0 ? 1 + random.nextInt(deleted.size() + 1) : 0)
                .setLimit(random.nextInt(4)));
  }

  /** Often empty. */
  ByteString signature() {
    return ByteString.copyFromUtf8("s".repeat(random.nextInt(4)));
  }

  Command.Builder sign() {
    return Command.newBuilder()
        .setAddSignature(
            AddSignature.newBuilder().setAssetId(assetId.get()).setSignature(signature()));
  }

  /** Mostly none; sometimes so many that they fill an asset, or do not fit. */
  List<ByteString> moreSignatures() {
    return IntStream.range(0, random.nextInt(6) == 0 ? 12 + random.nextInt(6) : 0)
        .mapToObj(i -> ByteString.copyFromUtf8("s".repeat(2 + i)))
        .toList();
  }

  Command.Builder unsign() {
    RemoveSignatures.Builder remove = RemoveSignatures.newBuilder().setAssetId(assetId.get());
    if (random.nextInt(20) > 0) {
      remove.addSignatureIds(ModelAssets.idOf(signature()));
    }
    if (random.nextInt(4) == 0) {
      remove.addRequiredIds(ModelAssets.idOf(signature()));
    }
    return Command.newBuilder().setRemoveSignatures(remove);
  }
}
