package dev.assetmanagerd.garbage;

import com.google.common.collect.Maps;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes erased blobs that reappear in the store. A presigned upload cannot be withdrawn, so it
 * may arrive after the erasure. For the leader's thread.
 */
final class ErasedBlobSweep implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(ErasedBlobSweep.class);
  private static final Duration INTERVAL = Duration.ofSeconds(2);

  private final NodeContext node;
  private final ErasureRecords records;
  private final DeletionGate gate;
  private final Runnable wakeReaper;

  /** When to check an erasure's blobs next, in Unix seconds, by its number. */
  private final Map<Long, Long> nextChecks = new TreeMap<>();

  /** The number of the last erasure that was looked at; negative before the first run of a term. */
  private long last = -1;

  private ErasedBlobSweep(
      NodeContext node, ErasureRecords records, DeletionGate gate, Runnable wakeReaper) {
    this.node = node;
    this.records = records;
    this.gate = gate;
    this.wakeReaper = wakeReaper;
  }

  static void start(
      NodeContext node, ErasureRecords records, DeletionGate gate, Runnable wakeReaper) {
    node.leaderJob("erasures", JobSchedule.every(INTERVAL))
        .start(new ErasedBlobSweep(node, records, gate, wakeReaper));
  }

  @Override
  public void run(long term) {
    try {
      if (gate.ownsStore()) {
        deleteLateUploads(term);
      }
    } catch (IOException e) {
      log.debug("cannot look for erased blobs in the store; trying again", e);
    }
  }

  @Override
  public void termEnded() {
    nextChecks.clear();
    last = -1;
  }

  private void deleteLateUploads(long term) throws IOException {
    long now = node.clock().instant().getEpochSecond();
    if (last < 0) {
      last =
          node.registry()
              .readLocal(
                  view -> view.erasures().lastOlderThan(ErasureRecords.UPLOAD_WINDOW.toMillis()));
    }
    for (List<Erasure> page = records.after(last); !page.isEmpty(); page = records.after(last)) {
      page.stream()
          .filter(erasure -> isRecent(erasure, now))
          .forEach(erasure -> nextChecks.put(erasure.getNumber(), now));
      last = page.getLast().getNumber();
    }
    for (long number : List.copyOf(Maps.filterValues(nextChecks, due -> due <= now).keySet())) {
      Erasure erasure =
          node.registry().readLocal(view -> view.erasures().after(number - 1, 1)).stream()
              .filter(found -> found.getNumber() == number && isRecent(found, now))
              .findAny()
              .orElse(null);
      if (erasure == null) {
        nextChecks.remove(number);
      } else if (node.leader().holds(term)) {
        for (String location : erasure.getRecentLocationsList()) {
          if (records.store().stat(location).isPresent()) {
            records.condemn(List.of(location));
            wakeReaper.run();
          }
        }
        // The pauses grow, so each blob costs about 30 requests.
        nextChecks.put(number, now + (now - erasure.getErasedAt()) / 4);
      }
    }
  }

  private static boolean isRecent(Erasure erasure, long now) {
    return erasure.getRecentLocationsCount() > 0
        && now - erasure.getErasedAt() <= ErasureRecords.UPLOAD_WINDOW.toSeconds();
  }
}
