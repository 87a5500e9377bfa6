package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.agent.v1.SaveEntry.EarlierDiff;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The diffs of earlier saves that lie beneath a pending file's own. They are hard links, so a save
 * takes only the space of its own changes, and still outlasts its parents.
 */
record DiffChain(PendingSaveFiles files, String name, long sizeBytes) {
  /**
   * @param description the file with its ranges and checksum, once a chain has it
   */
  record Step(DiffCopy copy, Checksum checksum, Optional<Path> description) {}

  private Path path(int index, Form form) {
    return files.path(PendingSaveFiles.part(name, index), form);
  }

  /** Links diffs that the caller has checked. The lowest comes first. */
  void link(List<Step> steps) throws IOException {
    for (int i = 0; i < steps.size(); i++) {
      Step step = steps.get(i);
      Files.createLink(path(i, Form.LINK_DIFF), step.copy().path());
      if (step.description().isPresent()) {
        Files.createLink(path(i, Form.LINK_RANGES), step.description().get());
      } else {
        EarlierDiff description =
            EarlierDiff.newBuilder()
                .setDiff(JournalMessages.diff(step.copy().ranges()))
                .setChecksum(step.checksum())
                .build();
        DurableFiles.syncFile(
            Files.write(path(i, Form.LINK_RANGES), ChecksummedFiles.encode(description)));
      }
    }
    files.trusted.add(representative());
  }

  /** It is trusted on behalf of all, because a long outage makes very many links. */
  private Path representative() {
    return path(0, Form.LINK_DIFF);
  }

  /** Empty if a diff is missing or truncated, or its description is damaged. Reads no pages. */
  Optional<List<Step>> steps() {
    List<Step> steps = new ArrayList<>();
    try {
      for (int i = 0; i < files.linked(name).getDiffs(); i++) {
        Path file = path(i, Form.LINK_RANGES);
        EarlierDiff description = EarlierDiff.parseFrom(ChecksummedFiles.read(file));
        DiffCopy copy =
            new DiffCopy(
                path(i, Form.LINK_DIFF), JournalMessages.ranges(description.getDiff()), sizeBytes);
        if (!copy.hasExpectedSize()) {
          return Optional.empty();
        }
        steps.add(new Step(copy, description.getChecksum(), Optional.of(file)));
      }
      return Optional.of(steps);
    } catch (IOException e) {
      return Optional.empty(); // the reader then takes the parent from elsewhere
    }
  }

  /**
   * @param quickly whether a VM waits, so that a large chain is read only if it is not trusted
   */
  boolean isIntact(boolean quickly) throws IOException {
    List<Step> steps = steps().orElse(null);
    if (steps == null || steps.isEmpty()) {
      return steps != null;
    }
    long bytes = steps.stream().mapToLong(step -> DiffRanges.bytes(step.copy().ranges())).sum();
    if (quickly && files.sizes.isLarge(bytes) && files.trusted.contains(representative())) {
      return true;
    }
    for (Step step : steps) {
      if (!files.matches(step.copy().path(), Form.LINK_DIFF, step.checksum())) {
        return false;
      }
    }
    files.trusted.add(representative());
    return true;
  }
}
