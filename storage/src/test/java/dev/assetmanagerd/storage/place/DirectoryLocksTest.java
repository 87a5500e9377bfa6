package dev.assetmanagerd.storage.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.storage.place.DirectoryLocks.DirectoryLock;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class DirectoryLocksTest {
  private static final Path DIRECTORY = Path.of("/srv/jailer/vm-1");
  private static final String FILES = "vmlinux and rootfs.ext4 of nginx:1";

  private final DirectoryLocks directoryLocks = new DirectoryLocks();

  private CompletableFuture<DirectoryLock> later(String wanted, AtomicBoolean awaited) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return directoryLocks.take(DIRECTORY, wanted, awaited::get);
          } catch (InterruptedIOException e) {
            throw new IllegalStateException(e);
          }
        },
        waiting -> new Thread(waiting).start());
  }

  @Test
  void retryOfAnAbandonedRequestWaitsForIt() throws Exception {
    DirectoryLock abandoned = directoryLocks.take(DIRECTORY, FILES, () -> false);
    assertThat(abandoned.isAwaited()).isFalse();

    CompletableFuture<DirectoryLock> again = later(FILES, new AtomicBoolean(true));

    await().until(abandoned::isAwaited);
    assertThat(again).isNotDone();
    abandoned.close();
    try (DirectoryLock directoryLock = again.join()) {
      assertThat(directoryLock.isAwaited()).isTrue();
    }
  }

  @Test
  void requestsRunInOrder() throws Exception {
    DirectoryLock first = directoryLocks.take(DIRECTORY, FILES, () -> false);
    CompletableFuture<DirectoryLock> second = later(FILES, new AtomicBoolean(true));
    await().until(first::isAwaited);
    CompletableFuture<DirectoryLock> third = later("others", new AtomicBoolean(true));

    first.close();

    DirectoryLock middle = second.join();
    assertThat(third).isNotDone();
    middle.close();
    third.join().close();
  }

  @Test
  void requestForOtherFilesDoesNotCountAsRetry() throws Exception {
    AtomicBoolean awaited = new AtomicBoolean(true);
    DirectoryLock abandoned = directoryLocks.take(DIRECTORY, FILES, () -> false);
    CompletableFuture<DirectoryLock> others = later("those of nginx:2", awaited);
    await().during(Duration.ofMillis(300)).until(() -> !abandoned.isAwaited());

    awaited.set(false);

    assertThatThrownBy(others::join).hasRootCauseInstanceOf(InterruptedIOException.class);
    CompletableFuture<DirectoryLock> same = later(FILES, new AtomicBoolean(true));
    await().until(abandoned::isAwaited);
    abandoned.close();
    same.join().close();
  }

  @Test
  void otherDirectoriesDoNotWait() throws Exception {
    try (DirectoryLock one = directoryLocks.take(DIRECTORY, FILES, () -> true);
        DirectoryLock other =
            directoryLocks.take(DIRECTORY.resolveSibling("vm-2"), FILES, () -> false)) {
      assertThat(one.isAwaited()).isTrue();
      assertThat(other.isAwaited()).isFalse();
    }
  }
}
