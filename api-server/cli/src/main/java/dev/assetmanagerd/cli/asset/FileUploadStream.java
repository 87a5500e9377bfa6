package dev.assetmanagerd.cli.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.packing.ChunkPacker;
import dev.assetmanagerd.packing.v1.PackedChunk;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseReader;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Streams a file, or the rest of it, to one node. Reads the file as fast as the node takes it.
 *
 * @param <Q> a message to the node
 * @param <S> the answer
 */
final class FileUploadStream<Q, S> implements ClientResponseObserver<Q, S> {
  /**
   * The messages to send.
   *
   * @param offset of the first byte to send
   * @param first message, sent before the bytes
   * @param plain makes a message of bytes
   * @param packed makes a message of a packed chunk
   * @param chunkBytes bytes in a message
   */
  record Source<Q>(
      UploadSourceFile file,
      UploadPacking packing,
      long offset,
      Q first,
      Function<ByteString, Q> plain,
      Function<PackedChunk, Q> packed,
      int chunkBytes) {}

  private final Source<Q> source;

  private final ChunkPacker packer;
  private final TransferProgress progress;

  private final CompletableFuture<S> response = new CompletableFuture<>();
  private boolean firstSent;
  private boolean allSent;

  private FileUploadStream(Source<Q> source, SparseReader input, TransferProgress progress) {
    this.packer =
        source.packing().packer(input, source.offset(), source.chunkBytes(), progress.counts());
    this.source = source;

    this.progress = progress;
  }

  /**
   * Blocks until the node has answered.
   *
   * @param call starts the call, which has a deadline
   * @throws StatusRuntimeException when the call fails
   * @throws CallFailedException when the file cannot be read, or has changed
   */
  static <Q, S> S send(
      Source<Q> source, TransferProgress progress, Consumer<ClientResponseObserver<Q, S>> call) {
    progress.restart(source.offset());
    try (SparseReader input = SparseReader.open(source.file().path(), source.offset())) {
      FileUploadStream<Q, S> stream = new FileUploadStream<>(source, input, progress);
      call.accept(stream);
      return stream.await();
    } catch (IOException e) {
      throw new CallFailedException(Status.Code.INTERNAL, "cannot read the file: " + e);
    }
  }

  private S await() {
    // The wait ends at the deadline of the call.
    return Await.result(response, Await.FOREVER, FileUploadStream::unchecked);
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
      while (requests.isReady() && !allSent && !response.isDone()) {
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
    PackedChunk chunk = packer.next(ByteSink.counting(progress::sent));
    allSent = chunk == null;
    if (chunk != null) {
      requests.onNext(
          chunk.getRunsCount() == 0
              ? source.plain().apply(chunk.getData())
              : source
                  .packed()
                  .apply(chunk.toBuilder().setBaseId(source.packing().baseId()).build()));
    }
    if (allSent) {
      end(requests);
    }
  }

  /** Cancels the stream if the file has changed: closing it would create the asset. */
  private void end(ClientCallStreamObserver<Q> requests) {
    if (source.file().wasWritten()) {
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
