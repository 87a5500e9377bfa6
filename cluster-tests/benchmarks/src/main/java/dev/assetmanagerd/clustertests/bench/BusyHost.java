package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.network.Host;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** An agent with many prepared directories, in a cluster with many retention rules. */
final class BusyHost implements AutoCloseable {
  static final int DIRECTORIES = 2000;
  static final int RULES = 100;

  private static final int IMAGES = 10;

  private final LargeFleet fleet;
  private final Agents agents;
  private final ChildProcess agent;

  BusyHost(LargeFleet fleet) throws IOException {
    this.fleet = fleet;
    this.agents = new Agents(fleet.cluster(), fleet.directory.resolve("busy"), 0);
    this.agent = agents.startReal(agents.first());
  }

  /** Returns the commands that the log got until all directories were prepared and recorded. */
  long fill() throws Exception {
    for (int team = 0; team < RULES; team++) {
      VmFleet.call(
          fleet.first().apiAddress(),
          "assetmanagerd.retention.v1.RetentionService/SetRetentionRule",
          "{'rule': {'name': 'team-%d', 'labels': {'team': '%d'}, 'per': 'service', 'keep': 1}}"
              .formatted(team, team));
    }
    for (int image = 0; image < IMAGES; image++) {
      fleet.upload("placed-" + image, AssetType.ASSET_TYPE_ROOTFS, Map.of("team", "1"), 100);
    }
    fleet.settle();
    long before = commands();
    Host host = agents.first();
    try (LightHttp http = new LightHttp(host.apiAddress())) {
      for (int vm = 0; vm < DIRECTORIES; vm++) {
        var _ =
            http.post(
                "/" + VmFleet.ASSETS + "PrepareAssets",
                PrepareAssetsRequest.newBuilder()
                    .addAllAssetIds(List.of("placed-" + vm % IMAGES))
                    .setTargetPath(agents.jails(host).resolve("vm-" + vm).toString())
                    .build()
                    .toByteArray());
      }
    }
    fleet.awaitQuery(
        "the host's directories are recorded",
        "SELECT count(*) = " + IMAGES + " FROM prepared_assets");
    return commands() - before;
  }

  private long commands() {
    return fleet.cluster().statuses(false).getFirst().getWriteCounters().getCommands();
  }

  @Override
  public void close() {
    agent.close();
    agents.close();
  }
}
