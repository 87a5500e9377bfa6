package dev.assetmanagerd.agent.save.validate;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;

import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.save.inventory.SaveRequest;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import java.util.ArrayList;
import java.util.List;

/**
 * PublishSnapshot takes a VM's options from each call. This warns of what a call loses that way.
 */
final class PublishSnapshotWarnings {
  private PublishSnapshotWarnings() {}

  static void add(SaveWithAncestors history, SaveWarnings findings) {
    CreateSetRequest set = history.request().set();
    String vm = history.parent().getInfo().getVm().getName();
    if (set.hasVm()) {
      List<String> dropped = dropped(history.request(), history.parent());
      if (!dropped.isEmpty() && vm.equals(set.getVm().getName())) {
        findings.warn(
            WarningReason.OPTIONS_NOT_KEPT.of(
                "the VM loses "
                    + String.join(", ", dropped)
                    + ", because this publish does not repeat that; \"vm save\" needs no repetition"));
      }
      return;
    }
    String holder = history.record().getHolder();
    if (set.hasLease() && set.getLease().getAcquiredBy().equals(holder)) {
      findings.warn(
          WarningReason.OPTIONS_NOT_KEPT.of(
              quoting(
                  "the lease has the VM's own holder %s, so ReleaseHolder ends it too", holder)));
    }
    if (!vm.isEmpty()) {
      findings.warn(
          WarningReason.SAVE_NOT_LATEST.of(
              quoting("this snapshot names no VM, so the VM %s stays at an older one", vm)));
    }
  }

  private static List<String> dropped(SaveRequest request, KnownSet parent) {
    var before = parent.getInfo().getVm();
    var now = request.set().getVm();
    List<String> dropped = new ArrayList<>();
    if (before.getKeep() > 1 && now.getKeep() == 0) {
      dropped.add("its keep of " + before.getKeep() + " with the older snapshots");
    }
    if (before.getTtlSeconds() > 0 && now.getTtlSeconds() == 0) {
      dropped.add("its ttl");
    }
    for (String key :
        Sets.difference(
            parent.getInfo().getLabelsMap().keySet(), request.set().getLabelsMap().keySet())) {
      dropped.add(quoting("the label %s", key));
    }
    for (String key :
        Sets.difference(
            parent.getVariant().getRequiresMap().keySet(), request.requires().keySet())) {
      if (key.startsWith(HostProperties.LABEL)
          || (key.equals(HostProperties.MONITOR) && request.vmm().isEmpty())) {
        dropped.add(quoting("the requirement %s", key));
      }
    }
    return dropped;
  }
}
