package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TcpRelay;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Counts the requests and bytes that the transfers of an image cost at a real S3 server. */
@Tag("slow")
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ImageTransferCostsTest {
  /** Seven parts of 5 MiB, or nine ranges of 4 MiB. The last one is short. */
  private static final int SIZE = (32 << 20) + 1000;

  private static final int PARTS = 7;
  private static final int RANGES = 9;

  @RegisterExtension final Servers servers = new Servers();
  private Path directory;
  private S3Server server;
  private String bucket;
  private TcpRelay relay;
  private FaultProxy proxy;
  private TestNode node;
  private int seed;
  private byte[] content;
  private String location;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    server = RealServer.MINIO.isInstalled() ? RealServer.MINIO.shared() : S3Server.shared();
    bucket = server.newBucket();
    relay = servers.add(TcpRelay.to(server.endpoint().getPort()));
    proxy = servers.add(FaultProxy.start(URI.create("http://" + relay.address())));
    node = servers.node(directory);
    RealS3ServerTest.configure(node, proxy.endpoint(), bucket)
        .with(
            "UPLOAD_PART_SIZE=5MiB",
            "MAX_ASSET_SIZE=64MiB",
            "PREPARE_AHEAD=0",
            "STORAGE_TIMEOUT=3m")
        .start();
  }

  @BeforeEach
  void newImage() {
    proxy.heal();
    content = ServiceFixture.bytes(SIZE, ++seed);
    var _ = relay.take();
  }

  @Test
  void uploadIsStoredInParallelAndStaysCachedUntilItIsDeleted() throws Exception {
    Gate parts = new Gate(ImageTransferCostsTest::isMultipart, 0, PARTS);
    upload("--name=plain");
    parts.assertOpened();
    fetch();

    assertMoved(1);
    Path index = directory.resolve("cache/blocks").resolve(cached().getFileName());
    assertThat(index).isNotEmptyFile();
    node.run("asset", "delete", "--now", id(), "--force");
    await()
        .atMost(Duration.ofMinutes(2))
        .until(() -> Files.notExists(cached()) && Files.notExists(index));
  }

  @Test
  void uncachedImageIsReadOnceAndInParallel() throws Exception {
    upload("--name=plain");
    assertMoved(1);
    Files.delete(cached());
    Predicate<ProxiedRequest> read =
        request -> request.method().equals("GET") && request.path().endsWith(location);

    Gate download = new Gate(read, 0, RANGES);
    node.run("asset", "download", id(), "--to=" + directory.resolve("copy"));
    download.assertOpened();
    assertThat(Files.mismatch(directory.resolve("copy"), image())).isNegative();
    assertMoved(1);
    assertThat(cached()).doesNotExist();

    Gate fetch = new Gate(read, 1, RANGES - 1);
    fetch();
    fetch.assertOpened();
    assertMoved(1);
  }

  @Test
  void resumableUploadStoresItsPartsInParallelAndDoesNotReadThemBack() throws Exception {
    Gate parts = new Gate(ofUpload("PUT"), 0, PARTS);
    upload("--resumable");

    parts.assertOpened();
    assertMoved(2);
  }

  @Test
  void uploadWithAFailedPartContinuesWithoutAGap() throws Exception {
    AtomicInteger puts = new AtomicInteger();
    proxy.inject(
        ofUpload("PUT").and(request -> puts.incrementAndGet() == 3),
        1,
        new Fault.ErrorCode(400, "InvalidArgument"));
    assertThatThrownBy(() -> upload("--resumable")).isInstanceOf(AssertionError.class);
    upload("--resumable");
  }

  @Test
  void directUploadSendsItsPartsInParallel() throws Exception {
    Gate parts = new Gate(ImageTransferCostsTest::isMultipart, 0, PARTS);
    upload("--direct");

    parts.assertOpened();
    assertThat(relay.take()).as("sent once, and read at most once").isLessThan(5L * SIZE / 2);
  }

  @Test
  void directUploadUsesOneRequestIfTheStoreRefusesParts() throws Exception {
    long aborted = abortedUploads();
    proxy.inject(ImageTransferCostsTest::isMultipart, 1, new Fault.Status(403));
    upload("--direct");

    assertThat(abortedUploads()).isEqualTo(aborted + 1);
  }

  @Test
  void directUploadWithADamagedPartBecomesNoAsset() {
    proxy.injectTimes(ImageTransferCostsTest::isMultipart, 1, new Fault.FlipRequest(100));

    assertThatThrownBy(() -> upload("--direct"))
        .hasMessageContaining("but the bytes of the upload have");
    assertThat(node.run("asset", "list", "-o", "name")).doesNotContain(id());
    assertThat(node.run("upload", "list", "-o", "name")).isEmpty();
    assertThatThrownBy(() -> server.read(bucket, "blobs/" + location))
        .isInstanceOf(IOException.class);
  }

  @Test
  void storeAcceptsTheChecksumsOfPartsThatAreZeros() throws Exception {
    Arrays.fill(content, 1 << 20, 21 << 20, (byte) 0);
    Arrays.fill(content, 22 << 20, SIZE, (byte) 0);
    upload("--name=sparse");

    assertMoved(1);
  }

  /** Holds requests back until a number of them are waiting at the same time. */
  private final class Gate {
    private final CountDownLatch missing;
    private volatile boolean timedOut;

    Gate(Predicate<ProxiedRequest> which, int skipped, int count) {
      missing = new CountDownLatch(count);
      AtomicInteger seen = new AtomicInteger();
      proxy.inject(
          request -> {
            if (which.test(request) && seen.incrementAndGet() > skipped && !timedOut) {
              missing.countDown();
              if (!Await.opens(missing, Duration.ofMinutes(1))) {
                timedOut = true;
              }
            }
            return false;
          },
          1,
          new Fault.BlackHole());
    }

    void assertOpened() {
      assertThat(timedOut).as("too few requests ran at the same time").isFalse();
      assertThat(missing.getCount()).isZero();
    }
  }

  private static boolean isMultipart(ProxiedRequest request) {
    return request.query().contains("partNumber");
  }

  private static Predicate<ProxiedRequest> ofUpload(String method) {
    return request -> request.method().equals(method) && request.path().contains("/.uploads/");
  }

  private long abortedUploads() {
    return proxy.requests().stream()
        .filter(ofUpload("DELETE"))
        .filter(request -> request.query().contains("uploadId"))
        .count();
  }

  private void upload(String flag) throws IOException {
    location = new Sha256(ServiceFixture.sha256(content)).location();
    node.run(
        "asset",
        "upload",
        Files.write(image(), content).toString(),
        "--type=rootfs",
        "--id=" + id(),
        flag);
    assertThat(Arrays.mismatch(server.read(bucket, "blobs/" + location), content)).isNegative();
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> assertThat(directory.resolve("cache/spool")).isEmptyDirectory());
  }

  private void fetch() throws Exception {
    assertThat(
            node.call(
                    "asset.v1.AssetManagerService/GetAsset",
                    "{\"ensureLocal\":true,\"id\":\"%s\"}".formatted(id()))
                .body())
        .contains(cached().toString());
    assertThat(Files.mismatch(cached(), image())).isNegative();
  }

  private void assertMoved(long copies) {
    assertThat(relay.take()).isBetween(copies * SIZE, copies * SIZE + SIZE / 20);
  }

  private String id() {
    return "image-" + seed;
  }

  private Path image() {
    return directory.resolve("image");
  }

  private Path cached() {
    return directory.resolve("cache").resolve(location);
  }
}
