package dev.assetmanagerd.clustertests.metald;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;

/**
 * Calls as metald does: one URL, Connect over HTTP/1.1 with keep-alive, no retries and no keys.
 * Like Go's client, the JDK's drops an idle connection that was closed, and never repeats a POST
 * that it has written. Thread-safe.
 */
public final class MetaldConnection {
  private static final Duration HEADER_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);

  /** The answer of a call that has succeeded. */
  public record Answer(HttpHeaders headers, ByteString body) {}

  /** A call that has failed. Times are those of {@link System#nanoTime}. */
  public static final class Failure extends IOException {
    private static final long serialVersionUID = 1L;

    public final long begin;
    public final long end = System.nanoTime();

    /** False if the connection broke or the time was up. */
    public final boolean answered;

    public Failure(String method, long begin, boolean answered, String why) {
      super(
          "%s at %s, after %d ms: %s"
              .formatted(
                  method,
                  Clock.systemUTC().instant(),
                  (System.nanoTime() - begin) / 1_000_000,
                  why));
      this.begin = begin;
      this.answered = answered;
    }

    public boolean says(String words) {
      return String.valueOf(getMessage()).contains(words);
    }
  }

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final URI agent;
  private final MachineSlowdown pace;

  /** The pace stretches metald's timeouts. */
  public MetaldConnection(URI agent, MachineSlowdown pace) {
    this.agent = agent;
    this.pace = pace;
  }

  /** Returns the stand-in that calls over this connection. */
  public MetaldStandIn standIn(Path jails) {
    return new MetaldStandIn((method, request) -> call(method, request).body(), jails);
  }

  /** Calls a method of the asset service once. */
  public Answer call(String method, Message message) throws Failure {
    HttpRequest request =
        HttpRequest.newBuilder(agent.resolve(MetaldStandIn.SERVICE + method))
            .timeout(pace.stretch(HEADER_TIMEOUT))
            .header("User-Agent", "connect-go/1.18.1 (go1.24.4)")
            .header("Content-Type", "application/proto")
            .header("Connect-Protocol-Version", "1")
            .header("X-Tenant-ID", MetaldStandIn.TENANT)
            .header("X-Customer-ID", MetaldStandIn.TENANT)
            .POST(HttpRequest.BodyPublishers.ofByteArray(message.toByteArray()))
            .build();
    long begin = System.nanoTime();
    var call = http.sendAsync(request, HttpResponse.BodyHandlers.ofByteArray());
    try {
      HttpResponse<byte[]> response =
          Await.result(
              call,
              pace.stretch(CALL_TIMEOUT),
              cause -> new Failure(method, begin, false, cause.toString()));
      if (response.statusCode() != 200) {
        throw new Failure(method, begin, true, new String(response.body(), UTF_8));
      }
      return new Answer(response.headers(), ByteString.copyFrom(response.body()));
    } finally {
      call.cancel(true);
    }
  }
}
