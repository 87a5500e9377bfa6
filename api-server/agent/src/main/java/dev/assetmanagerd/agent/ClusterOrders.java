package dev.assetmanagerd.agent;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.catalog.CheckedFiles;
import dev.assetmanagerd.agent.catalog.OfflineCatalog;
import dev.assetmanagerd.agent.image.HostImages;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.v1.FollowedOrders;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the revocations and the erasures of the cluster on this host. The revocations also
 * hold after a restart in an outage. Thread-safe.
 */
final class ClusterOrders {
  private static final Logger log = LoggerFactory.getLogger(ClusterOrders.class);

  private final Path file;
  private final Snapshots snapshots;
  private final OfflineCatalog catalog;
  private final HostImages images;

  private volatile FollowedOrders followed = FollowedOrders.getDefaultInstance();
  private volatile Consumer<Revocations> access = any -> {};

  ClusterOrders(Path file, Snapshots snapshots, OfflineCatalog catalog, HostImages images) {
    this.file = file;
    this.snapshots = snapshots;
    this.catalog = catalog;
    this.images = images;
    try {
      if (Files.exists(file)) {
        followed = FollowedOrders.parseFrom(CheckedFiles.read(file));
      }
    } catch (IOException e) {
      log.warn("{}; revocations hold again when the cluster has answered", e.getMessage());
    }
  }

  /** Gives it the revocations now, and after each change. */
  void tell(Consumer<Revocations> listener) {
    access = listener;
    listener.accept(followed.getRevocations());
  }

  void addTo(ReportRequest.Builder report) {
    FollowedOrders now = followed;
    report
        .setRevocationSequence(now.getRevocations().getSequence())
        .setLineage(now.getLineage().isEmpty() ? "none yet" : now.getLineage());
    report.getAgentBuilder().setErasedThrough(now.getErasedThrough());
  }

  /** For the thread that reports. If this throws, the cluster repeats its orders. */
  void take(ReportResponse response) throws IOException {
    FollowedOrders before = followed;
    FollowedOrders.Builder next = before.toBuilder();
    if (!response.getLineage().isEmpty() && !response.getLineage().equals(before.getLineage())) {
      next.setLineage(response.getLineage()).clearErasedThrough();
    }
    if (response.hasRevocations()) {
      access.accept(response.getRevocations());
      next.setRevocations(response.getRevocations());
    }
    try {
      if (response.getErasuresCount() > 0) {
        erase(response.getErasuresList());
        next.setErasedThrough(response.getErasures(response.getErasuresCount() - 1).getNumber());
      }
    } finally {
      followed = next.build();
      if (!followed.equals(before)) {
        save();
      }
    }
  }

  private void save() {
    try {
      DurableFiles.write(file, CheckedFiles.encode(followed));
    } catch (IOException e) {
      log.warn(
          "after a restart, revocations hold only when the cluster has answered: {}", e.toString());
    }
  }

  private void erase(List<Erasure> erasures) throws IOException {
    List<Sha256> blobs = new ArrayList<>();
    for (Erasure erasure : erasures) {
      for (Publication entry : Lists.reverse(snapshots.journal().pendingOf(erasure.getName()))) {
        if (isErased(entry, erasure) && snapshots.uploads().discard(entry)) {
          log.info("snapshot {} is discarded, because its VM was erased", entry.getSet().getId());
        }
      }
      erasure
          .getLocationsList()
          .forEach(location -> Sha256.ofLocation(location).ifPresent(blobs::add));
    }
    catalog.forgetErased(erasures, blobs.stream().map(Sha256::hex).collect(Collectors.toSet()));
    if (!images.erase(blobs)) {
      throw new IOException("a call still uses a file of an erased VM");
    }
  }

  /** A later VM may have the same name. */
  private static boolean isErased(Publication entry, Erasure erasure) {
    CreateSetRequest save = entry.getSet();
    if (save.getClaim() != 0) {
      return erasure.getEndedClaimsList().contains(save.getClaim())
          && save.getSeenRevision() < erasure.getRevision();
    }
    return save.getSeenRevision() != 0
        ? save.getSeenRevision() < erasure.getRevision()
        : entry.getConflict() && entry.getAcceptedAt() <= erasure.getErasedAt();
  }
}
