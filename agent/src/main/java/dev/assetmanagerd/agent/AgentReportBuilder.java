package dev.assetmanagerd.agent;

import com.google.common.base.Ascii;
import com.google.common.collect.Iterables;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.catalog.CatalogUpdater;
import dev.assetmanagerd.agent.v1.PreparedAssets;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.settings.AgentSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the agent's periodic report, and applies the answer. Only the reporting thread uses it.
 */
final class AgentReportBuilder {
  private static final Logger log = LoggerFactory.getLogger(AgentReportBuilder.class);

  private final AgentSettings settings;
  private final AgentAssetComponents assets;
  private final AgentVmComponents vms;
  private final CatalogUpdater follower;
  private final HostRevocationsAndErasures orders;
  private final PreparedDirectories prepared;
  private Set<String> reportedAssets = Set.of();
  private Set<String> recentlyEnded = new HashSet<>();
  private int policyVersion;
  private Map<String, String> saveQuestions = Map.of();
  private List<String> loggedWarnings = List.of();

  AgentReportBuilder(
      AgentSettings settings,
      AgentAssetComponents assets,
      AgentVmComponents vms,
      CatalogUpdater follower,
      HostRevocationsAndErasures orders,
      PreparedDirectories prepared) {
    this.prepared = prepared;
    this.settings = settings;
    this.assets = assets;
    this.vms = vms;
    this.follower = follower;
    this.orders = orders;
  }

  ReportRequest.Builder report() {
    ReportRequest.Builder report = ReportRequest.newBuilder();
    report
        .getAgentBuilder()
        .setId(settings.hostId())
        .putAllLabels(settings.prefetch().hostLabels())
        .setVersion(ProgramVersion.text())
        .setApiPort(settings.apiPort())
        .addAllPrepareRoots(settings.prepareRoots().stream().map(Path::toString).toList())
        .setPeerAddress(settings.peerAddress())
        .setCacheBytes(assets.cache.bytesHeld())
        .setCacheMaxBytes(assets.cache.maxBytes())
        .setCacheFiles(assets.cache.filesHeld())
        .setOfflineAnswers(assets.offline.count())
        .setPendingSnapshots(vms.acceptedSaves.countPending())
        .addAllWarnings(warnings());
    orders.addTo(report);
    prepared.inventory().map(this::prepared).ifPresent(report::setPrepared);
    report.putAllClaims(vms.service.claims());
    saveQuestions.forEach((id, vm) -> report.putAcceptedSaves(id, vms.service.acceptedSave(vm)));
    return report;
  }

  /** Of the many assets that have ended, it names only those that the cluster may still keep. */
  private PreparedAssets prepared(PreparedDirectories.Inventory list) {
    recentlyEnded.addAll(Sets.difference(reportedAssets, Set.copyOf(list.assetIds())));
    reportedAssets = Set.copyOf(list.assetIds());
    recentlyEnded.retainAll(list.ended());
    return PreparedAssets.newBuilder()
        .setListId(list.listId())
        .addAllAssetIds(list.assetIds())
        .setEnded(
            PreparedAssets.Ended.newBuilder()
                .addAllAssetIds(Iterables.limit(recentlyEnded, PreparedDirectories.ASSETS_MAX)))
        .build();
  }

  void take(ReportResponse response) throws IOException {
    assets.secrets.clusterConfines(response.getConfinesVms());
    Set<String> leased = new HashSet<>(response.getLeasedAssetIdsList());
    assets.leaseQueue.granted().forEach(lease -> leased.add(lease.getAcquire().getAssetId()));
    // A cluster that waits for its restore answers only reports, and knows no leases.
    if (assets.cluster.isConnected()) {
      assets.catalog.setLeased(leased);
    }
    assets.cluster.bucket().setOffered(response.getSignsRequests());
    if (policyVersion != response.getPolicyVersion()) {
      policyVersion = response.getPolicyVersion();
      follower.describeAll();
    }
    recentlyEnded = new HashSet<>(response.getUnreportedAssetIdsList());
    saveQuestions = response.getSaveQuestionsMap();
    vms.service.confirmClaims(response.getDoubtedVmsList());
    orders.take(response);
  }

  /** Returns what `host list` warns of, and logs what is new. */
  private List<String> warnings() {
    List<String> warnings = new ArrayList<>(vms.acceptedSaves.warnings());
    assets.cluster.bucket().warning().ifPresent(warnings::add);
    if (assets.catalog.countOfOtherLineage() > 0) {
      warnings.add(
          "the cluster has another lineage, and lacks assets that this host has: it was restored, or a lone node has started on an empty disk");
    }
    if (!vms.images.withoutSpace().isEmpty()) {
      warnings.add(
          "MAX_CACHE_SIZE leaves no room for "
              + Ascii.truncate(String.join(", ", vms.images.withoutSpace()), 256, "…"));
    }
    warnings.stream().filter(text -> !loggedWarnings.contains(text)).forEach(log::warn);
    loggedWarnings = warnings;
    return warnings;
  }
}
