package dev.assetmanagerd.storage.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.assetmanagerd.storage.blob.BlobSidecar;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlobStoreContract;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Object;

@Timeout(240) // includes the start of the S3 server
@Tag("slow")
class S3BlobStoreTest extends BlobStoreContract {
  private static final int IN_PARTS = (int) (S3TestOptions.PART_BYTES + 12_345);

  @TempDir private Path temp;
  private final S3Server server = S3Server.shared();
  private final List<S3BlobStore> opened = new ArrayList<>();
  private final RawBucket bucket = RawBucket.create();

  @Override
  protected BlobStore openStore() throws IOException {
    return open("n1");
  }

  @Override
  protected BlobStore openStoreOfAnotherNode() throws IOException {
    return open("n2");
  }

  @AfterEach
  void close() {
    opened.forEach(S3BlobStore::close);
  }

  @Test
  void uploadsLeaveOnlyTheBlobInTheBucket() throws IOException {
    BlobStat small = put(content(1000, 1));
    BlobStat inParts = put(content(IN_PARTS, 2));

    assertThat(bucket.keys())
        .containsExactlyInAnyOrder(
            "some/prefix/" + small.location(), "some/prefix/" + inParts.location());
    assertThat(bucket.unfinishedUploads()).isEmpty();
  }

  @Test
  void openingForReadingKeepsRunningUploads() throws IOException {
    BlobStat blob = put(content(1000, 1));
    String staged = "staged-n1-" + UUID.randomUUID();
    Path underWay = Files.createFile(store().stagingDirectory().resolve(staged));
    S3Options options =
        S3TestOptions.of(server.endpoint(), bucket.name(), store().stagingDirectory());

    try (S3BlobStore reader = S3BlobStore.openForReading(options)) {
      assertThat(reader.stat(blob.location())).map(BlobStat::sizeBytes).contains(1000L);
    }
    assertThat(underWay).exists();

    S3BlobStore.open(options).close();
    assertThat(underWay).as("a leftover when the node starts again").doesNotExist();
  }

  @Test
  void damagedObjectIsNeverDeletedButReplacedByAnUpload() throws IOException {
    byte[] content = content(1000, 62);
    String location = digest(content).location();
    bucket.putBytes("some/prefix/" + location, content(1000, 63));

    assertThat(store().quarantine(store().stat(location).orElseThrow())).isFalse();
    assertThat(read(location, 0)).isEqualTo(content(1000, 63));

    put(content);
    assertThat(read(location, 0)).isEqualTo(content);
  }

  @Test
  void blobUploadedInPartsIsUnchanged() throws IOException {
    int moreThanInFlight = (int) (2 * S3TestOptions.PART_BYTES + 12_345);
    byte[] content = content(moreThanInFlight, 3);

    BlobStat put = put(content);

    assertThat(put.sizeBytes()).isEqualTo(moreThanInFlight);
    assertThat(read(put.location(), 0)).isEqualTo(content);
  }

  @Test
  void onlyBlobsUploadedInOnePieceHaveADigest() throws IOException {
    byte[] small = content(1000, 4);

    assertThat(put(small).digest()).contains(digest(small));
    assertThat(put(content(IN_PARTS, 5)).digest()).isEmpty();

    bucket.put("some/prefix/foreign", "no checksum of SHA-256");
    assertThat(store().stat("foreign").orElseThrow().digest()).isEmpty();
  }

  @Test
  void bytesOfWrongDigestAreNotStored() throws IOException {
    for (int size : new int[] {1000, IN_PARTS}) {
      byte[] announced = content(size, 6);
      Path other = stage(content(size, 7));

      assertThatExceptionOfType(IOException.class)
          .as("%d bytes", size)
          .isThrownBy(
              () -> store().put(other, digest(announced).location(), digest(announced), size));
    }
    assertThat(bucket.keys()).isEmpty();
    assertThat(bucket.unfinishedUploads()).isEmpty();
    assertThat(staged()).isEmpty();
  }

  @Test
  void objectOfWrongSizeIsReplaced() throws IOException {
    byte[] content = content(1000, 8);
    bucket.put("some/prefix/" + digest(content).location(), "damaged");

    put(content);

    assertThat(read(digest(content).location(), 0)).isEqualTo(content);
  }

  @Test
  void objectWithWrongReportedDigestIsReplaced() throws IOException {
    byte[] content = content(1000, 81);
    bucket.putDigested("some/prefix/" + digest(content).location(), content(1000, 82));

    put(content);

    assertThat(read(digest(content).location(), 0)).isEqualTo(content);
  }

  @Test
  void foreignObjectsAreFoundByKeyAndUrl() throws IOException {
    bucket.put("some/prefix/images/ä b.ext4", "image");
    String url = "s3://" + bucket.name() + "/some/prefix/images/ä b.ext4";

    assertThat(store().stat("images/ä b.ext4")).map(BlobStat::sizeBytes).contains(5L);
    assertThat(store().stat(url)).map(BlobStat::location).contains("images/ä b.ext4");
    assertThat(read(url, 0)).asString(UTF_8).isEqualTo("image");
    assertThat(listed()).as("only content-addressed objects").isEmpty();
  }

