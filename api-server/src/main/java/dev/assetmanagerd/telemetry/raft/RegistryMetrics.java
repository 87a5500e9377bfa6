package dev.assetmanagerd.telemetry.raft;

import com.google.common.collect.Multimaps;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.prefetch.v1.PendingVm;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.registry.RegistryTotals;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.RegistryView.Unfinished;
import dev.assetmanagerd.registry.model.RegistryEventCounts;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.telemetry.MetricFamilies;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.time.Clock;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Metrics of the contents of this node's registry, and of events there. */
final class RegistryMetrics implements MultiCollector {
  private static final Logger log = LoggerFactory.getLogger(RegistryMetrics.class);

  private final RaftNode raft;
  private final Clock clock;

  /**
   * @param clock wall time, for the age of builds
   */
  RegistryMetrics(RaftNode raft, Clock clock) {
    this.raft = raft;
    this.clock = clock;
  }

  /**
   * If the registry cannot be read, other parts report it. The page must still show all the rest.
   */
  @Override
  public MetricSnapshots collect() {
    MetricFamilies families = new MetricFamilies();
    try {
      RegistryTotals totals = raft.monitor().totals();
      assets(totals, families);
      events(totals.events(), families);
      unfinished(raft.query(RegistryView::unfinished), families);
      channels(raft.query(view -> view.channels().all()), families);
      deleted(raft.query(view -> view.deleted().total()), families);
      pending(raft.query(view -> view.saves().vms().pendingOnHosts()), families);
      families.gauge(
          "assetmanager_blobs_condemned",
          "Blobs that the leader has yet to delete from the store",
          raft.<Long>query(view -> view.blobs().countCondemned()));
      families.gauge(
          "assetmanager_snapshots_expired",
          "Snapshots that their VMs do not keep, and that the leader has yet to delete",
          raft.<Long>query(view -> view.saves().countExpired()));
    } catch (RegistryException e) {
      log.debug("no metrics of the registry", e);
    }
    return families.toSnapshots();
  }

  private static void assets(RegistryTotals totals, MetricFamilies families) {
    Map<AssetType, Long> bytes = new EnumMap<>(AssetType.class);
    long missing = 0;
    for (RegistryTotals.Assets some : totals.assets()) {
      families.untyped(
          "assetmanager_assets_total",
          "Assets in this node's registry, by type and status",
          Labels.of("status", name(some.status()), "type", name(some.type())),
          some.count());
      bytes.merge(some.type(), some.bytes(), Long::sum);
      missing += some.status() == AssetStatus.ASSET_STATUS_ERROR ? some.count() : 0;
    }
    bytes.forEach((type, sum) ->
        families.gauge(
            "assetmanager_storage_bytes_used",
            "Sizes of the assets in this node's registry, by type",
            Labels.of("type", name(type)),
            sum));
    families.gauge(
        "assetmanager_blobs_missing",
        "Assets whose blob was last found not to be in its store, or not to be whole",
        missing);
    families.gauge("assetmanager_leases_active", "Leases in this node's registry", totals.leases());
  }

  private static void events(RegistryEventCounts events, MetricFamilies families) {
    families.counter(
        "assetmanager_leases_granted",
        "Leases granted, as applied on this node",
        Labels.EMPTY,
        events.leasesGranted());
    families.counter(
        "assetmanager_leases_expired",
        "Leases that ended because their time was over, as applied on this node",
        Labels.EMPTY,
        events.leasesExpired());
    families.counter(
        "assetmanager_leases_released",
        "Leases that somebody ended, as applied on this node",
        Labels.EMPTY,
        events.leasesReleased());
    String builds = "Builds that have ended, as applied on this node, by result";
    families.counter(
        "assetmanager_builds", builds, Labels.of("result", "completed"), events.buildsCompleted());
    families.counter(
        "assetmanager_builds", builds, Labels.of("result", "failed"), events.buildsFailed());
  }

  private static void channels(List<Channel> channels, MetricFamilies families) {
    for (Channel channel : channels) {
      families.gauge(
          "assetmanager_channel_revision",
          "How often a channel has moved",
          Labels.of("channel", channel.getName()),
          channel.getCurrent().getRevision());
    }
    List<Warming> moves =
        channels.stream().filter(Channel::hasWarming).map(Channel::getWarming).toList();
    long waiting = moves.stream().filter(move -> move.getError().isEmpty()).count();
    String help = "Channels whose last move waits for warm hosts, or was given up";
    families.gauge("assetmanager_channels_warming", help, Labels.of("state", "waiting"), waiting);
    families.gauge(
        "assetmanager_channels_warming",
        help,
        Labels.of("state", "given_up"),
        moves.size() - waiting);
  }

  /** These come from the registry, so they outlive the host. */
  private void pending(List<PendingVm> oldestFirst, MetricFamilies families) {
    Multimaps.index(oldestFirst, PendingVm::getHost)
        .asMap()
        .forEach((host, vms) -> {
          PendingVm oldest = vms.iterator().next();
          families.gauge(
              "assetmanager_vms_pending",
              "VMs whose last save only their host has",
              Labels.of("host", host),
              vms.size());
          families.gauge(
              "assetmanager_vm_pending_age_seconds",
              "Age of the oldest such save of each host",
              Labels.of("host", host, "vm", oldest.getVm()),
              Math.max(0, clock.millis() / 1000 - oldest.getAcceptedAt()));
        });
  }

  private static void deleted(DeletedAssetRows.Total deleted, MetricFamilies families) {
    families.gauge(
        "assetmanager_deleted_assets", "Deleted assets that can be undeleted", deleted.assets());
    families.gauge(
        "assetmanager_deleted_bytes",
        "Sizes of the deleted assets that can be undeleted",
        deleted.bytes());
  }

  private void unfinished(Unfinished unfinished, MetricFamilies families) {
    families.gauge(
        "assetmanager_builds_running",
        "Builds that are wanted, starting or under way",
        unfinished.builds());
    long since = unfinished.oldestBuildAt();
    families.gauge(
        "assetmanager_builds_oldest_running_seconds",
        "How long ago the oldest of these was asked for; 0 without any",
        since == 0 ? 0 : Math.max(0, clock.millis() / 1000 - since));
    families.gauge(
        "assetmanager_uploads_open", "Resumable uploads that can go on", unfinished.uploads());
  }

  private static String name(AssetType type) {
    return type.name().substring("ASSET_TYPE_".length()).toLowerCase(Locale.ROOT);
  }

  private static String name(AssetStatus status) {
    return status.name().substring("ASSET_STATUS_".length()).toLowerCase(Locale.ROOT);
  }
}
