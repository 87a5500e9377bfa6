package dev.assetmanagerd.pull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.Maps;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.build.BuildAttempts;
import dev.assetmanagerd.build.BuildLabels;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.settings.BuildSettings;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds images again whose tags have moved. Queries find the old asset until the new one exists,
 * so no VM waits. It runs one build at a time, which leaves room for those that VMs do wait for.
 */
public final class ImageTagRefresh implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(ImageTagRefresh.class);
  private static final Duration POLL = Duration.ofMillis(500);
  private static final Duration IN_USE = Duration.ofDays(1);

  /** Marks the keys of our builds, which must be hexadecimal. */
  private static final String KEY_MARK = "0000000000";

  /** Lists show so much of a key, so the mark comes after it. */
  private static final int SHOWN_CHARS = 12;

  private final RegistryAccess registry;
  private final PullRunner pulls;
  private final Duration buildTimeout;
  private final InstantSource clock;
  private final Deque<Asset> due = new ArrayDeque<>();
  private final Scheduler scheduler;
  private long nextRoundNanos;
  private String runningKey = "";

  private ImageTagRefresh(
      RegistryAccess registry, PullRunner pulls, Duration buildTimeout, Scheduler scheduler) {
    this.scheduler = scheduler;
    this.nextRoundNanos = scheduler.nanoTime();
    this.clock = scheduler.clock();
    this.registry = registry;
    this.pulls = pulls;
    this.buildTimeout = buildTimeout;
  }

  public static void start(NodeContext node, BuildSettings builds, PullRunner pulls) {
    if (builds.enabled() && builds.builtIn() && !pulls.settings().refresh().isZero()) {
      node.leaderJob("tag-refresh", JobSchedule.every(POLL))
          .start(new ImageTagRefresh(node.registry(), pulls, builds.timeout(), node.scheduler()));
    }
  }

  @Override
  public void run(long term) {
    if (registry.readLocal(
        view ->
            view.builds()
                .find(runningKey)
                .filter(build -> !BuildWaiter.hasEnded(build))
                .isPresent())) {
      return;
    }
    if (due.isEmpty() && scheduler.nanoTime() - nextRoundNanos >= 0) {
      nextRoundNanos = scheduler.nanoTime() + pulls.settings().refresh().toNanos();
      due.addAll(newestInUse());
    }
    Asset asset = due.poll();
    if (asset != null) {
      try {
        refresh(asset, term);
      } catch (IOException | StatusRuntimeException e) {
        log.warn("cannot check whether {} has changed: {}", asset.getSourceImage(), e.getMessage());
      }
    }
  }

  @Override
  public void termEnded() {
    due.clear();
  }

  /**
   * Of all results with the same labels, queries get the newest. VMs may still use an older one.
   */
  private Collection<Asset> newestInUse() {
    long since = clock.instant().minus(IN_USE).minus(pulls.settings().refresh()).getEpochSecond();
    Map<Map<String, String>, Asset> newest = new HashMap<>();
    Set<Asset> inUse = new LinkedHashSet<>();
    AssetCursor after = null;
    do {
      var query =
          AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS)
              .labelled(Map.of("created_by", PullRunner.BUILDER))
              .after(after)
              .limit(500);
      AssetPage page = registry.readLocal(view -> view.list(query));
      for (Asset asset : page.assets()) {
        Asset first =
            newest.computeIfAbsent(
                Map.copyOf(Maps.filterKeys(asset.getLabelsMap(), key -> !BuildLabels.isAdded(key))),
                labels -> asset);
        // A query's build counts as a use. Ours must not, or a moving tag would be built for ever.
        boolean used =
            asset.getLastAccessedAt() > asset.getCreatedAt()
                || !asset.getBuildId().contains(KEY_MARK);
        if (asset.getReferenceCount() > 0 || (used && asset.getLastAccessedAt() > since)) {
          inUse.add(first);
        }
      }
      after = page.next();
    } while (after != null);
    return inUse;
  }

  private static Map<String, String> requestedLabels(Asset asset) {
    return Map.copyOf(
        Maps.filterKeys(asset.getLabelsMap(), key -> !key.matches("build_id|image_digest")));
  }

  private void refresh(Asset asset, long term) throws IOException {
    String id = asset.getId();
    // A new asset would lack the signatures, must not inherit labels that people gave this one,
    // and must not undo a rollback.
    Optional<ByteString> metadata =
        registry.readLocal(view ->
            view.metadata(id)
                .filter(json -> view.labelRevision(id) == 0 && view.signatures(id).isEmpty())
                .filter(json -> !view.context().imageNames().wasRolledBackTo(asset)));
    if (metadata.isEmpty()
        || ImageReference.parse("source_image", asset.getSourceImage()).isDigest()) {
      return;
    }
    String hash = Hashing.sha256().hashString(id, UTF_8).toString();
    String key =
        hash.substring(0, SHOWN_CHARS) + KEY_MARK + hash.substring(SHOWN_CHARS + KEY_MARK.length());
    // Each new leader begins a round, and would start the build again that has crashed the last.
    long yesterday = clock.instant().minus(IN_USE).getEpochSecond();
    if (registry
        .readLocal(view -> view.builds().find(key))
        .filter(build -> BuildAttempts.wasGivenUp(build) && build.getChangedAt() > yesterday)
        .isPresent()) {
      return;
    }
    PullAssetRequest request =
        pulls
            .automatic(asset.getSourceImage(), BuildWaiter.pullId(key), requestedLabels(asset))
            .build();
    if (pulls.isOutdated(request, metadata.get(), term)) {
      var _ = registry.proposeInTerm(term, PullRunner.order(key, request, buildTimeout));
      runningKey = key;
    }
  }
}
