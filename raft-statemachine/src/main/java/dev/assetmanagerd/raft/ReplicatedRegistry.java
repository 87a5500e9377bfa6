package dev.assetmanagerd.raft;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.raft.propose.CommittedOutcome;
import dev.assetmanagerd.registry.RegistryView;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The replicated registry. Every node gives the same answers.
 *
 * <p>Thread-safe. Only {@link #query} blocks. Callers need to handle only {@link
 * ClusterUnavailableException} from futures.
 */
public interface ReplicatedRegistry {
  /**
   * Proposes a command to the leader, which may be any node.
   *
   * <p>The future completes when this node knows the outcome; a rejection by a business rule is an
   * outcome. If it fails, {@code ClusterUnavailableException.outcomeUnknown()} tells whether the
   * command may still have been applied.
   */
  CompletableFuture<CommittedOutcome> propose(Command command, Deadline deadline);

  /**
   * Completes when this node has applied all writes that any client got acknowledged before the
   * call. A {@link #query} after that is linearizable.
   */
  CompletableFuture<Void> awaitLinearizable(Deadline deadline);

  /** Completes when this node has applied {@code index}. Does not ask the leader. */
  CompletableFuture<Void> awaitApplied(long index, Deadline deadline);

  /**
   * Queries this node's registry on the calling thread.
   *
   * @throws dev.assetmanagerd.registry.model.RegistryException if the database fails
   */
  <T> T query(Function<RegistryView, T> query);

  /**
   * An upper bound of how old this node's registry is: the time since it last heard from a leader.
   * Nearly zero on a leader with a lease; decades if this node has not been up to date since it
   * started.
   */
  Duration staleness();
}
