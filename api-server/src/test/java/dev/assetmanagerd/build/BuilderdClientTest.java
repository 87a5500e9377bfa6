package dev.assetmanagerd.build;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.linecorp.armeria.client.ClientFactory;
import com.linecorp.armeria.common.AggregatedHttpRequest;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.HttpStatus;
import com.linecorp.armeria.common.MediaType;
import com.linecorp.armeria.server.Server;
import dev.assetmanagerd.build.BuilderdException.Meaning;
import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.BuildState;
import dev.assetmanagerd.builderd.v1.CreateBuildRequest;
import dev.assetmanagerd.builderd.v1.CreateBuildResponse;
import dev.assetmanagerd.builderd.v1.GetBuildRequest;
import dev.assetmanagerd.builderd.v1.GetBuildResponse;
import dev.assetmanagerd.telemetry.raft.BuildTraces;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The client with a scripted server on a local port. */
class BuilderdClientTest {
  private static final BuildConfig CONFIG =
      BuildConfig.newBuilder().setBuildName("b").putLabels("docker_image", "nginx").build();

  private final LinkedBlockingQueue<AggregatedHttpRequest> requests = new LinkedBlockingQueue<>();
  private volatile Function<AggregatedHttpRequest, HttpResponse> answer =
      request -> HttpResponse.of(HttpStatus.NOT_FOUND);
  private Server server = Server.builder().service("/", (c, r) -> HttpResponse.of(200)).build();
  private BuilderdClient client =
      new BuilderdClient(
          URI.create("http://x"), Duration.ofDays(1), ClientFactory::ofDefault, BuildTraces.none());

