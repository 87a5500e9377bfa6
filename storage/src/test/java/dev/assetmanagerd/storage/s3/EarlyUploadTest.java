package dev.assetmanagerd.storage.s3;

import static dev.assetmanagerd.storage.blob.BlobReaderContract.content;
import static dev.assetmanagerd.storage.blob.BlobReaderContract.digest;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import dev.assetmanagerd.storage.blob.UploadSpool;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.RealServer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uploads whose digest is announced, to a store that checks the CRC32C of parts. */
@Tag("slow")
@Timeout(240)
class EarlyUploadTest {
  private static final int PART = (int) S3TestOptions.PART_BYTES;

  private final byte[] image = content(4 * PART + 1000, 1);

  @AutoClose private FaultProxy proxy;
  @AutoClose private S3BlobStore store;
  @AutoClose private UploadSpool spool;
  private Sha256 digest;

  @BeforeEach
  void announce(@TempDir Path temp) throws IOException {
    assumeTrue(RealServer.MINIO.isInstalled(), "needs MinIO");
    proxy = FaultProxy.start(RealServer.MINIO.shared().endpoint());
    store =
        S3BlobStore.open(
            S3TestOptions.of(proxy.endpoint(), RealServer.MINIO.shared().newBucket(), temp));
    proxy.inject(this::isPart, 1, new Fault.RequireHeader("x-amz-checksum-crc32c"));
    Arrays.fill(image, PART - 100_000, 2 * PART + 100_000, (byte) 0);
    digest = digest(image);
    spool = UploadSpool.open(store, "n1", Long.MAX_VALUE, Runnable::run);
    spool.expect(digest, image.length);
  }

  @Test
  void partsAreSentOnceWhileTheFileArrivesAndAppearOnlyWithThePut() throws IOException {
    spool.write(ByteBuffer.wrap(image, 0, 3 * PART));
    await().until(() -> parts() >= 2);
    spool.write(ByteBuffer.wrap(image, 3 * PART, image.length - 3 * PART));
    assertThat(store.stat(digest.location())).isEmpty();

    put();

    assertThat(parts()).isEqualTo(5);
    assertThat(proxy.count("GET", digest.hex())).as("the blob is not read back").isZero();
    assertThat(stored()).isEqualTo(digest);
  }

  @Test
  void partIsSentFromMemoryAlsoWhenItMustBeRepeated() throws IOException {
    proxy.heal();
    proxy.injectTimes(
        request -> request.query().contains("partNumber=2"), 1, new Fault.FlipRequest(5000));
    spool.write(ByteBuffer.wrap(image, 0, PART + 100));
    // The second part has only zeros, which the spool does not write over this.
    try (Stream<Path> staged = Files.list(store.stagingDirectory());
        FileChannel file = FileChannel.open(staged.findFirst().orElseThrow(), WRITE)) {
      file.write(ByteBuffer.wrap(new byte[] {1}), PART + 10);
    }
    spool.write(ByteBuffer.wrap(image, PART + 100, image.length - PART - 100));

    put();

    assertThat(parts()).isEqualTo(6);
    assertThat(stored()).isEqualTo(digest);
  }

  @Test
  void partThatIsCorruptedOnceIsSentAgain() throws IOException {
    damageFirstPart(1);
    spool.write(ByteBuffer.wrap(image));

    put();

    assertThat(parts()).isEqualTo(6);
    assertThat(stored()).isEqualTo(digest);
  }

  @Test
  void partThatIsAlwaysCorruptedMakesNoBlob() throws IOException {
    damageFirstPart(Integer.MAX_VALUE);
    spool.write(ByteBuffer.wrap(image));

    assertThatThrownBy(this::put).isInstanceOf(IOException.class).hasMessageContaining("HTTP 400");

    assertThat(store.stat(digest.location())).isEmpty();
  }

  @Test
  void otherBytesThanAnnouncedNeverAppearUnderTheAnnouncedDigest() throws IOException {
    image[0]++;
    spool.write(ByteBuffer.wrap(image));

    put();
    spool.close();

    assertThat(store.stat(digest.location())).isEmpty();
    assertThat(proxy.count("DELETE", digest.hex())).as("its parts are aborted").isOne();
  }

  private void damageFirstPart(int times) {
    proxy.heal();
    proxy.injectTimes(
        request -> isPart(request) && request.query().contains("partNumber=1"),
        times,
        new Fault.FlipRequest(5000));
  }

  private boolean isPart(ProxiedRequest request) {
    return request.query().contains("partNumber");
  }

  private long parts() {
    return proxy.count("PUT", digest.hex());
  }

  private void put() throws IOException {
    SpooledFile file = spool.finish();
    store.put(
        file.duplicate(store.steps()), file.digest().location(), file.digest(), file.sizeBytes());
  }

  private Sha256 stored() throws IOException {
    try (ReadableByteChannel bytes = store.open(digest.location(), 0)) {
      return Hashing.sha256(bytes).digest();
    }
  }
}
