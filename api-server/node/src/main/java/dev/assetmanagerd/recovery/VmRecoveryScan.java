package dev.assetmanagerd.recovery;

import com.google.common.collect.ListMultimap;
import com.google.common.collect.Multimaps;
import dev.assetmanagerd.call.registry.RegistryAccess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Walks through all VMs that the registry or the store knows, one part at a time. For one thread.
 */
final class VmRecoveryScan {
  /** A store with fewer records is listed in a single request. */
  private static final int FEW = 500;

  private final ListMultimap<Integer, String> registered;
  private int partsDone;
  private int partsListed;

  VmRecoveryScan(RegistryAccess registry, int partsDone) {
    this.registered =
        Multimaps.index(
            registry.<List<String>>readLocal(view -> view.recoveryRecords().all(Integer.MAX_VALUE)),
            RecoveryRecordFiles::partOf);
    this.partsDone = partsDone;
  }

  int partsDone() {
    return partsDone;
  }

  boolean isDone() {
    return partsDone == RecoveryRecordFiles.PARTS;
  }

  /** The next VMs by name, each with its records. */
  Map<String, List<RecoveryRecordFiles.Name>> list(RecoveryRecordFiles files) throws IOException {
    Optional<List<RecoveryRecordFiles.Name>> all =
        partsDone == 0 && registered.size() < FEW ? files.allIfFewerThan(FEW) : Optional.empty();
    partsListed = all.isPresent() ? RecoveryRecordFiles.PARTS : partsDone + 1;
    Map<String, List<RecoveryRecordFiles.Name>> vms = new TreeMap<>();
    for (int part = partsDone; part < partsListed; part++) {
      registered.get(part).forEach(name -> vms.put(name, new ArrayList<>()));
    }
    for (RecoveryRecordFiles.Name file : all.isPresent() ? all.get() : files.inPart(partsDone)) {
      vms.computeIfAbsent(file.vm(), name -> new ArrayList<>()).add(file);
    }
    return vms;
  }

  /** Moves past the VMs that were listed last. */
  void advance() {
    partsDone = partsListed;
  }
}
