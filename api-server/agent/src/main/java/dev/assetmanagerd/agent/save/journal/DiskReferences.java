package dev.assetmanagerd.agent.save.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.DiskStat;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a reflink of each disk of a running VM, as it was last prepared or saved. A block that the
 * disk still shares with it is no write of the guest, even if the drive has damaged it.
 *
 * <p>A reference is named after the set whose bytes it has, so an outdated one is never found. They
 * exist only on XFS, whose journal keeps their steps in order without a flush. Thread-safe.
 */
public record DiskReferences(Path root) {
  private static final Logger log = LoggerFactory.getLogger(DiskReferences.class);

  private interface Maker {
    void make(String disk, Path reference) throws IOException;
  }

  public boolean areSupported() {
    return DiskStat.of(DurableFiles.directoryOf(root)).filter(DiskStat::isXfs).isPresent();
  }

  public Optional<Path> find(KnownSet set, String disk) {
    return set.getMarksCount() == 0
        ? Optional.empty()
        : Optional.of(path(set, disk)).filter(Files::exists);
  }

  /** Takes the files of which a new run gets reflinks. */
  public void prepared(KnownSet set, List<PlacementItem> items) {
    List<String> vmmFiles = VmFileRole.vmmFiles(set.getVariant(), set.getInfo().getNote());
    retireExcept(set, Set.of()); // the new run shares no blocks with those of an earlier one
    add(
        set,
        (disk, reference) -> {
          for (PlacementItem item : items) {
            if (item.fileName().equals(disk)
                && item.mode() == PlacementMode.COPY
                && !vmmFiles.contains(disk)
                && item.source() instanceof PlacementSource.OfFile source) {
              Path made = DurableFiles.temporaryOf(reference);
              if (item.secret() && !source.movable()) {
                // Nobody writes to a cached save, and a link is quicker if it is fragmented.
                Files.createLink(reference, source.path());
              } else if (Reflink.ofPlatform().tryClone(source.path(), made)) {
                Files.move(made, reference);
              }
            }
          }
        });
  }

  /** Gives the references of a prepared set to another one that has the same disks. */
  public void transfer(KnownSet from, KnownSet to) throws IOException {
    for (SetFile file : to.getVariant().getFilesList()) {
      Optional<Path> reference = find(from, file.getName());
      if (reference.isPresent()) {
        Files.move(reference.get(), path(to, file.getName()));
      }
    }
  }

  /** Call it before a save is accepted, so that no crash can leave that without references. */
  void saving(KnownSet set, PendingSaveFiles files) {
    add(
        set,
        (disk, reference) -> {
          if (Files.exists(files.path(disk, Form.REFERENCE))) {
            Files.move(files.path(disk, Form.REFERENCE), reference);
          }
        });
  }

  /** Gives up the references that an accepted save has replaced. */
  void saved(KnownSet set) {
    retireExcept(
        set,
        set.getVariant().getFilesList().stream()
            .map(file -> path(set, file.getName()))
            .collect(Collectors.toSet()));
  }

  private void add(KnownSet set, Maker maker) {
    if (!areSupported()) {
      return;
    }
    try {
      ChecksummedFiles.createDirectory(root);
      Files.createDirectories(directory(set));
      for (SetFile file : set.getVariant().getFilesList()) {
        maker.make(file.getName(), path(set, file.getName()));
      }
    } catch (IOException e) {
      log.warn(
          "the disks of {} have no reference for their next save: {}", set.getId(), e.toString());
    }
  }

  /** A VM is waiting, so its old references are only moved to where the sweep deletes them. */
  private void retireExcept(KnownSet set, Set<Path> kept) {
    try {
      for (Path reference : ChecksummedFiles.list(directory(set))) {
        if (!kept.contains(reference)) {
          Files.move(reference, root.resolve(UUID.randomUUID().toString()));
        }
      }
    } catch (IOException e) {
      log.warn("cannot remove the old references in {}: {}", directory(set), e.toString());
    }
  }

  /** Deletes all but the current references of the VMs that this host has claimed. */
  public void sweep(Supplier<Set<String>> claimedVms) {
    try {
      List<Path> directories = ChecksummedFiles.list(root); // first, because a claim comes first
      Set<Path> kept =
          claimedVms.get().stream().map(vm -> root.resolve(hash(vm))).collect(Collectors.toSet());
      for (Path directory : directories) {
        if (!kept.contains(directory)) {
          DurableFiles.deleteRecursively(directory);
        }
      }
    } catch (IOException e) {
      log.warn("cannot delete the old files in {}: {}", root, e.toString());
    }
  }

  private Path directory(KnownSet set) {
    return root.resolve(hash(set.getInfo().getVm().getName()));
  }

  private Path path(KnownSet set, String disk) {
    return directory(set).resolve(hash(set.getMarks(0) + "/" + disk));
  }

  private static String hash(String text) {
    return Hashing.sha256().hashString(text, UTF_8).toString();
  }
}
