package dev.assetmanagerd.asset;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.settings.HostSelector;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Checks the fields that all requests to move a channel or an image name share. */
public final class ChannelRequests {
  private static final Duration DEFAULT_WARM_TIMEOUT = Duration.ofHours(1);

  private ChannelRequests() {}

  /** Returns a channel that is to move to a new asset. Throws unless the caller may move it. */
  public static String movedWithAsset(String channel) {
    if (!Caller.current().moves(FieldChecks.channel("channel", channel))) {
      throw ApiErrors.permissionDenied(
          "channel: moving a channel needs the role operator, or a scope with that channel");
    }
    return channel;
  }

  /** Returns the fields that make a move wait for warm hosts. */
  public static MoveChannel warmMove(MoveChannelRequest.Warm warm) {
    long seconds = FieldChecks.seconds("warm.timeout_seconds", warm.getTimeoutSeconds());
    if (warm.getPercent() < 0 || warm.getPercent() > 100) {
      throw ApiErrors.invalid(
          "warm.percent", "is " + warm.getPercent() + "; must be from 1 to 100");
    }
    var _ = hosts("warm.hosts", warm.getHosts());
    return MoveChannel.newBuilder()
        .setWarmHosts(warm.getHosts())
        .setWarmPercent(warm.getPercent() % 100)
        .setWarmMillis(
            seconds == 0 ? DEFAULT_WARM_TIMEOUT.toMillis() : TimeUnit.SECONDS.toMillis(seconds))
        .build();
  }

  /** Checks only the syntax of a selector, and not whether its hosts exist. */
  public static HostSelector hosts(String field, String text) {
    try {
      return HostSelector.parse(FieldChecks.text(field, text, FieldChecks.MAX_NAME_CHARS));
    } catch (IllegalArgumentException e) {
      throw ApiErrors.invalid(field, text, String.valueOf(e.getMessage()));
    }
  }

  public static Note note(Note note) {
    return Note.newBuilder()
        .setMovedBy(
            FieldChecks.text("note.moved_by", note.getMovedBy(), FieldChecks.MAX_NAME_CHARS))
        .setReason(FieldChecks.text("note.reason", note.getReason(), FieldChecks.MAX_NAME_CHARS))
        .build();
  }
}
