package dev.assetmanagerd.cluster.peer.connection;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.grpc.ClientStreamTracer;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the bytes that the open calls of one channel have sent and received. Thread-safe. */
final class OpenCallBytes extends ClientStreamTracer.Factory {
  private final AtomicLong bytes = new AtomicLong();

  long count() {
    return bytes.get();
  }

  @Override
  public ClientStreamTracer newClientStreamTracer(
      ClientStreamTracer.StreamInfo info, Metadata headers) {
    return new ClientStreamTracer() {
      @GuardedBy("this")
      private long own;

      @GuardedBy("this")
      private boolean ended;

      @Override
      public synchronized void outboundWireSize(long size) {
        if (!ended) {
          own += size;
          bytes.addAndGet(size);
        }
      }

      @Override
      public void inboundWireSize(long size) {
        outboundWireSize(size);
      }

      @Override
      public synchronized void streamClosed(Status status) {
        ended = true;
        bytes.addAndGet(-own);
      }
    };
  }
}
