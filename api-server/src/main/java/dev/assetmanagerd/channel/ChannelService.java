package dev.assetmanagerd.channel;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.AssetContentDetector;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.asset.ExactFields;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.DeleteChannelResponse;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelResponse;
import dev.assetmanagerd.channel.v1.ListChannelsRequest;
import dev.assetmanagerd.channel.v1.ListChannelsResponse;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelResponse;
import dev.assetmanagerd.channel.v1.RollBackChannelRequest;
import dev.assetmanagerd.channel.v1.RollBackChannelResponse;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeleteChannel;
import dev.assetmanagerd.log.v1.MoveChannel;
import dev.assetmanagerd.log.v1.RollBackChannel;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.registry.RegistryView;
import io.grpc.Deadline;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Moves, reads and deletes channels. */
public final class ChannelService {

  private final RegistryAccess registry;
  private final FleetPrefetcher fleet;
  private final SignatureCheck signatures;
  private final AssetContentDetector contents;

  public ChannelService(
      RegistryAccess registry,
      FleetPrefetcher fleet,
      SignatureCheck signatures,
      AssetContentDetector contents) {
    this.contents = contents;
    this.registry = registry;
    this.fleet = fleet;
    this.signatures = signatures;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(
        ChannelServiceGrpc.getMoveChannelMethod(),
        request -> MoveChannelResponse.newBuilder().setChannel(move(request)).build());
    rpcs.blocking(ChannelServiceGrpc.getRollBackChannelMethod(), this::rollBackChannel);
    rpcs.blocking(ChannelServiceGrpc.getGetChannelMethod(), this::get);
    rpcs.blocking(ChannelServiceGrpc.getListChannelsMethod(), this::listChannels);
    rpcs.blocking(ChannelServiceGrpc.getDeleteChannelMethod(), this::delete);
  }

  private Channel move(MoveChannelRequest request) {
    Command.Builder command = Command.newBuilder();
    String target = request.getAssetId();
    if (request.hasExactTarget()) {
      command.addExpectedAssets(
          ExactFields.asset("exact_target", request.getExactTarget(), target));
      target = request.getExactTarget().getId();
    }
    MoveChannel.Builder move =
        MoveChannel.newBuilder()
            .setName(
                name(request.getName(), request.hasExact() ? request.getExact() : null, command))
            .setAssetId(FieldChecks.idOrChannel("asset_id", target))
            .setNote(ChannelRequests.note(request.getNote()));
    if (request.hasExpectedRevision()) {
      move.setExpectedRevision(request.getExpectedRevision());
    }
    if (request.hasKeep()) {
      move.setKeep(request.getKeep());
    }
    if (request.hasWarm()) {
      var _ = fleet.selector("warm.hosts", request.getWarm().getHosts());
      move.mergeFrom(ChannelRequests.warmMove(request.getWarm()));
    }
    checkContent(move.getAssetId());
    return change(
        command.setMoveChannel(move),
        "asset_id",
        view -> Optional.of(view.channels().resolve(move.getAssetId())));
  }

  /** Returns the name of a request's channel. The command then expects an exact one. */
  private static String name(String plain, @Nullable Channel exact, Command.Builder command) {
    if (exact == null) {
      return FieldChecks.channel("name", plain);
    }
    command.setExpectedChannel(ExactFields.channel("exact", exact, plain));
    return exact.getName();
  }

  /** A rollback is not checked: it must work at once, whatever is down. */
  private void checkContent(String reference) {
    CallScope scope = CallScope.current();
    if (registry.replayed(scope, registry.deadline()).isEmpty()) {
      registry
          .readLinearizableAndWait(
              registry.deadline(), view -> view.asset(view.channels().resolve(reference)))
          .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
          .ifPresent(asset ->
              contents.checkTarget(
                  scope, asset, registry.readLocal(view -> view.metadata(asset.getId()))));
    }
  }

  private RollBackChannelResponse rollBackChannel(RollBackChannelRequest request) {
    return RollBackChannelResponse.newBuilder().setChannel(rollBack(request)).build();
  }

  private Channel rollBack(RollBackChannelRequest request) {
    Command.Builder command = Command.newBuilder();
    RollBackChannel.Builder back =
        RollBackChannel.newBuilder()
            .setName(
                name(request.getName(), request.hasExact() ? request.getExact() : null, command))
            .setToRevision(request.getToRevision())
            .setNote(ChannelRequests.note(request.getNote()));
    if (request.hasExpectedRevision()) {
      back.setExpectedRevision(request.getExpectedRevision());
    }
    return change(
        command.setRollBackChannel(back),
        "to_revision",
        view ->
            view.channels()
                .find(back.getName())
                .flatMap(channel -> view.channels().rollbackTarget(channel, back.getToRevision()))
                .map(Move::getAssetId));
  }

  /**
   * Proposes a move, unless hosts would refuse to prepare its target. The registry checks all other
   * rules.
   *
   * @param target finds the id of the asset that the channel would point to
   */
  private Channel change(
      Command.Builder command, String field, Function<RegistryView, Optional<String>> target) {
    CallScope scope = CallScope.current();
    Deadline deadline = registry.deadline();
    if (!signatures.policy().isEmpty() && registry.replayed(scope, deadline).isEmpty()) {
      var _ =
          registry.readLinearizableAndWait(
              deadline,
              view -> {
                Optional<Asset> asset = target.apply(view).flatMap(view::asset);
                asset.ifPresent(found ->
                    signatures.requireNoRefusal(
                        field,
                        found,
                        RegistryAssetResolver.found(view, found).refusalBy(signatures.policy())));
                return asset;
              });
    }
    return registry
        .proposeAndWait(scope, scope.keyed(command), deadline)
        .getChannelChanged()
        .getChannel();
  }

  private GetChannelResponse get(CallScope scope, GetChannelRequest request) {
    String name = FieldChecks.channel("name", request.getName());
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view ->
            GetChannelResponse.newBuilder()
                .setChannel(
                    view.channels()
                        .find(name)
                        .orElseThrow(() ->
                            ApiErrors.notFound(
                                "name: there is no channel " + ApiErrors.quoted(name))))
                .addAllHistory(view.channels().history(name))
                .build());
  }

  private ListChannelsResponse listChannels(CallScope scope, ListChannelsRequest request) {
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view -> ListChannelsResponse.newBuilder().addAllChannels(view.channels().all()).build());
  }

  private DeleteChannelResponse delete(CallScope scope, DeleteChannelRequest request) {
    Command.Builder command = Command.newBuilder();
    String name = name(request.getName(), request.hasExact() ? request.getExact() : null, command);
    command.setDeleteChannel(DeleteChannel.newBuilder().setName(name));
    registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
    return DeleteChannelResponse.getDefaultInstance();
  }
}
