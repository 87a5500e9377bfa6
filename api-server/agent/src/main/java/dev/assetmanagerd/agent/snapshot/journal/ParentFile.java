package dev.assetmanagerd.agent.snapshot.journal;

import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.Publication.Checksum;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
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
 * @param diff applies to the links, if the parent is pending. The next diff includes it, so that
 *     diffs form no chains
 * @param reflink the links and the diff in one file
 */
public record ParentFile(
    List<Link> links, boolean packed, Optional<DiffCopy> diff, Optional<Path> reflink)
    implements AutoCloseable {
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
          : new Slot(index == 1 ? file : PendingFiles.part(file, index), Form.LINK_BASE);
    }
  }

  public static ParentFile of(Link plain) {
    return new ParentFile(List.of(plain), false, Optional.empty(), Optional.empty());
  }

  public boolean isPlain() {
    return !packed && diff.isEmpty();
  }

  /** One file that is known to have all bytes of the parent, and that no VM can write to. */
  public Optional<Path> trustedCopy() {
    if (!links.stream().allMatch(Link::trusted)) {
      return Optional.empty();
    }
    return isPlain() ? Optional.of(links.get(0).blob().path()) : reflink;
  }

  public Layers layers() throws IOException {
    List<Path> paths = links.stream().map(link -> link.blob().path()).toList();
    Layers below = packed ? Layers.ofPack(paths) : Layers.of(paths.get(0));
    return diff.map(below::with).orElse(below);
  }

  /** The ranges of a diff over the links that also has these changes. */
  public List<Data> rangesWith(List<Data> changes) {
    return Diffs.union(changes, diff.map(DiffCopy::ranges).orElse(List.of()));
  }

  /** Makes the links for a file of a new snapshot, and records their checksums. */
  public void linkInto(PendingFiles files, String name) throws IOException {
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
