package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** A whole node and its command line, on each real S3 server. */
@Tag("slow")
@Timeout(180)
@ParameterizedClass(allowZeroInvocations = true)
@MethodSource("dev.assetmanagerd.testsupport.RealServer#chosen")
class RealS3ServerTest {
  private static final int IN_PARTS = (5 << 20) + 1000;

  @RegisterExtension final Servers servers = new Servers();
  @TempDir private Path directory;
  private final S3Server server;
  private final String bucket;
  private TestNode node;

  RealS3ServerTest(RealServer kind) throws IOException {
    server = kind.shared();
    bucket = server.newBucket();
  }

  @Test
  void everyWayOfUploadingStoresAndRepairsBytesAndBackupsAreKept() throws Exception {
    node = servers.node(directory);
    configure(node, server.endpoint(), bucket).start();
    for (String way : List.of("--name=plain", "--resumable", "--direct")) {
      var _ = uploadAndDownload(new byte[0], way);
      for (int size : new int[] {1000, IN_PARTS}) {
        byte[] content = ServiceFixture.bytes(size, way.length());
        String location = uploadAndDownload(content, way);
        server.damage(bucket, "blobs/" + location, new byte[size]);
        assertThat(uploadAndDownload(content, way)).isEqualTo(location);
        assertThat(
                node.call(
                        "asset.v1.AssetManagerService/RegisterAsset",
                        "{\"name\":\"again\",\"type\":1,\"location\":\"%s\"}".formatted(location))
                    .body())
            .contains("\"checksum\":\"" + ServiceFixture.sha256(content));
      }
    }
    assertThat(node.call("assetmanagerd.backup.v1.BackupService/CreateBackup", "{}").body())
        .contains("s3://" + bucket + "/backups/");
    String backup =
        JsonParser.parseString(node.run("backup", "list", "-o", "json"))
            .getAsJsonObject()
            .getAsJsonArray("backups")
            .get(0)
            .getAsJsonObject()
            .get("location")
            .getAsString();
    try (InputStream in =
        new GZIPInputStream(
            new ByteArrayInputStream(
                server.read(bucket, URI.create(backup).getPath().substring(1))))) {
      assertThat(in.readAllBytes()).asString(UTF_8).contains("SQLite format 3");
    }
  }

  /** Returns the blob's location. */
  private String uploadAndDownload(byte[] content, String way) throws Exception {
    String id = UUID.randomUUID().toString();
    Path file = Files.write(directory.resolve(id), content);
    Path back = directory.resolve(id + ".back");
    node.run("asset", "upload", file.toString(), "--type=rootfs", "--id=" + id, way);
    node.run("asset", "download", id, "--to=" + back);
    assertThat(back).hasSameBinaryContentAs(file);
    String location = new Sha256(ServiceFixture.sha256(content)).location();
    assertThat(ServiceFixture.sha256(server.read(bucket, "blobs/" + location)))
        .as("in the store, past the cache")
        .isEqualTo(ServiceFixture.sha256(content));
    return location;
  }

  static TestNode configure(TestNode node, URI endpoint, String bucket) {
    return node.useBucket(endpoint, bucket)
        .with(
            "S3_PREFIX=blobs", "S3_PART_SIZE=5MiB", "BUILDERD_ENABLED=false", "DEFAULT_KERNEL=none")
        .set("BACKUP_INTERVAL", "0s")
        .set("BACKUP_LOCATION", "s3://" + bucket + "/backups");
  }
}
