package dev.assetmanagerd.storage.s3;

import static dev.assetmanagerd.storage.blob.BlobReaderContract.content;
import static dev.assetmanagerd.storage.blob.BlobReaderContract.digest;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Servers with fewer features than S3. The proxy simulates them. */
@Tag("slow")
@Timeout(240) // includes the start of the S3 server
class S3ProbeTest {
  private static final int IN_PARTS = (int) (S3TestOptions.PART_BYTES + 1000);

  @TempDir private Path temp;
  private final RawBucket bucket = RawBucket.create();

  @SuppressWarnings("NullAway.Init") // set before each test
  private FaultProxy proxy;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = FaultProxy.start(S3Server.shared().endpoint());
  }

  @AfterEach
  void stopProxy() throws IOException {
    proxy.close();
  }

  @Test
  void probeIsDeleted() throws IOException {
    try (S3BlobStore store = open()) {
      assertThat(bucket.keys()).isEmpty();
      assertThat(store.stat(digest(new byte[1]).location())).isEmpty();
    }
  }

  @Test
  void serverThatReturnsWrongBytesIsRefused() {
    proxy.inject(request -> request.method().equals("GET"), 1, new Fault.FlipResponse(500));

    assertThatExceptionOfType(BlobStoreUnavailableException.class)
        .isThrownBy(this::open)
        .withMessageContaining("other bytes than it got")
        .withMessageContaining("chunked encoding");
    assertThat(bucket.keys()).isEmpty();
  }

  @Test
  void concurrentPutsSucceedWithoutConditionalRequests() throws Exception {
    proxy.inject(new Fault.WithoutHeader("If-None-Match"));
    try (S3BlobStore store = open()) {
      for (int size : new int[] {100_000, IN_PARTS}) {
        byte[] content = content(size, 1);
        putAtATime(store, content);
        assertThat(Channels.newInputStream(store.open(digest(content).location(), 0)))
            .hasBinaryContent(content);
      }
      try (Stream<BlobStat> blobs = store.list()) {
        assertThat(blobs).hasSize(2);
      }
    }
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @Test
  void digestOfServerThatDoesNotCheckItIsIgnored() throws Exception {
    proxy.inject(new Fault.WithoutHeader("x-amz-checksum-sha256"));
    byte[] content = new byte[1000];
    try (S3BlobStore store = open()) {
      proxy.heal(); // from now on it reports digests, but they may come from clients
      putAtATime(store, content);

      assertThat(store.stat(digest(content).location()).orElseThrow().digest()).isEmpty();
    }
    try (S3BlobStore store = open()) {
      assertThat(store.stat(digest(content).location()).orElseThrow().digest())
          .contains(digest(content));
    }
  }

  @Test
  void existingBlobIsReadInsteadOfUploadedAgain() throws Exception {
    proxy.inject(
        request -> request.method().equals("DELETE"), 1, new Fault.WithoutHeader("If-Match"));
    byte[] content = content(IN_PARTS, 1);
    String hex = digest(content).hex();
    try (S3BlobStore store = open()) {
      put(store, content);
      long sent = proxy.count("PUT", hex);

      put(store, content);

      assertThat(sent).isPositive();
      assertThat(proxy.count("PUT", hex)).isEqualTo(sent);
      assertThat(proxy.count("GET", hex)).as("one for each range").isEqualTo(2);
    }
  }

  @Test
  void blobUploadedInOtherPartsByAnotherNodeIsKept() throws Exception {
    byte[] content = content(IN_PARTS, 1);
    AtomicInteger looks = new AtomicInteger();
    proxy.inject(
        request -> {
          if (request.method().equals("HEAD")
              && request.path().endsWith(digest(content).hex())
              && looks.incrementAndGet() == 2) { // the request after the upload
            putInOnePart(content);
          }
          return false;
        },
        1,
        new Fault.BlackHole());
    try (S3BlobStore store = open()) {
      put(store, content);

      assertThat(looks).hasValueGreaterThanOrEqualTo(2);
      assertThat(Channels.newInputStream(store.open(digest(content).location(), 0)))
          .hasBinaryContent(content);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'', x-amz-checksum-sha256, 400, SHA-256",
    "'', x-amz-checksum-sha256, 403, SHA-256",
    "partNumber, x-amz-checksum-sha256, 501, SHA-256 for parts",
    "uploads, x-amz-checksum-algorithm, 501, SHA-256 for parts",
    "uploadId, If-None-Match, 501, If-None-Match",
    "'', x-amz-copy-source, 501, CopyObject"
  })
  void storeDoesWithoutWhatTheServerRefuses(String query, String header, int status, String lacking)
      throws IOException {
    proxy.inject(
        request -> request.query().contains(query), 1, new Fault.RefuseHeader(header, status));
    byte[] content = content(IN_PARTS, 1);
    try (S3BlobStore store = open();
        S3Files backups = new S3Files(S3TestOptions.of(proxy.endpoint(), bucket.name(), temp))) {
      put(store, content);
      backups.put(
          Files.write(temp.resolve("backup"), content), "backup", digest(content), content.length);

      assertThat(store.lacks()).containsExactly(lacking);
      assertThat(store.directUploads().checksDigests()).isEqualTo(!lacking.equals("SHA-256"));
    }
    assertThat(bucket.keys()).hasSize(2);
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @Test
  void serverThatTakesNoPartsIsRefusedWithTheSettings() {
    proxy.inject(request -> request.query().contains("partNumber"), 1, new Fault.Status(501));

    assertThatThrownBy(this::open).hasMessageContainingAll("in parts", "501", "S3_CHECKSUMS");
  }

  @Test
  void checksumsAreKeptIfTheTryWithoutChunkedSigningSucceeds() throws IOException {
    proxy.injectTimes(request -> request.method().equals("PUT"), 1, new Fault.Status(403));
    try (S3BlobStore store = open()) {
      put(store, content(1000, 1));

      assertThat(store.lacks()).isEmpty();
    }
  }

  @Test
  void explicitSettingsAreKeptAndNamedInsteadOfTheKey() {
    Predicate<ProxiedRequest> puts = request -> request.method().equals("PUT");
    proxy.inject(puts, 1, new Fault.ErrorCode(403, "SignatureDoesNotMatch"));
    S3Options options = S3TestOptions.explicit(proxy.endpoint(), bucket.name(), temp);

    assertThatThrownBy(() -> S3BlobStore.open(options))
        .hasMessageContainingAll("accepts the key", "S3_CHECKSUMS", "S3_CHUNKED_ENCODING");
    assertThat(proxy.requests()).filteredOn(puts).hasSize(1);
  }

  @Test
  void deletedVersionsStayUntilARuleCoversTheWholePrefix() throws IOException {
    try (S3BlobStore store = open()) {
      assertThat(store.whyDeletedObjectsStay()).isEmpty();
    }
    bucket.keepVersions();
    try (S3BlobStore store = open()) {
      assertThat(store.whyDeletedObjectsStay().orElseThrow()).contains("no lifecycle rule");
      bucket.expireVersionsBelow("some/prefix/ab");
      assertThat(store.whyDeletedObjectsStay()).isPresent();
      bucket.expireVersionsBelow("some/");
      assertThat(store.whyDeletedObjectsStay()).isEmpty();
      proxy.inject(new Fault.Status(403));
      assertThat(store.whyDeletedObjectsStay().orElseThrow()).contains("cannot be read");
    }
  }

  /** Uploads the blob like a node with larger parts. */
  private void putInOnePart(byte[] content) {
    S3Options options =
        S3TestOptions.inPartsOf(
            2 * S3TestOptions.PART_BYTES, S3Server.shared().endpoint(), bucket.name(), temp);
    try (S3Resources resources = S3Resources.open(options)) {
      Path file = Files.write(temp.resolve("other"), content);
      Sha256 digest = digest(content);
      String key = new S3Keys(options.bucket(), options.prefix()).key(digest.location());
      S3MultipartUpload upload = new S3MultipartUpload(new S3Calls(resources.client(), options));
      try (S3MultipartUpload.Parts parts = upload.begin(key)) {
        assertThat(parts.put(new S3Upload.Source(file, digest, content.length), List.of(), false))
            .isPresent();
      }
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private S3BlobStore open() throws IOException {
    return S3BlobStore.open(
        S3TestOptions.of(proxy.endpoint(), bucket.name(), temp, "n1", S3TestOptions.TIMEOUT));
  }

  private static void putAtATime(S3BlobStore store, byte[] content) throws Exception {
    Sha256 digest = digest(content);
    ExecutorService threads = Executors.newFixedThreadPool(4);
    try {
      List<Callable<String>> puts = new ArrayList<>();
      int writers = content.length < IN_PARTS ? 4 : 2;
      for (int i = 0; i < writers; i++) {
        puts.add(() -> {
          put(store, content);
          return digest.location();
        });
      }
      for (Future<String> put : threads.invokeAll(puts)) {
        assertThat(put.get()).isNotEmpty();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static void put(S3BlobStore store, byte[] content) throws IOException {
    Sha256 digest = digest(content);
    Path file = store.stagingDirectory().resolve("staged-" + UUID.randomUUID());
    store.put(Files.write(file, content), digest.location(), digest, content.length);
  }
}
