package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.cli.base.Progress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.transfer.v1.OpenUploadResponse;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import io.grpc.Status;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** An upload whose bytes go straight to the store, in one HTTP request that a node has signed. */
final class DirectUpload {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final int HTTP_OK_END = 300;
  private static final int HTTP_SERVER_ERROR = 500;
  private static final int MAX_SHOWN_CHARS = 300;

  /** Headers that the HTTP client sets itself. */
  private static final Set<String> OF_CLIENT = Set.of("content-length", "host");

  private final NodeClient client;
  private final UploadCalls calls;

  DirectUpload(NodeClient client) {
    this.client = client;
    this.calls = new UploadCalls(client);
  }

  Asset upload(UploadAssetMetadata metadata, UploadedFile file, Progress progress) {
    OpenUploadResponse opened = calls.open(metadata, file.digest(), true);
    String id = opened.getUpload().getId();
    return calls.finish(
        id,
        file,
        () -> {
          try {
            send(opened.getRequest(), file.path());
          } catch (RuntimeException e) {
            calls.tryToAbort(id);
            throw e;
          }
          progress.sent(metadata.getSizeBytes());
        });
  }

  private static HttpRequest.BodyPublisher body(Path file) {
    try {
      return HttpRequest.BodyPublishers.ofFile(file);
    } catch (FileNotFoundException e) {
      throw new CallFailedException(Status.Code.INTERNAL, "cannot read the file: " + e);
    }
  }

  private void send(SignedRequest signed, Path file) {
    long leftMillis = Math.max(1, client.deadline().timeRemaining(TimeUnit.MILLISECONDS));
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(signed.getUrl()))
            .method(signed.getMethod(), body(file))
            .timeout(Duration.ofMillis(leftMillis));
    signed
        .getHeadersMap()
        .forEach(
            (name, value) -> {
              if (!OF_CLIENT.contains(name.toLowerCase(Locale.ROOT))) {
                request.header(name, value);
              }
            });
    HttpClient http =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(CONNECT_TIMEOUT)
            .build();
    HttpResponse<String> response;
    try {
      response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    } catch (IOException e) {
      throw new CallFailedException(
          Status.Code.UNAVAILABLE, "cannot send the bytes to the store:  " + e);
    } catch (InterruptedException e) {
      throw CallFailedException.interrupted(false);
    }
    if (response.statusCode() >= HTTP_OK_END) {
      String body = response.body();
      throw new CallFailedException(
          response.statusCode() >= HTTP_SERVER_ERROR
              ? Status.Code.UNAVAILABLE
              : Status.Code.FAILED_PRECONDITION,
          "the store refused the bytes with HTTP status "
              + response.statusCode()
              + ": "
              + body.substring(0, Math.min(body.length(), MAX_SHOWN_CHARS)));
    }
  }
}
