package dev.assetmanagerd.registry.table;

import com.google.common.collect.Maps;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads and writes channels. Finds none if the format level predates them. */
public final class ChannelRows {
  /** How many moves of a channel are remembered. */
  public static final int HISTORY_MAX = 100;

  private static final String FIND = "SELECT channel FROM channels WHERE name = ?";
  private static final String TYPE = "SELECT type FROM channels WHERE name = ?";
  private static final String ALL = "SELECT channel FROM channels ORDER BY name";
  private static final String WARMING =
      "SELECT channel FROM channel_assets INDEXED BY channels_warming CROSS JOIN channels USING (name)"
          + " WHERE role = 2 ORDER BY name";
  private static final String TARGET =
      "SELECT asset_id FROM channel_assets WHERE name = ? AND role = 1";
  private static final String HOLDERS =
      "SELECT name, role FROM channel_assets WHERE asset_id = ? ORDER BY role, name";
  private static final String HISTORY =
      "SELECT move FROM channel_moves WHERE name = ? ORDER BY revision DESC";
  private static final String SAVE =
      "INSERT INTO channels (name, type, channel) VALUES (?, ?, ?)"
          + " ON CONFLICT (name) DO UPDATE SET channel = excluded.channel";
  private static final String ADD_MOVE =
      "INSERT OR IGNORE INTO channel_moves (name, revision, move) VALUES (?, ?, ?)";
  private static final String FORGET_MOVES =
      "DELETE FROM channel_moves WHERE name = ? AND revision <= ?";
  private static final String RELEASE = "DELETE FROM channel_assets WHERE name = ?";
  private static final String HOLD =
      "INSERT INTO channel_assets (name, role, asset_id) VALUES (?, ?, ?)";

  /** Why a channel protects an asset from garbage collection. */
  public enum Role {
    TARGET(1),
    /** The channel will move to this asset once the hosts have prefetched it. */
    NEXT(2),
    EARLIER(3);

    private final int number;

    Role(int number) {
      this.number = number;
    }

    private static Role of(int number) {
      return values()[number - 1];
    }
  }

  /** A channel that protects an asset from garbage collection. */
  public record Holder(String channel, Role role) {}

  private final Sql sql;
  private final boolean exist;

  public ChannelRows(Sql sql, int formatLevel) {
    this.sql = sql;
    this.exist = FormatFeature.CHANNELS.isIn(formatLevel);
  }

  /**
   * Resolves a channel to its target's id. Asset ids and channels without a target are unchanged.
   */
  public String resolve(String reference) {
    return exist && ChannelRules.isName(reference)
        ? sql.first(TARGET, row -> row.text(1), reference).orElse(reference)
        : reference;
  }

  /** Builds the rejection for an asset id or channel that does not resolve to an asset. */
  public Outcome notFound(String field, String reference) {
    return exist && ChannelRules.isName(reference)
        ? Rejections.rejected(
            Rule.RULE_CHANNEL_NOT_FOUND,
            field,
            "there is no channel \"" + reference + "\", or it has no target yet")
        : Rejections.assetNotFound(field, reference);
  }

  public Optional<Channel> find(String name) {
    return exist ? sql.first(FIND, ChannelRows::channel, name) : Optional.empty();
  }

  /** All channels, by name. Their number is limited. */
  public List<Channel> all() {
    return exist ? sql.list(ALL, ChannelRows::channel) : List.of();
  }

  /** Lists the channels whose move is waiting for hosts to prefetch, sorted by name. */
  public List<Channel> warming() {
    return exist ? sql.list(WARMING, ChannelRows::channel) : List.of();
  }

  public long count() {
    return exist ? sql.integer("SELECT count(*) FROM channels") : 0;
  }

  /** The moves of a channel, the latest first. */
  public List<Move> history(String name) {
    return exist
        ? sql.list(HISTORY, row -> ProtobufColumns.decoded(Move.parser(), row.bytes(1)), name)
        : List.of();
  }

