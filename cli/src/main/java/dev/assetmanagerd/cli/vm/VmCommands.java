package dev.assetmanagerd.cli.vm;

import dev.assetmanagerd.cli.asset.DiskOptions;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.set.HostRequirementOption;
import dev.assetmanagerd.cli.set.SaveCommands;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.UndeleteVmRequest;
import dev.assetmanagerd.vm.v1.UpdateVmRequest;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm}. */
@Command(
    name = "vm",
    mixinStandardHelpOptions = true,
    description = "Creates VMs, places their files on a host, and saves them.",
    subcommands = {
      VmCreateCommand.class,
      VmOwnerCommands.PrepareCommand.class,
      VmOwnerCommands.SaveCommand.class,
      VmOwnerCommands.WaitCommand.class,
      VmOwnerCommands.ReleaseCommand.class,
      SaveCommands.PendingCommand.class,
      SaveCommands.DiscardCommand.class,
      VmCommands.RestoreCommand.class,
      VmCommands.UpdateCommand.class,
      VmCommands.ListCommand.class,
      VmCommands.GetCommand.class,
      VmWatchCommand.class,
      VmDeleteCommand.class,
      VmCommands.UndeleteCommand.class,
      VmExportCommand.class,
      VmImportCommand.class,
      RecoverCommand.class
    })
public final class VmCommands {
  static VmResponse get(NodeClient client, String name) {
    return client.read(
        VmServiceGrpc.getGetVmMethod(), GetVmRequest.newBuilder().setName(name).build());
  }

  /** Options for the record of a VM. */
  static final class RecordOptions {
    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "A label. May be given several times.")
    List<OptionConverters.Label> labels = new ArrayList<>();

    @Option(
        names = "--keep",
        paramLabel = "N",
        description =
            "How many recent saves to keep, in addition to checkpoints. Default for a new VM: 2.")
    @Nullable Integer keep;

    @Option(
        names = "--ttl",
        converter = OptionConverters.Ages.class,
        paramLabel = "DURATION",
        description =
            "Deletes the VM once it has had no owner for this long. 0s means never, which is the default for a new VM.")
    @Nullable Duration ttl;

    @Option(
        names = "--monitor",
        paramLabel = "TEXT",
        description =
            "The VMM and its version, such as firecracker-1.16. Saved memory can only be resumed with the same value.")
    @Nullable String monitor;

