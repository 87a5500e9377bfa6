package dev.assetmanagerd.storage.file;

import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoAction;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs file system calls ("steps"), optionally with a timeout. On a network file system whose
 * server is down, a call can block indefinitely. Thread-safe.
 */
public interface IoRunner {
  /** Runs calls in the caller's thread, without a time limit. For local disks. */
  IoRunner DIRECT =
      new IoRunner() {
        private final Logger log = LoggerFactory.getLogger(IoRunner.class);

        @Override
        public <T> T run(String what, IoCall<T> step, Consumer<? super T> late) throws IOException {
          return step.run();
        }

        @Override
        public void cleanUp(String what, IoAction step) {
          try {
            step.run();
          } catch (IOException e) {
            log.warn("Cannot {}: {}", what, e.toString());
          }
        }

        @Override
        public long maxUnflushedBytes() {
          return Long.MAX_VALUE;
        }
      };

  /**
   * Runs a step and waits for it.
   *
   * @param what describes the step in messages, like {@code write}
   * @param step may still be running after a timeout. Its files and buffers must not be used until
   *     it ends, see {@link IoResourceGuard}
   * @param late receives the result for clean-up, if it arrives after the caller has stopped
   *     waiting
   * @throws IOException if the step fails or times out
   */
  <T> T run(String what, IoCall<T> step, Consumer<? super T> late) throws IOException;

  /** Like {@link #run(String, IoCall, Consumer)}, for results that need no clean-up. */
  default <T> T run(String what, IoCall<T> step) throws IOException {
    return run(what, step, result -> {});
  }

  /** Runs a step without a result. */
  default void runAction(String what, IoAction step) throws IOException {
    run(what, step.asCall());
  }

  /**
   * Runs a clean-up step, whose failure is only logged. Waits for it only a moment. If it cannot
   * run now, it runs later.
   *
   * @param what the step does, like {@code delete a file}
   */
  void cleanUp(String what, IoAction step);

  /**
   * Returns how many bytes may be written to a file before it must be flushed, so that no flush
   * takes too long.
   */
  long maxUnflushedBytes();

  /**
   * Whether the files written through this runner become blobs by being renamed. If not, they are
   * temporary and need no flush.
   */
  default boolean keepsFiles() {
    return true;
  }
}
