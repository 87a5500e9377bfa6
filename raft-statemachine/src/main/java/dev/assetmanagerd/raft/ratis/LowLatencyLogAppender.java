package dev.assetmanagerd.raft.ratis;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.util.AwaitForSignal;

/**
 * Ratis's log appender, but it wakes up exactly when there is something to send.
 *
 * <p>Ratis wakes it several times for each entry. It also loses a signal that comes just before the
 * appender waits, and the entry then waits for the next heartbeat.
 *
 * <p>Delete this class when Ratis keeps such a signal, which {@code RatisFaultsTest} will show.
 */
class LowLatencyLogAppender extends GrpcLogAppender {
  private final AwaitForSignal work = new KeptSignal();

  LowLatencyLogAppender(RaftServer.Division division, LeaderState leader, FollowerInfo follower) {
    super(division, leader, follower);
  }

  @Override
  public AwaitForSignal getEventAwaitForSignal() {
    return work;
  }

  @Override
  public void notifyLogAppender() {
    if (!isRunning()
        || getLeaderState().isFollowerBootstrapping(getFollower())
        || shouldSendAppendEntries()) {
      work.signal();
    }
  }

  /** A signal for a single thread that is not lost if it arrives before the thread waits. */
  static final class KeptSignal extends AwaitForSignal {
    private final BlockingQueue<Boolean> given = new ArrayBlockingQueue<>(1);

    KeptSignal() {
      super("appender");
    }

    @Override
    public void await() throws InterruptedException {
      given.take();
    }

    @Override
    public boolean await(long time, TimeUnit unit) throws InterruptedException {
      return given.poll(time, unit) != null;
    }

    @Override
    public void signal() {
      given.offer(true);
    }
  }
}
