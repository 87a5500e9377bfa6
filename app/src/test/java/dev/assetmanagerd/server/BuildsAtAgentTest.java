package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.builderd.v1.CreateBuildRequest;
import dev.assetmanagerd.builderd.v1.CreateBuildResponse;
import dev.assetmanagerd.builderd.v1.GetBuildResponse;
import dev.assetmanagerd.builderd.v1.ImageMetadata;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** metald and builderd at an agent, with a builderd whose builds are complete at once. */
@Tag("slow")
class BuildsAtAgentTest extends HostFixture {
  private static final String SERVICE = "deploy.assetmanagerd.v1.AssetManagerService/";

  private final BlockingQueue<BuildConfig> builds = new LinkedBlockingQueue<>();
  private final AtomicInteger number = new AtomicInteger();
  private String readerToken = "";

  @Override
  void configureNode() throws IOException {
    TestWeb builderd = servers.add(new TestWeb());
    String path = "/deploy.builderd.v1.BuilderService/";
    builderd.paths.put(
        path + "CreateBuild",
        call -> {
          String id = "b-" + number.incrementAndGet();
          builds.add(CreateBuildRequest.parseFrom(call.getRequestBody()).getConfig());
          TestWeb.answer(
              call, 200, CreateBuildResponse.newBuilder().setBuildId(id).build().toByteArray());
        });
    BuildJob.Builder job =
        BuildJob.newBuilder()
            .setState(BuildState.BUILD_STATE_COMPLETED)
            .setImageMetadata(ImageMetadata.newBuilder().addCommand("httpd"));
    builderd.file(
        path + "GetBuild", GetBuildResponse.newBuilder().setBuild(job).build().toByteArray());
    StringWriter printed = new StringWriter();
    String[] create = {"token", "create", "reader", "--role=reader"};
    Main.commandLineFor(create).setOut(new PrintWriter(printed, true)).execute(create);
    List<String> lines = printed.toString().lines().toList();
    readerToken = lines.get(0);
    node.set("BUILDERD_ENDPOINT", "http://" + builderd.host())
        .set("ACCESS_TOKENS_FILE", Files.writeString(directory.resolve("tokens"), lines.get(1)));
  }

  private static String query(String image, boolean force) {
    return """
    {"type": "ASSET_TYPE_ROOTFS", "label_selector": {"docker_image": "%s"},
     "build_options": {"enable_auto_build": true, "wait_for_completion": true, "build_labels": {%s}}}
    """
        .formatted(image, force ? "\"force_rebuild\": \"true\"" : "");
  }

  private record Started(BuildConfig config, String id) {}

  /** Returns the next build, once the leader has recorded its id. */
  private Started nextBuild() throws Exception {
    BuildConfig build = builds.take();
    String id = "b-" + number.get();
    soon(() -> assertThat(node.run("build", "list", "-o", "json")).contains('"' + id + '"'));
    return new Started(build, id);
  }

  private void uploadResult(TestServer<?> server, String token) throws Exception {
    uploadResult(nextBuild(), server, token);
  }

