package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import dev.assetmanagerd.transfer.v1.OpenUploadRequest;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * A node's secrets must not appear in anything that it outputs, even at the most detailed log
 * level.
 */
@Tag("slow")
@Tag("operations")
@Timeout(240) // includes the start of the S3 server
final class SecretsTest {
  private static final Duration CALL_MAX = Duration.ofSeconds(30);
  private static final Pattern SIGNATURE = Pattern.compile("X-Amz-Signature=([0-9a-f]{64})");
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path directory;
  @AutoClose final TraceReceiver collector = new TraceReceiver();

  private final TestCertificateAuthority authority = new TestCertificateAuthority("authority");
  private final TlsClient client = TlsClient.with(authority.client("client"), authority);

  @Test
  void logsTracesMetricsErrorsAndConfigurationContainNoSecret() throws Exception {
    S3Server server = S3Server.shared();
    String bucket = server.newBucket();
    TestCluster cluster =
        clusters.start(
            1,
            options ->
                options
                    .with("LOG_LEVEL", "trace")
                    .with("OTEL_ENABLED", "true")
                    .with("OTEL_ENDPOINT", collector.address())
                    .with("STORAGE_BACKEND", "s3")
                    .with("S3_BUCKET", bucket)
                    .with("S3_ENDPOINT", server.endpoint().toString())
                    .with("S3_ACCESS_KEY_ID", "planted-key-id")
                    .with("S3_SECRET_ACCESS_KEY", "planted-secret-access-key")
                    .withEncryption(new TlsFiles(directory, authority, client)));
    Node node = cluster.leader();
    Map<String, String> planted = new TreeMap<>();
    planted.put("secret of the store", "planted-secret-access-key");
    planted.put("bearer token", "planted-bearer-token");
    planted.put("private key", lineOfKey(node));

    var _ =
        Uploads.overGrpc(
            node.channel(), metadata(0), new RandomContent(1, 1 << 20).open(), CALL_MAX);
    planted.put("signature of a direct upload", signatureOfDirectUpload(node));
    Map<String, String> seen = new TreeMap<>();
    seen.put("error of a call", errorOfCallWithToken(node));
    seen.put("metrics", metrics(node));
    seen.put("config print", cluster.run(node, "config", "print").output());
    seen.put(
        "refusal to start",
        cluster.run(node, Map.of("UNKEY_ASSETMANAGERD_S3_BUCKET", ""), "serve").output());
    seen.put("traces", traces());
    seen.put("log", Files.readString(node.logFile()));
    Map<String, String> sysdump = Sysdump.of(cluster, node, authority, directory);
    assertThat(sysdump.get("sysdump/nodes/n1/configuration.txt")).contains("S3_SECRET_ACCESS_KEY=");
    assertThat(sysdump.get("sysdump/nodes/n1/log.txt")).contains("the API listens on");
    seen.putAll(sysdump);

    assertThat(seen).allSatisfy((where, text) -> assertThat(text).as(where).isNotEmpty());
    seen.forEach((where, text) ->
        planted.forEach((what, secret) ->
            assertThat(linesWith(text, secret)).as("%s in: %s", what, where).isEmpty()));
  }

  /** Returns all traces, including that of the last call, which sent a token. */
  private String traces() {
    return Awaitility.await("the trace of the last call")
        .atMost(CALL_MAX)
        .until(collector::text, text -> text.contains("AssetManagerService/GetAsset"));
  }

  /** Returns a line from the middle of the key, which is the same in every format. */
  private String lineOfKey(Node node) throws IOException {
    return Files.readAllLines(directory.resolve(node.id()).resolve("key.pem")).get(1);
  }

  private static String signatureOfDirectUpload(Node node) {
    String url =
        TransferServiceGrpc.newBlockingStub(node.channel())
            .withDeadlineAfter(CALL_MAX.toMillis(), TimeUnit.MILLISECONDS)
            .openUpload(
                OpenUploadRequest.newBuilder()
                    .setMetadata(metadata(1024))
                    .setChecksum("ab".repeat(32))
                    .setDirect(true)
                    .build())
            .getRequest()
            .getUrl();
    Matcher signature = SIGNATURE.matcher(url);
    assertThat(signature.find()).as("signed: %s", url).isTrue();
    return signature.group(1);
  }

  private static String errorOfCallWithToken(Node node) {
    Metadata headers = new Metadata();
    headers.put(AUTHORIZATION, "Bearer planted-bearer-token");
    StatusRuntimeException error =
        catchThrowableOfType(
            StatusRuntimeException.class,
            () ->
                AssetManagerServiceGrpc.newBlockingStub(node.channel())
                    .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                    .withDeadlineAfter(CALL_MAX.toMillis(), TimeUnit.MILLISECONDS)
                    .getAsset(GetAssetRequest.newBuilder().setId("no-such-asset").build()));
    return error + " " + error.getTrailers();
  }

  private static String metrics(Node node) throws IOException, InterruptedException {
    URI page = URI.create("http://127.0.0.1:" + node.metricsPort() + "/metrics");
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(page).build(), HttpResponse.BodyHandlers.ofString())
        .body();
  }

  private static UploadAssetMetadata metadata(long sizeBytes) {
    return UploadAssetMetadata.newBuilder()
        .setName("rootfs.ext4")
        .setType(AssetType.ASSET_TYPE_ROOTFS)
        .setSizeBytes(sizeBytes)
        .setCreatedBy("cluster-tests")
        .build();
  }

  private static String linesWith(String text, String secret) {
    return text.lines()
        .filter(line -> line.contains(secret))
        .limit(5)
        .reduce(
            "", (lines, line) -> lines + line.substring(0, Math.min(300, line.length())) + "\n");
  }
}
