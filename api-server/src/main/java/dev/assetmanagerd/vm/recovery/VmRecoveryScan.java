package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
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
  static final int FEW = 500;

  private static final int PAGE = 256;

  /**
   * The registry cannot select names by their part. So the scan reads all of them, keeps those of
   * as many parts as fit, and reads them again for the next parts.
   */
  private static final int MAX_NAMES = 50_000;

  private final RegistryAccess registry;
  private final int maxNames;
  private final ListMultimap<Integer, String> registered = ArrayListMultimap.create();
  private int partsRegistered;
  private int partsDone;
  private int partsListed;

  VmRecoveryScan(RegistryAccess registry, int partsDone) {
    this(registry, partsDone, MAX_NAMES);
  }

  VmRecoveryScan(RegistryAccess registry, int partsDone, int maxNames) {
    this.registry = registry;
    this.partsDone = partsDone;
    this.maxNames = maxNames;
  }

  private void readNames() {
    registered.clear();
    int end = RecoveryRecordFiles.PARTS;
    for (List<String> page = after(""); !page.isEmpty(); page = after(page.getLast())) {
      for (String name : page) {
        int part = RecoveryRecordFiles.partOf(name);
        if (part >= partsDone && part < end) {
          registered.put(part, name);
        }
      }
      while (registered.size() > maxNames && end > partsDone + 1) {
        registered.removeAll(--end);
      }
    }
    partsRegistered = end;
  }

  private List<String> after(String name) {
    return registry.readLocal(view -> view.recoveryRecords().all(name, PAGE));
  }

  int partsDone() {
    return partsDone;
  }

  boolean isDone() {
    return partsDone == RecoveryRecordFiles.PARTS;
  }

  /** The next VMs by name, each with its records. */
  Map<String, List<RecoveryRecordFiles.Name>> list(RecoveryRecordFiles files) throws IOException {
    if (partsDone >= partsRegistered) {
      readNames();
    }
    Optional<List<RecoveryRecordFiles.Name>> all =
        partsDone == 0 && partsRegistered == RecoveryRecordFiles.PARTS && registered.size() < FEW
            ? files.allIfFewerThan(FEW)
            : Optional.empty();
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
