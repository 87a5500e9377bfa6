package dev.assetmanagerd.agent.save.pack;

import dev.assetmanagerd.agent.save.journal.PendingFileReflink;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.SetFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.IntStream;

/** The finished packs and the page table of one file of a pending save. */
public record PackFiles(PendingSaveFile file) {
  /** The name under which the space for a file's table is reserved. */
  static String tableOf(String name) {
    return PendingSaveFiles.part(name, "table");
  }

  /**
   * The names under which {@link PendingSaveFiles} has the packs of a planned file: its new layers,
   * lowest first, and then its own.
   */
  public static List<String> names(SetFile planned) {
    return names(planned.getName(), Manifests.newSizes(planned).size());
  }

  static List<String> names(String file, int pieces) {
    return IntStream.range(0, pieces)
        .mapToObj(i -> i == pieces - 1 ? file : PendingSaveFiles.part(file, i))
        .toList();
  }

  /** Whether the packs of a planned file are still as they were written. */
  public boolean isIntact(SetFile planned) throws IOException {
    for (String name : names(planned)) {
      if (file.files().checksum(name, Form.PACK).isEmpty()
          || !file.files().isIntact(name, Form.PACK)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Leaves in the cache what spares the next save and the next resume of a durable file a full
   * read.
   */
  public void keepShortcuts(SetFile stored) throws IOException {
    PendingSaveFiles files = file.files();
    Optional<Checksum> table = files.checksum(file.name(), Form.TABLE);
    if (Manifests.isLayered(stored) && table.isPresent() && Files.exists(file.path(Form.TABLE))) {
      file.journal().tables().add(stored, file.path(Form.TABLE), table.get().getSparseCrc());
    }
    // After an outage, only the last of a VM's saves is worth patching together.
    boolean superseded =
        file.journal().pending().stream()
            .anyMatch(later -> later.getParent().getPublication().equals(file.entry().getToken()));
    Optional<Path> clone =
        file.isDiff() && !superseded ? new PendingFileReflink(file).find() : Optional.empty();
    if (clone.isPresent()) {
      OptionalInt crc =
          files.checksum(file.name(), Form.PLAIN).stream()
              .mapToInt(Checksum::getSparseCrc)
              .findAny();
      files
          .reservations
          .adopt(
              clone.get(),
              SetFiles.nameOf(stored),
              SetFiles.digestOf(stored),
              crc,
              /* secret= */ true)
          .close();
    }
  }
}
