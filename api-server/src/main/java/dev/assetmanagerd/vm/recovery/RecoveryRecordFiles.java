package dev.assetmanagerd.vm.recovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import com.google.protobuf.Message;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmVersion;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.store.StoreOwnerMarkers;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.erasure.StoredMessages;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The recovery records of a store, below {@code .notes/}. A record is named {@code
 * VM@EPOCH@SEQUENCE}, or {@code VM@SEQUENCE} below format level 9. Different states have different
 * names, so a late writer overwrites nothing, even without conditional writes. This is stored
 * format.
 */
public record RecoveryRecordFiles(StoreMetadataFiles files) {
  /** The records of VMs are spread over this many directories. */
  static final int PARTS = 256;

  static final String DIRECTORY = ".notes/";

  private static final String VMS = StoreOwnerMarkers.VM_RECORDS;
  private static final String ERASED = ".notes/erased/";
  private static final String REVOKED = ".notes/revoked/all@";
  private static final Pattern NAME = Pattern.compile("([^/]+?)(?:@([0-9a-f]{16}))?@(\\d{19})$");

  /** The file of a record. */
  record Name(String file, String vm, VmVersion version) {
    long sequence() {
      return version.getSequence();
    }
  }

  public static RecoveryRecordFiles in(StoreOwnership store) throws IOException {
    return new RecoveryRecordFiles(store.files());
  }

  /** Names the cluster that owns the store, for people; empty if none does. */
  public Optional<String> owner() throws IOException {
    StoreOwnerMarkers markers = StoreOwnerMarkers.read(files);
    return markers.owner().isEmpty()
        ? Optional.empty()
        : Optional.of(markers.describe(markers.owner().get()));
  }

  static int partOf(String vm) {
    return Byte.toUnsignedInt(Hashing.sha256().hashString(vm, UTF_8).asBytes()[0]);
  }

  private static String prefixOf(String vm) {
    return VMS + "%02x/%s@".formatted(partOf(vm), vm);
  }

  private static String numbered(String prefix, long sequence) {
    return prefix + "%019d".formatted(sequence);
  }

  List<Name> of(String vm) throws IOException {
    return list(prefixOf(vm));
  }

  /** The other records of the VM that a file belongs to; none if it is not a VM's record. */
  List<String> ofSameVm(String file) throws IOException {
    Matcher name = NAME.matcher(file);
    return file.startsWith(VMS) && name.find()
        ? of(name.group(1)).stream().map(Name::file).filter(other -> !other.equals(file)).toList()
        : List.of();
  }

  List<Name> inPart(int part) throws IOException {
    return list(VMS + "%02x/".formatted(part));
  }

  Optional<List<Name>> allIfFewerThan(int limit) throws IOException {
    return Optional.of(files.list(VMS, limit))
        .filter(all -> all.size() < limit)
        .map(RecoveryRecordFiles::parse);
  }

  private List<Name> list(String prefix) throws IOException {
    return parse(files.list(prefix));
  }

  /** Returns the oldest first. */
  private static List<Name> parse(List<String> files) {
    List<Name> names = new ArrayList<>();
    for (String file : files) {
      Matcher name = NAME.matcher(file);
      Long sequence = name.find() ? Longs.tryParse(name.group(3)) : null;
      if (sequence != null) {
        long epoch = name.group(2) == null ? 0 : Long.parseUnsignedLong(name.group(2), 16);
        names.add(new Name(file, name.group(1), VmVersionVector.version(epoch, sequence)));
      }
    }
    names.sort(Comparator.comparingLong(Name::sequence));
    return names;
  }

  void put(RecoveryRecord record) throws IOException {
    long epoch = VmVersionVector.of(record).latest().getEpoch();
    put(
        numbered(
            prefixOf(record.getName()) + (epoch == 0 ? "" : "%016x@".formatted(epoch)),
            record.getSequence()),
        record);
  }

  /** Empty if the file is damaged. */
  Optional<RecoveryRecord> read(Name name) throws IOException {
    return read(name, RecoveryRecord.getDefaultInstance())
        .filter(record ->
            record.getName().equals(name.vm())
                && VmVersionVector.of(record).latest().equals(name.version()));
  }

  /** Renames a damaged record, so that listings ignore it. */
  void quarantine(Name name) throws IOException {
    files.put(name.file() + ".damaged", files.read(name.file()));
    files.delete(name.file());
  }

  /** Deletes the records that a VM descends from, with its lists of erased blobs. */
  void forget(String vm, VmVersionVector ancestry) throws IOException {
    deleteBefore(list(ERASED + vm + "@"), ancestry.latest().getSequence() + 1);
    for (Name name : of(vm)) {
      if (ancestry.includes(name.version())) {
        files.delete(name.file());
      }
    }
  }

  /** Passes on the readable records of erasures, one at a time. */
  public void eachErasure(Consumer<Erasure> consumer) throws IOException {
    files.eachPage(
        ERASED,
        page -> {
          for (Name name : parse(page)) {
            // Older programs have the VM's name only in that of the file.
            read(name, Erasure.getDefaultInstance())
                .ifPresent(
                    erasure -> consumer.accept(erasure.toBuilder().setName(name.vm()).build()));
          }
        });
  }

  /** Stores the list unless the store has it, and deletes older ones. */
  void put(Revocations revocations) throws IOException {
    List<Name> names = list(REVOKED);
    if (names.stream().noneMatch(name -> name.sequence() == revocations.getSequence())) {
      put(numbered(REVOKED, revocations.getSequence()), revocations);
    }
    deleteBefore(names, revocations.getSequence());
  }

  void deleteBefore(List<Name> names, long sequence) throws IOException {
    for (Name name : names) {
      if (name.sequence() < sequence) {
        files.delete(name.file());
      }
    }
  }

  /** Empty if the newest list is damaged. */
  public Optional<Revocations> revocations() throws IOException {
    List<Name> names = list(REVOKED);
    return names.isEmpty()
        ? Optional.of(Revocations.getDefaultInstance())
        : read(names.getLast(), Revocations.getDefaultInstance());
  }

  /** The readable lists that have such a sequence number. */
  List<Revocations> revocations(LongPredicate wanted) throws IOException {
    List<Revocations> lists = new ArrayList<>();
    for (Name name : list(REVOKED)) {
      try {
        if (wanted.test(name.sequence())) {
          read(name, Revocations.getDefaultInstance()).ifPresent(lists::add);
        }
      } catch (NoSuchFileException replaced) {
        // The node that deleted it had merged it.
      }
    }
    return lists;
  }

  private void put(String file, Message content) throws IOException {
    files.put(file, StoredMessages.encode(content));
  }

  private <T extends Message> Optional<T> read(Name name, T type) throws IOException {
    return StoredMessages.decode(name.file(), files.read(name.file()), type);
  }
}
