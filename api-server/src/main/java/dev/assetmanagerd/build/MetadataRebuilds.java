package dev.assetmanagerd.build;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.model.FormatFeature;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds images again that builderd has uploaded, but that have no metadata, so that metald cannot
 * run their containers. They are from before 0.6.0, or builderd did not answer during their upload.
 * Queries find the former image until the new one exists. One build runs at a time, which leaves
 * room for those that VMs wait for.
 */
public final class MetadataRebuilds implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(MetadataRebuilds.class);

  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final int PAGE = 100;

  /** The count is forgotten with its build, after a week. */
  private static final int MAX_FAILURES = 5;

  private static final Set<ImageMove.Cause> CHOICES =
      Set.of(
          ImageMove.Cause.CAUSE_RELEASE,
          ImageMove.Cause.CAUSE_ROLLBACK,
          ImageMove.Cause.CAUSE_DELETION);

  /** Tells whether the store has a metadata file beside an image. Blocks. */
  public interface Sidecars {
    boolean hasOne(Asset image) throws IOException;
  }

  private final RegistryAccess registry;
  private final BuildFeature builds;
  private final Sidecars sidecars;

  private final Deque<Asset> due = new ArrayDeque<>();
  private @Nullable AssetCursor next;
  private String runningKey = "";

  /** Images for which a build would be of no use, so that nobody is asked about them again. */
  private final Set<String> settled = new HashSet<>();

  MetadataRebuilds(RegistryAccess registry, BuildFeature builds, Sidecars sidecars) {
    this.registry = registry;
    this.builds = builds;
    this.sidecars = sidecars;
  }

  public static void start(NodeContext node, BuildFeature builds, Sidecars sidecars) {
    if (builds.waiter().enabled() && !builds.waiter().isBuiltIn()) {
      node.leaderJob("metadata-rebuilds", JobSchedule.every(INTERVAL))
          .start(new MetadataRebuilds(node.registry(), builds, sidecars));
    }
  }

  @Override
  public void run(long term) {
    if (registry.readLocal(view -> !view.has(FormatFeature.REBUILDS) || isRunning(view))) {
      return;
    }
    if (due.isEmpty()) {
      AssetQuery query =
          AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS)
              .labelled(Map.of("created_by", BuilderdUploads.BUILDERD))
              .after(next)
              .limit(PAGE);
      AssetPage page = registry.readLocal(view -> view.list(query));
      due.addAll(page.assets());
      next = page.next();
    }
    try {
      for (Asset image = due.poll(); image != null; image = due.poll()) {
        if (rebuilds(image, term)) {
          return;
        }
      }
    } catch (IOException | BuilderdException | StatusRuntimeException e) {
      log.debug("cannot check an image without metadata: {}", e.getMessage());
    }
  }

  @Override
  public void termEnded() {
    due.clear();
    settled.clear();
  }

  private boolean isRunning(RegistryView view) {
    return view.builds()
        .outline(runningKey)
        .filter(build -> !BuildWaiter.hasEnded(build))
        .isPresent();
  }

  private boolean rebuilds(Asset image, long term) throws IOException {
    RequestBuild wanted = registry.readLocal(view -> wanted(view, image)).orElse(null);
    if (wanted == null) {
      return false;
    }
    if (sidecars.hasOne(image) || isKnownToHaveNone(image)) {
      settled.add(image.getId());
      return false;
    }
    log.info("{} ({}) has no metadata, so it is built again", wanted.getImage(), image.getId());
    registry.proposeInTerm(term, Command.newBuilder().setRequestBuild(wanted));
    runningKey = wanted.getKey();
    return true;
  }

  private Optional<RequestBuild> wanted(RegistryView view, Asset image) {
    String id = image.getId();
    // A new image would lack the signatures.
    if (settled.contains(id)
        || image.getBuildId().isEmpty()
        || !image.containsLabels(BuildRequests.DOCKER_IMAGE)
        || view.metadata(id).isPresent()
        || !view.signatures(id).isEmpty()) {
      return Optional.empty();
    }
    Map<String, String> name =
        Map.of(BuildRequests.DOCKER_IMAGE, image.getLabelsOrThrow(BuildRequests.DOCKER_IMAGE));
    RequestBuild.Builder again =
        BuildRequests.again(view, name, Optional.of(image), builds.waiter().timeout());
    // With a key of its own, the build's record tells what this job has tried.
    RequestBuild wanted =
        again
            .setKey(BuildKey.of("metadata of " + again.getImage(), again.getSelectorMap()))
            .build();
    boolean tried =
        view.builds()
            .outline(wanted.getKey())
            .filter(build ->
                build.getAssetId().equals(id)
                    || build.getFailures() >= MAX_FAILURES
                    || view.clusterTimeMillis() < build.getNotBeforeMillis())
            .isPresent();
    return !tried && isLatest(view, image, wanted) && BuildWaiter.whyNoRoom(view, wanted).isEmpty()
        ? Optional.of(wanted)
        : Optional.empty();
  }

  /** A build must neither replace a later image, nor one that somebody has gone back to. */
  private static boolean isLatest(RegistryView view, Asset image, RequestBuild wanted) {
    Map<String, String> name =
        Maps.filterKeys(
            wanted.getSelectorMap(),
            key -> key.equals(BuildRequests.DOCKER_IMAGE) || key.equals("arch"));
    AssetQuery query = AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS).labelled(name).limit(1);
    return view.found(query).assets().stream()
            .anyMatch(first -> first.getId().equals(image.getId()))
        && view.context()
            .imageNames()
            .find(wanted.getImage())
            .filter(now -> CHOICES.contains(now.getLastMove().getCause()))
            .isEmpty();
  }

  /** Throws if builderd does not answer, because a build would fail, too. */
  private boolean isKnownToHaveNone(Asset image) {
    try {
      return !Await.result(
              builds.builderd().get(image.getBuildId()),
              RegistryAccess.STEP_TIMEOUT,
              BuilderdErrors::withoutAnswer)
          .hasImageMetadata();
    } catch (BuilderdException e) {
      if (e.code() == Status.Code.NOT_FOUND) {
        return false; // builderd forgets its builds when it restarts
      }
      throw e;
    }
  }
}
