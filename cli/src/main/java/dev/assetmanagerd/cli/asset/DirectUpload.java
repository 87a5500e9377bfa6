package dev.assetmanagerd.cli.asset;

import com.google.common.io.ByteStreams;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.storage.stream.ParallelRequests;
import dev.assetmanagerd.transfer.v1.OpenUploadResponse;
import dev.assetmanagerd.transfer.v1.SentParts;
import dev.assetmanagerd.transfer.v1.SignedParts;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** An upload whose bytes go straight to the store, in HTTP requests that a node has signed. */
final class DirectUpload {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final int HTTP_OK_END = 300;
  private static final int HTTP_SERVER_ERROR = 500;
  private static final int MAX_SHOWN_CHARS = 300;

  /** Headers that the HTTP client sets itself. */
  private static final Set<String> OF_CLIENT = Set.of("content-length", "host");

  private final NodeClient client;
  private final UploadCalls calls;
  private final HttpClient http =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .connectTimeout(CONNECT_TIMEOUT)
          .build();

  DirectUpload(NodeClient client) {
    this.client = client;
    this.calls = new UploadCalls(client);
  }

  Asset upload(UploadAssetMetadata metadata, UploadSourceFile file, TransferProgress progress) {
    OpenUploadResponse opened = calls.open(metadata, file.digest(), true);
    String id = opened.getUpload().getId();
    long size = metadata.getSizeBytes();
    Optional<SentParts> parts =
        opened.hasParts()
            ? sendParts(opened.getParts(), file.path(), size, progress)
            : Optional.empty();
    if (parts.isPresent()) {
      return calls.finish(id, file, parts::get);
    }
    return calls.finish(
        id,
        file,
        () -> {
          progress.restart(0);
          try {
            var _ = send(opened.getRequest(), file.path(), 0, size);
          } catch (RuntimeException e) {
            calls.tryToAbort(id);
            throw e;
          }
          progress.sent(size);
          return SentParts.getDefaultInstance();
        });
  }

  /**
   * Sends all parts at once. Empty if one fails, because a store that refuses parts may still take
   * the single request.
   */
  private Optional<SentParts> sendParts(
      SignedParts parts, Path file, long size, TransferProgress progress) {
    ExecutorService threads = Threads.pool("upload-part-%d", ParallelRequests.PER_TRANSFER);
    try {
      record Part(Future<String> etag, long length) {}
      List<Part> started = new ArrayList<>();
      for (SignedRequest request : parts.getRequestsList()) {
        long offset = started.size() * parts.getPartBytes();
        long length = Math.min(parts.getPartBytes(), size - offset);
        started.add(new Part(threads.submit(() -> send(request, file, offset, length)), length));
      }
      SentParts.Builder sent = SentParts.newBuilder().setPartsId(parts.getId());
      for (Part part : started) {
        sent.addEtags(Await.result(part.etag(), Await.FOREVER, Await::asIo));
        progress.sent(part.length());
      }
      return Optional.of(sent.build());
    } catch (IOException e) {
      return Optional.empty();
    } finally {
      threads.shutdownNow();
    }
  }

  /** Sends a range of the file, and returns the store's ETag for it. */
  private String send(SignedRequest signed, Path file, long offset, long length) {
    try (FileChannel channel = FileChannel.open(file)) {
      return send(
          signed,
          length == 0
              ? HttpRequest.BodyPublishers.noBody()
              : HttpRequest.BodyPublishers.fromPublisher(
                  HttpRequest.BodyPublishers.ofInputStream(() -> range(channel, offset, length)),
                  length));
    } catch (IOException e) {
      throw new CallFailedException(Status.Code.INTERNAL, "cannot read the file: " + e);
    }
  }

  private static InputStream range(FileChannel file, long offset, long length) {
    try {
      return ByteStreams.limit(Channels.newInputStream(file.position(offset)), length);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String send(SignedRequest signed, HttpRequest.BodyPublisher bytes) {
    long leftMillis = Math.max(1, client.deadline().timeRemaining(TimeUnit.MILLISECONDS));
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(signed.getUrl())).method(signed.getMethod(), bytes);
    signed
        .getHeadersMap()
        .forEach((name, value) -> {
          if (!OF_CLIENT.contains(name.toLowerCase(Locale.ROOT))) {
            request.header(name, value);
          }
        });
    // The timeout of a request would end with the headers of its response.
    var answer = http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
    HttpResponse<String> response;
    try {
      response = Await.result(answer, Duration.ofMillis(leftMillis), DirectUpload::notSent);
    } finally {
      answer.cancel(true);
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
    return response.headers().firstValue("ETag").orElse("");
  }

  private static CallFailedException notSent(Throwable failure) {
    return failure instanceof InterruptedException
        ? CallFailedException.interrupted(false)
        : new CallFailedException(
            Status.Code.UNAVAILABLE, "cannot send the bytes to the store: " + failure);
  }
}
