package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.store.Store;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/**
 * Compares {@code store usage} and the dry runs of deletions with what a listing of the store
 * shows. The bucket is on MinIO where that is installed.
 */
@Tag("slow")
@Timeout(300)
@ParameterizedClass
@ValueSource(booleans = {false, true})
class StoreUsageTest {
  private static final int KB = 1000;

  @RegisterExtension final Servers servers = new Servers();

  @TempDir private Path directory;
  private final boolean inBucket;
  private TestNode node;
  private S3AsyncClient s3;
  private String bucket;

  StoreUsageTest(boolean inBucket) {
    this.inBucket = inBucket;
  }

  @BeforeEach
  void start() throws Exception {
    node = servers.node(directory.resolve("node"));
    if (inBucket) {
      S3Server server =
          RealServer.MINIO.isInstalled() ? RealServer.MINIO.shared() : S3Server.shared();
      bucket = server.newBucket();
      node.useBucket(server.endpoint(), bucket).with("S3_PREFIX=store");
      s3 =
          servers.add(
              S3AsyncClient.builder()
                  .endpointOverride(server.endpoint())
                  .forcePathStyle(true)
                  .region(Region.US_EAST_1)
                  .credentialsProvider(
                      StaticCredentialsProvider.create(
                          AwsBasicCredentials.create(S3Server.KEY, S3Server.SECRET)))
                  .build());
    }
    node.with("BUILDERD_ENABLED=false", "DEFAULT_KERNEL=none").start();
    node.awaitHighestLevel();
    // Until it has marked the store and compared it, the leader leaves released blobs to a sweep.
    servers.advance(StoreOwnership.POLL_INTERVAL);
    servers.advance(StoreOwnership.POLL_INTERVAL);
  }

  @Test
  void usageAddsUpToTheListingAndAssetDeletionsFreeWhatTheyPromised() throws Exception {
    upload("web-1", 100 * KB, "--label=team=web");
    upload("web-2", 200 * KB, "--label=team=web");
    upload("data", 200 * KB, "--label=team=data"); // the same bytes
    upload("plain", 50 * KB);
    upload("deleted", 30 * KB, "--label=team=data");
    upload("backed-up", 40 * KB);
    run("asset delete deleted");
    run("backup create --keep-for 2h --to " + directory.resolve("backup"));
    assertThat(freed("asset delete backed-up --now"))
        .containsExactly(entry("WHEN_BACKUPS_END", 40L * KB));
    assertThat(run("asset delete backed-up --now --dry-run"))
        .containsPattern("would free 39.1 KiB in about [12]h");
    run("asset delete backed-up --now");
    put(new Sha256("ab".repeat(32)).location(), 7 * KB);
    put(".uploads/01JE5TKW2D8Q9Z3V6H1N4XWB7C/01JE5TKW2D8Q9Z3V6H1N4XWB7D", 8 * KB);
    put("notes/readme.txt", 9 * KB);
    put("own.img", 11 * KB);
    run("asset register own.img --type rootfs --name own --id own");

    assertThat(usage(""))
        .containsEntry("KIND_IMAGES", 361L * KB)
        .containsEntry("KIND_DELETED", 30L * KB)
        .containsEntry("KIND_KEPT_FOR_BACKUPS", 40L * KB)
        .containsEntry("KIND_ORPHANS", 7L * KB)
        .containsEntry("KIND_UPLOADS", 8L * KB)
        .containsEntry("KIND_FOREIGN", 9L * KB);
    assertThat(usage(" --by team"))
        .containsEntry("KIND_IMAGES SPLIT_VALUE web", 100L * KB)
        .containsEntry("KIND_IMAGES SPLIT_SHARED", 200L * KB)
        .containsEntry("KIND_IMAGES SPLIT_UNLABELLED", 61L * KB)
        .containsEntry("KIND_DELETED SPLIT_VALUE data", 30L * KB);
    assertThat(run("store usage --by team")).containsPattern("images +\\(shared\\) +1 +195.3 KiB");
    assertThat(run("store usage -o csv"))
        .contains("kept for backups,1,40000")
        .doesNotContain("total");

    assertFrees(40 * KB, () -> servers.advance(Duration.ofHours(3)));
    assertThat(freed("asset delete web-2 --now")).containsExactly(entry("WHEN_NEVER", 200L * KB));
    assertThat(freed("asset delete web-2 data --now"))
        .containsExactly(entry("WHEN_NOW", 200L * KB));
    assertFrees(200 * KB, () -> run("asset delete web-2 data --now"));

    run("asset acquire plain --by vm-1");
    assertThat(freed("asset delete plain")).isEmpty();
    assertThat(freed("asset delete plain --force"))
        .containsExactly(entry("WHEN_UNDELETE_ENDS", 50L * KB));
    run("asset delete plain --force");
    assertThat(freed("asset purge plain")).containsExactly(entry("WHEN_NOW", 50L * KB));
    assertThat(freed("asset purge --all")).containsExactly(entry("WHEN_NOW", 80L * KB));
    assertFrees(80 * KB, () -> run("asset purge --all"));

    String collect = "gc --delete-unreferenced --max-age 0s";
    assertThat(freed(collect)).containsExactly(entry("WHEN_UNDELETE_ENDS", 111L * KB));
    JsonObject collected = json(collect);
    assertThat(collected.get("bytesFreed").getAsLong()).isZero();
    assertThat(portions(collected)).containsExactly(entry("WHEN_UNDELETE_ENDS", 111L * KB));
    assertThat(usage("")).containsEntry("KIND_DELETED", 111L * KB);

    HostFixture.soon(() -> {
      run("gc sweep --min-age 1s --allow-empty-registry");
      assertThat(usage("")).doesNotContainKey("KIND_ORPHANS");
    });
    assertThat(run("audit list --id ab/" + "ab".repeat(32) + " -o wide"))
        .containsPattern("anonymous .* condemn_blobs .* a sweep found no asset");
  }

