package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.registry.table.vm.VmRows;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Keeps track of the blobs of saves that recovery records give up, so that a later erasure finds
 * them. Does no I/O.
 */
final class FormerBlobs {
  private FormerBlobs() {}

  /** Turns all saves of a record into former blobs. */
  static RecoveryRecord.Builder withoutSaves(RecoveryRecord record) {
    String uid = uid(record.getName(), record);
    return record.toBuilder()
        .clearSaves()
        .clearMembers()
        .addAllFormerLocations(RecoverableSaves.ownLocations(record))
        .addAllWrittenLocations(
            Stream.concat(record.getSavesList().stream(), record.getMembersList().stream())
                .filter(part -> part.getWriter().getUid().equals(uid))
                .map(part -> part.getAsset().getLocation())
                .toList());
  }

  /** Drops such saves, except the head, with the files that no other save has. */
  static RecoveryRecord withoutOlderSaves(
      RecoveryRecord record, Predicate<DeletedRecord> unwanted) {
    List<DeletedRecord> saves =
        Stream.concat(
                record.getSavesList().stream().limit(1),
                record.getSavesList().stream().skip(1).filter(unwanted.negate()))
            .toList();
    if (saves.size() == record.getSavesCount()) {
      return record;
    }
    Set<SetMember> needed =
        saves.stream().flatMap(save -> save.getMembersList().stream()).collect(Collectors.toSet());
    return record.toBuilder()
        .clearSaves()
        .addAllSaves(saves)
        .clearMembers()
        .addAllMembers(
            Maps.filterKeys(RecoverableSaves.byMember(record), needed::contains).values())
        .build();
  }

  /** Gives the result of a merge all that the merged states had, and that it has given up. */
  static RecoveryRecord merged(RecoveryRecord result, List<RecoveryRecord> states) {
    String name = result.getName();
    String present = uid(name, result);
    Map<String, RecoveryRecord.Builder> vms = new TreeMap<>();
    vms.put(present, result.toBuilder().clearEarlier());
    for (RecoveryRecord state : states) {
      for (RecoveryRecord vm :
          Iterables.concat(List.of(withoutSaves(state).build()), state.getEarlierList())) {
        // A record without a time of creation only lists ended claims.
        boolean own = vm.getRecord().getCreatedAt() != 0;
        vms.computeIfAbsent(
                own ? uid(name, vm) : present,
                any -> RecoveryRecord.newBuilder().setRecord(vm.getRecord()))
            .addAllFormerLocations(vm.getFormerLocationsList())
            .addAllWrittenLocations(vm.getWrittenLocationsList());
      }
    }
    Set<String> kept = RecoverableSaves.ownLocations(result);
    RecoveryRecord.Builder merged = tidied(Objects.requireNonNull(vms.remove(present)), kept);
    vms.values().forEach(earlier -> merged.addEarlier(tidied(earlier, Set.of())));
    return merged.build();
  }

  private static RecoveryRecord.Builder tidied(RecoveryRecord.Builder vm, Set<String> kept) {
    Set<String> former = Sets.difference(new TreeSet<>(vm.getFormerLocationsList()), kept);
    Set<String> written = Sets.difference(new TreeSet<>(vm.getWrittenLocationsList()), kept);
    return vm.clearFormerLocations()
        .addAllFormerLocations(former)
        .clearWrittenLocations()
        .addAllWrittenLocations(written);
  }

  private static String uid(String name, RecoveryRecord vm) {
    return VmRows.uid(name, vm.getRecord());
  }
}
