package dev.assetmanagerd.garbage;

import com.google.common.collect.Comparators;
import com.google.common.collect.Lists;
import com.google.common.collect.Sets;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecordDirectories;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.DirectoryRows;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes to the registry from which assets the hosts have directories, so that every leader knows
 * it from its first moment. Each node does this for itself, and for the agents that report to it.
 *
 * <p>Only differences are written: a host's first and last directory of an asset, and a renewal now
 * and then. So the writes do not depend on the number of VMs. A write that is lost is no problem,
 * because the next report shows the same difference.
 */
public final class DirectoryRecorder {
  private static final Logger log = LoggerFactory.getLogger(DirectoryRecorder.class);
  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final int IDS_PER_COMMAND = 1000;

  /** Several reports must fit into it, even if GC_MAX_AGE is tiny. */
  private static final Duration MIN_LIFETIME = Duration.ofMinutes(1);

  private static final int RENEWALS_PER_LIFETIME = 8;

  private final RegistryAccess registry;
  private final Duration lifetime;
  private final Duration renewal;

  private DirectoryRecorder(NodeContext node, Duration maxAge) {
    this.registry = node.registry();
    this.lifetime = Comparators.max(maxAge, MIN_LIFETIME);
    this.renewal = lifetime.dividedBy(RENEWALS_PER_LIFETIME);
  }

  /**
   * Starts the job.
   *
   * @param maxAge how long the last report of a host counts
   * @param own the directories of this node
   * @param ofAgents takes the reports that have come since its last call
   */
  public static void start(
      NodeContext node,
      Duration maxAge,
      PreparedDirectories own,
      Supplier<Map<String, List<String>>> ofAgents) {
    var recorder = new DirectoryRecorder(node, maxAge);
    JobThread thread = node.scheduler().thread("directory-recorder");
    node.closeAtStop(thread::interrupt); // it may be waiting for a leader
    thread.every(
        "directory-recorder",
        INTERVAL,
        () -> {
          Map<String, List<String>> reports = new HashMap<>(ofAgents.get());
          own.assetIds().ifPresent(ids -> reports.put(DirectoryRows.key("", node.nodeId()), ids));
          try {
            recorder.record(reports);
          } catch (StatusRuntimeException | RegistryException e) {
            log.debug("the directories of hosts are recorded after their next reports", e);
          }
        });
  }

  private void record(Map<String, List<String>> reports) {
    List<RecordDirectories.Host> changes = new ArrayList<>();
    int ids = 0;
    for (var report : reports.entrySet()) {
      List<RecordDirectories.Host> ofHost =
          registry.readLocal(view -> changes(view, report.getKey(), report.getValue()));
      for (RecordDirectories.Host change : ofHost) {
        int size = change.getAddedAssetIdsCount() + change.getRemovedAssetIdsCount();
        if (ids + size > IDS_PER_COMMAND) {
          propose(changes);
          changes.clear();
          ids = 0;
        }
        changes.add(change);
        ids += size;
      }
    }
    if (!changes.isEmpty()) {
      propose(changes);
    }
  }

  /** Each change fits into a command. */
  private List<RecordDirectories.Host> changes(RegistryView view, String host, List<String> ids) {
    Map<String, Long> left = new DirectoryRows(view.context()).ofHost(host);
    Set<String> reported = new TreeSet<>(ids);
    // If one row is due, all are renewed, so that a host needs one write and not one for each
    // asset.
    boolean renews =
        reported.stream()
            .anyMatch(id -> left.getOrDefault(id, Long.MAX_VALUE) <= lifetime.toMillis());
    List<String> added =
        reported.stream().filter(id -> left.containsKey(id) ? renews : exists(view, id)).toList();
    Supplier<RecordDirectories.Host.Builder> change =
        () -> RecordDirectories.Host.newBuilder().setHost(host);
    return Stream.concat(
            Lists.partition(added, IDS_PER_COMMAND).stream()
                .map(part -> change.get().addAllAddedAssetIds(part).build()),
            Lists.partition(List.copyOf(Sets.difference(left.keySet(), reported)), IDS_PER_COMMAND)
                .stream()
                .map(part -> change.get().addAllRemovedAssetIds(part).build()))
        .toList();
  }

  private static boolean exists(RegistryView view, String id) {
    return AssetRows.withoutLabels(view.context().sql, id)
        .filter(found -> found.getStatus() != AssetStatus.ASSET_STATUS_DELETING)
        .isPresent();
  }

  private void propose(List<RecordDirectories.Host> changes) {
    Command.Builder command = Command.newBuilder();
    command
        .getRecordDirectoriesBuilder()
        .addAllHosts(changes)
        .setTtlMillis(lifetime.plus(renewal).toMillis());
    registry.proposeAndWait(
        CallScope.ofThisNode(), command, Deadlines.after(RegistryAccess.STEP_TIMEOUT));
  }
}
