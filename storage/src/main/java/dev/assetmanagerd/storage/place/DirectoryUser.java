package dev.assetmanagerd.storage.place;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.storage.place.PlacementException.Reason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.LongBuffer;
import java.nio.file.InvalidPathException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The VM for which a request places files. A directory belongs to that VM for as long as one of
 * those files is there. An extended attribute of the directory has hashes of the VM's name and of
 * the files' names.
 *
 * @param vm empty if the request names none. It may then add files, but replace none of a VM's
 * @param takeover when the directory may belong to another VM
 */
public record DirectoryUser(String vm, Takeover takeover) {
  /** When a request may replace the files of another VM. */
  public enum Takeover {
    NEVER,
    /** If they include a set. Its manifest, and the claim of a saved VM, protect it instead. */
    OF_SET,
    ALWAYS
  }

  /** For callers that decide by themselves who may use a directory. */
  public static final DirectoryUser UNCHECKED = new DirectoryUser("", Takeover.ALWAYS);

  private static final Logger log = LoggerFactory.getLogger(DirectoryUser.class);
  private static final String ATTRIBUTE = "assetmanagerd.vm";

  /** ext4 has one block for all attributes of a file. */
  private static final int MAX_HASHES = 256;

  /**
   * Throws unless the request may go on. Returns what {@link #record} needs afterwards; empty if
   * the directory stays with a VM whose name is not known.
   *
   * @param replaced the names of the existing files that the request would replace
   */
  Optional<List<Long>> check(PathHandle directory, List<PlacementItem> items, List<String> replaced)
      throws IOException {
    List<Long> recorded = read(directory);
    if (recorded.isEmpty() && takeover != Takeover.ALWAYS && hasOnlyOtherDisks(directory, items)) {
      if (!replaced.isEmpty()) {
        throw refusal(
            directory,
            replaced.getFirst(),
            "is beside a disk that was placed for another asset or prepared_for (--for)");
      }
      return Optional.empty();
    }
    if (!recorded.isEmpty() && !takesOver(recorded) && recorded.getFirst() != hash(vm)) {
      for (String name : vm.isEmpty() ? replaced : VmFiles.list(directory)) {
        if (recorded.contains(hash(name))) {
          throw refusal(directory, name, "was placed with another prepared_for (--for)");
        }
      }
    }
    return Optional.of(recorded);
  }

  private PlacementException refusal(PathHandle directory, String name, String why) {
    return new PlacementException(
        Reason.IN_THE_WAY,
        directory.name().resolve(name),
        why
            + ", and a directory belongs to one VM. Use a new directory, or empty this one"
            + (takeover == Takeover.NEVER
                ? ". To discard that VM's files, set replace (--replace)"
                : ""),
        null);
  }

  /**
   * 0.5.0 recorded a VM only on its disks, in one hash with their content. So a request shows that
   * it is for that VM by asking for one of them again. A set has its manifest to protect it.
   */
  private static boolean hasOnlyOtherDisks(PathHandle directory, List<PlacementItem> items)
      throws IOException {
    List<String> names = VmFiles.list(directory);
    if (names.contains(FilePlacer.MANIFEST)) {
      return false;
    }
    Set<String> records =
        names.stream()
            .map(name -> placedFor(directory, name))
            .filter(found -> !found.isEmpty())
            .collect(Collectors.toSet());
    return !records.isEmpty()
        && items.stream().map(PlacementItem::placedFor).noneMatch(records::contains);
  }

  private static String placedFor(PathHandle directory, String name) {
    try (PathHandle file = PathHandle.ofAny(directory.path().resolve(name), directory.name())) {
      if (file == null || !file.inode().isRegularFile()) {
        return "";
      }
      var _ = file.readable(); // or a lease on it could block this thread
      return PlacedForAttribute.of(file.inode());
    } catch (IOException | InvalidPathException _) {
      return "";
    }
  }

  private boolean takesOver(List<Long> recorded) {
    return takeover == Takeover.ALWAYS
        || (takeover == Takeover.OF_SET && recorded.contains(hash(FilePlacer.MANIFEST)));
  }

  /**
   * Records the VM and its files, once they are placed.
   *
   * @param made the names of the items for which a new file was placed
   */
  void record(
      PathHandle directory, List<Long> before, List<PlacementItem> items, Set<String> made) {
    if (vm.isEmpty() && before.isEmpty()) {
      return;
    }
    Set<Long> hashes = new LinkedHashSet<>();
    if (!vm.isEmpty()) {
      hashes.add(hash(vm));
      hashes.addAll(items.stream().map(item -> hash(item.fileName())).toList());
      hashes.addAll(before.stream().skip(1).toList());
    } else if (!takesOver(before)) {
      hashes.add(before.getFirst());
      List<Long> own = made.stream().map(DirectoryUser::hash).toList();
      before.stream().filter(name -> !own.contains(name)).forEach(hashes::add);
    }
    ByteBuffer value = ByteBuffer.allocate(MAX_HASHES * Long.BYTES);
    hashes.stream().limit(MAX_HASHES).forEach(value::putLong);
    try {
      ContentIdAttribute.view(directory.path()).write(ATTRIBUTE, value.flip());
    } catch (IOException | UnsupportedOperationException e) {
      log.debug("only written disks are protected in {}", directory.name(), e);
    }
  }

  private static List<Long> read(PathHandle directory) {
    ByteBuffer value = ByteBuffer.allocate(MAX_HASHES * Long.BYTES);
    try {
      ContentIdAttribute.view(directory.path()).read(ATTRIBUTE, value);
    } catch (IOException | UnsupportedOperationException _) {
      return List.of();
    }
    LongBuffer hashes = value.flip().asLongBuffer();
    return IntStream.range(0, hashes.limit()).mapToObj(hashes::get).toList();
  }

  private static long hash(String text) {
    return UUID.nameUUIDFromBytes(text.getBytes(UTF_8)).getMostSignificantBits();
  }
}
