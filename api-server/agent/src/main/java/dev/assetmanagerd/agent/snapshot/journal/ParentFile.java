package dev.assetmanagerd.agent.snapshot.journal;

import com.google.common.collect.ImmutableList;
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
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The file that a diff applies to, in the form in which this host has it: plain, or as a pack with
 * its base. So a save expands nothing. Its files stay until it is closed.
 *
 * @param diff applies to the links, if the parent is pending. The next diff includes it, so that
 *     diffs form no chains
 */
public record ParentFile(Map<Form, Link> links, Optional<DiffCopy> diff) implements AutoCloseable {
  static final ImmutableList<Form> FORMS =
      ImmutableList.of(Form.LINK, Form.LINK_PACK, Form.LINK_BASE);

  record Link(LocalBlob blob, Optional<Checksum> checksum) {}

  public static ParentFile of(LocalBlob plain, Optional<Checksum> checksum) {
    return new ParentFile(Map.of(Form.LINK, new Link(plain, checksum)), Optional.empty());
  }

  private Optional<Path> path(Form form) {
    return Optional.ofNullable(links.get(form)).map(link -> link.blob().path());
  }

  public Layers layers() throws IOException {
    Optional<Path> plain = path(Form.LINK);
    Layers below =
        plain.isPresent()
            ? Layers.of(plain.get())
            : Layers.ofPack(
                Stream.of(Form.LINK_PACK, Form.LINK_BASE)
                    .flatMap(form -> path(form).stream())
                    .toList());
    return diff.map(below::with).orElse(below);
  }

  /** The ranges of a diff over the links that also has these changes. */
  public List<Data> rangesWith(List<Data> changes) {
    return Diffs.union(changes, diff.map(DiffCopy::ranges).orElse(List.of()));
  }

  /** Makes the links for a file of a new snapshot, and records their checksums. */
  public void linkInto(PendingFiles files, String name) throws IOException {
    for (var link : links.entrySet()) {
      Files.createLink(files.path(name, link.getKey()), link.getValue().blob().path());
      link.getValue().checksum().ifPresent(checksum -> files.expect(name, link.getKey(), checksum));
    }
  }

  @Override
  public void close() {
    links.values().forEach(link -> link.blob().close());
  }
}
