package dev.assetmanagerd.server;

import dev.assetmanagerd.connect.HandlerThreads;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.setup.Closing;
import java.util.concurrent.Executor;

/** The threads of a node for work that may block. */
final class NodeThreads {
  /**
   * More than the calls that may wait for the threads for files, or they would wait for each other.
   */
  private static final int CALL_THREADS = 200;

  private static final int IO_THREADS = 64;

  private NodeThreads() {}

  /** Every read at a follower waits for this call, whose handler never blocks. */
  private static final String READ_INDEX =
      "/" + NodeServiceGrpc.getReadIndexMethod().getFullMethodName();

  /** For calls. */
  static HandlerThreads calls(Closing parts) {
    Executor threads = parts.add(new WarmThreads("call", CALL_THREADS));
    return (path, request) -> path.equals(READ_INDEX) ? Runnable::run : threads;
  }

  /** For files and the store. The queue has no limit, but the number of calls in flight has one. */
  static Executor io(Closing parts) {
    return parts.add(new WarmThreads("io", IO_THREADS));
  }
}
