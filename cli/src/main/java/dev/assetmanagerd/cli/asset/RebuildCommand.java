package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.build.v1.AutomaticBuild;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.build.v1.RebuildImageRequest;
import dev.assetmanagerd.build.v1.RebuildImageResponse;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.v1.GetPullRequest;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.model.Standings;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "rebuild",
    description = {
      "Builds a container image again, for example because its tag has moved, and prints the new asset.",
      "VMs get the former image until the new one is stored, and also if the build fails. The build"
          + " continues if you stop this command."
    })
final class RebuildCommand extends MutatingCommand {
  private static final Duration PAUSE = Duration.ofMillis(500);

  /** Enough for a change of leader, or the restart of a single node. */
  private static final Duration RETRY_TIMEOUT = Duration.ofMinutes(2);

  @Parameters(
      paramLabel = "IMAGE",
      description = "The name that VMs ask for, such as nginx:latest.")
  private String image = "";

  @Option(
      names = "--label",
      paramLabel = "KEY=VALUE",
      description = "Chooses among several images of that name, such as arch=arm64.")
  private List<OptionConverters.Label> labels = new ArrayList<>();

  @Option(
      names = "--no-wait",
      description = "Starts the build without waiting for it. \"build list\" shows its progress.")
  private boolean noWait;

  @Override
  protected int run(NodeClient client) {
    var request =
        RebuildImageRequest.newBuilder()
            .setDockerImage(image)
            .putAllLabelSelector(OptionConverters.Label.map(labels))
            .build();
    RebuildImageResponse begun = change(client, BuildServiceGrpc.getRebuildImageMethod(), request);
    if (noWait) {
      return print(begun, begun.getBuild().getKey());
    }
    var get = GetAssetRequest.newBuilder().setId(await(client, begun.getBuild())).build();
    GetAssetResponse built = read(client, AssetManagerServiceGrpc.getGetAssetMethod(), get);
    Standing standing =
        AssetNameResolver.image(image, client)
            .getStandingsOrDefault(get.getId(), Standing.getDefaultInstance());
    if (Standings.isHeld(standing)) {
      err()
          .println(
              "warning: the name has moved during the build, so VMs do not get the new asset; to use it, run \"assetmanagerd image release\"");
    }
    return print(built, AssetTable.of(List.of(built.getAsset())));
  }

  /** Returns the id of the new asset. */
  private String await(NodeClient client, AutomaticBuild begun) {
    var request = GetPullRequest.newBuilder().setKey(begun.getKey()).build();
    String shown = "";
    AutomaticBuild build = begun;
    while (!build.getStatus().equals("completed")) {
      if (build.getStatus().equals("failed")) {
        throw new CallFailedException(
            Status.Code.FAILED_PRECONDITION,
            "the build of " + image + " failed: " + build.getErrorMessage());
      }
      String step =
          build.getErrorMessage().isEmpty() ? build.getCurrentStep() : build.getErrorMessage();
      if (forPeople() && !step.isEmpty() && !step.equals(shown)) {
        shown = step;
        err().println(TextTable.shown(step));
        err().flush();
      }
      NodeClient.pause(PAUSE, false);
      build = read(client, ImageServiceGrpc.getGetPullMethod(), request).getPull();
    }
    return build.getAssetId();
  }

  private static <Q, S> S read(NodeClient client, MethodDescriptor<Q, S> method, Q request) {
    return client.retry(
        Set.of(Status.Code.UNAVAILABLE), RETRY_TIMEOUT, PAUSE, () -> client.read(method, request));
  }
}
