package dev.assetmanagerd.raft;

import dev.assetmanagerd.raft.leader.LeadershipListener;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Records the calls to a {@link LeadershipListener}. */
final class RecordedLeadership implements LeadershipListener {
  private final List<String> events = new CopyOnWriteArrayList<>();

  @Override
  public void onLeaderReady(long term) {
    events.add("ready");
  }

  @Override
  public void onLeadershipLost() {
    events.add("lost");
  }

  List<String> events() {
    return List.copyOf(events);
  }
}
