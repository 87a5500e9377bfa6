package dev.assetmanagerd.agent.snapshot.inventory;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The files that a publish names, as they are in the directory.
 *
 * <p>A monitor forgets its dirty pages when it saves them, whatever becomes of the publish. So each
 * offer is recorded before anything can refuse it.
 *
 * @param files only those that exist
 */
public record Offer(PublishSnapshotRequest request, VmFiles directory, List<Offer.File> files) {
  /** QEMU's migration stream begins with this. */
  private static final byte[] QEMU_MAGIC = "QEVM".getBytes(UTF_8);

  public record File(
      SnapshotFile wanted, VmFile source, Placed stamp, FileRole role, boolean ofQemu) {
    public String name() {
      return wanted.getName();
    }

    public boolean isAsIn(Map<String, Placed> stamps) {
      return DirectoryRecords.isSame(stamp, stamps.get(name()));
    }

    /** Whether it was written after the last publish and the prepare. */
    public boolean isNewTo(DirectoryRecord record) {
      return !isAsIn(record.getPublishedMap())
          && !DirectoryRecords.isSame(stamp, record.getPlacedMap().get(sourceOf(wanted)));
    }
  }

  public static Offer of(PublishSnapshotRequest request, VmFiles directory) throws IOException {
    return of(request, directory, file -> FileRole.of(file.getName(), file.getShared()));
  }

  public static Offer of(
      PublishSnapshotRequest request, VmFiles directory, Function<SnapshotFile, FileRole> roles)
      throws IOException {
    List<File> files = new ArrayList<>();
    for (SnapshotFile wanted : Iterables.limit(request.getFilesList(), Manifests.MAX_FILES)) {
      VmFile source = directory.find(sourceOf(wanted)).orElse(null);
      if (source != null) {
        FileRole role = roles.apply(wanted);
        boolean ofQemu =
            (role == FileRole.STATE || role == FileRole.UNKNOWN) && isStateOfQemu(source);
        files.add(
            new File(
                wanted,
                source,
                DirectoryRecords.describe(source).build(),
                ofQemu ? FileRole.STATE : role,
                ofQemu));
      }
    }
    return new Offer(request, directory, files);
  }

  public static boolean isStateOfQemu(VmFile file) throws IOException {
    return !file.hasOtherLinks() && Arrays.equals(file.head(QEMU_MAGIC.length), QEMU_MAGIC);
  }

  public static String sourceOf(SnapshotFile file) {
    return file.getSource().isEmpty() ? file.getName() : file.getSource();
  }

  public List<File> with(FileRole role) {
    return files.stream().filter(file -> file.role() == role).toList();
  }

  /** The files that are called memory, or else those that are shared as memory is. */
  public List<File> memory() {
    return with(FileRole.MEMORY).isEmpty()
        ? with(FileRole.UNKNOWN).stream().filter(file -> file.wanted().getShared()).toList()
        : with(FileRole.MEMORY);
  }

  public Map<String, Placed> stamps() {
    return files.stream()
        .collect(Collectors.toMap(File::name, File::stamp, (first, twice) -> first));
  }

  /** Returns a directory's record with this offer. */
  DirectoryRecord notedIn(DirectoryRecord record) throws IOException {
    DirectoryRecord.Builder next = record.toBuilder();
    if (files.stream()
        .anyMatch(file -> file.role().isOfMonitor() && !file.isAsIn(record.getOfferedMap()))) {
      next.clearOffered();
      for (String disk : Maps.filterValues(record.getPlacedMap(), Placed::getWritable).keySet()) {
        Optional<VmFile> file = directory.find(disk);
        if (file.isPresent()) {
          next.putOffered(disk, DirectoryRecords.describe(file.get()).build());
        }
      }
      next.putAllOffered(stamps());
    }
    List<File> saved = files.stream().filter(file -> file.isNewTo(record)).toList();
    for (File file : saved) {
      if (file.wanted().getDiff()
          || memory().contains(file)
          || record.containsLastDiffs(file.name())) {
        addPages(next, file.name(), pagesOf(file));
        long size = file.source().sizeBytes();
        long whole =
            KnownSets.file(record.getLast(), file.name()).map(SetFile::getSizeBytes).orElse(0L);
        if (size < whole) { // any page behind the cut may have been dirty
          addPages(next, file.name(), List.of(new Data(size, whole)));
        }
      }
    }
    for (SetFile old : record.getLast().getVariant().getFilesList()) {
      if (FileRole.of(old.getName(), old.getShared()) == FileRole.MEMORY
          && saved.stream().noneMatch(file -> file.name().equals(old.getName()))) {
        for (VmFile forgotten : unnamed(record, old.getSizeBytes())) {
          addPages(next, old.getName(), forgotten.data());
        }
      }
    }
    return next.build();
  }

  private static List<Data> pagesOf(File file) throws IOException {
    try {
      if (file.wanted().getDiff()) {
        file.source().findExactHoles();
      }
      return file.source().data();
    } catch (PlacementException e) {
      return List.of(new Data(0, file.source().sizeBytes())); // the copy refuses this file system
    }
  }

  /** Finds new files of the memory's size, for a caller that has not named the right source. */
  private List<VmFile> unnamed(DirectoryRecord record, long sizeBytes) throws IOException {
    long since =
        (record.getPublishedCount() > 0 ? record.getPublishedMap() : record.getPlacedMap())
            .values().stream().mapToLong(Placed::getModifiedNanos).max().orElse(0);
    List<VmFile> found = new ArrayList<>();
    for (String name : directory.names()) {
      if (FileRole.of(name, true) != FileRole.DISK
          && files.stream().noneMatch(file -> sourceOf(file.wanted()).equals(name))) {
        directory
            .find(name)
            .filter(
                file ->
                    file.sizeBytes() == sizeBytes
                        && file.modifiedNanos() >= since
                        && !file.hasOtherLinks()
                        && !file.isOwnDisk()
                        && file.isWritable())
            .ifPresent(found::add);
      }
    }
    return found;
  }

  private static void addPages(DirectoryRecord.Builder record, String name, List<Data> pages) {
    List<Data> known =
        KnownSets.ranges(
            record.getSkippedDiffsOrDefault(name, DirectoryRecord.Diff.getDefaultInstance()));
    record.putSkippedDiffs(
        name,
        KnownSets.diff(
                Stream.concat(pages.stream(), Diffs.without(known, pages).stream())
                    .sorted(Comparator.comparingLong(Data::start))
                    .toList())
            .build());
  }
}
