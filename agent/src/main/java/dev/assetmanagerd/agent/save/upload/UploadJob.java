package dev.assetmanagerd.agent.save.upload;

import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Deadlines;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** The attempts to upload one save. The lock of its {@link UploadQueue} guards all fields. */
final class UploadJob {
  enum State {
    /** Waits for a thread, for earlier saves, or for its next retry. */
    QUEUED,
    /** Has failed in an outage, and waits for its end. */
    OFFLINE,
    RUNNING,
    /** A discard waits for the running attempt to stop. */
    CANCELLING,
    /** A discard is being written to the journal. */
    DISCARDING,
    /** The save is durable or discarded. */
    ENDED
  }

  /** Why the last attempt has failed. */
  enum Obstacle {
    /** Nothing, or something that passes by itself. */
    NONE,
    /** The cluster refuses the save, so somebody has to act. */
    REFUSED,
    /** Some of its bytes are lost. Later saves do not wait for it. */
    DAMAGED
  }

  final SaveEntry accepted;
  State state = State.QUEUED;
  Obstacle obstacle;
  String problem = "";
  int failures;

  /** How often it was retried because replaced saves still filled a quota. */
  int quotaWaits;

  Deadline due = Deadlines.after(Duration.ZERO);
  Runnable cancelAttempt = () -> {};

  /** Completes when the save ends, or with the next refusal. */
  CompletableFuture<Asset> outcome = new CompletableFuture<>();

  /** The jobs that this one may have to wait for. */
  private List<UploadJob> earlier;

  UploadJob(SaveEntry accepted, Collection<UploadJob> others) {
    this.accepted = accepted;
    this.obstacle = accepted.getDamaged() ? Obstacle.DAMAGED : Obstacle.NONE;
    this.earlier = others.stream().filter(other -> isChildOf(other) || isOfSameVm(other)).toList();
  }

  String id() {
    return accepted.getSet().getId();
  }

  private boolean isChildOf(UploadJob other) {
    return other.accepted.getToken().equals(accepted.getParent().getPublication());
  }

  private boolean isOfSameVm(UploadJob other) {
    return SaveAncestry.isOfSameVm(accepted.getSet(), other.accepted.getSet());
  }

  /**
   * The saves of one VM become durable in order. Saves without a VM wait only to get a base for
   * their packs.
   */
  boolean waitsFor(UploadJob other) {
    if (other.accepted.getNumber() >= accepted.getNumber() || other.state == State.ENDED) {
      return false;
    }
    return switch (other.obstacle) {
      case NONE -> isOfSameVm(other) || isChildOf(other);
      case REFUSED -> isOfSameVm(other) && SaveJournal.comesFrom(accepted, other.accepted);
      case DAMAGED -> false;
    };
  }

  Stream<UploadJob> blockers() {
    return earlier.stream().filter(this::waitsFor);
  }

  boolean isReady(boolean outage) {
    return (state == State.QUEUED || (state == State.OFFLINE && !outage))
        && due.isExpired()
        && blockers().findAny().isEmpty();
  }

  void end() {
    state = State.ENDED;
    earlier = List.of(); // or a VM's jobs would keep each other in memory
  }
}
