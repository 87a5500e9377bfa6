package dev.assetmanagerd.cli.vm;

import dev.assetmanagerd.cli.base.BulkCommand;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.model.VmText;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ListVmsResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.Status;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm delete}. */
@Command(
    name = "delete",
    description = {
      "Deletes VMs with their saves. They can be undeleted for the time that the node configures.",
      "If one is not free and --force is not given, it is kept and the exit code is 5."
    })
final class VmDeleteCommand extends BulkCommand {
  @Parameters(paramLabel = "VM", description = "Their names.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--label",
      paramLabel = "KEY=VALUE",
      description =
          "In place of names: all VMs with this label. May be given several times; all must match.")
  private List<Values.Label> labels = new ArrayList<>();

  @Mixin private Consent consent = new Consent();

  @Option(
      names = "--force",
      description = "Also deletes VMs that have an owner. Stop their processes yourself.")
  private boolean force;

  private boolean hasRows;

  @Override
  protected boolean isForSeveral() {
    return names.size() != 1;
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    require(names.isEmpty() != labels.isEmpty(), "give either names or --label");
    List<String> named = names.stream().distinct().toList();
    if (!named.isEmpty() && !dryRun) {
      return forEach(client, named, name -> name, name -> delete(client, name));
    }
    List<Vm> chosen =
        named.isEmpty()
            ? selected(client)
            : named.stream().map(name -> VmCommands.get(client, name).getVm()).toList();
    if (!force && (dryRun || !consent.isGiven())) {
      warn(
          chosen.stream()
              .filter(
                  vm -> VmText.busy(vm.getName(), vm.getOwner(), vm.getPendingList()).isPresent())
              .map(vm -> vm.getName() + " will stay: it is not free")
              .toList());
    }
    if (dryRun) {
      return print(ListVmsResponse.newBuilder().addAllVms(chosen).build(), VmTables.of(chosen));
    }
    if (chosen.isEmpty()) {
      throw new CallFailedException(Status.Code.NOT_FOUND, "no VM has these labels");
    }
    confirm(
        consent,
        VmTables.of(chosen),
        chosen.size() == 1 ? "Delete this VM?" : "Delete these " + chosen.size() + " VMs?");
    return forEach(client, chosen, Vm::getName, vm -> deleteIfSame(client, vm));
  }

  private List<Vm> selected(NodeClient client) {
    var request = ListVmsRequest.newBuilder().putAllLabels(Values.Label.map(labels));
    require(request.getLabelsCount() == labels.size(), "--label: a key is given twice");
    List<Vm> all = new ArrayList<>();
    do {
      var page = client.read(VmServiceGrpc.getListVmsMethod(), request.build());
      all.addAll(page.getVmsList());
      request.setPageToken(page.getNextPageToken());
    } while (!request.getPageToken().isEmpty());
    return all;
  }

  /** A name may have been used again while the question was open. */
  private void deleteIfSame(NodeClient client, Vm chosen) {
    if (!VmCommands.get(client, chosen.getName()).getVm().getUid().equals(chosen.getUid())) {
      throw new CallFailedException(Status.Code.ABORTED, "another VM has taken this name");
    }
    delete(client, chosen.getName());
  }

  private void delete(NodeClient client, String name) {
    var request = DeleteVmRequest.newBuilder().setName(name).setForce(force).build();
    var response = changeOnce(client, NodeClient.unary(VmServiceGrpc.getDeleteVmMethod(), request));
    warn(response.getWarningsList());
    if (structured() || forPeople()) {
      print(response, "deleted " + name);
    } else {
      print(VmTables.of(List.of(response.getVm())), !hasRows);
      hasRows = true;
    }
  }
}