  private void uploadResult(Started started, TestServer<?> server, String token) throws Exception {
    BuildConfig build = started.config();
    String id = started.id();
    var metadata =
        UploadAssetMetadata.newBuilder()
            .setId(build.getSuggestedAssetId())
            .setName(id + ".ext4")
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setCreatedBy("builderd")
            .setBuildId(id)
            .putLabels("docker_image", build.getSource().getDockerImage().getImageUri());
    ByteBuffer stream = ByteBuffer.allocate(4096);
    for (var message :
        List.of(
            UploadAssetRequest.newBuilder().setMetadata(metadata).build(),
            UploadAssetRequest.newBuilder()
                .setChunk(ByteString.copyFrom("\0" + id, UTF_8))
                .build())) {
      stream.put((byte) 0).putInt(message.getSerializedSize()).put(message.toByteArray());
    }
    var request =
        HttpRequest.newBuilder(
                URI.create("http://" + server.address() + "/" + SERVICE + "UploadAsset"))
            .header("Content-Type", "application/connect+proto")
            .POST(HttpRequest.BodyPublishers.ofByteArray(stream.array(), 0, stream.position()));
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      var _ = http.send(request.build(), HttpResponse.BodyHandlers.discarding());
    }
  }

  private static JsonObject first(HttpResponse<String> answer) {
    return ok(answer).getAsJsonArray("assets").get(0).getAsJsonObject();
  }

  @Test
  void uploadThatAnAgentOrANodeRefusesFailsItsBuildWithTheReason() throws Exception {
    TestAgent agent = agent("strict", "ACCESS_TOKENS_FILE=" + directory.resolve("tokens"));
    for (TestServer<?> server : List.<TestServer<?>>of(agent, node)) {
      var waiting =
          agent.callAsync(SERVICE + "QueryAssets", query("refused:" + server.port, false));

      uploadResult(server, readerToken);

      assertThat(waiting.get().body())
          .contains("\"failed\"", "upload was refused", "needs the role producer");
    }
  }

  @Test
  void forcedQueryGetsTheNewImageOrInAnOutageTheCachedOne() throws Exception {
    TestAgent agent = agent("forcing");
    var waiting = agent.callAsync(SERVICE + "QueryAssets", query("web:1", false));
    uploadResult(agent, "");
    String former = first(waiting.get()).get("id").getAsString();
    prepare(agent, former);
    assertThat(agent.lastVm().resolve("metadata.json")).content().contains("httpd");

    waiting = agent.callAsync(SERVICE + "QueryAssets", query("web:1", true));
    assertThat(agent.assets("QueryAssets", query("web:1", false)).body()).contains(former);
    uploadResult(agent, "");
    String rebuilt = first(waiting.get()).get("id").getAsString();
    assertThat(rebuilt).isNotEqualTo(former);

    prepare(agent, rebuilt);
    cutOff(agent);
    assertThat(first(agent.assets("QueryAssets", query("web:1", true))).get("id").getAsString())
        .isEqualTo(rebuilt);
  }

  @Test
  void noBuildUndoesALaterDecisionOrARollbackUnlessAnOperatorAsksForIt() throws Exception {
    String[] named = {"--type=rootfs", "--label=docker_image=late:1"};
    Callable<String> current =
        () ->
            first(node.call(SERVICE + "QueryAssets", query("late:1", false)))
                .get("id")
                .getAsString();
    upload("good", 100, named);

    node.run("image", "rebuild", "late:1", "--no-wait");
    Started overtaken = nextBuild();
    upload("hotfix", 100, named);
    node.run("image", "rebuild", "late:1", "--no-wait");
    Started wanted = nextBuild();
    uploadResult(overtaken, node, "");
    assertThat(current.call()).isEqualTo("hotfix");
    uploadResult(wanted, node, "");
    assertThat(current.call()).isEqualTo(wanted.config().getSuggestedAssetId());
    node.run("image", "rollback", "late:1");

    node.run("image", "rebuild", "late:1", "--no-wait");
    node.run("image", "rollback", "late:1");
    uploadResult(node, "");
    assertThat(current.call()).isEqualTo("good");
    HttpResponse<String> forced = node.call(SERVICE + "QueryAssets", query("late:1", true));
    assertThat(ok(forced).has("triggeredBuilds")).isFalse();
    assertThat(first(forced).get("id").getAsString()).isEqualTo("good");

    node.run("image", "rebuild", "late:1", "--no-wait");
    uploadResult(node, "");
    assertThat(current.call()).isNotIn("good", "hotfix");
  }

  @Test
  void buildIsRequestedForTheTenantOfTheAgentsCaller() throws Exception {
    TestAgent agent = agent("tenants");
    String request = query("tenants:1", false).replace("completion\": true", "completion\": false");

    ok(agent.assets("QueryAssets", request, "X-Tenant-ID", "acme", "X-Customer-ID", "alice"));
    uploadResult(agent, "");

    assertThat(agent.assets("QueryAssets", request).body()).contains("\"acme\"", "\"alice\"");
  }

  @Test
  void uncachedImageFailsWithATypedErrorEarlyInAnOutage() throws Exception {
    TestAgent agent = agent("early");
    network.cut();

    HttpResponse<String> answer =
        agent.assets("QueryAssets", query("uncached:1", false), "User-Agent", "connect-go/1.18.1");

    assertThat(answer.statusCode()).isEqualTo(503);
    assertThat(answer.body()).contains("unavailable", "this host has no asset that matches");
  }
}
