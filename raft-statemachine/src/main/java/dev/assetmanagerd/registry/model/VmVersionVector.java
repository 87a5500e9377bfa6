package dev.assetmanagerd.registry.model;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.log.v1.RecoveryRecordOrBuilder;
import dev.assetmanagerd.log.v1.VmVersion;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The earlier states that a state of a VM descends from, as a version vector.
 *
 * <p>Sequence numbers alone cannot show descent, because they repeat after a registry is restored
 * or rolled back. So each term of a leader has an epoch that no other copy of the registry uses,
 * and a VM remembers its last sequence number in each epoch. Changes below format level 9 have the
 * epoch 0.
 *
 * @param versions one for each epoch, the latest first; empty for an unknown VM
 */
public record VmVersionVector(List<VmVersion> versions) {
  /**
   * The number of epochs remembered per VM. A recovery record from an older epoch counts as
   * diverged.
   */
  public static final int MAX_EPOCHS = 128;

  public static VmVersion version(long epoch, long sequence) {
    return VmVersion.newBuilder().setEpoch(epoch).setSequence(sequence).build();
  }

  public static VmVersionVector of(RecoveryRecordOrBuilder record) {
    return new VmVersionVector(
        record.getAncestryCount() == 0
            ? List.of(version(0, record.getSequence()))
            : record.getAncestryList());
  }

  /** Returns the versions to write into a recovery record; empty if all predate format level 9. */
  public List<VmVersion> stored() {
    return versions.stream().allMatch(version -> version.getEpoch() == 0) ? List.of() : versions;
  }

  public VmVersion latest() {
    return versions.getFirst();
  }

  /** The last sequence number in an epoch; 0 if the VM did not change in it. */
  public long sequenceIn(long epoch) {
    return versions.stream()
        .filter(version -> version.getEpoch() == epoch)
        .mapToLong(VmVersion::getSequence)
        .max()
        .orElse(0);
  }

  public boolean includes(VmVersion version) {
    return sequenceIn(version.getEpoch()) >= version.getSequence();
  }

  public VmVersionVector union(VmVersionVector other) {
    Map<Long, Long> sequences = new TreeMap<>();
    for (VmVersion version : Iterables.concat(versions, other.versions)) {
      sequences.merge(version.getEpoch(), version.getSequence(), Math::max);
    }
    return new VmVersionVector(
        sequences.entrySet().stream()
            .map(entry -> version(entry.getKey(), entry.getValue()))
            .sorted(Comparator.comparingLong(VmVersion::getSequence).reversed())
            .toList());
  }
}
