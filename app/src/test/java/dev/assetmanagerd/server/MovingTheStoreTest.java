package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.ByteArrayDataOutput;
import com.google.common.io.ByteStreams;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.FileModes;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.store.StoreOwnerMarkers;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.transfer.v1.WriteUploadHeader;
import dev.assetmanagerd.transfer.v1.WriteUploadRequest;
import java.io.IOException;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Moves the store of one node. */
@Tag("slow")
@Timeout(600)
class MovingTheStoreTest {
  private static final String TRANSFER = "assetmanagerd.transfer.v1.TransferService/";

  private final Map<String, byte[]> assets = new HashMap<>();
  @RegisterExtension final Servers servers = new Servers();
  private Path directory;
  private TestNode node;

  @BeforeEach
  void createNode(@TempDir Path temporary) {
    directory = temporary;
    node = servers.node(directory);
  }

  @Test
  void everythingSurvivesTheWayThroughABucketToNfs() throws Exception {
    S3Server s3 = S3Server.shared();
    List<String> bucket =
        List.of(
            "STORAGE_BACKEND=s3",
            "S3_ENDPOINT=" + s3.endpoint(),
            "S3_BUCKET=" + s3.newBucket(),
            "S3_ACCESS_KEY_ID=" + S3Server.KEY,
            "S3_SECRET_ACCESS_KEY=" + S3Server.SECRET);
    Path nfs = directory.resolve("nfs");
    start(local("blobs"), bucket);
    String sparse = upload("sparse", (int) BlockIndex.MIN_BLOB_BYTES);
    upload("deleted", 100);
    node.run("asset", "delete", "deleted", "--force");
    register("images/x.ext4");
    Files.writeString(node.blobs().resolve("images/x.metadata.json"), "{}");
    String open =
        HostFixture.ok(
                node.call(
                    TRANSFER + "OpenUpload",
                    "{\"metadata\": {\"id\": \"open\", \"name\": \"open\", \"type\": \"ASSET_TYPE_DISK_IMAGE\"}}"))
            .getAsJsonObject("upload")
            .get("id")
            .getAsString();
    write(open, 0, "before ");
    String backup = node.run("backup", "create").replaceFirst("(?s).*?([0-9A-Z]{26}).*", "$1");

    assertThat(node.run("store", "status")).contains("`store move` goes to http");
    assertThat(node.run("store", "move"))
        .contains("still need the former store: 1")
        .doesNotContain("next:");

    write(open, 7, "and after");
    HostFixture.ok(node.call(TRANSFER + "CompleteUpload", "{\"uploadId\": \"" + open + "\"}"));
    assets.put("open", "before and after".getBytes(StandardCharsets.UTF_8));
    assertThat(node.blobs().resolve(upload("later", 200))).doesNotExist();
    assertThat(node.run("store", "move"))
        .contains("the cluster uses http", "next: configure")
        .doesNotContain("former");

    start(bucket, List.of("STORAGE_BACKEND=nfs", "NFS_PATH=" + nfs, "NFS_REQUIRE_MOUNT=false"));
    node.run("store", "move");

    node.run("asset", "undelete", "deleted");
    assertAllHaveTheirBytes();
    String[] verify = {"backup", "verify", backup, "--blobs"};
    assertThat(node.run(verify)).contains("2 blobs looked for, 0 missing");
    Files.delete(nfs.resolve("images/x.ext4"));
    assertThatThrownBy(() -> node.run(verify)).hasMessageContaining("but was: 8");
    assertThat(nfs.resolve("images/x.metadata.json")).hasContent("{}");
    assertThat(nfs.resolve(".indexes/" + sparse.substring(3))).exists();
    assertThat(mode(nfs.resolve(sparse))).isEqualTo("r--r--r--");
    assertThat(
            SetFixture.exec(
                "sh", "-c", "test $(stat -c %b $0) -lt 1000", nfs.resolve(sparse).toString()))
        .as("it has holes")
        .isZero();
  }

