package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.cli.base.Progress;
import dev.assetmanagerd.client.CallFailedException;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.zip.CRC32C;

/**
 * Streams a file, or the rest of it, to one node. Reads the file as fast as the node takes it, and
 * hashes it on the way.
 *
 * @param <Q> a message to the node
 * @param <S> the answer
 */
final class FileStream<Q, S> implements ClientResponseObserver<Q, S> {
  /**
   * The messages to send.
   *
   * @param crc32c that the sent bytes must have, from an earlier reading of the file
   * @param offset of the first byte to send
   * @param first message, sent before the bytes
   * @param chunk makes a message of bytes
   * @param chunkBytes bytes in a message
   */
  record Source<Q>(
      UploadedFile file,
      OptionalLong crc32c,
      long offset,
      Q first,
      Function<ByteString, Q> chunk,
      int chunkBytes) {}

  /** The node's answer, and the SHA-256 of the sent bytes, in lower-case hexadecimal. */
  record Result<S>(S response, String checksum) {}

  private final Source<Q> source;
  private final InputStream input;
  private final Progress progress;
  private final Hasher digest = Hashing.sha256().newHasher();
  private final CRC32C crc = new CRC32C();
  private final CompletableFuture<S> response = new CompletableFuture<>();
  private boolean firstSent;
  private boolean allSent;

  private FileStream(Source<Q> source, InputStream input, Progress progress) {
    this.source = source;
    this.input = input;
    this.progress = progress;
  }

  /**
   * Blocks until the node has answered.
   *
   * @param call starts the call, which has a deadline
   * @throws StatusRuntimeException when the call fails
   * @throws CallFailedException when the file cannot be read, or has changed
   */
  static <Q, S> Result<S> send(
      Source<Q> source, Progress progress, Consumer<ClientResponseObserver<Q, S>> call) {
    progress.restart(source.offset());
    try (InputStream input = Files.newInputStream(source.file().path())) {
      input.skipNBytes(source.offset());
      FileStream<Q, S> stream = new FileStream<>(source, input, progress);
      call.accept(stream);
      return new Result<>(stream.await(), stream.digest.hash().toString());
    } catch (IOException e) {
      throw new CallFailedException(Status.Code.INTERNAL, "cannot read the file: " + e);
    }
  }

  private S await() {
    // The wait ends at the deadline of the call.
    return Await.result(response, Await.FOREVER, FileStream::unchecked);
  }

  private static RuntimeException unchecked(Throwable failure) {
    if (failure instanceof InterruptedException) {
      return CallFailedException.interrupted(true);
    }
    return failure instanceof RuntimeException known ? known : new IllegalStateException(failure);
  }

  @Override
  public void beforeStart(ClientCallStreamObserver<Q> requestStream) {
    requestStream.setOnReadyHandler(() -> send(requestStream));
  }

  private void send(ClientCallStreamObserver<Q> requests) {
    try {
      while (requests.isReady() && !allSent) {
        sendNext(requests);
      }
    } catch (IOException e) {
      requests.cancel("cannot read the file", e);
    }
  }

  private void sendNext(ClientCallStreamObserver<Q> requests) throws IOException {
    if (!firstSent) {
      firstSent = true;
      requests.onNext(source.first());
      return;
    }
    byte[] chunk = input.readNBytes(source.chunkBytes());
    if (chunk.length == 0) {
      allSent = true;
      end(requests);
      return;
    }
    digest.putBytes(chunk);
    crc.update(chunk);
    // Nobody changes the array any more, so it need not be copied.
    requests.onNext(source.chunk().apply(UnsafeByteOperations.unsafeWrap(chunk)));
    progress.sent(chunk.length);
  }

  /** The node makes an asset of a stream that ends, so that of a changed file is cancelled. */
  private void end(ClientCallStreamObserver<Q> requests) {
    if (source.file().wasWritten() || source.crc32c().orElse(crc.getValue()) != crc.getValue()) {
      response.completeExceptionally(source.file().changed());
      requests.cancel("the file has changed", null);
    } else {
      requests.onCompleted();
    }
  }

  @Override
  public void onNext(S message) {
    response.complete(message);
  }

  @Override
  public void onError(Throwable failure) {
    response.completeExceptionally(failure);
  }

  @Override
  public void onCompleted() {
    response.completeExceptionally(
        Status.INTERNAL
            .withDescription("the node ended the call without an answer")
            .asRuntimeException());
  }
}
