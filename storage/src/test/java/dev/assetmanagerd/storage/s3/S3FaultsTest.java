package dev.assetmanagerd.storage.s3;

import static dev.assetmanagerd.storage.blob.BlobReaderContract.content;
import static dev.assetmanagerd.storage.blob.BlobReaderContract.digest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

/** With a broken connection to the store, every call ends in time, and no wrong blob is stored. */
@Tag("slow")
@Timeout(240) // includes the start of the S3 server
@Execution(ExecutionMode.CONCURRENT)
class S3FaultsTest {
  /** For calls that must time out. */
  private static final Duration SHORT_TIMEOUT = Duration.ofMillis(2400);

  /** Limit for a call: its timeout, the clean-up, and delays of a busy machine. */
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private static final int SMALL = 200_000;
  private static final int IN_PARTS = (int) (S3TestOptions.PART_BYTES + 12_345);

  /** Faults that hit every request, so that retries do not help. */
  static final List<Fault> LASTING =
      List.of(
          new Fault.Status(500),
          new Fault.Status(503),
          new Fault.LostAnswer(),
          new Fault.ResetRequest(50_000),
          new Fault.FlipRequest(50_000),
          new Fault.Slow(10_000),
          new Fault.BlackHole());

  @TempDir private Path temp;
  private final RawBucket bucket = RawBucket.create();
  private final List<S3BlobStore> stores = new ArrayList<>();

  @SuppressWarnings("NullAway.Init") // set before each test
  private FaultProxy proxy;

  /** Has a long timeout, for calls that must succeed. */
  @SuppressWarnings("NullAway.Init") // set before each test
  private S3BlobStore store;

  @BeforeEach
  void open() throws IOException {
    proxy = FaultProxy.start(S3Server.shared().endpoint());
    store = openStore(S3TestOptions.TIMEOUT);
  }

  private S3BlobStore openStore(Duration timeout) throws IOException {
    S3BlobStore opened =
        S3BlobStore.open(S3TestOptions.of(proxy.endpoint(), bucket.name(), temp, "n1", timeout));
    stores.add(opened);
    return opened;
  }

  /** Opens the same store with a short timeout. Call it before injecting faults. */
  private S3BlobStore openHasty() {
    return await()
        .atMost(Duration.ofSeconds(30))
        .ignoreExceptionsInstanceOf(BlobStoreUnavailableException.class)
        .until(() -> openStore(SHORT_TIMEOUT), opened -> true);
  }

