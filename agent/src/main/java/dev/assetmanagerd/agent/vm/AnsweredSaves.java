package dev.assetmanagerd.agent.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.CallScope;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers the saves that a waiting caller has been told of. A call that brings the idempotency
 * key of one is more likely a new request than a retry. Thread-safe.
 *
 * <p>The ids reach the disk after the answer. A crash forgets the last of them, which is right for
 * the callers whose answer it has cut off.
 */
final class AnsweredSaves {
  private static final Logger log = LoggerFactory.getLogger(AnsweredSaves.class);
  private static final int MAX_SAVES = 16_384;

  /** The value of {@link System#nanoTime} at the first answer, by the save's id. */
  private final Cache<String, Long> times =
      CacheBuilder.newBuilder().maximumSize(MAX_SAVES).build();

  private final AtomicBoolean changed = new AtomicBoolean();
  private final Path file;
  private final SaveJournal journal;

  AnsweredSaves(Path file, SaveJournal journal) {
    this.file = file;
    this.journal = journal;
    try {
      long now = System.nanoTime();
      Files.readAllLines(file, ISO_8859_1).forEach(id -> times.put(id, now));
    } catch (NoSuchFileException _) {
      // No call with a key has been answered yet.
    } catch (IOException e) {
      log.warn("reused idempotency keys of earlier saves count as retries: {}", e.toString());
    }
  }

  /** Call it with the answer to the current call. */
  void answering(String saveId) {
    Context call = Context.current();
    if (CallScope.current().idempotencyKey().isPresent()
        && !call.isCancelled()
        && Optional.ofNullable(call.getDeadline()).filter(Deadline::isExpired).isEmpty()) {
      times.asMap().putIfAbsent(saveId, System.nanoTime());
      changed.set(true);
    }
  }

  /** Writes the ids for the next start, if there are new ones. Blocks. */
  synchronized void flush() {
    if (!changed.getAndSet(false)) {
      return;
    }
    String ids =
        times.asMap().keySet().stream()
            .filter(id -> journal.find(id).isPresent())
            .collect(Collectors.joining("\n"));
    try {
      DurableFiles.write(file, ids.getBytes(ISO_8859_1));
    } catch (IOException e) {
      changed.set(true);
      log.debug("{} is written later: {}", file, e.toString());
    }
  }

  boolean wasAnsweredBefore(String saveId, long nanos) {
    Long answered = times.getIfPresent(saveId);
    return answered != null && answered - nanos < 0;
  }
}
