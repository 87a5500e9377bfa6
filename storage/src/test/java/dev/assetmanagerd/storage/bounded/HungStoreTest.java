package dev.assetmanagerd.storage.bounded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.SharedDirectoryBlobStore;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A store whose file system hangs: a frozen one, or a channel that does not return. */
@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
class HungStoreTest {
  /** Long enough for a real flush on a busy disk. */
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private static final Duration SOON = Duration.ofSeconds(20);

  private static final String ULID = "01BX5ZZKBKACTAV9WEVGEMMVS0";

  private final TimeLimitedIoRunner steps =
      new TimeLimitedIoRunner("store X", 8, TIMEOUT, System::nanoTime);
  private final ExecutorService writers = Executors.newCachedThreadPool();

  @TempDir private Path temp;

  @AfterEach
  void stop() {
    writers.shutdownNow();
    steps.close();
  }

  @Tag("root")
  @Test
  void callsEndInTimeOnFrozenFileSystemAndWorkAfterThaw() throws Exception {
    byte[] content = content(3_000_000);
    try (ScratchFileSystem disk = ScratchFileSystem.xfs(temp)) {
      TimeLimitedBlobStore store = open(disk.directory().resolve("blobs"));
      String location = put(store, content);
      UploadSpool begun = UploadSpool.open(store, "n1", 10_000_000, writers);
      begun.write(ByteBuffer.wrap(content));
      UploadSpool spooled = UploadSpool.open(store, "n1", 100, writers);
      spooled.write(ByteBuffer.wrap(content, 0, 100));
      SpooledFile part = spooled.finish();

      disk.freeze();
      try {
        assertAllHang(
            begun::finish,
            () -> put(store, content(1000)),
            () -> store.delete(location),
            store::storeTime,
            () -> store.parts().putPart(ULID, ULID, part.path(), part.sizeBytes()));
        assertHangs(() -> store.delete(location));
        assertEndsSoon(begun::close);
        assertThat(steps.problem()).isPresent();
      } finally {
        disk.thaw();
      }

      await().atMost(SOON).until(() -> steps.problem().isEmpty() && steps.running() == 0);
      assertThat(store.stat(location)).as("the deletion came to its end").isEmpty();
      assertThat(put(store, content)).isEqualTo(location);
      assertThat(read(store, location)).isEqualTo(content);
      await()
          .atMost(SOON)
          .untilAsserted(() -> assertThat(store.stagingDirectory()).isEmptyDirectory());
    }
  }

  @Tag("root")
  @Test
  void openingStoreOnFrozenFileSystemFailsInTime() throws Exception {
    try (ScratchFileSystem disk = ScratchFileSystem.xfs(temp)) {
      disk.freeze();
      try {
        assertHangs(() ->
            steps.run(
                "open the store",
                () -> SharedDirectoryBlobStore.open(disk.directory().resolve("b"), "n1")));
      } finally {
        disk.thaw();
      }
      await().atMost(SOON).until(() -> steps.running() == 0);
    }
  }

  @Test
  void hangingReadEndsInTimeAndClosesItsChannelLater() throws Exception {
    HungFile hung = new HungFile();
    AtomicBoolean closed = new AtomicBoolean();
    TimeLimitedReadChannel channel =
        TimeLimitedReadChannel.open(
            steps,
            at ->
                new TestChannel(content(10), at) {
                  @Override
                  public int read(ByteBuffer target) throws IOException {
                    hung.hang();
                    return super.read(target);
                  }

                  @Override
                  public void close() {
                    closed.set(true);
                  }
                },
            0);
    ByteBuffer target = ByteBuffer.allocate(10);
    try {
      assertHangs(() -> channel.read(target));
      assertThatExceptionOfType(StoreHangsException.class).isThrownBy(() -> channel.read(target));
      assertEndsSoon(channel::close);
      assertThat(closed).as("not during the read").isFalse();
    } finally {
      hung.free();
    }
    await().atMost(SOON).untilTrue(closed);
    assertThat(target.array()).as("late bytes").containsOnly(0);
  }

  @Test
  void staleHandleIsReopenedOnce() throws Exception {
    byte[] content = content(1_000_000);
    AtomicInteger opened = new AtomicInteger();
    assertThat(readStale(content, opened, 1)).isEqualTo(content);
    assertThat(opened).hasValue(2);

    opened.set(0);
    assertThatExceptionOfType(BlobStoreUnavailableException.class)
        .isThrownBy(() -> readStale(content, opened, 5))
        .withMessageContaining("Stale file handle");
    assertThat(opened).hasValue(2);
  }

  private byte[] readStale(byte[] content, AtomicInteger opened, int staleTimes)
      throws IOException {
    try (ReadableByteChannel channel =
        TimeLimitedReadChannel.open(
            steps,
            at -> {
              boolean goesStale = opened.incrementAndGet() <= staleTimes;
              return new TestChannel(content, at) {
                @Override
                public int read(ByteBuffer target) throws IOException {
                  if (goesStale && position() >= 300_000) {
                    throw new IOException("Stale file handle");
                  }
                  return super.read(target);
                }
              };
            },
            0)) {
      return drain(channel);
    }
  }

