package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RecordArchitecture;
import dev.assetmanagerd.model.Standings;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * On the leader, records the architecture of the kernels that came without it: the imported ones,
 * and those that are older than the format level.
 */
public record KernelInspection(RegistryAccess registry, AssetContentDetector contents)
    implements LeaderJob {
  private static final Logger log = LoggerFactory.getLogger(KernelInspection.class);
  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final int PAGE = 100;

  public static void start(NodeContext node, AssetContentDetector contents) {
    node.leaderJob("kernel-inspection", JobSchedule.every(INTERVAL))
        .interruptAtClose()
        .start(new KernelInspection(node.registry(), contents));
  }

  @Override
  public void run(long term) {
    for (List<String> ids = after(""); !ids.isEmpty(); ids = after(ids.getLast())) {
      for (String id : ids) {
        registry
            .readLocal(view -> view.asset(id))
            .filter(kernel -> kernel.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
            .ifPresent(kernel -> inspect(kernel, term));
      }
    }
  }

  private List<String> after(String id) {
    return registry.readLocal(view -> view.context().standings().kernelsWithoutArch(id, PAGE));
  }

  private void inspect(Asset kernel, long term) {
    ImageContent content;
    try {
      content = contents.of(kernel);
    } catch (StatusRuntimeException e) {
      // The store's own checks report this, and the next run tries again.
      log.debug("cannot read the kernel {}: {}", kernel.getId(), e.getMessage());
      return;
    }
    var _ =
        registry.proposeInTerm(
            term,
            Command.newBuilder()
                .setRecordArchitecture(
                    RecordArchitecture.newBuilder()
                        .setAssetId(kernel.getId())
                        .setChecksum(kernel.getChecksum())
                        .setArch(Standings.archName(content.architecture()))));
  }
}