  @BeforeEach
  void start() {
    server =
        Server.builder()
            .http(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .service(
                "prefix:/",
                (context, request) ->
                    HttpResponse.of(
                        request
                            .aggregate()
                            .thenApply(whole -> {
                              requests.add(whole);
                              return answer.apply(whole);
                            })))
            .build();
    server.start().join();
    client = clientOf("/builder/");
  }

  @AfterEach
  void stop() {
    var _ = server.stop(); // takes two seconds
  }

  private BuilderdClient clientOf(String path) {
    URI endpoint = URI.create("http://127.0.0.1:" + server.activeLocalPort() + path);
    return new BuilderdClient(
        endpoint, Duration.ofSeconds(2), ClientFactory::ofDefault, BuildTraces.none());
  }

  @Test
  void buildsAreRequestedWithAConnectCallThatHasTheKey() throws Exception {
    CreateBuildResponse created = CreateBuildResponse.newBuilder().setBuildId("b-1").build();
    answer = request -> proto(created.toByteArray());

    assertThat(client.create(CONFIG, "key/1").get(5, TimeUnit.SECONDS)).isEqualTo(created);

    AggregatedHttpRequest request = requests.take();
    assertThat(request.path()).isEqualTo("/builder/deploy.builderd.v1.BuilderService/CreateBuild");
    assertThat(request.headers().get("content-type")).isEqualTo("application/proto");
    assertThat(request.headers().get("connect-protocol-version")).isEqualTo("1");
    assertThat(request.headers().get("connect-timeout-ms")).isEqualTo("2000");
    assertThat(request.headers().get("idempotency-key")).isEqualTo("key/1");
    assertThat(CreateBuildRequest.parseFrom(request.content().array()).getConfig())
        .isEqualTo(CONFIG);
  }

  @Test
  void aBuilderdWithTenantsGetsTheRequestAgainByFieldNamesAndWithATenant() throws Exception {
    answer =
        request ->
            request.contentUtf8().startsWith("{")
                ? HttpResponse.of(MediaType.JSON, "{\"buildId\": \"b-1\", \"newField\": 1}")
                : HttpResponse.of(
                    HttpStatus.BAD_REQUEST, MediaType.JSON, "{\"code\": \"invalid_argument\"}");

    assertThat(client.create(CONFIG, "key/1").get(5, TimeUnit.SECONDS).getBuildId())
        .isEqualTo("b-1");

    assertThat(requests)
        .hasSize(2)
        .allMatch(request -> request.headers().contains("x-tenant-id", "assetmanagerd"))
        .allMatch(request -> request.headers().contains("idempotency-key", "key/1"));
    AggregatedHttpRequest second = List.copyOf(requests).getLast();
    assertThat(second.headers().get("content-type")).isEqualTo("application/json");
    assertThat(second.contentUtf8())
        .containsIgnoringWhitespaces("\"buildName\":\"b\"", "\"tenantId\":\"assetmanagerd\"");
  }

  @Test
  void builderdIsToldTheTenantOfTheBuild() throws Exception {
    answer =
        _ ->
            HttpResponse.of(
                HttpStatus.BAD_REQUEST, MediaType.JSON, "{\"code\": \"invalid_argument\"}");
    BuildConfig config =
        CONFIG.toBuilder().putLabels("tenant_id", "acme").putLabels("customer_id", "alice").build();

    var _ = failureOf(client.create(config, "key/1"));

    assertThat(requests.take().headers().getAll("x-tenant-id")).containsExactly("acme");
    assertThat(requests.take().contentUtf8())
        .containsIgnoringWhitespaces("\"tenantId\":\"acme\"", "\"customerId\":\"alice\"");
  }

  @Test
  void progressIsRequestedByBuildId() throws Exception {
    BuildJob job =
        BuildJob.newBuilder()
            .setBuildId("b-1")
            .setState(BuildState.BUILD_STATE_PULLING)
            .setProgressPercent(12)
            .build();
    answer = request -> proto(GetBuildResponse.newBuilder().setBuild(job).build().toByteArray());

    assertThat(client.get("b-1").get(5, TimeUnit.SECONDS)).isEqualTo(job);

    AggregatedHttpRequest request = requests.take();
    assertThat(request.path()).endsWith("BuilderService/GetBuild");
    assertThat(GetBuildRequest.parseFrom(request.content().array()).getBuildId()).isEqualTo("b-1");
  }

  @ParameterizedTest
  @CsvSource({
    "503,unavailable,UNAVAILABLE,UNKNOWN",
    "429,resource_exhausted,RESOURCE_EXHAUSTED,NOT_TAKEN",
    "409,aborted,ABORTED,NOT_TAKEN",
    "400,invalid_argument,INVALID_ARGUMENT,REFUSED",
    "400,failed_precondition,FAILED_PRECONDITION,REFUSED",
    "401,unauthenticated,UNAUTHENTICATED,REFUSED",
    "404,not_found,NOT_FOUND,REFUSED",
    "501,unimplemented,UNIMPLEMENTED,REFUSED",
    "500,internal,INTERNAL,UNKNOWN",
    "500,unknown,UNKNOWN,UNKNOWN",
    "504,deadline_exceeded,DEADLINE_EXCEEDED,UNKNOWN",
    "499,canceled,CANCELLED,UNKNOWN",
    "500,no_such_code,UNKNOWN,UNKNOWN"
  })
  void errorsOfBuilderdTellWhetherItAcceptedTheBuild(
      int httpStatus, String connectCode, Status.Code code, Meaning meaning) {
    answer =
        request ->
            HttpResponse.of(
                HttpStatus.valueOf(httpStatus),
                MediaType.JSON,
                "{\"code\":\"%s\",\"message\":\"no room\\nfor it\"}".formatted(connectCode));

    BuilderdException failure = failureOf(client.create(CONFIG, "k"));

    assertThat(requests).hasSize(code == Status.Code.INVALID_ARGUMENT ? 2 : 1);
    assertThat(failure.code()).isEqualTo(code);
    assertThat(failure.meaning()).isEqualTo(meaning);
    if (!connectCode.equals("no_such_code")) {
      assertThat(failure).hasMessageEndingWith("no room for it");
    }
  }

  @ParameterizedTest
  @CsvSource({"502,UNKNOWN", "503,UNKNOWN", "500,UNKNOWN", "302,UNKNOWN", "404,REFUSED"})
  void errorsOfProxiesLeaveOpenWhetherBuilderdAcceptedTheBuild(int httpStatus, Meaning meaning) {
    answer =
        request ->
            HttpResponse.of(HttpStatus.valueOf(httpStatus), MediaType.HTML_UTF_8, "<h1>no</h1>");

    BuilderdException failure = failureOf(client.create(CONFIG, "k"));

    assertThat(failure.meaning()).isEqualTo(meaning);
    assertThat(failure).hasMessageContaining(Integer.toString(httpStatus));
  }

  @Test
  void unreadableResponsesLeaveOpenWhetherBuilderdAcceptedTheBuild() {
    answer = request -> proto(new byte[] {1, 2, 3});
    assertThat(failureOf(client.create(CONFIG, "k")).meaning()).isEqualTo(Meaning.UNKNOWN);

    answer = request -> proto(new byte[0]);
    assertThat(failureOf(client.create(CONFIG, "k")).meaning()).isEqualTo(Meaning.UNKNOWN);
  }

  @Test
  void timeoutsLeaveOpenWhetherBuilderdAcceptedTheBuild() {
    answer = request -> HttpResponse.streaming();

    assertThat(failureOf(client.create(CONFIG, "k")).meaning()).isEqualTo(Meaning.UNKNOWN);
  }

  @Test
  void unreachableBuilderdDidNotAcceptTheBuild() throws IOException {
    try (Socket port = new Socket()) { // reserves a port on which nobody listens
      port.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      BuilderdClient nobody =
          new BuilderdClient(
              URI.create("http://127.0.0.1:" + port.getLocalPort()),
              Duration.ofSeconds(2),
              ClientFactory::ofDefault,
              BuildTraces.none());

      BuilderdException failure = failureOf(nobody.create(CONFIG, "k"));

      assertThat(failure.meaning()).isEqualTo(Meaning.NOT_TAKEN);
      assertThat(failure).hasMessageStartingWith("builderd cannot be reached");
    }
  }

  private static HttpResponse proto(byte[] message) {
    return HttpResponse.of(HttpStatus.OK, MediaType.create("application", "proto"), message);
  }

  private static BuilderdException failureOf(CompletableFuture<?> call) {
    return BuilderdErrors.withoutAnswer(
        catchThrowableOfType(CompletionException.class, call::join));
  }
}
