package dev.assetmanagerd.garbage;

import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.raft.Committed;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.registry.RegistryView;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Access to the registry for the leader's own work. Each command is valid only in the term that it
 * was made in, and each step has its own deadline, however long the whole work takes. Thread-safe;
 * blocks.
 *
 * <p>Failures are thrown as gRPC statuses, also if the term has ended.
 */
public final class LeaderRegistry {
  private static final Duration STEP_DEADLINE = Duration.ofSeconds(10);

  private final ReplicatedRegistry registry;

  public LeaderRegistry(ReplicatedRegistry registry) {
    this.registry = registry;
  }

  static Deadline stepDeadline() {
    return Deadline.after(STEP_DEADLINE.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Applies a command in this term or not at all. Throws if it is rejected. */
  public Outcome propose(long term, Command.Builder command) {
    return propose(term, command, stepDeadline()).outcome();
  }

  /** Applies a command in this term before a deadline, or not at all. Throws if it is rejected. */
  Committed propose(long term, Command.Builder command, Deadline deadline) {
    Command fenced = command.setRequestId(UUID.randomUUID().toString()).setOnlyInTerm(term).build();
    Committed committed = RegistryAccess.await(registry.propose(fenced, deadline), deadline);
    var unused = RegistryAccess.accepted(committed.outcome());
    return committed;
  }

  /** Waits until this node has proved that it leads, or has caught up with the leader. */
  public void awaitLinearizable() {
    Deadline deadline = stepDeadline();
    RegistryAccess.await(registry.awaitLinearizable(deadline), deadline);
  }

  /**
   * Reads this node's own registry. That is enough to find work, because the commands check
   * everything again.
   */
  public <T> T query(Function<RegistryView, T> query) {
    return registry.query(query);
  }
}
