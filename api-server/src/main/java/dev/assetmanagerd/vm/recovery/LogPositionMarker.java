package dev.assetmanagerd.vm.recovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoreOwnership;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the registry's log index in {@code .notes/position/MARKER}. That reveals a rollback which
 * has lost only images, since those have no recovery records. Only for the store's owner. Blocks.
 */
final class LogPositionMarker {
  private static final Logger log = LoggerFactory.getLogger(LogPositionMarker.class);
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final BlobStore store;
  private Deadline next = Deadlines.after(Duration.ZERO);

  LogPositionMarker(RegistryAccess registry, StoreOwnership ownership, BlobStore store) {
    this.registry = registry;
    this.ownership = ownership;
    this.store = store;
  }

  /** Protects unknown blobs from scheduled sweeps if the registry has been further than it is. */
  void compare() throws IOException {
    Long stored;
    try {
      stored = Longs.tryParse(new String(store.files().read(file()), UTF_8));
    } catch (NoSuchFileException e) {
      return;
    }
    registry.awaitLinearizable();
    if (stored != null && stored > index()) {
      log.warn("the registry was rolled back; blobs that it lacks stay until you run gc sweep");
      ownership.keepOrphans(true);
    }
  }

  /** For one thread. */
  void recordIfDue() {
    if (next.isExpired()) {
      next = ownership.after(INTERVAL);
      try {
        if (ownership.refusal(ownership.lease()).isEmpty()) {
          compare();
          store.files().put(file(), Long.toString(index()).getBytes(UTF_8));
        }
      } catch (IOException e) {
        log.debug("cannot record the log index in the store", e);
      }
    }
  }

  private long index() {
    return registry.readLocal(view -> view.applied().index());
  }

  private String file() {
    return RecoveryRecordFiles.DIRECTORY
        + "position/"
        + ownership.recorded().map(StoreOwner::getMarker).orElseThrow();
  }
}
