package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.ChannelChanged;
import dev.assetmanagerd.log.v1.ChannelDeleted;
import dev.assetmanagerd.log.v1.DeleteChannel;
import dev.assetmanagerd.log.v1.EndWarming;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RollBackChannel;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.AssetStatusChecks;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.watch.v1.Change;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Moves, rolls back and deletes channels. A move can wait until hosts have prefetched its target.
 */
public record ChannelHandler(Transaction tx) {
  public static final int CHANNELS_MAX = 1_000;
  private static final int KEEP_DEFAULT = 3;
  private static final int KEEP_MAX = 50;

  private static final Outcome DELETED =
      Outcome.newBuilder().setChannelDeleted(ChannelDeleted.getDefaultInstance()).build();

  /**
   * The tables for channels. BLOB columns hold Protobuf messages, and the {@code role} column holds
   * a {@link ChannelRows.Role}.
   */
  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.CHANNELS,
              "channels",
              "SELECT name, type, channel FROM channels ORDER BY name",
              "TIB",
              """
              CREATE TABLE channels (
                name TEXT NOT NULL PRIMARY KEY,
                type INTEGER NOT NULL,
                channel BLOB NOT NULL
              ) STRICT
              """),
          table(
              FormatFeature.CHANNELS,
              "channel_moves",
              "SELECT name, move FROM channel_moves ORDER BY name, revision",
              "TB",
              """
              CREATE TABLE channel_moves (
                name TEXT NOT NULL REFERENCES channels (name) ON DELETE CASCADE,
                revision INTEGER NOT NULL,
                move BLOB NOT NULL,
                PRIMARY KEY (name, revision)
              ) STRICT, WITHOUT ROWID
              """),
          table(
              FormatFeature.CHANNELS,
              "channel_assets",
              "SELECT name, role, asset_id FROM channel_assets ORDER BY name, role, asset_id",
              "TIT",
              // No foreign key to assets, because an earlier target may be deleted and undeleted.
              """
              CREATE TABLE channel_assets (
                name TEXT NOT NULL REFERENCES channels (name) ON DELETE CASCADE,
                role INTEGER NOT NULL CHECK (role BETWEEN 1 AND 3),
                asset_id TEXT NOT NULL,
                PRIMARY KEY (name, role, asset_id)
              ) STRICT, WITHOUT ROWID
              """,
              "CREATE INDEX channel_assets_by_asset ON channel_assets (asset_id, role, name)",
              "CREATE INDEX channels_warming ON channel_assets (name) WHERE role = 2"));

  static final RegistryFeature<ChannelHandler> FEATURE =
      new RegistryFeature<>(
          ChannelHandler::new,
          List.of(
              command(
                  MoveChannel.class,
                  FormatFeature.CHANNELS,
                  AuditEventDefinition.ids((MoveChannel command) ->
                          AuditEventDefinition.idAnd(
                              command.getName(),
                              AuditEventDefinition.idAnd(command.getAssetId(), List.of())))
                      .onSuccess(ChannelHandler::event),
                  ChannelHandler::move),
              command(
                  RollBackChannel.class,
                  FormatFeature.CHANNELS,
                  AuditEventDefinition.id(RollBackChannel::getName)
                      .onSuccess(ChannelHandler::event),
                  ChannelHandler::rollBack),
              command(
                  EndWarming.class,
                  FormatFeature.CHANNELS,
                  AuditEventDefinition.<EndWarming>noIds()
                      .onSuccess((command, outcome) ->
                          command.getOfImage()
                              ? ImageNameHandler.event(command, outcome)
                              : event(command, outcome)),
                  ChannelHandler::endWarming),
              command(
                  DeleteChannel.class,
                  FormatFeature.CHANNELS,
                  AuditEventDefinition.id(DeleteChannel::getName),
                  ChannelHandler::delete)),
          TABLES);

  Outcome move(MoveChannel command) {
    Outcome malformed = malformed(command);
    if (malformed != null) {
      return malformed;
    }
    Optional<Channel> before = tx.channels().find(command.getName());
    Channel.Builder channel =
        before
            .map(Channel::toBuilder)
            .orElseGet(() -> Channel.newBuilder().setName(command.getName()).setKeep(KEEP_DEFAULT));
    if (command.hasExpectedRevision()
        && command.getExpectedRevision() != channel.getCurrent().getRevision()) {
      return changed(channel, command.getExpectedRevision());
    }
    if (before.isEmpty() && tx.channels().count() >= CHANNELS_MAX) {
      return tooMany();
    }
    Optional<Asset.Builder> target =
        AssetRows.find(tx.sql, tx.channels().resolve(command.getAssetId()));
    if (target.isEmpty()) {
      return tx.channels().notFound("asset_id", command.getAssetId());
    }
    Outcome unfit = unfit(command.getName(), target.get());
    if (unfit != null) {
      return unfit;
    }
    Outcome foreign = unwanted(command, target.get(), tx.standings().of(target.get()));
    if (foreign != null) {
      return foreign;
    }
    if (command.hasKeep()) {
      channel.setKeep(command.getKeep());
    }
    Note note = command.getNote().toBuilder().setCaller(tx.caller()).build();
    if (command.getWarmMillis() == 0) {
      point(channel.clearWarmHosts(), target.get(), note);
    } else {
      channel.setWarming(warming(tx, command, target.get().getId(), note));
    }
    return saved(channel, target.get(), before);
  }

  static Warming warming(Transaction tx, MoveChannel command, String assetId, Note note) {
    return Warming.newBuilder()
        .setAssetId(assetId)
        .setHosts(command.getWarmHosts())
        .setPercent(command.getWarmPercent())
        .setNote(note)
        .setAskedAt(tx.wallSeconds())
        .setDeadlineMillis(tx.after(command.getWarmMillis()))
        .build();
  }

  private static Outcome tooMany() {
    return Rejections.rejected(
        Rule.RULE_TOO_MANY_CHANNELS,
        "name",
        "there are " + CHANNELS_MAX + " channels; delete some first");
  }

  /**
   * Returns a rejection if the channel could not point to an asset about to be registered; else
   * null.
   */
  @Nullable Outcome refusal(MoveChannel move, Asset asset, Standing standing) {
    String name = move.getName();
    Outcome foreign = unwanted(move, asset, standing);
    if (foreign != null) {
      return foreign;
    }
    Optional<Integer> type = tx.channels().type(name);
    if (type.isEmpty()) {
      return tx.channels().count() >= CHANNELS_MAX ? tooMany() : malformed(move);
    }
    return type.get() == asset.getTypeValue() ? malformed(move) : unfit(name, asset.toBuilder());
  }

  private static @Nullable Outcome malformed(MoveChannel command) {
    if (!ChannelRules.isName(command.getName())) {
      return Rejections.invalid("name", "\"" + command.getName() + "\" has no slash");
    }
    if (command.getKeep() < 0 || command.getKeep() > KEEP_MAX) {
      return Rejections.invalid(
          "keep", "is " + command.getKeep() + "; must be from 0 to " + KEEP_MAX);
    }
    return malformedWarming(command);
  }

  static @Nullable Outcome malformedWarming(MoveChannel command) {
    if (command.getWarmPercent() < 0 || command.getWarmPercent() > 99) {
      return Rejections.invalid(
          "warm.percent", "is " + command.getWarmPercent() + "; must be from 1 to 100");
    }
    return command.getWarmMillis() < 0
        ? Rejections.invalid("warm_millis", command.getWarmMillis() + " is negative")
        : null;
  }

  /**
   * Rejects a target that is unavailable or would change the channel's type, so that a VM asking
   * for a root file system never gets a kernel.
   */
  private @Nullable Outcome unfit(String name, Asset.Builder target) {
    int type = tx.channels().type(name).orElse(target.getTypeValue());
    return type == target.getTypeValue()
        ? AssetStatusChecks.notAvailable(tx.sql, target.getId())
        : Rejections.rejected(
            Rule.RULE_WRONG_TARGET,
            "asset_id",
            "the asset \"%s\" is %s, and the channel \"%s\" is for %s"
                .formatted(target.getId(), target.getType(), name, AssetType.forNumber(type)));
  }

  /** Rejects a kernel of another architecture, and a pull that would undo a rollback. */
  private @Nullable Outcome unwanted(MoveChannel move, AssetOrBuilder asset, Standing standing) {
    Optional<String> undone =
        move.getPulled()
            ? tx.channels().whyNoPull(move.getName(), asset.getChecksum())
            : Optional.empty();
    return undone.isPresent()
        ? Rejections.rejected(Rule.RULE_WRONG_TARGET, "channel", undone.get())
        : otherArchitecture(move.getName(), asset, standing);
  }

  /** Such a move would leave the hosts of the channel with whichever kernel is the newest. */
  private @Nullable Outcome otherArchitecture(
      String name, AssetOrBuilder target, Standing standing) {
    String prefix = ChannelRules.CHOSEN_KERNEL + "/";
    if (!tx.has(FormatFeature.IMAGE_NAMES) || !(name + "/").startsWith(prefix)) {
      return null;
    }
    String wanted =
        name.startsWith(prefix)
            ? Standings.archName(name.substring(prefix.length()))
            : tx.asset(tx.channels().resolve(name))
                .map(now -> Standings.arch(now, tx.standings().of(now)))
                .orElse("");
    if (name.startsWith(prefix) && !wanted.isEmpty() && !name.equals(prefix + wanted)) {
      return Rejections.invalid(
          "name", "no host reads \"%s\"; use \"%s\"".formatted(name, prefix + wanted));
    }
    String arch = Standings.arch(target, standing);
    return Standings.fits(target, standing, wanted)
        ? null
        : Rejections.rejected(
            Rule.RULE_WRONG_TARGET,
            "asset_id",
            "the kernel is for %s, and the channel \"%s\" is for %s; move \"%s\" instead"
                .formatted(arch, name, wanted, prefix + arch));
  }

  private void point(Channel.Builder channel, Asset.Builder target, Note note) {
    channel.clearWarming();
    new StandingChanges(tx).releaseKernel(target.build());
    if (!target.getId().equals(channel.getCurrent().getAssetId())) {
      channel.setCurrent(
          nextMove(channel, target, note).setPreviousRevision(channel.getCurrent().getRevision()));
    }
  }

  private Move.Builder nextMove(Channel.Builder channel, Asset.Builder target, Note note) {
    return Move.newBuilder()
        .setRevision(channel.getCurrent().getRevision() + 1)
        .setAssetId(target.getId())
        .setChecksum(target.getChecksum())
        .setMovedAt(tx.wallSeconds())
        .setNote(note);
  }

  /**
   * Points a channel at an earlier target. A second rollback goes further back; it does not undo
   * the first.
   */
  Outcome rollBack(RollBackChannel command) {
    Optional<Channel> before = tx.channels().find(command.getName());
    if (before.isEmpty()) {
      return missing(command.getName());
    }
    Channel.Builder channel = before.get().toBuilder();
    if (command.hasExpectedRevision()
        && command.getExpectedRevision() != channel.getCurrent().getRevision()) {
      return changed(channel, command.getExpectedRevision());
    }
    Optional<Move> earlier = tx.channels().rollbackTarget(before.get(), command.getToRevision());
    if (earlier.isEmpty()) {
      return wrongRevision(
          "the history of \"%s\" has no %s"
              .formatted(
                  command.getName(),
                  command.getToRevision() == 0
                      ? "earlier target"
                      : "revision " + command.getToRevision()));
    }
    Move wanted = earlier.get();
    Optional<Asset.Builder> target =
        AssetRows.find(tx.sql, wanted.getAssetId())
            .filter(asset -> asset.getChecksum().equals(wanted.getChecksum()))
            .filter(asset -> unfit(command.getName(), asset) == null);
    if (target.isEmpty()) {
      return wrongRevision(
          "the asset \"%s\" of revision %d is deleted, replaced or without its bytes; undelete it, or name another revision"
              .formatted(wanted.getAssetId(), wanted.getRevision()));
    }
    Note note = command.getNote().toBuilder().setCaller(tx.caller()).build();
    channel
        .clearWarming()
        .setCurrent(
            nextMove(channel, target.get(), note)
                .setRestoredRevision(wanted.getRevision())
                .setPreviousRevision(wanted.getPreviousRevision()));
    return saved(channel, target.get(), before);
  }

  Outcome endWarming(EndWarming command) {
    if (command.getOfImage()) {
      return new ImageNameHandler(tx).endWarming(command);
    }
    Optional<Channel> before =
        tx.channels()
            .find(command.getName())
            .filter(ChannelRules::isWarming)
            .filter(channel -> channel.getWarming().getAssetId().equals(command.getAssetId()))
            .filter(
                channel -> channel.getWarming().getDeadlineMillis() == command.getDeadlineMillis());
    if (before.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_CHANGED, "name", "\"" + command.getName() + "\" does not wait for this move");
    }
    Channel.Builder channel = before.get().toBuilder();
    Asset.Builder target = AssetRows.find(tx.sql, command.getAssetId()).orElseThrow();
    if (!command.getError().isEmpty()) {
      channel.getWarmingBuilder().setError(command.getError());
    } else if (target.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE) {
      if (tx.has(FormatFeature.WARM_HOSTS)) {
        channel.setWarmHosts(channel.getWarming().getHosts());
      }
      point(channel, target, channel.getWarming().getNote());
    } else {
      channel.getWarmingBuilder().setError("the asset has lost its bytes");
    }
    return saved(channel, target, before);
  }

  Outcome delete(DeleteChannel command) {
    Optional<Channel> channel = tx.channels().find(command.getName());
    if (channel.isEmpty()) {
      return missing(command.getName());
    }
    tx.channels().delete(command.getName());
    tx.changes().channel(Change.Action.ACTION_REMOVED, channel.get());
    return DELETED;
  }

  private Outcome saved(Channel.Builder changed, Asset.Builder target, Optional<Channel> before) {
    Channel channel = changed.build();
    if (!before.equals(Optional.of(channel))) {
      tx.channels().save(channel, target.getTypeValue());
      tx.changes()
          .channel(
              before.isEmpty() ? Change.Action.ACTION_ADDED : Change.Action.ACTION_CHANGED,
              channel);
    }
    return Outcome.newBuilder()
        .setChannelChanged(ChannelChanged.newBuilder().setChannel(channel))
        .build();
  }

  private static Outcome missing(String name) {
    return Rejections.rejected(
        Rule.RULE_CHANNEL_NOT_FOUND, "name", "there is no channel \"" + name + "\"");
  }

  private static Outcome wrongRevision(String message) {
    return Rejections.rejected(Rule.RULE_WRONG_TARGET, "to_revision", message);
  }

  private static Outcome changed(Channel.Builder channel, long expected) {
    return Rejections.rejected(
        Rule.RULE_CHANGED,
        "expected_revision",
        "is %d, but \"%s\" has revision %d"
            .formatted(expected, channel.getName(), channel.getCurrent().getRevision()));
  }

  private static AuditedChange.Builder event(Object command, Outcome outcome) {
    Channel channel = outcome.getChannelChanged().getChannel();
    return AuditEventDefinition.event(
        channel.getName(),
        channel.hasWarming()
            ? channel.getWarming().getAssetId()
            : channel.getCurrent().getAssetId());
  }
}