  @Test
  void hangingListingEndsInTime() throws Exception {
    HungFile hung = new HungFile();
    AtomicBoolean closed = new AtomicBoolean();
    Stream<Integer> source =
        Stream.iterate(0, i -> i + 1)
            .peek(i -> {
              if (i == 200) {
                hangUnchecked(hung);
              }
            })
            .limit(300)
            .onClose(() -> closed.set(true));
    try (Stream<Integer> listing = TimeLimitedListing.of(steps, () -> source)) {
      assertHangs(() -> listing.forEach(i -> assertThat(i).isLessThan(200)));
      hung.free();
    } finally {
      hung.free();
    }
    await().atMost(SOON).untilTrue(closed);
  }

  @Test
  void hangingDeletionBlocksItsLocation() throws Exception {
    HungFile hung = new HungFile();
    AtomicBoolean hanging = new AtomicBoolean();
    SharedDirectoryBlobStore raw = SharedDirectoryBlobStore.open(temp.resolve("blobs"), "n1");
    TimeLimitedBlobStore store =
        new TimeLimitedBlobStore(
            new ForwardingStore(raw) {
              @Override
              public boolean delete(String location) throws IOException {
                if (hanging.getAndSet(false)) {
                  hung.hang();
                }
                return super.delete(location);
              }
            },
            raw.parts(),
            steps);
    byte[] content = content(1000);
    String location = put(store, content);
    try {
      hanging.set(true);
      assertHangs(() -> store.delete(location));
      assertHangs(() -> put(store, content));
      try (UploadSpool spool = UploadSpool.open(store, "n1", content.length, writers)) {
        spool.write(ByteBuffer.wrap(content));
        SpooledFile file = spool.finish();
        Path staged = file.duplicate(store.steps());
        assertHangs(() -> store.putAt(staged, location, file.digest(), file.sizeBytes()));
      }
      assertHangs(() -> store.delete(location));
      assertThat(store.stat(location))
          .as("other calls are not blocked")
          .map(BlobStat::sizeBytes)
          .contains(1000L);
    } finally {
      hung.free();
    }
    await().atMost(SOON).until(() -> store.stat(location).isEmpty());
    await().atMost(SOON).ignoreExceptions().until(() -> put(store, content).equals(location));
    assertThat(read(store, location)).isEqualTo(content);
    assertThat(store.stagingDirectory()).isEmptyDirectory();
  }

  private static void hangUnchecked(HungFile hung) {
    try {
      hung.hang();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private TimeLimitedBlobStore open(Path root) throws IOException {
    SharedDirectoryBlobStore store = SharedDirectoryBlobStore.open(root, "n1");
    return new TimeLimitedBlobStore(store, store.parts(), steps);
  }

  private String put(TimeLimitedBlobStore store, byte[] content) throws IOException {
    try (UploadSpool spool = UploadSpool.open(store, "n1", content.length, writers)) {
      spool.write(ByteBuffer.wrap(content));
      SpooledFile file = spool.finish();
      store.put(
          file.duplicate(store.steps()), file.digest().location(), file.digest(), file.sizeBytes());
      return file.digest().location();
    }
  }

  private static byte[] read(TimeLimitedBlobStore store, String location) throws IOException {
    try (ReadableByteChannel channel = store.open(location, 0)) {
      return drain(channel);
    }
  }

  private static byte[] drain(ReadableByteChannel channel) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    Channels.newInputStream(channel).transferTo(all);
    return all.toByteArray();
  }

  private static byte[] content(int size) {
    byte[] content = new byte[size];
    new Random(size).nextBytes(content);
    return content;
  }

  /** Makes the calls at the same time. */
  private void assertAllHang(ThrowingCallable... calls) throws Exception {
    List<Future<?>> running = new ArrayList<>();
    for (ThrowingCallable call : calls) {
      running.add(writers.submit(() -> assertHangs(call)));
    }
    for (Future<?> one : running) {
      one.get();
    }
  }

  private static void assertHangs(ThrowingCallable call) {
    assertEndsSoon(() ->
        assertThatExceptionOfType(Exception.class)
            .isThrownBy(call)
            .satisfies(e ->
                assertThat(e instanceof UncheckedIOException ? e.getCause() : e)
                    .isInstanceOf(StoreHangsException.class)));
  }

  private static void assertEndsSoon(ThrowingCallable call) {
    long before = System.nanoTime();
    assertThatCode(call).doesNotThrowAnyException();
    assertThat(Duration.ofNanos(System.nanoTime() - before)).isLessThan(SOON);
  }

  /** Bytes in memory. */
  private static class TestChannel implements ReadableByteChannel {
    private final byte[] content;
    private int position;

    TestChannel(byte[] content, long position) {
      this.content = content;
      this.position = (int) position;
    }

    int position() {
      return position;
    }

    @Override
    public int read(ByteBuffer target) throws IOException {
      if (position >= content.length) {
        return -1;
      }
      byte[] next =
          Arrays.copyOfRange(
              content, position, Math.min(content.length, position + target.remaining()));
      target.put(next);
      position += next.length;
      return next.length;
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public void close() {}
  }
}
