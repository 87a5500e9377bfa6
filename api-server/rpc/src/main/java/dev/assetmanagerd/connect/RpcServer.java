package dev.assetmanagerd.connect;

import com.google.protobuf.Descriptors;
import com.linecorp.armeria.common.HttpMethod;
import com.linecorp.armeria.server.HttpService;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import com.linecorp.armeria.server.ServerListener;
import com.linecorp.armeria.server.cors.CorsService;
import com.linecorp.armeria.server.cors.CorsServiceBuilder;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.services.HealthStatusManager;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The services of a server, together with gRPC reflection and gRPC health. Bind it to an Armeria
 * server.
 *
 * <p>{@link #health()} first reports the whole server as {@code SERVING}. The owner must keep it up
 * to date.
 *
 * <p>Thread-safe.
 */
public final class RpcServer {
  private static final Duration CORS_MAX_AGE = Duration.ofHours(2);

  private final RpcHttpService httpService;
  private final HealthStatusManager health;
  private final Set<String> serviceNames;
  private final Optional<CorsServiceBuilder> cors;

  private RpcServer(Builder builder, HealthStatusManager health, RpcHttpService httpService) {
    this.httpService = httpService;
    this.health = health;
    this.serviceNames =
        httpService.paths().stream()
            .map(path -> path.substring(0, path.lastIndexOf('/') + 1))
            .collect(Collectors.toUnmodifiableSet());
    this.cors = builder.cors();
  }

  /** Returns a builder. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * The health reported to gRPC clients, by service name. The empty name stands for the whole
   * server.
   */
  public HealthStatusManager health() {
    return health;
  }

  /** The HTTP service that serves the calls. */
  public RpcHttpService httpService() {
    return httpService;
  }

  /**
   * Registers all methods with the builder of a server. Callers of an unknown method get an error
   * in their own protocol. When the server begins to stop, it ends all response streams and lets
   * other calls finish.
   */
  public void bindTo(ServerBuilder server) {
    HttpService guarded =
        cors.<HttpService>map(allowed -> httpService.decorate(allowed.newDecorator()))
            .orElse(httpService);
    // Armeria would check the Content-Length of a request first. We limit the size of messages
    // instead.
    httpService
        .paths()
        .forEach(path -> server.route().path(path).maxRequestLength(0).build(guarded));
    serviceNames.forEach(prefix -> server.service("prefix:" + prefix, guarded));
    limitUnsentPages(server);
    server.serverListener(
        ServerListener.builder()
            .whenStopping((Server stopping) -> httpService.endResponseStreams())
            .build());
  }

  /** Makes the pages of a server share the calls' memory for unsent responses. */
  public void limitUnsentPages(ServerBuilder server) {
    server.decorator(httpService.unsent()::servePage);
  }

  /** Builds an {@link RpcServer}. Not thread-safe. */
  public static final class Builder {
    private final List<ServerServiceDefinition> services = new ArrayList<>();
    private final RpcHttpServiceBuilder http = RpcHttpService.builder();
    private final List<ServerInterceptor> own = new ArrayList<>();
    private final List<String> origins = new ArrayList<>();
    private final List<String> exposedHeaders = new ArrayList<>();

    private Builder() {}

    /** Adds a service; see {@link RpcHttpServiceBuilder#addService}. */
    public Builder addService(ServerServiceDefinition service) {
      services.add(service);
      return this;
    }

    /** Adds several services. */
    public Builder addServices(Iterable<ServerServiceDefinition> services) {
      services.forEach(this::addService);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#keepUnknownFields}. */
    public Builder keepUnknownFields(String service) {
      http.keepUnknownFields(service);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#earlyHeaders}. */
    public Builder earlyHeaders(String method) {
      http.earlyHeaders(method);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#maxMessageBytes}. */
    public Builder maxMessageBytes(int maxMessageBytes) {
      http.maxMessageBytes(maxMessageBytes);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#maxStreamedMessageBytes}. */
    public Builder maxStreamedMessageBytes(int maxStreamedMessageBytes) {
      http.maxStreamedMessageBytes(maxStreamedMessageBytes);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#maxTotalBytes}. */
    public Builder maxTotalBytes(long maxTotalBytes) {
      http.maxTotalBytes(maxTotalBytes);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#jsonTypes}. */
    public Builder jsonTypes(Descriptors.Descriptor... types) {
      http.jsonTypes(types);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#streamIdleTimeout}. */
    public Builder streamIdleTimeout(Duration streamIdleTimeout) {
      http.streamIdleTimeout(streamIdleTimeout);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#minBytesPerSecond}. */
    public Builder minBytesPerSecond(int minBytesPerSecond) {
      http.minBytesPerSecond(minBytesPerSecond);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#onRefusal}. */
    public Builder onRefusal(Consumer<TransportLimit> refusals) {
      http.onRefusal(refusals);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#threads}. */
    public Builder threads(HandlerThreads threads) {
      http.threads(threads);
      return this;
    }

    /** See {@link RpcHttpServiceBuilder#maxTimeout}. */
    public Builder maxTimeout(Duration maxTimeout) {
      http.maxTimeout(maxTimeout);
      return this;
    }

    /**
     * Allows web pages of these origins, such as {@code https://console.example.com}, to call the
     * server. Browsers block all others.
     */
    public Builder corsOrigins(List<String> origins) {
      this.origins.addAll(origins);
      return this;
    }

    /** Adds response headers that web pages may read, besides the protocols' own. */
    public Builder corsExposedHeaders(String... names) {
      exposedHeaders.addAll(List.of(names));
      return this;
    }

    /**
     * Adds an interceptor for reflection and health, which {@link #build} adds. The interceptor
     * added last runs first.
     */
    public Builder interceptOwn(ServerInterceptor interceptor) {
      own.add(interceptor);
      return this;
    }

    /** Builds the server, and adds reflection and health to its services. */
    public RpcServer build() {
      HealthStatusManager health = new HealthStatusManager();
      List<ServerServiceDefinition> all = new ArrayList<>(services);
      all.add(ServerInterceptors.intercept(health.getHealthService(), own));
      http.addServices(all);
      GrpcReflection.of(all)
          .forEach(service -> http.addService(ServerInterceptors.intercept(service, own)));
      return new RpcServer(this, health, http.build());
    }

    private Optional<CorsServiceBuilder> cors() {
      if (origins.isEmpty()) {
        return Optional.empty();
      }
      List<String> exposed =
          new ArrayList<>(List.of("grpc-status", "grpc-message", "grpc-status-details-bin"));
      exposedHeaders.forEach(
          name -> {
            exposed.add(name);
            exposed.add("trailer-" + name);
          });
      return Optional.of(
          CorsService.builder(origins)
              .allowRequestMethods(HttpMethod.GET, HttpMethod.POST)
              .allowAllRequestHeaders(true)
              .exposeHeaders(exposed)
              .maxAge(CORS_MAX_AGE.toSeconds()));
    }
  }
}
