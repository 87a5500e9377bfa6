package dev.assetmanagerd.host.blob;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.packing.ChunkPacker;
import dev.assetmanagerd.packing.ChunkUnpacker;
import dev.assetmanagerd.storage.cache.BlobRangeRequest;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseChannel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A blob that another node sends. Read by one thread; any thread may close it. Buffers a few
 * messages at most.
 */
public final class PeerBlobStream implements SparseChannel {
  private static final Duration NEXT_ANSWER = Duration.ofSeconds(20);

  /** One message is enough, because the HTTP/2 window keeps the connection busy. */
  private static final int AHEAD = 1;

  private static final long LENGTH_MAX = 64L << 20;

  private final String nodeId;
  private final Duration nextAnswer;
  private final ClientCall<ReadCachedBlobRequest, ReadCachedBlobChunk> call;

  /** Bounded by the number of requested messages, plus one for the end. */
  private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();

  private BlobRangeRequest part = BlobRangeRequest.whole(0, 0);
  private boolean isIndex;
  private long leftBytes;
  private ChunkUnpacker chunk = new ChunkUnpacker(ByteString.EMPTY);

  private boolean ended;
  private volatile boolean closed;

  /** The node already sends the maximum number of files. */
  public static final class BusyException extends IOException {
    private static final long serialVersionUID = 1L;

    private BusyException(String message) {
      super(message);
    }
  }

  /** A received message: bytes, or the end of the stream. */
  private sealed interface Event {
    record Bytes(ReadCachedBlobChunk chunk) implements Event {}

    record End(Status status) implements Event {}
  }

  public PeerBlobStream(
      String nodeId, ClientCall<ReadCachedBlobRequest, ReadCachedBlobChunk> call) {
    this(nodeId, call, NEXT_ANSWER);
  }

  /**
   * @param nextAnswer how long to wait for each further message
   */
  public PeerBlobStream(
      String nodeId,
      ClientCall<ReadCachedBlobRequest, ReadCachedBlobChunk> call,
      Duration nextAnswer) {
    this.nextAnswer = nextAnswer;
    this.nodeId = nodeId;
    this.call = call;
  }

  /** Returns a copy of a method that reuses its buffers. Make only one stream's call with it. */
  public static <Q> MethodDescriptor<Q, ReadCachedBlobChunk> forOneCall(
      MethodDescriptor<Q, ReadCachedBlobChunk> method) {
    return method.toBuilder()
        .setResponseMarshaller(new ChunkMarshaller(method.getResponseMarshaller(), AHEAD + 1))
        .build();
  }

  /**
   * Sends the request and waits for the first bytes.
   *
   * @param request names the blob
   * @param wanted null to read the index
   * @throws NoSuchFileException if the node does not have the blob
   * @throws BusyException if the node sends too many files already
   * @throws ClosedByInterruptException if the waiting thread is interrupted
   */
  public void begin(
      ReadCachedBlobRequest.Builder request, @Nullable BlobRangeRequest wanted, Duration timeout)
      throws IOException {
    if (wanted == null) {
      isIndex = true;
      request.setIndex(true).setLength(1); // ignored, but a length of 0 is refused
    } else {
      part = wanted;
      leftBytes = Math.min(wanted.length(), LENGTH_MAX);
      request.setOffset(wanted.offset()).setLength(leftBytes).setAccept(ChunkPacker.accepted());
      if (wanted.wanted() != null) {
        request.setWantedBlocks(ByteString.copyFrom(wanted.wanted().toByteArray()));
      }
    }
    boolean begun = false;
    try {
      call.start(new Answers(), new Metadata());
      call.sendMessage(request.build());
      call.halfClose();
      call.request(AHEAD);
      next(timeout);
      begun = true;
    } finally {
      if (!begun) {
        close();
      }
    }
  }

  /** Whether the stream has ended without bytes. Ask this before the first read. */
  public boolean isEmpty() {
    return ended;
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    while (!chunk.hasNext()) {
      if (closed) {
        throw new ClosedChannelException();
      }
      if (ended) {
        return -1;
      }
      next(nextAnswer);
    }
    return (int) chunk.copyNext(target.remaining(), target::put);
  }

  @Override
  public long skipZeros(long maxBytes) throws IOException {
    return chunk.isAtZeros() ? chunk.copyNext(maxBytes, ByteSink.NONE) : 0;
  }

  private void next(Duration timeout) throws IOException {
    Event event;
    try {
      event = events.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ClosedByInterruptException();
    }
    switch (event) {
      case null ->
          throw new InterruptedIOException(
              nodeId + " sent nothing for " + timeout.toMillis() + " ms");
      case Event.Bytes(ReadCachedBlobChunk message) -> {
        take(message);
        call.request(1);
      }
      case Event.End(Status status) -> {
        ended = true;
        switch (status.getCode()) {
          case OK -> {}
          case NOT_FOUND ->
              throw new NoSuchFileException(nodeId + " does not have the blob in its cache");
          case RESOURCE_EXHAUSTED ->
              throw new BusyException(nodeId + ": " + status.getDescription());
          default -> throw new IOException(nodeId + ": " + status, status.asRuntimeException());
        }
      }
    }
  }

  private void take(ReadCachedBlobChunk message) throws IOException {
    if (isIndex) {
      chunk = new ChunkUnpacker(message.getIndex());
      ended = !chunk.hasNext();
      return;
    }
    chunk =
        message.hasPacked()
            ? new ChunkUnpacker(message.getPacked(), null)
            : new ChunkUnpacker(message.getBytes());
    if (!chunk.hasNext() || chunk.length() > leftBytes) {
      throw new IOException(
          "node %s sent a chunk of %d bytes when only %d bytes of the blob were left"
              .formatted(nodeId, chunk.length(), leftBytes));
    }
    leftBytes -= chunk.length();
    part.skipped().accept(chunk.zeroBytes());
    part.moved().accept(chunk.movedBytes());
  }

  /** Returns the stream, or closes it if it is empty. Call this before the first read. */
  public Optional<ReadableByteChannel> unlessEmpty() {
    if (ended) {
      close();
    }
    return ended ? Optional.empty() : Optional.of(this);
  }

  @Override
  public boolean isOpen() {
    return !closed;
  }

  @Override
  public void close() {
    if (!closed) {
      closed = true;
      call.cancel("the reader has closed the stream", null);
    }
  }

  private final class Answers extends ClientCall.Listener<ReadCachedBlobChunk> {
    @Override
    public void onMessage(ReadCachedBlobChunk chunk) {
      events.add(new Event.Bytes(chunk));
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      events.add(new Event.End(status));
    }
  }
}
