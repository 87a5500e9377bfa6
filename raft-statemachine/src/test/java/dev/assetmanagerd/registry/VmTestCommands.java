package dev.assetmanagerd.registry;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ExpireVm;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.vm.v1.HostState;
import java.util.function.Consumer;

/** Commands about the VM "vm". */
final class VmTestCommands {
  static final Command DELETE =
      Command.newBuilder().setExpireVm(ExpireVm.newBuilder().setName("vm")).build();
  static final Command UNDELETE =
      Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName("vm")).build();

  private VmTestCommands() {}

  /** The snapshot has the file ID.file. Both have 4096 bytes, and the label team=a. */
  static Command pause(String id, String parent, Consumer<RegisterSet.Builder> more) {
    RegisterSet.Builder set =
        RegisterSet.newBuilder()
            .setSet(part(id, AssetType.ASSET_TYPE_SET))
            .addFiles(part(id + ".file", AssetType.ASSET_TYPE_SNAPSHOT_FILE))
            .addAncestors(parent + "@" + Commands.asset(parent).getChecksum());
    set.getSnapshotBuilder().setVm("vm");
    more.accept(set);
    return Command.newBuilder().setRegisterSet(set).build();
  }

  private static RegisterAsset.Builder part(String id, AssetType type) {
    return RegisterAsset.newBuilder()
        .setAsset(Commands.asset(id).toBuilder().setType(type).putLabels("team", "a"));
  }

  static Command sync(HostState.Step step, long claim) {
    Command.Builder command = Command.newBuilder();
    command
        .getSyncVmBuilder()
        .getStateBuilder()
        .setName("vm")
        .setStep(step)
        .setClaim(claim)
        .getOwnerBuilder()
        .setHost("host");
    return command.build();
  }

  /** Deletes expired snapshots as the leader does. */
  static Command collect(String... ids) {
    Command.Builder command = Commands.mark(ids).toBuilder();
    command
        .getMarkDeletingBuilder()
        .setOnlyExpired(true)
        .setUndeleteMillis(60_000)
        .setReason(MarkDeleting.Reason.REASON_GARBAGE);
    return command.build();
  }

  static Command undelete(String id) {
    return Command.newBuilder().setUndeleteAsset(UndeleteAsset.newBuilder().setAssetId(id)).build();
  }
}
