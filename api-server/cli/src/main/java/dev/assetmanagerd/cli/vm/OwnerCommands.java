package dev.assetmanagerd.cli.vm;

import dev.assetmanagerd.cli.asset.DiskOptions;
import dev.assetmanagerd.cli.asset.OwnerOption;
import dev.assetmanagerd.cli.asset.SettingsOptions;
import dev.assetmanagerd.cli.base.Output;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.set.FileOptions;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmResponse;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Channel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that go to the agent of a VM's host. */
final class OwnerCommands {
  private static final Duration TIMEOUT = Duration.ofHours(1);

  private OwnerCommands() {}

  @Command(
      name = "prepare",
      description = {
        "At an agent: claims a VM, places its files, and says whether to boot or resume.",
        "-o name prints only that word. The exit code is 5 if the VM has another owner, and 3 if that owner's release takes over 20s, or --timeout."
      })
  static final class PrepareCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Option(
        names = "--target",
        required = true,
        paramLabel = "DIR",
        description = "A new directory, or one from which the VM was saved and released.")
    private Path target = Path.of("");

    @Option(
        names = "--monitor",
        paramLabel = "TEXT",
        description = "This host's monitor and its version. Default: the VM's.")
    private String monitor = "";

    @Option(
        names = "--replace-settings",
        description =
            "Discards the VM's variables, mounts, user and command. By default, the given ones are merged with them.")
    private boolean replaceSettings;

    @Mixin private OwnerOption owner = new OwnerOption();
    @Mixin private DiskOptions disks = new DiskOptions();
    @Mixin private SettingsOptions settings = new SettingsOptions();

    @Override
    public Duration defaultTimeout() {
      return TIMEOUT;
    }