  @AfterEach
  void close() throws IOException {
    stores.forEach(S3BlobStore::close);
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(ints = {500, 503})
  void temporaryErrorsAreRetried(int status) throws IOException {
    proxy.inject(request -> true, 0.1, new Fault.Status(status));

    for (int i = 0; i < 5; i++) {
      byte[] content = content(i == 0 ? IN_PARTS : SMALL, i);
      put(content);
      assertThat(read(content)).isEqualTo(content);
      assertThat(store.stat(digest(content).location())).isPresent();
    }
    assertThat(listed()).hasSize(5);
  }

  @Test
  void everyKindOfWriteAsksForEncryption() throws IOException {
    proxy.inject(
        request -> isCreation(request) || (isPut(request) && !request.query().contains("uploadId")),
        1,
        new Fault.RequireHeader("x-amz-server-side-encryption"));
    assertThatThrownBy(() -> put(content(SMALL, 1))).hasMessageContaining("AccessDenied");

    S3Options options =
        S3TestOptions.encrypted(
            proxy.endpoint(), bucket.name(), temp, new S3Encryption("AES256", ""));
    try (S3BlobStore encrypting = S3BlobStore.open(options)) {
      put(encrypting, content(IN_PARTS, 2));
      encrypting.files().put(".notes/one", new byte[1]);
      byte[] small = content(SMALL, 3);
      put(encrypting, small);
      assertThat(
              encrypting
                  .directUploads()
                  .sign("01ARZ3NDEKTSV4RRFFQ69G5FAV", digest(small), SMALL, LIMIT)
                  .headers())
          .containsKey("x-amz-server-side-encryption");
    }
  }

  @Test
  void deletingAnAbsentKeyMayAnswerNotFound() throws IOException {
    proxy.inject(
        request -> request.method().equals("DELETE"), 1, new Fault.ErrorCode(404, "NoSuchKey"));

    assertThatNoException().isThrownBy(() -> store.delete(digest(content(SMALL, 1)).location()));
    assertThatNoException().isThrownBy(() -> store.files().delete(".notes/absent"));
  }

  @Test
  void archivedObjectIsNamedAsSuch() throws IOException {
    byte[] content = content(SMALL, 1);
    put(content);
    proxy.inject(S3FaultsTest::isGet, 1, new Fault.ErrorCode(403, "InvalidObjectState"));

    assertThatThrownBy(() -> read(content)).hasMessageContaining("the object is archived");
  }

  @Test
  void copyMayBeSilentForAsLongAsItsSizeAllows() throws IOException {
    bucket.put("from", "bytes");
    S3Options options =
        S3TestOptions.of(proxy.endpoint(), bucket.name(), temp, "n2", SHORT_TIMEOUT);
    proxy.inject(S3FaultsTest::isPut, 1, new Fault.Late(SHORT_TIMEOUT.plusSeconds(1)));
    try (S3Resources resources = S3Resources.open(options)) {
      S3Objects objects = new S3Objects(new S3Calls(resources.client(), options));

      objects.copy("from", objects.head("from").orElseThrow().etag(), "to", 1L << 30);
    }

    assertThat(proxy.count("PUT", "/to")).isEqualTo(1);
    assertThat(bucket.keys()).contains("to");
  }

  @Test
  void uploadSucceedsAlthoughAnswersAreLost() throws IOException {
    assertThat(store.retries()).isZero();
    byte[] small = content(SMALL, 10);
    proxy.injectTimes(S3FaultsTest::isPut, 1, new Fault.LostAnswer());
    put(small);
    byte[] large = content(IN_PARTS, 11);
    proxy.injectTimes(S3FaultsTest::isCreation, 1, new Fault.LostAnswer());
    proxy.injectTimes(S3FaultsTest::isPut, 1, new Fault.LostAnswer());
    proxy.injectTimes(S3FaultsTest::isCompletion, 1, new Fault.LostAnswer());
    put(large);

    assertThat(read(small)).isEqualTo(small);
    assertThat(read(large)).isEqualTo(large);
    assertThat(listed()).hasSize(2);
    assertThat(store.retries()).isPositive();
  }

  /** Some servers forget uploads when they are complete. */
  @Test
  void uploadSucceedsIfServerHasForgottenIt() throws IOException {
    byte[] large = content(IN_PARTS, 21);
    proxy.injectTimes(S3FaultsTest::isCompletion, 1, new Fault.LostAnswer());
    proxy.injectTimes(S3FaultsTest::isCompletion, 1, new Fault.Status(404));
    put(large);

    assertThat(read(large)).isEqualTo(large);
    assertThat(listed()).hasSize(1);
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @Test
  void lostUploadIsStartedAgain() throws IOException {
    byte[] large = content(IN_PARTS, 22);
    proxy.injectTimes(S3FaultsTest::isCompletion, 1, new Fault.Status(404));
    put(large);

    assertThat(read(large)).isEqualTo(large);
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @Test
  void uploadFailsIfItIsLostEachTime() {
    proxy.inject(S3FaultsTest::isCompletion, 1, new Fault.Status(404));

    assertThatExceptionOfType(BlobStoreUnavailableException.class)
        .isThrownBy(() -> put(content(IN_PARTS, 23)))
        .withMessageContaining("disappeared several times");
    proxy.heal();
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 65_536, 1_000_000})
  void readingResumesAfterBrokenConnection(int afterBytes) throws IOException {
    byte[] content = content(afterBytes * 3, 12);
    put(content);

    proxy.inject(S3FaultsTest::isGet, 1, new Fault.ResetResponse(afterBytes));
    assertThat(read(content)).isEqualTo(content);

    proxy.heal();
    proxy.inject(S3FaultsTest::isGet, 1, new Fault.TruncateResponse(afterBytes));
    assertThat(read(content)).isEqualTo(content);
  }

  @Test
  void readingResumesAfterStall() throws IOException {
    byte[] content = content(1_000_000, 13);
    put(content);

    proxy.injectTimes(S3FaultsTest::isGet, 2, new Fault.StallResponse(300_000));

    assertThat(read(content)).isEqualTo(content);
  }

  @Test
  void readingFailsIfObjectWasReplaced() throws IOException {
    byte[] content = content(3_000_000, 14);
    put(content);
    proxy.injectTimes(S3FaultsTest::isGet, 1, new Fault.ResetResponse(1_000_000));

    try (ReadableByteChannel channel = store.open(digest(content).location(), 0)) {
      channel.read(ByteBuffer.allocate(10));
      bucket.put("some/prefix/" + digest(content).location(), "x".repeat(3_000_000));
      assertThatExceptionOfType(IOException.class)
          .isThrownBy(() -> Channels.newInputStream(channel).readAllBytes())
          .withMessageContaining("replaced");
    }
  }

  @Test
  void slowReadingHasNoTimeLimitWhileBytesArrive() throws IOException {
    byte[] content = content(40_000, 15); // takes longer than the timeout of a call
    put(content);
    S3BlobStore hasty = openHasty();
    proxy.inject(S3FaultsTest::isGet, 1, new Fault.Slow(10_000));

    assertThat(read(hasty, content)).isEqualTo(content);
  }

  @Test
  void readerMayPauseLongerThanTheTimeout() throws IOException {
    byte[] content = content(3_000_000, 21);
    put(content);

    try (ReadableByteChannel channel = openHasty().open(digest(content).location(), 0)) {
      ByteBuffer head = ByteBuffer.allocate(1000);
      assertThat(channel.read(head)).isPositive();
      int before = proxy.requests().size();
      await("no request while the reader pauses")
          .during(SHORT_TIMEOUT.plusMillis(600))
          .until(() -> proxy.requests().size() == before);
      byte[] rest = Channels.newInputStream(channel).readAllBytes();

      assertThat(head.position() + rest.length).isEqualTo(content.length);
      assertThat(Arrays.copyOfRange(content, head.position(), content.length)).isEqualTo(rest);
      assertThat(proxy.requests().size() - before).isLessThan(5);
    }
  }

  @Test
  void bytesDamagedDuringUploadAreSentAgain() throws IOException {
    for (int size : new int[] {SMALL, IN_PARTS}) {
      byte[] content = content(size, 16);
      proxy.injectTimes(S3FaultsTest::isPut, 1, new Fault.FlipRequest(100_000));

      put(content);

      assertThat(read(content)).isEqualTo(content);
    }
  }

  @ParameterizedTest
  @FieldSource("LASTING")
  void putThatCannotSucceedEndsInTimeAndStoresNothingWrong(Fault fault) throws Exception {
    S3BlobStore hasty = openHasty();
    Predicate<ProxiedRequest> onlyBodies = r -> isPut(r) || r.method().equals("POST");
    proxy.inject(onlyBodies, 1, fault);

    Map<String, Callable<?>> calls = new LinkedHashMap<>();
    byte[] small = content(SMALL, 17);
    byte[] large = content(IN_PARTS, 18);
    calls.put("small", () -> put(hasty, small));
    calls.put("in parts", () -> put(hasty, large));
    List<String> failed = failuresInTime(calls);

    proxy.heal();
    for (BlobStat blob : listed()) {
      assertThat(digest(Channels.newInputStream(store.open(blob.location(), 0)).readAllBytes()))
          .as("the bytes of %s, with %s", blob, failed)
          .isEqualTo(new Sha256(blob.location().substring(3)));
    }
    boolean mayBeThere = fault instanceof Fault.LostAnswer;
    assertThat(failed).as("calls that failed").hasSize(mayBeThere ? failed.size() : 2);
    assertThat(listed()).hasSizeLessThanOrEqualTo(mayBeThere ? 2 : 0);
    try (Stream<Path> files = Files.list(store.stagingDirectory())) {
      assertThat(files).as("staged files").isEmpty();
    }
    put(small);
    put(large);
    assertThat(read(small)).isEqualTo(small);
    assertThat(read(large)).isEqualTo(large);
  }

  @ParameterizedTest
  @FieldSource("LASTING")
  void otherCallsEndInTime(Fault fault) throws Exception {
    byte[] content = content(SMALL, 19);
    String location = digest(content).location();
    put(content);
    boolean mattersWithoutBody =
        fault instanceof Fault.Status
            || fault instanceof Fault.BlackHole
            || fault instanceof Fault.LostAnswer;
    S3BlobStore asked = mattersWithoutBody ? openHasty() : store;
    proxy.inject(fault);

    Map<String, Callable<?>> calls = new LinkedHashMap<>();
    calls.put("stat", () -> asked.stat(location));
    calls.put("open", () -> closed(asked.open(location, 100)));
    calls.put("localFile", () -> asked.localFile(location));
    calls.put("list", () -> listed(asked));
    calls.put("storeTime", () -> asked.storeTime());
    calls.put("cleanUp", () -> asked.cleanUp(Duration.ofHours(1)));
    calls.put("delete", () -> asked.delete(digest(new byte[1]).location()));
    List<String> failed = failuresInTime(calls);

    assertThat(failed).hasSize(mattersWithoutBody ? calls.size() : 0);
    proxy.heal();
    assertThat(read(content)).isEqualTo(content);
  }

  @Test
  void endlessStallEndsInTime() throws Exception {
    byte[] content = content(SMALL, 20);
    put(content);
    S3BlobStore hasty = openHasty();
    proxy.injectTimes(S3FaultsTest::isGet, 1, new Fault.StallResponse(1000));
    proxy.inject(new Fault.BlackHole());

    Map<String, Callable<?>> calls = Map.of("read", () -> read(hasty, content));
    assertThat(failuresInTime(calls)).hasSize(1);
  }

  /**
   * Makes all calls at the same time, and returns those that failed. Checks that each ended in time
   * and with the right exception.
   */
  private static List<String> failuresInTime(Map<String, Callable<?>> calls) throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      Map<String, Future<String>> running = new LinkedHashMap<>();
      calls.forEach((name, call) -> running.put(name, threads.submit(() -> outcome(name, call))));
      List<String> failed = new ArrayList<>();
      for (Future<String> outcome : running.values()) {
        String failure = outcome.get();
        if (!failure.isEmpty()) {
          failed.add(failure);
        }
      }
      return failed;
    } finally {
      threads.shutdownNow();
    }
  }