  @Test
  void noFileThatIsNeededCountsAsForeign() throws Exception {
    put("v1/app.img", 11 * KB);
    put("app.metadata.json", 2 * KB);
    put("v0/app.img", 9 * KB);
    put(Store.marker("of-a-move"), KB);
    if (inBucket) {
      put("app.img", 11 * KB);
      s3.deleteObject(request -> request.bucket(bucket).key("store/v1/app.img")).join();
    } else {
      Files.createSymbolicLink(node.blobs().resolve("app.img"), Path.of("v1/app.img"));
    }
    run("asset register app.img --type rootfs --name app --label team=web");

    assertThat(run("store usage --by team -o csv"))
        .contains("images,web,2,13000")
        .containsPattern("foreign,.*,1,9000");
  }

  @Test
  void vmDeletionsFreeWhatTheyPromisedAndAreInTheTrail() throws Exception {
    TestAgent agent = servers.agent(directory, "host", node).start().awaitState();
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.write(image.resolve("vmlinux"), SetFixture.bytes(1, 20 * KB));
    run("set upload --shared vmlinux --id image " + image);
    run("channel move vm/stable image");
    run("vm create web --from image --label team=web");
    save(agent, "web", 2);
    run("vm create fork --from vm:web");
    run("vm create secret --from image");
    save(agent, "secret", 3);
    assertThat(usage(" --by team").get("KIND_SAVES SPLIT_UNLABELLED")).isGreaterThan(300L * KB);

    // The fork has the disk, and the image has the kernel.
    assertThat(freed("vm delete web").get("WHEN_NEVER")).isGreaterThan(320L * KB);
    assertThat(freed("vm delete web").get("WHEN_UNDELETE_ENDS")).isLessThan(10L * KB);

    run("backup create --keep-for 1h --to " + directory.resolve("backup"));
    assertThat(freed("vm delete secret").get("WHEN_BACKUPS_END")).isGreaterThan(300L * KB);
    long erased = freed("vm delete secret --erase").get("WHEN_NOW");
    assertThat(erased).isGreaterThan(300L * KB);
    assertFrees(erased, () -> run("vm delete secret --erase"));

    servers.advance(Duration.ofHours(2));
    HostFixture.soon(() -> {
      servers.advance(Duration.ofMinutes(20)); // ends the undelete window of the replaced save
      assertThat(usage("").keySet()).containsOnly("KIND_IMAGES", "KIND_SAVES", "KIND_METADATA");
    });
    long promised = freed("vm delete web fork").get("WHEN_UNDELETE_ENDS");
    assertThat(promised).isGreaterThan(300L * KB);
    String head =
        json("vm get web").getAsJsonObject("vm").getAsJsonObject("head").get("id").getAsString();
    run("vm delete web fork");
    HostFixture.soon(() -> {
      servers.advance(Duration.ofSeconds(2));
      assertThat(usage("")).containsEntry("KIND_DELETED", promised);
    });
    assertFrees(promised, () -> servers.advance(Duration.ofHours(25)));

    assertThat(run("gc explain " + head))
        .contains("is gone", "by the cluster", "its VM no longer kept");
    assertThat(run("audit list --id vm:web -o wide"))
        .containsPattern("CreateVm +register_set .* fork")
        .containsPattern("CreateVm +register_set .* image")
        .containsPattern("Snapshot +register_set")
        .containsPattern("\\(automatic\\) .* mark_deleting .*" + head)
        .containsPattern("\\(automatic\\) .* purge_deleted .*" + head)
        .doesNotContain("secret");
    assertThat(run("audit list --id secret -o wide"))
        .containsPattern("erase_vm .* the VM was erased");
    assertThat(run("audit list --id vm/stable")).contains("move_channel");
  }