    @Override
    protected int run(NodeClient client) {
      owner.check();
      var request =
          PrepareVmRequest.newBuilder()
              .setName(name)
              .setTargetPath(absolute(target))
              .setMonitor(monitor)
              .setReplaceSettings(replaceSettings)
              .addAllDisks(disks.all());
      settings.settings().ifPresent(request::setSettings);
      Function<Channel, PrepareVmResponse> call =
          NodeClient.unary(VmServiceGrpc.getPrepareVmMethod(), request.build()).compose(owner::in);
      PrepareVmResponse response =
          new AgentWait(client, givenTimeout(), err()).repeat(agent -> change(agent, call));
      warn(response.getWarningsList());
      if (output() == Output.name) {
        return print(response, response.getAction());
      }
      if (forPeople()) {
        out().println(response.getAction() + " " + name + " from these files:");
      }
      Table table = new Table("FILE", "ACTION", "PATH").wideOnly("ACTION");
      new TreeMap<>(response.getFilePathsMap())
          .forEach((file, path) -> table.add(file, response.getAction(), path));
      return print(response, table);
    }
  }

  @Command(
      name = "save",
      description =
          "At the owner's agent: saves the monitor's files with all writable disks, and waits until that is durable.")
  static final class SaveCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Parameters(
        index = "1..*",
        paramLabel = "NAME[=SOURCE]",
        description =
            "A file of the monitor and, if that differs, its name in the directory. Without any, the VM boots next.")
    private List<String> files = new ArrayList<>();

    @Mixin private FileOptions marks = new FileOptions();

    @Option(
        names = "--assume-consistent",
        description =
            "Accepts memory and state although a disk was modified later, or the host has rebooted since.")
    private boolean assumeConsistent;

    @Option(names = "--release", description = "Frees the VM once this save is durable.")
    private boolean release;

    @Option(
        names = "--checkpoint",
        paramLabel = "TEXT",
        description = "Keeps the save under this text, outside --keep.")
    private @Nullable String checkpoint;

    @Option(
        names = "--directory",
        paramLabel = "DIR",
        description = "Refuses unless this directory is the owner.")
    private @Nullable Path directory;

    @Option(
        names = "--ownership-token",
        paramLabel = "TOKEN",
        description =
            "Refuses if the VM is in another run than the one for which \"vm prepare -o json\" or \"vm get\" has shown this token.")
    private String token = "";

    @Option(
        names = "--no-wait",
        description = "Ends as soon as the files are copied. See \"vm wait\".")
    private boolean noWait;

    @Override
    public Duration defaultTimeout() {
      return TIMEOUT;
    }

    @Override
    protected int run(NodeClient client) {
      require(!"".equals(checkpoint), "--checkpoint: must not be empty");
      var request =
          SaveVmRequest.newBuilder()
              .setName(name)
              .setAssumeConsistent(assumeConsistent)
              .addAllFiles(marks.applyTo(files))
              .addAllOmit(marks.omitted())
              .setRelease(release)
              .setOwnershipToken(token)
              .setDirectory(absolute(directory));
      Optional.ofNullable(checkpoint).ifPresent(request::setCheckpoint);
      var response = change(client, VmServiceGrpc.getSaveVmMethod(), request.build());
      warn(response.getWarningsList());
      if (!noWait) {
        if (forPeople()) {
          err()
              .println(
                  "the VM may "
                      + (release ? "end" : "go on")
                      + "; waiting until the save is durable");
          err().flush();
        }
        warn(
            new AgentWait(client, givenTimeout(), err())
                .untilDurable(name, response.getOwnershipToken())
                .getWarningsList());
      }
      Table table = new Table("SAVE", "STATE");
      table.add(response.getSaveId(), noWait ? "uploading" : "durable");
      return print(response, table);
    }
  }

  @Command(
      name = "wait",
      description = {
        "At the agent that has saved a VM: waits until the save is durable, and a release is done.",
        "The exit code is 7 if that is not known yet."
      })
  static final class WaitCommand extends RemoteCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Option(
        names = "--ownership-token",
        paramLabel = "TOKEN",
        description =
            "Waits for the saves of this run, even if the VM has been taken over or replaced since.")
    private String token = "";

    @Override
    public Duration defaultTimeout() {
      return TIMEOUT;
    }

    @Override
    protected int run(NodeClient client) {
      VmResponse response = new AgentWait(client, givenTimeout(), err()).untilDurable(name, token);
      warn(response.getWarningsList());
      return print(response, VmTables.of(List.of(response.getVm())));
    }
  }

  @Command(
      name = "release",
      description = "At the owner's agent: frees a VM without a save, and says what is given up.")
  static final class ReleaseCommand extends VmCommand {
    @Parameters(index = "0", paramLabel = "VM", description = "The name of the VM.")
    private String name = "";

    @Option(
        names = "--force",
        description =
            "At any agent or node, for an owner that is lost. The VM goes on without that host's pending saves. Stop its process yourself.")
    private boolean force;

    @Option(
        names = "--ownership-token",
        paramLabel = "TOKEN",
        description =
            "Refuses if the VM is in another run than the one for which \"vm prepare -o json\" or \"vm get\" has shown this token.")
    private String token = "";

    @Option(
        names = "--directory",
        paramLabel = "DIR",
        description = "Refuses unless this directory is the owner.")
    private @Nullable Path directory;

    @Override
    protected int run(NodeClient client) {

      var request =
          ReleaseVmRequest.newBuilder()
              .setName(name)
              .setForce(force)
              .setOwnershipToken(token)
              .setDirectory(absolute(directory));
      if (force) { // a save that arrives meanwhile shows that the owner lives
        request.setExpectedHead(VmCommands.get(client, name).getVm().getHead().getId());
      }
      var response =
          changeOnce(client, NodeClient.unary(VmServiceGrpc.getReleaseVmMethod(), request.build()));
      warn(response.getWarningsList());
      Table table = new Table("NAME", "STATE");
      table.add(name, response.getVm().getState());
      return print(response, table);
    }
  }
}