  private static String outcome(String name, Callable<?> call) throws Exception {
    long begin = System.nanoTime();
    String failure = "";
    try {
      call.call();
    } catch (IOException e) {
      failure = name + ": " + e;
      if (!name.equals("small") && !name.equals("in parts")) {
        assertThat(e).as(name).isInstanceOf(BlobStoreUnavailableException.class);
      }
    }
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).as(name).isLessThan(LIMIT);
    return failure;
  }

  private static boolean isPut(ProxiedRequest request) {
    return request.method().equals("PUT");
  }

  private static boolean isCreation(ProxiedRequest request) {
    return request.method().equals("POST") && !request.query().contains("uploadId");
  }

  private static boolean isCompletion(ProxiedRequest request) {
    return request.method().equals("POST") && request.query().contains("uploadId");
  }

  private static boolean isGet(ProxiedRequest request) {
    return request.method().equals("GET");
  }

  private String put(byte[] content) throws IOException {
    return put(store, content);
  }

  private static String put(S3BlobStore into, byte[] content) throws IOException {
    Path staged = Files.write(into.stagingDirectory().resolve("staged-" + content.length), content);
    String location = digest(content).location();
    into.put(staged, location, digest(content), content.length);
    return location;
  }

  private byte[] read(byte[] content) throws IOException {
    return read(store, content);
  }

  private static byte[] read(S3BlobStore from, byte[] content) throws IOException {
    try (ReadableByteChannel channel = from.open(digest(content).location(), 0)) {
      return Channels.newInputStream(channel).readAllBytes();
    }
  }

  private static String closed(ReadableByteChannel channel) throws IOException {
    channel.close();
    return "closed";
  }

  private List<BlobStat> listed() throws IOException {
    return listed(store);
  }

  private static List<BlobStat> listed(S3BlobStore from) throws IOException {
    try (Stream<BlobStat> blobs = from.list()) {
      return blobs.toList();
    }
  }
}