  @Test
  void damageHoldsAMoveUpAndTheFormerStoreIsRefusedAfterIt() throws Exception {
    Path next = directory.resolve("next");
    start(local("blobs"), local("next"));
    String secret = upload("secret", 100);
    FileModes.setPermissions(node.blobs().resolve(secret), FileModes.SECRET);
    overwrite(next.resolve(secret), new byte[100]);
    String damaged = upload("damaged", 200);
    overwrite(node.blobs().resolve(damaged), new byte[200]);
    String missing = upload("missing", 300);
    Files.delete(node.blobs().resolve(missing));
    String purged = upload("purged", 400);
    String deleted = upload("deleted", 500);
    node.run("asset", "delete", "deleted", "--force");
    Files.delete(node.blobs().resolve(deleted));

    assertThatThrownBy(() -> node.run("store", "move"))
        .hasMessageContainingAll(damaged + " of asset damaged", missing, "--skip-damaged");
    assertThat(node.run("store", "abort")).contains("the cluster uses " + node.blobs());

    register("taken");
    Files.writeString(next.resolve("taken"), "somebody's");
    node.run("store", "move", "--no-wait");
    HostFixture.soon(() ->
        assertThat(node.run("store", "status"))
            .contains("taken of asset by-path", "another file at taken"));
    assertThatThrownBy(() -> node.run("store", "move", "--skip-damaged", "--timeout=3s"))
        .hasMessageContainingAll("--timeout has passed; the move goes on", "but was: 7");
    node.run("asset", "delete", "purged", "--now", "--force");
    upload("missing", 300);
    assertThat(next.resolve(missing)).exists();
    Files.delete(next.resolve("taken"));
    StringWriter said = new StringWriter();
    node.run(said, "store", "move", "--skip-damaged");

    assertThat(said.toString()).contains("skipped: asset damaged;").containsOnlyOnce("skipped:");
    assertThatThrownBy(() -> node.run("asset", "prefetch", "damaged"))
        .hasMessageContainingAll("upload them again", "store repair");
    assertThat(node.run("asset", "get", "damaged", "-o", "json")).contains("ASSET_STATUS_ERROR");
    assertThat(node.run("asset", "undelete", "deleted", "-o", "json"))
        .contains("ASSET_STATUS_ERROR");
    upload("deleted", 500);
    assertThat(mode(next.resolve(secret))).isEqualTo(FileModes.SECRET);
    HostFixture.soon(() -> assertThat(next.resolve(purged)).doesNotExist());
    assertThat(node.blobs().resolve(purged)).exists();
    assets.keySet().removeAll(List.of("damaged", "purged"));
    assertAllHaveTheirBytes();

    node.resetOptions().launch();
    HostFixture.soon(() ->
        assertThat(node.get(node.port, "/readyz?verbose").body()).contains("has moved to " + next));
    // The node notices the move before it has elected itself.
    HostFixture.soon(() ->
        assertThatThrownBy(() -> node.run("store", "status"))
            .hasMessageContainingAll(
                "has moved to " + next, "configure that store", "_LOCAL_STORAGE_PATH"));
    assertThatThrownBy(
            () -> node.run("asset", "register", "taken", "--name=x", "--type=disk-image"))
        .hasMessageContaining("unavailable");
  }

  @Test
  void moveWaitsForConsentIfItCannotMarkTheFormerStore() throws Exception {
    start(local("blobs"), local("next"));
    node.awaitMarkedStore();
    // This holds the move up until its id is known.
    Path blob = node.blobs().resolve(upload("late", 100));
    Files.delete(blob);
    String id =
        JsonParser.parseString(node.run("store", "move", "--no-wait", "-o", "json"))
            .getAsJsonObject()
            .get("moveId")
            .getAsString();
    Files.createDirectory(
        node.blobs().resolve(StoreOwnerMarkers.DIRECTORY + StoreOwnerMarkers.MOVED + id));
    node.run("asset", "delete", "late", "--now", "--force");

    HostFixture.soon(() ->
        assertThat(node.run("store", "status"))
            .contains("moving to", "cannot be marked", "--skip-damaged"));
    assertThat(node.run("store", "move", "--skip-damaged")).contains("next: configure");
  }

  @Test
  void moveDoesNotBeginIfABlobWouldNotFitIntoTheCache() throws Exception {
    start(
        List.of("STORAGE_BACKEND=local", "MAX_CACHE_SIZE=2097152"),
        List.of(
            "STORAGE_BACKEND=nfs",
            "NFS_PATH=" + directory.resolve("nfs"),
            "NFS_REQUIRE_MOUNT=false"));
    upload("fits", 2 << 20);
    upload("large", 3 << 20);

    assertThatThrownBy(() -> node.run("store", "move"))
        .hasMessageContainingAll("asset large has 3145728 bytes", "MAX_CACHE_SIZE");
    assertThat(node.run("store", "status")).contains("the cluster uses " + node.blobs());
    node.run("asset", "delete", "large", "--force");
    assertThatThrownBy(() -> node.run("store", "move")).hasMessageContaining("deleted asset large");
    node.run("asset", "delete", "large", "--now", "--force");
    assertThat(node.run("store", "move")).contains("next: configure");
  }