    @Option(
        names = "--host",
        paramLabel = "HOST",
        description =
            "The only host that may use the VM when CONFINE_VMS is enabled. Give the name in the host's certificate.")
    @Nullable String host;
  }

  @Command(
      name = "restore",
      description =
          "Restores a VM to an earlier save. The VM must have no owner. Its latest save is kept as a checkpoint.")
  static final class RestoreCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Parameters(
        index = "1",
        paramLabel = "CHECKPOINT",
        description = "The name of a checkpoint, or the id of a save as shown by \"vm get\".")
    private String checkpoint = "";

    @Option(
        names = "--no-undo",
        description =
            "Does not keep the latest save as a checkpoint. It expires like any other save.")
    private boolean noUndo;

    @Mixin private UidOption uid = new UidOption();

    @Override
    protected int run(NodeClient client) {
      var request =
          RestoreVmRequest.newBuilder()
              .setName(name)
              .setCheckpoint(checkpoint)
              .setNoUndo(noUndo)
              .setUid(uid.value);
      return changeAndPrint(client, VmServiceGrpc.getRestoreVmMethod(), request.build());
    }
  }

  @Command(
      name = "update",
      description = {
        "Changes a VM's options, image or disk sizes. Anything you leave out stays as it is.",
        "With --image, --grow or --discard-memory, the VM must have no owner, and will boot instead of resuming. Its latest save is kept as a checkpoint. --require also needs a VM without an owner."
      })
  static final class UpdateCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Mixin private RecordOptions options = new RecordOptions();

    @Option(
        names = "--remove-label",
        paramLabel = "KEY",
        description = "A label to remove. May be given several times.")
    private List<String> removedLabels = new ArrayList<>();

    @Option(
        names = "--remove-checkpoint",
        paramLabel = "TEXT",
        description = "Deletes the checkpoint with this name or id. May be given several times.")
    private List<String> removedCheckpoints = new ArrayList<>();

    @Option(
        names = "--image",
        paramLabel = "SET|CHANNEL",
        description =
            "Switches the VM to this set, or to this image if you also give --kernel. Volumes and settings are kept.")
    private @Nullable String image;

    @Mixin private ImageOptions imageOptions = new ImageOptions();

    @Option(
        names = "--grow",
        paramLabel = "DISK=SIZE",
        converter = DiskOptions.Sizes.class,
        description = "Enlarges a disk to this size. May be given several times.")
    private List<DiskOptions.Sized> grown = new ArrayList<>();

    @Mixin private HostRequirementOption requires = new HostRequirementOption();

    @Option(names = "--discard-memory", description = "Makes a paused VM boot from its disks.")
    private boolean discardMemory;

    @Mixin private UidOption uid = new UidOption();

    @Override
    protected int run(NodeClient client) {
      var request =
          UpdateVmRequest.newBuilder()
              .putAllLabels(OptionConverters.Label.map(options.labels))
              .addAllRemoveLabels(removedLabels)
              .putAllRequires(requires.all())
              .setDiscardMemory(discardMemory)
              .addAllRemoveCheckpoints(removedCheckpoints);
      Optional.ofNullable(options.keep).ifPresent(request::setKeep);
      Optional.ofNullable(options.monitor).ifPresent(request::setMonitor);
      Optional.ofNullable(options.host).ifPresent(request::setHost);
      if (options.ttl != null) {
        request.setTtlSeconds(seconds("--ttl", options.ttl));
      }
      require(
          image != null || !imageOptions.areGiven(),
          "the options for kernels and disks need --image");
      if (image != null) {
        require(!image.isEmpty(), "--image: must not be empty");
        if (imageOptions.areGiven()) {
          var _ = get(client, name); // rejects a wrong name before a set is made
        }
        request.setImage(
            imageOptions.setFor(
                "--image", AssetNameResolver.resolve(image, client, err()), client, true));
      }
      grown.forEach(disk -> request.putDiskBytes(disk.name(), disk.bytes()));
      require(request.getDiskBytesCount() == grown.size(), "--grow: a disk is given twice");
      require(!request.getAllFields().isEmpty(), "give an option that says what to change");
      return changeAndPrint(
          client,
          VmServiceGrpc.getUpdateVmMethod(),
          request.setName(name).setUid(uid.value).build());
    }

    @Override
    protected Optional<String> explain(NodeClient client, CallFailedException failure) {
      return failure.isAbout("image", "--kernel")
          ? imageOptions.explainMissingKernel("--image", typed(), client, err())
          : Optional.empty();
    }
  }

  @Command(
      name = "list",
      description =
          "Lists VMs, sorted by name. Data that several VMs share is counted in only one of them.")
  static final class ListCommand extends PagedCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "TEXT",
        description = "Only VMs whose name contains this text.")
    private String search = "";

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "Only VMs with this label. May be given several times; all must match.")
    private List<OptionConverters.Label> labels = new ArrayList<>();

    @Option(names = "--deleted", description = "Lists the deleted and expired VMs instead.")
    private boolean deleted;

    @Option(
        names = "--earlier",
        description =
            "Lists the deleted VMs whose name another VM has taken instead. Use -o json to see their uids.")
    private boolean earlier;

    @Option(
        names = "--pending",
        description = "Only VMs with saves that have not been uploaded yet.")
    private boolean pending;

    @Option(
        names = "--owner",
        paramLabel = "HOST",
        description = "Only the VMs that this host owns.")
    private String owner = "";

    @Option(
        names = "--owned",
        arity = "0..1",
        paramLabel = "true|false",
        description = "Only VMs that have an owner. With the value false, only free VMs.")
    private @Nullable Boolean owned;

    @Override
    protected Page page(NodeClient client, int size, String token) {
      var request =
          ListVmsRequest.newBuilder()
              .setSearch(search)
              .putAllLabels(OptionConverters.Label.map(labels))
              .setDeleted(deleted || earlier)
              .setEarlier(earlier)
              .setPending(pending)
              .setOwner(owner)
              .setPageSize(size)
              .setPageToken(token);
      Optional.ofNullable(owned).ifPresent(request::setOwned);
      var page = client.read(VmServiceGrpc.getListVmsMethod(), request.build());
      warn(page.getWarningsList());
      return new Page(
          "vms", page.getVmsList(), VmTables.of(page.getVmsList()), page.getNextPageToken());
    }
  }

  @Command(name = "get", description = "Shows a VM and its saves, newest first.")
  static final class GetCommand extends RemoteCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Override
    protected int run(NodeClient client) {
      VmResponse response = get(client, name);
      warn(response.getWarningsList());
      if (!forPeople()) {
        return print(response, VmTables.of(List.of(response.getVm())));
      }
      print(VmTables.details(response.getVm()), false);
      out().println();
      return print(response, VmTables.saves(response.getVm()));
    }
  }

  @Command(
      name = "undelete",
      description = "Restores a deleted or expired VM, unless its name has been reused.")
  static final class UndeleteCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "DELETED-VM", description = "The name of the VM.")
    private String name = "";

    @Override
    protected int run(NodeClient client) {
      var request = UndeleteVmRequest.newBuilder().setName(name);
      return changeAndPrint(client, VmServiceGrpc.getUndeleteVmMethod(), request.build());
    }
  }
}
