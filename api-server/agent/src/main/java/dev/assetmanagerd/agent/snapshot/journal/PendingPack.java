package dev.assetmanagerd.agent.snapshot.journal;

import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.Publication.Checksum;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseCrc;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The pack of one file of a pending snapshot. All that goes into it is checked after it was read,
 * so that damage between the check and the use cannot go unnoticed. For one thread.
 */
public record PendingPack(PendingFile file) {
  private static final Logger log = LoggerFactory.getLogger(PendingPack.class);

  /**
   * The names under which {@link PendingFiles} has the packs of a planned file: its new layers,
   * lowest first, and then its own.
   */
  public static List<String> names(SetFile planned) {
    return names(planned.getName(), Manifests.newSizes(planned).size());
  }

  static List<String> names(String file, int pieces) {
    return IntStream.range(0, pieces)
        .mapToObj(i -> i == pieces - 1 ? file : PendingFiles.part(file, i))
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
    PendingFiles files = file.files();
    Optional<Checksum> table = files.checksum(file.name(), Form.TABLE);
    if (Manifests.isLayered(stored) && table.isPresent() && Files.exists(file.path(Form.TABLE))) {
      file.journal().tables().add(stored, file.path(Form.TABLE), table.get().getSparseCrc());
    }
    Optional<Path> clone = file.isDiff() ? new PendingClone(file).find() : Optional.empty();
    if (clone.isPresent()) {
      OptionalInt crc =
          files.checksum(file.name(), Form.PLAIN).stream()
              .mapToInt(Checksum::getSparseCrc)
              .findAny();
      files
          .room
          .adopt(
              clone.get(),
              SetFiles.nameOf(stored),
              SetFiles.digestOf(stored),
              crc,
              /* secret= */ true)
          .close();
    }
  }

  /**
   * Writes the pack, in place of an earlier one.
   *
   * @param base names a member of the parent that the pack may build on
   */
  public Pack write(Optional<Pack> base) throws IOException {
    AtomicReference<Pack> pack = new AtomicReference<>();
    file.read(
        bytes -> {
          Packs.Written written = write(bytes, base);
          pack.set(written.file().getPack());
          return written.sourceCrc();
        });
    Pack last = Objects.requireNonNull(pack.get());
    return last.getBaseChecksum().isEmpty()
        ? last
        : last.toBuilder().setBaseId(base.orElseThrow().getBaseId()).build();
  }

  private Packs.Written write(Layers source, Optional<Pack> base) throws IOException {
    try {
      // The cache quarantines a damaged base, so the second round fetches it.
      for (int round = 0; base.isPresent() && round < 2; round++) {
        Optional<Packs.Written> pack = writeOnBase(source, base.get());
        if (pack.isPresent()) {
          return pack.get();
        }
      }
    } catch (BadPackException | CacheFullException | StatusRuntimeException e) {
      log.warn(
          "{} of snapshot {} is packed without its base: {}",
          file.name(),
          file.entry().getSet().getId(),
          e.getMessage());
    }
    return writeFile(source, Optional.empty());
  }

  /** Returns nothing if this host's copy of the base was damaged. */
  private Optional<Packs.Written> writeOnBase(Layers source, Pack base) throws IOException {
    DurableSets sets = file.journal().durableSets();
    Asset member =
        KnownSets.member(file.journal().current(file.entry().getParent()), base.getBaseChecksum());
    try (LocalBlob bytes = sets.holdBase(member, source.dataBytes())) {
      long before = PendingFiles.modifiedNanos(bytes.path());
      Packs.Written pack =
          writeFile(
              source,
              Optional.of(
                  new Packs.Base(bytes.path(), base.getBaseChecksum(), base.getBasePacked())));
      if (pack.file().getPack().getBaseChecksum().isEmpty()) {
        return Optional.of(pack);
      }
      return sets.verify(member) && before == PendingFiles.modifiedNanos(bytes.path())
          ? Optional.of(pack)
          : Optional.empty();
    } catch (IOException e) {
      if (sets.verify(member)) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private Packs.Written writeFile(Layers source, Optional<Packs.Base> base) throws IOException {
    Path packing = file.path(Form.PACKING);
    Files.deleteIfExists(file.path(Form.PACK)); // the cache may have a link to it
    // Most packs are far smaller than their limit, so a try without the space is worth it.
    boolean reserved =
        packing.toFile().length() > 0
            || file.files()
                .tryReserve(file.name(), Form.PACKING, Packs.maxBytes(source.dataBytes()));
    try {
      SparseCrc crc = new SparseCrc();
      Packs.Written pack = Packs.write(source, base, packing, crc);
      file.files().expect(file.name(), Form.PACK, crc.finish());
      DurableFiles.syncFile(packing);
      DurableFiles.move(packing, file.path(Form.PACK));
      return pack;
    } finally {
      if (!reserved) {
        DurableFiles.discard(packing);
      }
    }
  }
}
