package dev.assetmanagerd.fleet;

import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Comparators;
import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.v1.PreparedAssets;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecordDirectories;
import dev.assetmanagerd.log.v1.RetireHost;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.DirectoryRows;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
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
 *
 * <p>An asset that a report merely leaves out stays until its row expires. Rows expire by the
 * cluster's running time, so a restart, a new leader or an outage loses nothing. Thread-safe.
 */
public final class DirectoryRecorder {
  private static final Logger log = LoggerFactory.getLogger(DirectoryRecorder.class);
  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final int IDS_PER_COMMAND = 1000;

  /** How long the last report of a host counts, unless GC_MAX_AGE is longer. */
  private static final Duration LIFETIME = Duration.ofDays(90);

  private static final Duration RENEWAL = Duration.ofHours(21);

  /** It repeats, because nodes of 0.5.0 write until the last one is upgraded. */
  private static final JobSchedule ADOPTION =
      JobSchedule.every(Duration.ofHours(1)).firstAfter(Duration.ofMinutes(1));

  /** An id takes about this much heap beside its characters. */
  private static final int BYTES_PER_ID = 64;

  /**
   * @param ended whether the host has seen the last directory of an asset go
   */
  private record Report(List<String> assetIds, Predicate<String> ended, int bytes) {}

  private final RegistryAccess registry;
  private final Duration lifetime;

  /** The reports that wait for the job, by their keys. One that does not fit is repeated anyway. */
  private final Map<String, Report> reports = bounded(Report::bytes);

  /** The assets that have a row, but that the last report of its list neither had nor ended. */
  private final Map<String, List<String>> unreported = bounded(DirectoryRecorder::bytes);

  private DirectoryRecorder(NodeContext node, Duration maxAge) {
    this.registry = node.registry();
    this.lifetime = Comparators.max(maxAge, LIFETIME);
  }

  private static <V> Map<String, V> bounded(ToIntFunction<V> bytes) {
    return CacheBuilder.newBuilder()
        .concurrencyLevel(1)
        .maximumWeight(Runtime.getRuntime().maxMemory() / 16)
        .<String, V>weigher((key, value) -> BYTES_PER_ID + key.length() + bytes.applyAsInt(value))
        .build()
        .asMap();
  }

  private static int bytes(List<String> ids) {
    return ids.stream().mapToInt(id -> BYTES_PER_ID + id.length()).sum();
  }

  /**
   * Starts the job.
   *
   * @param maxAge GC_MAX_AGE
   * @param own the directories of this node
   */
  public static DirectoryRecorder start(
      NodeContext node, Duration maxAge, PreparedDirectories own) {
    var recorder = new DirectoryRecorder(node, maxAge);
    JobThread thread = node.scheduler().thread("directory-recorder");
    node.closeAtStop(thread::interrupt); // it may be waiting for a leader
    thread.every(
        "directory-recorder",
        INTERVAL,
        () -> {
          Map<String, Report> reports = new HashMap<>(recorder.reports);
          reports.forEach(recorder.reports::remove);
          own.inventory()
              .ifPresent(list ->
                  reports.put(
                      DirectoryRows.key("", node.nodeId(), list.listId()),
                      new Report(list.assetIds(), list.ended()::contains, 0)));
          try {
            recorder.record(reports);
          } catch (StatusRuntimeException | RegistryException e) {
            log.debug("the directories of hosts are recorded after their next reports", e);
          }
        });
    thread.start("former-directories", ADOPTION, _ -> recorder.adoptFormerRows());
    return recorder;
  }

  /** Gives the rows of 0.5.0 the full lifetime, which a host that is away cannot do itself. */
  private void adoptFormerRows() {
    try {
      registry
          .readLocal(view -> new DirectoryRows(view.context()).formerKeys())
          .forEach(this::moveRows);
    } catch (StatusRuntimeException | RegistryException e) {
      log.debug("the next run adopts the directories that 0.5.0 has recorded", e);
    }
  }

  private void moveRows(String from, String to) {
    Set<String> ids =
        registry.readLocal(view -> new DirectoryRows(view.context()).ofHost(from).keySet());
    for (List<String> part : Iterables.partition(ids, IDS_PER_COMMAND / 2)) {
      propose(
          List.of(
              RecordDirectories.Host.newBuilder().setHost(to).addAllAddedAssetIds(part).build(),
              RecordDirectories.Host.newBuilder()
                  .setHost(from)
                  .addAllRemovedAssetIds(part)
                  .build()));
    }
  }

  /** Takes the report of an agent, without waiting. */
  void add(Agent agent, PreparedAssets list) {
    Set<String> ended = Set.copyOf(list.getEnded().getAssetIdsList());
    reports.put(
        keyOf(agent, list),
        new Report(
            list.getAssetIdsList(),
            list.hasEnded() ? ended::contains : _ -> true,
            bytes(list.getAssetIdsList()) + bytes(list.getEnded().getAssetIdsList())));
  }

  /** The assets of which the agent should say whether it has seen their directories go. */
  List<String> unreported(Agent agent, PreparedAssets list) {
    return unreported.getOrDefault(keyOf(agent, list), List.of());
  }

  private static String keyOf(Agent agent, PreparedAssets list) {
    return DirectoryRows.key(agent.getIdentity(), agent.getId(), list.getListId());
  }

  /** Ends the rows of all hosts that have had an id, and returns the number of their assets. */
  static int retire(RegistryAccess registry, CallScope scope, String hostId) {
    Deadline deadline = registry.deadline();
    Map<String, Set<String>> lists =
        registry.readLinearizableAndWait(
            deadline,
            view -> {
              var rows = new DirectoryRows(view.context());
              return Maps.toMap(rows.keysOf(hostId), key -> rows.ofHost(key).keySet());
            });
    lists.forEach((key, ids) -> {
      for (List<String> part : Iterables.partition(ids, IDS_PER_COMMAND)) {
        var retire = RetireHost.newBuilder().setHostId(hostId).setHost(key).addAllAssetIds(part);
        registry.proposeAndWait(scope, Command.newBuilder().setRetireHost(retire), deadline);
      }
    });
    return Set.copyOf(lists.values().stream().flatMap(Set::stream).toList()).size();
  }

  private void record(Map<String, Report> reports) {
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
  private List<RecordDirectories.Host> changes(RegistryView view, String host, Report report) {
    Map<String, Long> left = new DirectoryRows(view.context()).ofHost(host);
    Set<String> reported = new TreeSet<>(report.assetIds());
    Map<Boolean, List<String>> leftOut =
        Sets.difference(left.keySet(), reported).stream()
            .collect(Collectors.partitioningBy(report.ended()));
    List<String> removed = leftOut.getOrDefault(true, List.of());
    unreported.put(
        host,
        leftOut.getOrDefault(false, List.of()).stream()
            .limit(PreparedDirectories.ASSETS_MAX)
            .toList());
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
            Lists.partition(removed, IDS_PER_COMMAND).stream()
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
        .setTtlMillis(lifetime.plus(RENEWAL).toMillis());
    registry.proposeAndWait(
        CallScope.ofThisNode(), command, Deadlines.after(RegistryAccess.STEP_TIMEOUT));
  }
}
