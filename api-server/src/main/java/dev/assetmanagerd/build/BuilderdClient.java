package dev.assetmanagerd.build;

import com.google.common.base.Suppliers;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import com.linecorp.armeria.client.ClientFactory;
import com.linecorp.armeria.client.WebClient;
import com.linecorp.armeria.common.HttpData;
import com.linecorp.armeria.common.HttpHeaderNames;
import com.linecorp.armeria.common.HttpMethod;
import com.linecorp.armeria.common.HttpRequest;
import com.linecorp.armeria.common.HttpStatus;
import com.linecorp.armeria.common.MediaType;
import com.linecorp.armeria.common.RequestHeaders;
import com.linecorp.armeria.common.RequestHeadersBuilder;
import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.CreateBuildRequest;
import dev.assetmanagerd.builderd.v1.CreateBuildResponse;
import dev.assetmanagerd.builderd.v1.GetBuildRequest;
import dev.assetmanagerd.builderd.v1.GetBuildResponse;
import dev.assetmanagerd.telemetry.raft.BuildTraces;
import io.grpc.Status;
import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Calls builderd with unary calls of the Connect protocol. */
final class BuilderdClient implements Builderd {
  static final String SERVICE_PATH = "/deploy.builderd.v1.BuilderService/";

  private static final int MAX_RESPONSE_BYTES = 1 << 20;
  private static final MediaType PROTO = MediaType.create("application", "proto");
  private static final MediaType JSON = MediaType.create("application", "json");

  /** For calls that name no tenant. A builderd with tenants refuses calls without one. */
  private static final String TENANT = "assetmanagerd";

  private final Supplier<WebClient> http;
  private final String address;
  private final Duration callTimeout;
  private final BuildTraces traces;

  /**
   * @param endpoint has the scheme http or https; its path, if any, precedes that of the service
   * @param callTimeout of one call
   * @param connections supplies them at the first call; the caller closes them
   * @param traces traces of the requests that wanted the builds
   */
  BuilderdClient(
      URI endpoint, Duration callTimeout, Supplier<ClientFactory> connections, BuildTraces traces) {
    this.traces = traces;
    this.callTimeout = callTimeout;
    this.address = endpoint.getHost();
    URI server = withProtocol(endpoint);
    this.http =
        Suppliers.memoize(() ->
            WebClient.builder(server)
                .factory(connections.get())
                .responseTimeout(callTimeout)
                .writeTimeout(callTimeout)
                .maxResponseLength(MAX_RESPONSE_BYTES)
                .build());
  }

  /** Uses HTTP/1.1 without TLS, because not every server accepts unencrypted HTTP/2. */
  private static URI withProtocol(URI endpoint) {
    String text = endpoint.toString();
    String withoutSlash = text.endsWith("/") ? text.substring(0, text.length() - 1) : text;
    return URI.create(
        withoutSlash.startsWith("http://")
            ? "h1c://" + withoutSlash.substring("http://".length())
            : withoutSlash);
  }

  @Override
  public CompletableFuture<CreateBuildResponse> create(BuildConfig config, String requestKey) {
    CreateBuildRequest request = CreateBuildRequest.newBuilder().setConfig(config).build();
    return traces
        .of(BuilderdRequests.buildKey(requestKey))
        .aroundConnect(
            SERVICE_PATH.substring(1) + "CreateBuild",
            address,
            traceHeaders -> {
              Map<String, String> headers = new HashMap<>(traceHeaders);
              headers.put("idempotency-key", requestKey);
              headers.put("x-tenant-id", tenant(config, BuildLabels.TENANT));
              headers.put("x-customer-id", tenant(config, BuildLabels.CUSTOMER));
              return create(request, headers);
            })
        .thenApply(response -> {
          if (response.getBuildId().isEmpty()) {
            throw BuilderdErrors.unreadable("it has no build_id");
          }
          return response;
        });
  }

  /**
   * A builderd with tenants has other field numbers, and so finds the binary request invalid. It
   * has the same field names, and a builderd without tenants ignores the tenant in JSON.
   */
  private CompletableFuture<CreateBuildResponse> create(
      CreateBuildRequest request, Map<String, String> headers) {
    return call("CreateBuild", PROTO, request, headers, CreateBuildResponse.newBuilder())
        .exceptionallyCompose(failure -> {
          if (BuilderdErrors.withoutAnswer(failure).code() != Status.Code.INVALID_ARGUMENT) {
            return CompletableFuture.failedFuture(failure);
          }
          CreateBuildRequest.Builder withTenant = request.toBuilder();
          withTenant
              .getConfigBuilder()
              .getTenantBuilder()
              .setTenantId(tenant(request.getConfig(), BuildLabels.TENANT))
              .setCustomerId(tenant(request.getConfig(), BuildLabels.CUSTOMER));
          return call(
              "CreateBuild", JSON, withTenant.build(), headers, CreateBuildResponse.newBuilder());
        })
        .thenApply(CreateBuildResponse.Builder::build);
  }

  private static String tenant(BuildConfig config, String label) {
    String id = config.getLabelsOrDefault(label, "");
    return BuildLabels.isTenantId(id) ? id : TENANT;
  }

  @Override
  public CompletableFuture<BuildJob> get(String buildId) {
    return call(
            "GetBuild",
            PROTO,
            GetBuildRequest.newBuilder().setBuildId(buildId).build(),
            Map.of(), // not traced, because it is repeated throughout the build
            GetBuildResponse.newBuilder())
        .thenApply(GetBuildResponse.Builder::getBuild);
  }

  private <B extends Message.Builder> CompletableFuture<B> call(
      String method, MediaType type, Message request, Map<String, String> moreHeaders, B answer) {
    RequestHeadersBuilder headers =
        RequestHeaders.builder(HttpMethod.POST, SERVICE_PATH + method)
            .contentType(type)
            .add("connect-protocol-version", "1")
            .add("connect-timeout-ms", Long.toString(callTimeout.toMillis()))
            .add("x-tenant-id", TENANT)
            .add(HttpHeaderNames.ACCEPT_ENCODING, "identity");
    moreHeaders.forEach(headers::set);
    return http.get()
        .execute(HttpRequest.of(headers.build(), encode(type, request)))
        .aggregate()
        .handle((response, failure) -> {
          if (failure != null) {
            throw BuilderdErrors.withoutAnswer(failure);
          }
          if (!response.status().equals(HttpStatus.OK)) {
            throw BuilderdErrors.of(response);
          }
          decode(type, response.content(), answer);
          return answer;
        });
  }

  private static HttpData encode(MediaType type, Message request) {
    try {
      return type.equals(JSON)
          ? HttpData.ofUtf8(JsonFormat.printer().print(request))
          : HttpData.wrap(request.toByteArray());
    } catch (InvalidProtocolBufferException e) {
      throw new AssertionError("only an Any can be unprintable", e);
    }
  }

  private static void decode(MediaType type, HttpData body, Message.Builder answer) {
    try {
      if (type.equals(JSON)) {
        JsonFormat.parser().ignoringUnknownFields().merge(body.toStringUtf8(), answer);
      } else {
        answer.mergeFrom(body.array());
      }
    } catch (InvalidProtocolBufferException e) {
      throw BuilderdErrors.unreadable(String.valueOf(e.getMessage()));
    }
  }
}
