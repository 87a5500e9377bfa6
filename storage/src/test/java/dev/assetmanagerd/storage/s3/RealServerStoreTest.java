package dev.assetmanagerd.storage.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlobStoreContract;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
@Timeout(180)
@ParameterizedClass(allowZeroInvocations = true)
@MethodSource("dev.assetmanagerd.testsupport.RealServer#chosen")
class RealServerStoreTest extends BlobStoreContract {
  private static final Path PAGE = Path.of("../docs/operations/storage.md");

  @TempDir private Path temp;
  private final RealServer kind;
  private final S3Server server;
  private final String bucket;
  private final List<S3BlobStore> opened = new ArrayList<>();

  RealServerStoreTest(RealServer kind) throws IOException {
    this.kind = kind;
    server = kind.shared();
    bucket = server.newBucket();
  }

  @BeforeAll
  static void keepThreads() {
    RawBucket.keepThreads();
  }

  @Override
  protected BlobStore openStore() throws IOException {
    return open("n1");
  }

  @Override
  protected BlobStore openStoreOfAnotherNode() throws IOException {
    return open("n2");
  }

  @Override
  protected void assumeAtomicWrites() {
    assumeTrue(kind != RealServer.RCLONE, "does not apply to this server");
  }

  /** versitygw renews its Date header once a second. */
  @Override
  protected Duration clockLag() {
    return Duration.ofSeconds(2);
  }

  @AfterEach
  void close() {
    opened.forEach(S3BlobStore::close);
  }

  @ParameterizedTest
  @ValueSource(
      longs = {
        0,
        S3TestOptions.PART_BYTES,
        S3TestOptions.PART_BYTES + 1,
        2 * S3TestOptions.PART_BYTES
      })
  void blobAtTheEdgeOfAPartIsStoredAndHasNoWrongDigest(long size) throws IOException {
    byte[] content = content((int) size, 1);

    BlobStat blob = put(content);

    assertThat(digest(read(blob.location(), 0))).isEqualTo(digest(content));
    assertThat(blob.digest()).isIn(Optional.empty(), Optional.of(digest(content)));
  }

  @Test
  void wrongRegionIsNamed() {
    assumeTrue(
        kind != RealServer.SEAWEEDFS && kind != RealServer.RCLONE,
        "does not apply: it takes any region");
    var key = new S3Credentials.Key(S3Server.KEY, S3Server.SECRET);

    assertThatThrownBy(() ->
            S3BlobStore.open(
                S3TestOptions.signed(server.endpoint(), bucket, temp, "eu-west-3", key)))
        .hasMessageContaining("S3_REGION");
  }

  @Test
  void wrongSecretIsRefused() {
    var key = new S3Credentials.Key(S3Server.KEY, "wrong");

    assertThatThrownBy(() ->
            S3BlobStore.open(
                S3TestOptions.signed(server.endpoint(), bucket, temp, "us-east-1", key)))
        .hasMessageContaining("secret");
  }

  @Test
  void manualSaysWhatTheServerLacks() throws IOException {
    List<String> lacks = open("n3").lacks();
    String version = "| %s | %s |".formatted(kind, kind.version());
    String row =
        "%s %s | %s |"
            .formatted(
                version,
                lacks.contains("SHA-256") ? "`S3_CHECKSUMS=when_required`" : "defaults",
                lacks.isEmpty() ? "nothing" : String.join(", ", lacks));
    if (Boolean.getBoolean("s3.write.table")) {
      Files.writeString(PAGE, Files.readString(PAGE).replaceFirst("(?m)^\\| " + kind + " .*", row));
    }

    assumeTrue(Files.readString(PAGE).contains(version), "the manual has another version");
    assertThat(Files.readAllLines(PAGE)).contains(row);
  }

  private S3BlobStore open(String nodeId) throws IOException {
    S3BlobStore store =
        S3BlobStore.open(
            S3TestOptions.of(
                server.endpoint(), bucket, temp.resolve(nodeId), nodeId, Duration.ofSeconds(30)));
    opened.add(store);
    return store;
  }
}
