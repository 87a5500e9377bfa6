package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.Variant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What a save consists of, once the agent has added the disks and the options of the VM.
 *
 * @param call the request as it was sent, which a replay must repeat
 * @param roles of the files, by their names in the save
 * @param leftOut what may be a disk, and is neither saved nor omitted
 * @param requires what a host needs to resume the save; an empty value removes a default
 * @param set how the save is registered, without its files and ancestors
 * @param run the number of the owner's run
 * @param uid of the VM; empty unless the cluster has confirmed the owner's claim
 */
public record SaveRequest(
    SaveCall call,
    String directory,
    List<SnapshotFile> files,
    Map<String, VmFileRole> roles,
    List<String> omit,
    List<String> leftOut,
    String vmm,
    Map<String, String> requires,
    CreateSetRequest set,
    long run,
    String uid) {

  /** The name of a file in the VM's directory. */
  public static String sourceOf(SnapshotFile file) {
    return file.getSource().isEmpty() ? file.getName() : file.getSource();
  }

  /** The requirements with their defaults, which are this host's CPU and the VMM. */
  public Map<String, String> allRequirements() {
    Map<String, String> all = new HashMap<>(HostProperties.machine());
    all.put(HostProperties.MONITOR, vmm);
    all.putAll(requires);
    all.values().removeIf(String::isEmpty);
    return all;
  }

  void check() {
    if (files.isEmpty()) {
      throw ApiErrors.invalid(
          "files",
          "the VM has no writable disk, so there is nothing to save; save it while it runs (--socket), or use \"vm release\"");
    }
    FieldChecks.labels("labels", set.getLabelsMap());
    SaveRequestChecks.check(set);
    Variant.Builder variant = Variant.newBuilder().putAllRequires(allRequirements());
    for (SnapshotFile file : files) {
      if (omit.contains(file.getName())) {
        throw ApiErrors.invalid("omit", file.getName(), "is among the files to save");
      }
      variant.addFilesBuilder().setName(file.getName());
    }
    Manifests.check(Manifest.newBuilder().addVariants(variant).build());
  }

  /** Whether it includes or omits a file explicitly. */
  public boolean mentions(String name) {
    return omit.contains(name) || roles.containsKey(name);
  }
}
