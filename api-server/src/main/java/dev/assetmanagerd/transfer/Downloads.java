package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.PacedStream;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.lease.WorkingLeases;
import dev.assetmanagerd.packing.Packer;
import dev.assetmanagerd.packing.v1.PackedChunk;
import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.index.ByteCounts;
import dev.assetmanagerd.transfer.v1.DownloadAssetRequest;
import dev.assetmanagerd.transfer.v1.DownloadAssetResponse;
import dev.assetmanagerd.transfer.v1.DownloadHeader;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.stub.ServerCallStreamObserver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The running downloads on this node. Each has a thread, which waits for the client, and a lease,
 * so that the asset is not deleted before its last byte is sent. Thread-safe.
 */
final class Downloads {
  /** Sends all messages of a stream. */
  interface Work<S> {
    void send(PacedStream<S> stream) throws IOException;
  }

  private final RegistryAccess registry;
  private final WorkingLeases working;
  private final AssetStreams streams;
  private final ByteCounts counts;
  private final Executor threads;
  private final int maxRunning;
  private final Duration idleTimeout;
  private final Duration fetchTimeout;
  private final Semaphore permits;

  /**
   * @param threads one for each download that may run
   * @param maxRunning how many downloads may run at the same time; further ones are refused
   * @param idleTimeout ends a download whose client receives nothing for this long
   * @param fetchTimeout how long to wait for bytes that must be fetched first, if the caller sent
   *     no deadline
   */
  Downloads(
      RegistryAccess registry,
      WorkingLeases working,
      AssetStreams streams,
      ByteCounts counts,
      Executor threads,
      int maxRunning,
      Duration idleTimeout,
      Duration fetchTimeout) {
    this.registry = registry;
    this.working = working;
    this.streams = streams;
    this.counts = counts;
    this.threads = threads;
    this.maxRunning = maxRunning;
    this.idleTimeout = idleTimeout;
    this.fetchTimeout = fetchTimeout;
    this.permits = new Semaphore(maxRunning);
  }

  /** A range of an asset's bytes. */
  private record Range(long offset, long length) {
    static Range of(DownloadAssetRequest request, Asset asset) {
      long size = asset.getSizeBytes();
      if (request.getOffset() > size) {
        throw ApiErrors.outOfRange(
            "offset: is %d, but asset %s has %d bytes"
                .formatted(request.getOffset(), ApiErrors.quoted(asset.getId()), size));
      }
      long rest = size - request.getOffset();
      long wanted = request.getLength();
      return new Range(request.getOffset(), wanted == 0 ? rest : Math.min(wanted, rest));
    }

    boolean isAllOf(Asset asset) {
      return length == asset.getSizeBytes();
    }
  }

  void start(
      CallScope scope,
      DownloadAssetRequest request,
      ServerCallStreamObserver<DownloadAssetResponse> response) {
    String id = Fields.idOrChannel("id", request.getId());
    notNegative("offset", request.getOffset());
    notNegative("length", request.getLength());
    start(response, stream -> serve(scope, id, request, stream));
  }

  /** Runs any stream with the threads and limits of a download. */
  <S> void start(ServerCallStreamObserver<S> response, Work<S> work) {
    if (!permits.tryAcquire()) {
      throw ApiErrors.resourceExhausted(
          maxRunning + " downloads run on this node already; try another one, or later");
    }
    boolean started = false;
    try {
      PacedStream<S> stream = new PacedStream<>(response, idleTimeout);
      threads.execute(Context.current().wrap(() -> run(work, stream)));
      started = true;
    } catch (RejectedExecutionException e) {
      throw ApiErrors.unavailable("this node is stopping; ask another one");
    } finally {
      if (!started) {
        permits.release();
      }
    }
  }

  /** Number of running downloads. */
  int running() {
    return maxRunning - permits.availablePermits();
  }

  private static void notNegative(String field, long value) {
    if (value < 0) {
      throw ApiErrors.invalid(field, "is " + value + "; must not be negative");
    }
  }

  private <S> void run(Work<S> work, PacedStream<S> stream) {
    Optional<Exception> failure = Optional.empty();
    try {
      work.send(stream);
    } catch (IOException | RuntimeException e) {
      failure = Optional.of(e);
    } finally {
      permits.release();
    }
    if (failure.isPresent()) {
      stream.fail(failure.get());
    } else {
      stream.complete();
    }
  }

  /**
   * Releases the lease before the call completes, so that the client can delete the asset
   * afterwards.
   */
  private void serve(
      CallScope scope,
      String id,
      DownloadAssetRequest request,
      PacedStream<DownloadAssetResponse> stream)
      throws IOException {
    Deadline deadline = registry.deadline();
    try (WorkingLeases.Held held = working.take(scope, List.of(id), caller(scope), deadline)) {
      Asset asset = held.assets().get(0);
      Range range = Range.of(request, asset);
      try (ReadableByteChannel bytes =
          streams.open(asset, range.offset(), range.length(), fetchTimeout())) {
        stream.send(header(asset, range));
        Packer packer =
            new Packer(
                request.getAccept(),
                range.offset(),
                Packer.CHUNK_BYTES,
                (position, block) -> Packer.Sources.DATA,
                counts);
        copy(asset, range, bytes, packer, stream);
      }
    }
  }

  private static String caller(CallScope scope) {
    return scope.caller() == null ? "unknown" : scope.caller().toString();
  }

  private Duration fetchTimeout() {
    Deadline caller = Context.current().getDeadline();
    return caller == null
        ? fetchTimeout
        : Duration.ofNanos(Math.max(0, caller.timeRemaining(TimeUnit.NANOSECONDS)));
  }

  /** Does not count the download's own lease. */
  private static DownloadAssetResponse header(Asset leased, Range range) {
    Asset asset = leased.toBuilder().setReferenceCount(leased.getReferenceCount() - 1).build();
    return DownloadAssetResponse.newBuilder()
        .setHeader(
            DownloadHeader.newBuilder()
                .setAsset(asset)
                .setOffset(range.offset())
                .setLength(range.length()))
        .build();
  }

  /** Sends the last chunk of a whole asset only after all its bytes are verified. */
  private void copy(
      Asset asset,
      Range range,
      ReadableByteChannel bytes,
      Packer packer,
      PacedStream<DownloadAssetResponse> stream)
      throws IOException {
    Hashing.Digester digest = Hashing.newDigester();
    boolean hashed = range.isAllOf(asset) && !asset.getChecksum().isEmpty();
    long left = range.length();
    while (left > 0) {
      ByteBuffer buffer = packer.read(bytes, left);
      if (!buffer.hasRemaining()) {
        throw ApiErrors.dataLoss(
            "asset " + asset.getId() + ": storage has fewer bytes of it than were registered");
      }
      left -= buffer.remaining();
      if (hashed) {
        digest.update(buffer);
        if (left == 0 && !digest.finish().hex().equals(asset.getChecksum())) {
          streams.recheck(asset, fetchTimeout());
          throw AssetFiles.wrong(asset);
        }
      }
      PackedChunk chunk = packer.pack(left == 0);
      if (chunk != null) {
        DownloadAssetResponse.Builder message = DownloadAssetResponse.newBuilder();
        stream.send(
            (chunk.getRunsCount() == 0
                    ? message.setChunk(chunk.getData())
                    : message.setPacked(chunk))
                .build());
      }
    }
  }
}
