package dev.assetmanagerd.agent;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.cluster.blob.PeerBlobStream;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.storage.cache.BlobSource;
import io.grpc.Deadline;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ReadableByteChannel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One fetch of a blob from the other agents that have or fetch it. Each range comes from the first
 * of them at which it has arrived. A peer that fails or is slow is left, also within a range. The
 * node is asked only if there is no peer, or none gets the range for a while. Thread-safe.
 */
final class SwarmSource implements BlobSource {
  private static final Logger log = LoggerFactory.getLogger(SwarmSource.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** How long peers may lack a range before others and the node are asked; less if a VM waits. */
  private static final Duration PEER_WAIT = Duration.ofSeconds(3);

  private static final Duration URGENT_PEER_WAIT = Duration.ofMillis(500);

  /** A peer is slow if a range has taken this long, at less than the rate below. */
  private static final Duration SLOW_AFTER = Duration.ofSeconds(2);

  private static final double SLOW_BYTES_PER_SECOND = 2 << 20;

  private final String name;
  private final BlobSources sources;
  private final Asset asset;
  private final BooleanSupplier urgent;
  private final Supplier<List<String>> findPeers;
  private final Set<String> peers = new CopyOnWriteArraySet<>();
  private final Set<String> left = ConcurrentHashMap.newKeySet();
  private @Nullable Deadline nextSearch;

  SwarmSource(
      String name,
      BlobSources sources,
      Asset asset,
      BooleanSupplier urgent,
      Supplier<List<String>> findPeers) {
    this.name = name;
    this.sources = sources;
    this.asset = asset;
    this.urgent = urgent;
    this.findPeers = findPeers;
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public ReadableByteChannel open(long offset, long length) throws IOException {
    Range range = new Range(offset, offset + length);
    range.connect();
    return range;
  }

  /** Searches once, and again now and then while the peers are not enough. */
  private synchronized void search(boolean again) {
    if (nextSearch == null || (again && nextSearch.isExpired())) {
      findPeers.get().stream().filter(peer -> !left.contains(peer)).forEach(peers::add);
      nextSearch = Deadlines.after(PEER_WAIT);
    }
  }

  private void leave(String peer, String why) {
    if (left.add(peer)) {
      log.debug("asset {} is not read from {} any more: {}", asset.getId(), peer, why);
    }
    peers.remove(peer);
  }

  private final class Range implements ReadableByteChannel {
    private final long end;
    private long position;
    private volatile @Nullable PeerBlobStream stream;
    private volatile boolean closed;

    /** Null while the node is read. */
    private @Nullable String peer;

    private long waitedNanos;
    private long bytesOfPeer;

    Range(long start, long end) {
      this.position = start;
      this.end = end;
    }

    /** The cache interrupts this if no bytes come for too long. */
    void connect() throws IOException {
      long begin = System.nanoTime();
      search(false);
      while (position < end && !closed) {
        Duration wait = urgent.getAsBoolean() ? URGENT_PEER_WAIT : PEER_WAIT;
        if (fromPeer()) {
          return;
        }
        if (peers.isEmpty() || System.nanoTime() - begin > wait.toNanos()) {
          if (fromNode()) {
            return;
          }
          begin = System.nanoTime(); // the node lacks the range too, so the peers are not to blame
        }
        LockSupport.parkNanos(POLL_INTERVAL.toNanos());
        if (Thread.currentThread().isInterrupted()) {
          throw new ClosedByInterruptException();
        }
      }
    }

    private boolean fromPeer() throws ClosedByInterruptException {
      for (String address : peers) {
        try {
          if (use(sources.atPeer(address, request()), address)) {
            return true;
          }
        } catch (ClosedByInterruptException e) {
          throw e;
        } catch (PeerBlobStream.BusyException e) {
          log.trace("{} is busy", address);
        } catch (IOException e) {
          leave(address, e.toString());
        }
      }
      return false;
    }

    private boolean fromNode() throws IOException {
      search(true);
      try {
        return use(sources.atNode(request()), null);
      } catch (PeerBlobStream.BusyException e) {
        return false;
      }
    }

    private ReadCachedBlobRequest.Builder request() {
      return ReadCachedBlobRequest.newBuilder()
          .setAssetId(asset.getId())
          .setChecksum(asset.getChecksum())
          .setOffset(position)
          .setLength(end - position)
          .setUrgent(urgent.getAsBoolean());
    }

    private boolean use(PeerBlobStream opened, @Nullable String from) {
      stream = opened;
      peer = from;
      waitedNanos = 0;
      bytesOfPeer = 0;
      return !opened.isEmpty();
    }

    @Override
    public int read(ByteBuffer target) throws IOException {
      while (true) {
        PeerBlobStream current = stream;
        if (closed) {
          close();
          throw new ClosedChannelException();
        }
        if (current == null || position >= end) {
          return -1;
        }
        String from = peer;
        if (from == null) {
          return advance(current.read(target));
        }
        try {
          return readPeer(current, target);
        } catch (ClosedByInterruptException e) {
          throw e;
        } catch (IOException e) {
          current.close();
          leave(from, e.toString());
          connect();
        }
      }
    }

    /** Only the wait for the peer counts, not the pauses of a prefetch. */
    private int readPeer(PeerBlobStream current, ByteBuffer target) throws IOException {
      if (waitedNanos > SLOW_AFTER.toNanos()
          && bytesOfPeer < waitedNanos / 1e9 * SLOW_BYTES_PER_SECOND) {
        throw new IOException("it is slow");
      }
      long begin = System.nanoTime();
      int bytes = current.read(target);
      if (bytes < 0) {
        throw new EOFException("it has sent too few bytes");
      }
      waitedNanos += System.nanoTime() - begin;
      bytesOfPeer += bytes;
      return advance(bytes);
    }

    private int advance(int bytes) {
      position += Math.max(0, bytes);
      return bytes;
    }

    @Override
    public boolean isOpen() {
      return !closed;
    }

    @Override
    public void close() {
      closed = true;
      Optional.ofNullable(stream).ifPresent(PeerBlobStream::close);
    }
  }
}
