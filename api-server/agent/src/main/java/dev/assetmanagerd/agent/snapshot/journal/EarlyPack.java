package dev.assetmanagerd.agent.snapshot.journal;

import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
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

  record Result(Packs.Written written, int packCrc) {}

  /** Does nothing unless the file is large, and the host has an idle core and free space. */
  public static void tryStart(PendingFiles files, String name, VmFile source) throws IOException {
    long bytes = source.dataBytes();
    if (bytes < MIN_BYTES
        || files.directory().toFile().getUsableSpace() < 4 * bytes
        || !ONE_AT_A_TIME.tryAcquire()) {
      return;
    }
    Path target = files.path(name, Form.EARLY_PACK);
    LocalBlob held = files.held(target);
    try {
      Future<Result> task =
          source.readInBackground(
              "snapshot-pack",
              data -> {
                try (held) {
                  Files.createFile(target);
                  SparseCrc crc = new SparseCrc();
                  return new Result(
                      Packs.write(Layers.of(data), Optional.empty(), target, crc), crc.finish());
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

  /**
   * Waits for the pack, and makes it the file's own. Empty if it has other bytes, or has failed.
   */
  public Optional<Pack> take() throws IOException {
    Path pack = files.path(name, Form.EARLY_PACK);
    try {
      Result result = Await.result(task, Await.FOREVER, Await::asIo);
      if (!files
          .checksum(name, Form.PLAIN)
          .equals(Optional.of(PendingFiles.checksumOf(result.written().sourceCrc())))) {
        return Optional.empty();
      }
      files.expect(name, Form.PACK, result.packCrc());
      DurableFiles.syncFile(pack);
      DurableFiles.move(pack, files.path(name, Form.PACK));
      DurableFiles.discard(files.path(name, Form.PACKING));
      return Optional.of(result.written().file().getPack());
    } catch (IOException e) {
      log.debug("{} is packed again, from its copy: {}", name, e.toString());
      return Optional.empty();
    } finally {
      DurableFiles.discard(pack);
    }
  }
}