  private void save(TestAgent agent, String vm, int seed) throws Exception {
    Path target = SetFixture.vm(agent, vm);
    HostFixture.soon(() -> agent.run("vm", "prepare", vm, "--target", target.toString()));
    Files.write(target.resolve("disk"), SetFixture.bytes(seed, 300 * KB));
    agent.run("vm", "save", vm, "disk", "--release");
    agent.run("vm", "wait", vm);
  }

  private void assertFrees(long bytes, Runnable action) throws Exception {
    long before = listed(false);
    action.run();
    HostFixture.soon(() -> {
      servers.advance(Duration.ofSeconds(5));
      assertThat(before - listed(false)).isEqualTo(bytes);
    });
  }

  /** The bytes of each part, once the total is that of a listing. The cluster may be writing. */
  private Map<String, Long> usage(String options) throws Exception {
    Map<String, Long> parts = new TreeMap<>();
    HostFixture.soon(() -> {
      parts.clear();
      JsonObject usage = json("store usage" + options);
      for (JsonElement element : usage.getAsJsonArray("parts")) {
        JsonObject part = element.getAsJsonObject();
        String name =
            Stream.of("kind", "split", "labelValue")
                .map(field -> part.get(field).getAsString().replace("SPLIT_UNSPECIFIED", ""))
                .collect(Collectors.joining(" "));
        parts.put(name.strip(), part.get("bytes").getAsLong());
      }
      assertThat(usage.get("totalBytes").getAsLong())
          .isEqualTo(parts.values().stream().mapToLong(Long::longValue).sum())
          .isEqualTo(listed(true));
    });
    return parts;
  }

  private Map<String, Long> freed(String command) {
    return portions(json(command + " --dry-run"));
  }

  private static Map<String, Long> portions(JsonObject response) {
    return response.getAsJsonArray("freed").asList().stream()
        .map(JsonElement::getAsJsonObject)
        .collect(
            Collectors.toMap(
                part -> part.get("when").getAsString(), part -> part.get("bytes").getAsLong()));
  }

  /** Adds up the store without the product's code. */
  private long listed(boolean withOwnFiles) throws IOException {
    Map<String, Long> sizes = new HashMap<>();
    if (inBucket) {
      s3.listObjectsV2(request -> request.bucket(bucket).prefix("store/"))
          .join()
          .contents()
          .forEach(object -> sizes.put(object.key().substring("store/".length()), object.size()));
    } else {
      addFiles(node.blobs().toFile(), "", sizes);
    }
    sizes.keySet().removeIf(name -> name.startsWith(".") && !withOwnFiles);
    return sizes.values().stream().mapToLong(Long::longValue).sum();
  }

  /** Unlike a walk, this tolerates deletions. */
  private static void addFiles(File folder, String prefix, Map<String, Long> sizes) {
    for (File file : Objects.requireNonNullElse(folder.listFiles(), new File[0])) {
      if (file.isDirectory()) {
        addFiles(file, prefix + file.getName() + "/", sizes);
      } else {
        sizes.put(prefix + file.getName(), file.length());
      }
    }
  }

  private void put(String name, int size) throws IOException {
    byte[] bytes = SetFixture.bytes(size, size);
    if (inBucket) {
      s3.putObject(
              request -> request.bucket(bucket).key("store/" + name),
              AsyncRequestBody.fromBytes(bytes))
          .join();
    } else {
      Path file = node.blobs().resolve(name);
      Files.createDirectories(file.getParent());
      Files.write(file, bytes);
    }
  }

  private void upload(String id, int size, String... options) throws IOException {
    Path file = Files.write(directory.resolve(id), SetFixture.bytes(size, size));
    run(
        ("asset upload " + file + " --type rootfs --id " + id + " " + String.join(" ", options))
            .strip());
  }

  @CanIgnoreReturnValue
  private String run(String line) {
    return node.run(line.split(" ", -1));
  }

  private JsonObject json(String line) {
    return JsonParser.parseString(run(line + " -o json")).getAsJsonObject();
  }
}
