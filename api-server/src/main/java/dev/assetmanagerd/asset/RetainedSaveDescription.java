package dev.assetmanagerd.asset;

import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import java.util.Optional;

/**
 * A set that a VM keeps, described for users who see only its id.
 *
 * @param checkpoint empty if it is none
 */
public record RetainedSaveDescription(String id, String vm, String checkpoint, boolean head) {
  public static Optional<RetainedSaveDescription> find(RegistryView view, String id) {
    SaveRows saves = view.saves();
    return saves
        .keeper(id)
        .map(vm ->
            new RetainedSaveDescription(
                id, vm, saves.find(id).orElseThrow().getNote().getCheckpoint(), saves.isHead(id)));
  }

  public String text() {
    String unnamed = head ? "the head" : "a save";
    return (checkpoint.isEmpty() ? unnamed : "the checkpoint " + ApiErrors.quoted(checkpoint))
        + " of the VM "
        + ApiErrors.quoted(vm);
  }

  /** How to make the VM stop using the members of this set. */
  String advice() {
    return head
        ? "give the VM another image with \"vm update " + vm + " --image\", or delete it"
        : "if you no longer need it, run \"vm update " + vm + " --remove-checkpoint " + id + '"';
  }
}