  /**
   * The move that a rollback returns to.
   *
   * @param toRevision 0 for the one before the present move
   */
  public Optional<Move> rollbackTarget(Channel channel, long toRevision) {
    long wanted = toRevision == 0 ? channel.getCurrent().getPreviousRevision() : toRevision;
    return history(channel.getName()).stream()
        .filter(move -> move.getRevision() == wanted)
        .findFirst();
  }

  /**
   * Says why a pull must not move a channel to some bytes; empty if it may. Pulls run on schedules,
   * and the source usually still has the bad image. Its asset may have been deleted, so the content
   * counts.
   */
  public Optional<String> whyNoPull(String name, String checksum) {
    return rollbackFrom(name, checksum)
        .map(rollback ->
            "revision %d has rolled \"%s\" back from this image, and a pull does not undo a rollback. To release the image again, pull it without a channel, and run \"assetmanagerd channel move\""
                .formatted(rollback.getRevision(), name));
  }

  /** A rollback that has undone the channel's latest move to this content. */
  private Optional<Move> rollbackFrom(String name, String checksum) {
    List<Move> history = history(name);
    return history.stream()
        .filter(move -> move.getChecksum().equals(checksum))
        .findFirst()
        .map(Move::getRevision)
        .flatMap(revision ->
            history.stream()
                .filter(move -> move.getRevision() > revision)
                .filter(
                    move -> move.getRestoredRevision() > 0 && move.getRestoredRevision() < revision)
                .findFirst());
  }

  /** The channels that keep an asset, in the order of their roles. */
  public List<Holder> holders(String assetId) {
    return exist
        ? sql.list(HOLDERS, row -> new Holder(row.text(1), Role.of(row.small(2))), assetId)
        : List.of();
  }

  /**
   * Returns the checksums of other versions of an asset: the other targets in the history of its
   * channels, each channel's latest first.
   */
  public List<String> otherTargets(String assetId) {
    return holders(assetId).stream()
        .flatMap(holder -> history(holder.channel()).stream())
        .filter(move -> !move.getAssetId().equals(assetId))
        .map(Move::getChecksum)
        .toList();
  }

  /** The type of a channel's assets. */
  public Optional<Integer> type(String name) {
    return sql.first(TYPE, row -> row.small(1), name);
  }

  /** Writes a channel, adds its present move to the history, and records which assets it keeps. */
  public void save(Channel channel, int type) {
    String name = channel.getName();
    Move current = channel.getCurrent();
    sql.updateOne(SAVE, name, type, ProtobufColumns.encoded(channel));
    sql.update(RELEASE, name);
    if (ChannelRules.isWarming(channel)) {
      sql.updateOne(HOLD, name, Role.NEXT.number, channel.getWarming().getAssetId());
    }
    if (!channel.hasCurrent()) {
      return;
    }
    sql.update(ADD_MOVE, name, current.getRevision(), ProtobufColumns.encoded(current));
    sql.update(FORGET_MOVES, name, current.getRevision() - HISTORY_MAX);
    sql.updateOne(HOLD, name, Role.TARGET.number, current.getAssetId());
    waysBack(history(name))
        .map(Move::getAssetId)
        .distinct()
        .skip(1)
        .limit(channel.getKeep())
        .forEach(id -> sql.updateOne(HOLD, name, Role.EARLIER.number, id));
  }

  /**
   * Orders moves by how likely they are to be needed: the current one, the chain of rollback
   * targets, then the whole history.
   */
  private static Stream<Move> waysBack(List<Move> history) {
    Map<Long, Move> byRevision = Maps.uniqueIndex(history, Move::getRevision);
    return Stream.concat(
        Stream.iterate(
            history.getFirst(),
            Objects::nonNull,
            move -> byRevision.get(move.getPreviousRevision())),
        history.stream());
  }

  public void delete(String name) {
    sql.updateOne("DELETE FROM channels WHERE name = ?", name);
  }

  private static Channel channel(Row row) {
    return ProtobufColumns.decoded(Channel.parser(), row.bytes(1));
  }
}
