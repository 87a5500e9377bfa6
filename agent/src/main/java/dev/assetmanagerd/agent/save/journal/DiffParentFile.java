package dev.assetmanagerd.agent.save.journal;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.agent.v1.SaveEntry.Linked;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The file that a diff applies to, in the form in which this host has it. So a save expands
 * nothing. Its files stay until it is closed.
 *
 * @param links one plain file, or the members of a packed one from the top down
 * @param diffs apply to the links, the lowest first, if the parent is pending
 * @param linksDiffs whether the next save links those, instead of copying them into its own diff
 * @param reflink the links and the diff in one file
 */
public record DiffParentFile(
    List<Link> links,
    boolean packed,
    List<DiffChain.Step> diffs,
    boolean linksDiffs,
    Optional<Path> reflink)
    implements AutoCloseable {
  /** Without this limit, a VM whose uploads never quite catch up would keep all its diffs. */
  private static final int MAX_UPLOADED_DIFFS = 8;

  /** A reader has the ranges of all diffs in memory. */
  private static final int MAX_CHAINED_RANGES = 250_000;

  /**
   * One of the files.
   *
   * @param trusted whether its bytes were verified, and it has not been modified since
   */
  public record Link(LocalBlob blob, Optional<Checksum> checksum, boolean trusted) {}

  /** Where a pending save has one of its links. */
  record Slot(String name, Form form) {
    static Slot of(String file, boolean packed, int index) {
      return index == 0
          ? new Slot(file, packed ? Form.LINK_PACK : Form.LINK)
          : new Slot(index == 1 ? file : PendingSaveFiles.part(file, index), Form.LINK_BASE);
    }
  }

  public static DiffParentFile of(Link plain) {
    return of(List.of(plain), /* packed= */ false);
  }

  static DiffParentFile of(List<Link> links, boolean packed) {
    return new DiffParentFile(links, packed, List.of(), /* linksDiffs= */ false, Optional.empty());
  }

  /** The same file for a save that links the diffs, unless their chain is too long. */
  public DiffParentFile chained(long pendingSaves) {
    boolean isShort =
        diffs.size() <= pendingSaves + MAX_UPLOADED_DIFFS
            && diffs.stream().skip(1).mapToLong(step -> step.copy().ranges().size()).sum()
                <= MAX_CHAINED_RANGES;
    return new DiffParentFile(links, packed, diffs, isShort, reflink);
  }

  /** The diffs that the next one must include, the lowest first. */
  public List<DiffCopy> diffsToCopy() {
    return linksDiffs ? List.of() : Lists.transform(diffs, DiffChain.Step::copy);
  }

  public boolean isPlain() {
    return !packed && diffs.isEmpty();
  }

  /** One file that is known to have all bytes of the parent, and that no VM can write to. */
  public Optional<Path> trustedCopy() {
    if (!links.stream().allMatch(Link::trusted)) {
      return Optional.empty();
    }
    return isPlain() ? Optional.of(links.getFirst().blob().path()) : reflink;
  }

  public LayeredFile layers() throws IOException {
    List<Path> paths = links.stream().map(link -> link.blob().path()).toList();
    LayeredFile below = packed ? LayeredFile.ofPack(paths) : LayeredFile.of(paths.getFirst());
    for (DiffChain.Step step : diffs) {
      below = below.with(step.copy());
    }
    return below;
  }

  /** The ranges of the next diff, which has these changes. */
  public List<Data> rangesWith(List<Data> changes) {
    return diffsToCopy().stream().map(DiffCopy::ranges).reduce(changes, DiffRanges::union);
  }

  /** Makes the links for a file of a new save, and records their checksums. */
  public void linkInto(PendingSaveFiles files, String name) throws IOException {
    List<DiffChain.Step> chain =
        diffs.stream().filter(step -> linksDiffs && !step.copy().ranges().isEmpty()).toList();
    files.setLinked(
        name,
        Linked.newBuilder()
            .setPacked(packed)
            .setMembers(links.size())
            .setDiffs(chain.size())
            .build());
    if (!chain.isEmpty()) {
      new DiffChain(files, name, chain.getFirst().copy().sizeBytes()).link(chain);
    }
    for (int i = 0; i < links.size(); i++) {
      Link link = links.get(i);
      Slot slot = Slot.of(name, packed, i);
      Path path = Files.createLink(files.path(slot.name(), slot.form()), link.blob().path());
      link.checksum().ifPresent(checksum -> files.expect(slot.name(), slot.form(), checksum));
      if (link.trusted()) {
        files.trusted.add(path);
      }
    }
  }

  @Override
  public void close() {
    links.forEach(link -> link.blob().close());
  }
}
