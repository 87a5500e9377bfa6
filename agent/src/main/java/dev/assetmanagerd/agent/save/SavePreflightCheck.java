package dev.assetmanagerd.agent.save;

import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.catalog.OfflineAnswers;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadAttempt;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Map;
import java.util.function.ToLongFunction;

/** Asks the cluster whether it would accept a save, before the caller is answered. */
record SavePreflightCheck(ClusterClient cluster, ClusterAssetResolver assets, SaveJournal journal)
    implements SavePipeline.Admission {
  @Override
  public SavePipeline.Verdict checkEstimate(SaveEntry entry, Map<String, Long> dataBytes) {
    try {
      return new SavePipeline.Verdict(
          check(entry, announced(entry, name -> Packs.maxBytes(dataBytes.getOrDefault(name, 0L)))),
          false);
    } catch (StatusRuntimeException e) {
      return new SavePipeline.Verdict(check(entry, announced(entry, name -> 0)), true);
    }
  }

  @Override
  public Variant checkPacks(SaveEntry entry, PendingSaveFiles files) throws IOException {
    UploadAttempt upload = new UploadAttempt(cluster, assets, journal, entry, files);
    upload.askCluster();
    Variant packs = upload.newPlan();
    var _ = check(entry, packs);
    return packs;
  }

  /** The files as they will be uploaded, with estimates for the sizes of their packs. */
  private static Variant announced(SaveEntryOrBuilder entry, ToLongFunction<String> packBytes) {
    Variant.Builder variant = entry.getContent().getVariant().toBuilder();
    for (SetFile.Builder file : variant.getFilesBuilderList()) {
      if (file.getAssetId().isEmpty()) {
        file.getPackBuilder()
            .setSparseDigest("0".repeat(64))
            .setSizeBytes(packBytes.applyAsLong(file.getName()));
      }
    }
    return variant.build();
  }

  /**
   * Throws if the cluster rejects the save. A paused VM waits only briefly; without an answer, the
   * result is empty.
   */
  private CheckSnapshotResponse check(SaveEntryOrBuilder entry, Variant variant) {
    CreateSetRequest request = UploadAttempt.request(journal, entry, variant);
    Manifests.check(request.getManifest());
    if (cluster.isConnected()) {
      var call = UploadAttempt.check(cluster, entry, request);
      var _ = Await.failure(call, OfflineAnswers.WAIT);
      try {
        if (!call.cancel(false)) {
          return ClusterClient.await(call).message();
        }
      } catch (StatusRuntimeException e) {
        if (UploadQueue.isRefusal(e)) {
          throw e;
        }
      }
    }
    return CheckSnapshotResponse.getDefaultInstance();
  }
}