  @Test
  void objectsOutsideThePrefixCannotBeReached() throws IOException {
    bucket.put("secret", "x");
    bucket.put("some/prefix-of-others/secret", "x");
    bucket.put("some/prefix/.uploads/secret", "x");

    for (String location :
        List.of(
            "s3://" + bucket.name() + "/secret",
            "s3://" + bucket.name() + "/some/prefix-of-others/secret",
            "s3://" + bucket.name() + "/some/prefix/../secret",
            "s3://" + bucket.name() + "/some/prefix/.uploads/secret",
            "s3://" + bucket.name() + "/some/prefix/",
            "s3://" + bucket.name(),
            "s3://other/some/prefix/secret",
            "s3://",
            "S3://" + bucket.name() + "/some/prefix/secret",
            "https://" + bucket.name() + "/some/prefix/secret",
            "../secret",
            "/secret")) {
      assertThatExceptionOfType(InvalidLocationException.class)
          .as(location)
          .isThrownBy(() -> store().stat(location));
      assertThatExceptionOfType(InvalidLocationException.class)
          .as(location)
          .isThrownBy(() -> store().delete(location));
    }
    assertThat(bucket.keys()).hasSize(3);
  }

  @Test
  void companionIsReadableAndDeletedWithItsBlob() throws IOException {
    String location = put(content(1000, 9)).location();
    String companion = BlobSidecar.locationOf(location);
    bucket.put("some/prefix/" + companion, "{}");

    assertThat(read(companion, 0)).asString(UTF_8).isEqualTo("{}");
    assertThat(listed()).extracting(BlobStat::location).containsExactly(location);
    assertThat(store().delete(location)).isTrue();

    assertThat(bucket.keys()).isEmpty();
  }

  @Test
  void listingReadsAllPages() throws IOException {
    List<String> expected = new ArrayList<>();
    for (int i = 0; i < 25; i++) {
      expected.add("some/prefix/" + digest("blob " + i).location());
    }
    bucket.putAll(expected);
    bucket.put("some/prefix/.probe/x", "skipped");

    S3Options options = S3TestOptions.of(server.endpoint(), bucket.name(), temp);
    try (S3Resources resources = S3Resources.open(options);
        Stream<S3Object> listed =
            S3Listing.of(
                new S3Calls(resources.client(), options), "some/prefix/", "some/prefix//", 10)) {
      assertThat(listed).extracting(S3Object::key).containsExactlyInAnyOrderElementsOf(expected);
    }
    assertThat(listed()).hasSize(25);
  }

  @Test
  void openingDeletesOnlyLeftoversOfThisNode() throws IOException {
    Path own = stage(content(10, 10));
    Path foreign = Files.writeString(store().stagingDirectory().resolve("not-ours"), "x");

    open("n1");

    assertThat(own).doesNotExist();
    assertThat(foreign).exists();
  }

  @Test
  void oldUnfinishedUploadsOfOursAreAborted() throws IOException {
    bucket.beginUpload("some/prefix/" + digest("blob").location());
    bucket.beginUpload("some/prefix/.uploads/01ARZ3NDEKTSV4RRFFQ69G5FAV/x");
    bucket.beginUpload("some/prefix/images/of-others");
    bucket.beginUpload(digest("elsewhere").location());
    bucket.put("some/prefix/.probe/n1-left", "x");

    S3BlobStore store = open("n1");
    assertThat(store.deleteLeftovers(Duration.ofHours(1))).isZero();
    assertThat(store.deleteLeftovers(Duration.ofSeconds(-5))).isEqualTo(3);

    assertThat(bucket.unfinishedUploads())
        .containsExactlyInAnyOrder("some/prefix/images/of-others", digest("elsewhere").location());
    assertThat(bucket.keys()).isEmpty();
  }

  @Test
  void missingBucketIsAnErrorNotAnEmptyStore() throws IOException {
    assertThatExceptionOfType(BlobStoreUnavailableException.class)
        .isThrownBy(() -> open(server.endpoint(), "no-such-bucket", "n1"))
        .withMessageContaining("no-such-bucket")
        .withMessageContaining("no such bucket");

    String location = put(content(1000, 11)).location();
    store().delete(location);
    bucket.delete();

    byte[] content = content(10, 12);
    assertUnavailable(() -> store().stat(location));
    assertUnavailable(() -> store().open(location, 0));
    assertUnavailable(() -> store().delete(location));
    assertUnavailable(() -> listed());
    assertUnavailable(() -> store().storeTime());
    assertUnavailable(() -> put(content));
  }

  @Test
  void errorNamesUnreachableServerButNoSecret() {
    assertThatExceptionOfType(BlobStoreUnavailableException.class)
        .isThrownBy(() -> open(URI.create("http://127.0.0.1:1"), bucket.name(), "n1"))
        .withMessageContaining("http://127.0.0.1:1")
        .satisfies(e ->
            assertThat(e.getMessage())
                .doesNotContain(S3Server.KEY)
                .doesNotContain(S3Server.SECRET));
  }

  @Test
  void oldServersGetMd5Checksums() throws IOException {
    S3BlobStore old =
        S3BlobStore.open(
            S3TestOptions.of(
                server.endpoint(),
                bucket.name(),
                temp.resolve("old"),
                "n3",
                S3TestOptions.TIMEOUT,
                S3Checksums.WHEN_REQUIRED,
                false));
    opened.add(old);
    for (int size : new int[] {0, 1000, IN_PARTS}) {
      byte[] content = content(size, 13);
      Path staged = Files.write(old.stagingDirectory().resolve("f" + size), content);
      old.put(staged, digest(content).location(), digest(content), size);
      assertThat(read(digest(content).location(), 0)).isEqualTo(content);
    }
  }

  private S3BlobStore open(String nodeId) throws IOException {
    return open(server.endpoint(), bucket.name(), nodeId);
  }

  private S3BlobStore open(URI endpoint, String bucketName, String nodeId) throws IOException {
    S3BlobStore store =
        S3BlobStore.open(
            S3TestOptions.of(
                endpoint, bucketName, temp.resolve(nodeId), nodeId, S3TestOptions.TIMEOUT));
    opened.add(store);
    return store;
  }

  private static void assertUnavailable(
      org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
    assertThatExceptionOfType(BlobStoreUnavailableException.class).isThrownBy(call);
  }
}
