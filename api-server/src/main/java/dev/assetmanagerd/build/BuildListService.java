package dev.assetmanagerd.build;

import dev.assetmanagerd.build.v1.AutomaticBuild;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.build.v1.ListBuildsRequest;
import dev.assetmanagerd.build.v1.ListBuildsResponse;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.registry.sql.PageBytes;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The service that lists automatic builds for operators. */
public final class BuildListService {
  /** A page token is the last key of the previous page. */
  private static final Pattern TOKEN = Pattern.compile("[0-9a-f]{64}");

  private final RegistryAccess registry;

  public BuildListService(RegistryAccess registry) {
    this.registry = registry;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(BuildServiceGrpc.getListBuildsMethod(), this::list);
  }

  private ListBuildsResponse list(CallScope scope, ListBuildsRequest request) {
    int size = PageLimits.size(request.getPageSize());
    String after = after(request.getPageToken());
    var builds =
        registry.readAndWait(
            scope, registry.deadline(), view -> view.builds().page(after, size + 1));
    return page(builds, size);
  }

  private static @Nullable String after(String token) {
    if (token.isEmpty()) {
      return null;
    }
    if (!TOKEN.matcher(token).matches()) {
      throw ApiErrors.invalid("page_token", token, "was not returned by ListBuilds");
    }
    return token;
  }

  /** Ends the page early if the message would become too large. */
  private static ListBuildsResponse page(List<Build> builds, int size) {
    ListBuildsResponse.Builder page = ListBuildsResponse.newBuilder();
    long bytes = 0;
    for (Build build : builds) {
      bytes += build.getSerializedSize();
      if (page.getBuildsCount() == size || (bytes > PageBytes.MAX && page.getBuildsCount() > 0)) {
        return page.setNextPageToken(page.getBuilds(page.getBuildsCount() - 1).getKey()).build();
      }
      page.addBuilds(shown(build));
    }
    return page.build();
  }

  public static AutomaticBuild shown(Build build) {
    // The last progress that builderd reported is from before the end of the build.
    boolean completed = build.getState() == Build.State.STATE_COMPLETED;
    return AutomaticBuild.newBuilder()
        .setKey(build.getKey())
        .setDockerImage(build.getImage())
        .putAllLabels(build.getBuildLabelsMap())
        .setStatus(BuildRequests.status(build))
        .setBuildId(build.getBuildId())
        .setAssetId(build.getAssetId())
        .setErrorMessage(build.getError())
        .setAttempt(build.getAttempt())
        .setProgressPercent(completed ? 100 : build.getPercent())
        .setCurrentStep(completed ? "" : build.getCurrentStep())
        .setRequestedAt(build.getRequestedAt())
        .setChangedAt(build.getChangedAt())
        .build();
  }
}
