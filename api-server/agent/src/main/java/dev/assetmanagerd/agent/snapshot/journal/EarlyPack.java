package dev.assetmanagerd.agent.snapshot.journal;

import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.packing.LayerStack;
import dev.assetmanagerd.packing.LayerWriter;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageScan;
import dev.assetmanagerd.packing.WrittenFile;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The pack of a large file without a base, which is written while the file is being copied. The
 * copy leaves cores idle, and would otherwise delay the upload by the time of the pack. It is read
 * from the VM's own file, so it counts only if it has the bytes that the save was accepted with.
 */
public record EarlyPack(PendingFiles files, String name, Future<Result> task) {
  private static final Logger log = LoggerFactory.getLogger(EarlyPack.class);

  static final long MIN_BYTES = 32 << 20;

  /** In a burst, the paused VMs need the cores for their copies. */
  private static final Semaphore ONE_AT_A_TIME = new Semaphore(1);

  record Result(PackDraft draft, int sourceCrc) {}

  /**
   * Does nothing unless the file is large, and the host has an idle core and free space.
   *
   * @param pieceBytes empty for a pack that is not layered
   */
  public static void tryStart(
      PendingFiles files, String name, VmFile source, OptionalLong pieceBytes) throws IOException {
    long bytes = source.dataBytes();
    if (bytes < MIN_BYTES
        || files.directory().toFile().getUsableSpace() < 4 * bytes
        || !ONE_AT_A_TIME.tryAcquire()) {
      return;
    }
    LocalBlob held = files.held(files.directory());
    try {
      Future<Result> task =
          source.readInBackground(
              "snapshot-pack",
              data -> {
                try (held) {
                  return write(files, name, Layers.of(data), pieceBytes);
                } finally {
                  ONE_AT_A_TIME.release();
                }
              });
      files.earlyPacks.put(name, new EarlyPack(files, name, task));
    } catch (IOException e) {
      held.close();
      ONE_AT_A_TIME.release();
      throw e;
    }
  }

  static Result write(PendingFiles files, String name, Layers source, OptionalLong pieceBytes)
      throws IOException {
    if (pieceBytes.isPresent()) {
      LayerWriter.Written written =
          new LayerWriter(
                  LayerStack.EMPTY, piece -> path(files, name, piece), pieceBytes.getAsLong())
              .write(
                  new PageScan(source, Optional.empty(), Optional.of(path(files, name, "table"))));
      return new Result(
          PendingLayers.draft(written, SetFile.getDefaultInstance()),
          written.file().crc().orElseThrow());
    }
    Path target = Files.createFile(path(files, name, 0));
    SparseCrc crc = new SparseCrc();
    Packs.Written written = Packs.write(source, Optional.empty(), target, crc);
    Pack pack = written.file().getPack();
    return new Result(
        new PackDraft(
            pack,
            List.of(new WrittenFile(target, pack.getSizeBytes(), crc.finish())),
            Optional.empty()),
        written.sourceCrc());
  }

  private static Path path(PendingFiles files, String name, Object part) {
    return files.path(PendingFiles.part(name, part), Form.EARLY_PACK);
  }

  /**
   * Waits for the pack, and makes it the file's own. Empty if it has other bytes or another format,
   * or has failed.
   */
  public Optional<Pack> take(boolean layered) throws IOException {
    try {
      Result result = Await.result(task, Await.FOREVER, Await::asIo);
      if (result.draft().table().isPresent() == layered
          && files
              .checksum(name, Form.PLAIN)
              .equals(Optional.of(PendingFiles.checksumOf(result.sourceCrc())))) {
        return Optional.of(result.draft().install(files, name));
      }
    } catch (IOException e) {
      log.debug("{} is packed again, from its copy: {}", name, e.toString());
    }
    DurableFiles.discard(path(files, name, "table"));
    for (int piece = 0; Files.exists(path(files, name, piece)); piece++) {
      DurableFiles.discard(path(files, name, piece));
    }
    return Optional.empty();
  }
}
