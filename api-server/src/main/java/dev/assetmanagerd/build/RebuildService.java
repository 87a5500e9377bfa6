package dev.assetmanagerd.build;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.build.v1.RebuildImageRequest;
import dev.assetmanagerd.build.v1.RebuildImageResponse;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RequestBuild;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
import io.grpc.Deadline;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Lets operators build an image again. */
public final class RebuildService {
  private final RegistryAccess registry;
  private final BuildWaiter builds;

  public RebuildService(RegistryAccess registry, BuildWaiter builds) {
    this.registry = registry;
    this.builds = builds;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(BuildServiceGrpc.getRebuildImageMethod(), this::rebuild);
  }

  private RebuildImageResponse rebuild(CallScope scope, RebuildImageRequest request) {
    Map<String, String> selector = selector(request);
    Deadline deadline = registry.deadline();
    RequestBuild wanted = registry.readAndWait(scope, deadline, view -> wanted(view, selector));
    Outcome outcome =
        registry.proposeAndWait(
            scope, scope.keyed(Command.newBuilder().setRequestBuild(wanted)), deadline);
    return RebuildImageResponse.newBuilder()
        .setBuild(BuildListService.shown(outcome.getBuildRequested().getBuild()))
        .build();
  }

  private static Map<String, String> selector(RebuildImageRequest request) {
    String image =
        FieldChecks.requiredText(
            "docker_image", request.getDockerImage(), FieldChecks.MAX_LABEL_VALUE_CHARS);
    Map<String, String> selector = new HashMap<>(request.getLabelSelectorMap());
    String other = selector.put(BuildRequests.DOCKER_IMAGE, image);
    if (other != null && !other.equals(image)) {
      throw ApiErrors.invalid(
          "label_selector[\"docker_image\"]", other, "contradicts docker_image");
    }
    return FieldChecks.labels("label_selector", selector);
  }

  private RequestBuild wanted(RegistryView view, Map<String, String> selector) {
    AssetQuery query =
        AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS).labelled(selector).limit(1);
    Optional<Asset> former = view.found(query).assets().stream().findFirst();
    RequestBuild wanted =
        BuildRequests.again(view, selector, former, builds.timeout()).setByOperator(true).build();
    Optional<String> refusal = builds.whyNoRebuild(view, wanted);
    if (refusal.isPresent()) {
      throw ApiErrors.failedPrecondition(
          "docker_image: "
              + ApiErrors.quoted(wanted.getImage())
              + " cannot be built: "
              + refusal.get());
    }
    return wanted;
  }
}