  @Test
  void theCommandWaitsForAMoveOfAnyLength() {
    RemoteCommand move =
        Main.commandLineFor(new String[] {"store"})
            .getSubcommands()
            .get("store")
            .getSubcommands()
            .get("move")
            .getCommand();

    assertThat(move.defaultTimeout()).isGreaterThan(Duration.ofDays(30));
  }

  @Test
  void aWrongNextStoreIsRefused() throws Exception {
    Map.of(
            local("blobs/below"),
            "within the other",
            List.of("PORT=1"),
            "_PORT is not",
            List.of("NFS_PATH=/x"),
            "has to set",
            List.of("STORAGE_BACKEND=s3"),
            "S3_BUCKET")
        .forEach((next, why) ->
            assertThatThrownBy(() -> configure(local("blobs"), next).config())
                .hasMessageContainingAll("NEXT_STORE_FILE", why));

    Files.createSymbolicLink(directory.resolve("link"), node.blobs());
    start(local("blobs"), local("link"));
    assertThatThrownBy(() -> node.run("store", "move")).hasMessageContaining("under another name");
  }

  @Test
  void nodeStartsWhileTheStoreThatItDoesNotUseIsAway() throws Exception {
    Files.writeString(directory.resolve("file"), "no directory can be below it");
    start(local("blobs"), local("file/away"));
    upload("kept", 100);

    start(local("blobs"), local("next"));
    node.run("store", "move");
    start(local("file/away"), local("next"));

    upload("later", 100);
    assertAllHaveTheirBytes();
  }

  private List<String> local(String name) {
    return List.of("STORAGE_BACKEND=local", "LOCAL_STORAGE_PATH=" + directory.resolve(name));
  }

  private TestNode configure(List<String> store, List<String> next) throws IOException {
    return node.resetOptions()
        .with(store.toArray(String[]::new))
        .with("BUILDERD_ENABLED=false", "BACKUP_INTERVAL=0s")
        .set("BACKUP_LOCATION", "file://" + Files.createDirectories(directory.resolve("backups")))
        .set("NEXT_STORE_FILE", file("next", next));
  }

  private Path file(String name, List<String> options) throws IOException {
    return Files.write(
        directory.resolve(name + ".env"),
        options.stream().map("UNKEY_ASSETMANAGERD_"::concat).toList());
  }

  private void start(List<String> store, List<String> next) throws Exception {
    configure(store, next).start();
  }

  /** Returns the location. */
  @CanIgnoreReturnValue
  private String upload(String id, int size) throws IOException {
    byte[] bytes = Arrays.copyOf(SetFixture.bytes(size, 100), size);
    assets.put(id, bytes);
    node.run(
        "asset",
        "upload",
        Files.write(directory.resolve(id), bytes).toString(),
        "--id=" + id,
        "--type=disk-image");
    return new Sha256(TestWeb.sha256(bytes)).location();
  }

  private void register(String location) throws IOException {
    assets.put("by-path", SetFixture.bytes(1, 50));
    overwrite(node.blobs().resolve(location), assets.get("by-path"));
    node.run("asset", "register", location, "--id=by-path", "--name=x", "--type=disk-image");
  }

  private void write(String upload, long offset, String text) throws Exception {
    ByteArrayDataOutput body = ByteStreams.newDataOutput();
    for (var message :
        List.of(
            WriteUploadRequest.newBuilder()
                .setHeader(WriteUploadHeader.newBuilder().setUploadId(upload).setOffset(offset))
                .build(),
            WriteUploadRequest.newBuilder().setChunk(ByteString.copyFromUtf8(text)).build())) {
      body.write(0);
      body.writeInt(message.getSerializedSize());
      body.write(message.toByteArray());
    }
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create("http://127.0.0.1:" + node.port + "/" + TRANSFER + "WriteUpload"))
            .version(HttpClient.Version.HTTP_1_1)
            .header("content-type", "application/connect+proto")
            .POST(HttpRequest.BodyPublishers.ofByteArray(body.toByteArray()))
            .build();
    assertThat(
            HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).body())
        .doesNotContain("error");
  }

  private void assertAllHaveTheirBytes() {
    assets.forEach((id, bytes) -> {
      Path copy = directory.resolve(id + ".copy");
      node.run("asset", "download", id, "--to=" + copy);
      assertThat(copy).hasBinaryContent(bytes);
    });
  }

  private static void overwrite(Path file, byte[] bytes) throws IOException {
    Files.createDirectories(file.getParent());
    Files.deleteIfExists(file);
    Files.write(file, bytes);
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }
}
