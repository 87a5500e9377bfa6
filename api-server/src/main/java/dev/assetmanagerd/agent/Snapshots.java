package dev.assetmanagerd.agent;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.host.prepare.AssetSource.Found;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.raft.Ulids;
import dev.assetmanagerd.set.HostFacts;
import dev.assetmanagerd.set.Manifests;
import dev.assetmanagerd.set.SetContent;
import dev.assetmanagerd.set.v1.AwaitSnapshotRequest;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.PublishSnapshotResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Publishes the files of this host's VMs as sets. Thread-safe; blocks. */
final class Snapshots {
  private record Answered(PublishSnapshotRequest request, PublishSnapshotResponse response) {}

  private final ClusterAssets assets;
  private final Preparation preparation;
  private final Supplier<SnapshotCopy> copies;
  private final SnapshotUploads uploads;
  private final Ulids ids = new Ulids(new SecureRandom());

  /** By caller and idempotency key. */
  private final Cache<String, Answered> answered =
      CacheBuilder.newBuilder().maximumSize(1000).expireAfterWrite(Duration.ofHours(1)).build();

  Snapshots(
      ClusterAssets assets,
      Preparation preparation,
      Supplier<SnapshotCopy> copies,
      SnapshotUploads uploads) {
    this.assets = assets;
    this.preparation = preparation;
    this.copies = copies;
    this.uploads = uploads;
  }

  PublishSnapshotResponse publish(PublishSnapshotRequest request, Metadata received) {
    CallScope scope = CallScope.current();
    Optional<String> key = scope.idempotencyKey().map(given -> scope.callerName() + " " + given);
    Answered before = key.map(answered::getIfPresent).orElse(null);
    if (before != null) {
      if (!before.request().equals(request)) {
        throw ApiErrors.invalid("header Idempotency-Key", "was used for another request");
      }
      scope.replayed();
      return before.response();
    }
    CreateSetRequest.Builder set = checked(request);
    received.discardAll(CallHeaders.IDEMPOTENCY_KEY); // the upload gets its own
    copyAndUpload(
        scope, request, set, Cluster.passedOn(SetServiceGrpc.getUploadSnapshotMethod(), received));
    var response =
        PublishSnapshotResponse.newBuilder()
            .setId(set.getId())
            .setLeaseId(set.getLease().getLeaseId())
            .build();
    key.ifPresent(given -> answered.put(given, new Answered(request, response)));
    return response;
  }

  /** Refuses early what the node would refuse when the VM has gone on. */
  private CreateSetRequest.Builder checked(PublishSnapshotRequest request) {
    CreateSetRequest.Builder set =
        CreateSetRequest.newBuilder()
            .setId(
                request.getId().isEmpty() ? newId() : requireFree(Fields.id("id", request.getId())))
            .setName(Fields.text("name", request.getName(), Fields.MAX_NAME_CHARS))
            .putAllLabels(Fields.labels("labels", request.getLabelsMap()));
    Map<String, String> requires = new HashMap<>(HostFacts.machine());
    requires.put(HostFacts.MONITOR, request.getMonitor());
    requires.putAll(request.getRequiresMap());
    requires.values().removeIf(String::isEmpty);
    Variant.Builder variant =
        set.getManifestBuilder().addVariantsBuilder().putAllRequires(requires);
    request.getFilesList().forEach(file -> variant.addFilesBuilder().setName(file.getName()));
    Manifests.check(set.getManifest());
    if (request.hasLease()) {
      Fields.requiredText(
          "lease.acquired_by", request.getLease().getAcquiredBy(), Fields.MAX_NAME_CHARS);
      Fields.seconds("lease.ttl_seconds", request.getLease().getTtlSeconds());
      set.setLease(request.getLease().toBuilder().setLeaseId(newId()));
    }
    return set;
  }

  private String newId() {
    return ids.next(Clock.systemUTC().millis());
  }

  /** A paused VM does not wait long for this. The upload checks again. */
  private String requireFree(String id) {
    if (assets.cluster().nodes().outage().isEmpty()) {
      var call =
          assets
              .cluster()
              .call(
                  AssetManagerServiceGrpc.getGetAssetMethod(),
                  GetAssetRequest.newBuilder().setId(id).build(),
                  new Metadata());
      boolean exists = Await.failure(call, OfflineAnswers.WAIT).isEmpty() && call.isDone();
      call.cancel(false);
      if (exists) {
        throw ApiErrors.alreadyExists("id: asset " + ApiErrors.quoted(id) + " exists");
      }
    }
    return id;
  }

  private void copyAndUpload(
      CallScope scope,
      PublishSnapshotRequest request,
      CreateSetRequest.Builder set,
      Metadata headers) {
    SnapshotCopy copy = copies.get();
    boolean begun = false;
    try (VmFiles directory = preparation.open(scope, request.getDirectory())) {
      copy.copy(directory, request.getFilesList(), parent(scope, request));
      set.getManifestBuilder()
          .getVariantsBuilder(0)
          .clearFiles()
          .addAllFiles(copy.variant().getFilesList());
      Manifests.check(set.getManifest());
      Answers.checkAwaited();
      uploads.begin(set.build(), copy, headers);
      begun = true;
    } catch (PlacementException e) {
      throw VmDirectory.refused("directory", e);
    } catch (NoSuchFileException e) {
      throw ApiErrors.notFound("directory: " + e.getFile() + " does not exist");
    } catch (IOException e) {
      throw copy.explain(e);
    } finally {
      if (!begun) {
        copy.close();
      }
    }
  }

  private Map<SetFile, Asset> parent(CallScope scope, PublishSnapshotRequest request) {
    Map<SetFile, Asset> files = new LinkedHashMap<>();
    if (!request.getParent().isEmpty()) {
      // No channel: it may have moved since the VM started, and a diff would be merged onto other
      // memory.
      String id = Fields.id("parent", request.getParent());
      uploads.find(id).ifPresent(upload -> awaitParent(id, upload));
      Found parent = assets.resolve(scope, List.of(id)).get(0);
      if (!SetContent.isSet(parent.asset())) {
        throw ApiErrors.invalid("parent", id, "is not a set");
      }
      parent.content().variant(preparation.host(), request.getMonitor()).getFilesList().stream()
          .filter(file -> !file.getEmpty())
          .forEach(file -> files.put(file, parent.member(file)));
    }
    return files;
  }

  /** The VM is paused meanwhile, so its caller decides whether to wait longer. */
  private static void awaitParent(String id, CompletableFuture<Asset> upload) {
    var unused = Await.failure(upload, OfflineAnswers.WAIT);
    if (!upload.isDone()) {
      throw ApiErrors.unchanged(
          "parent: snapshot " + ApiErrors.quoted(id) + " is still being uploaded; await it first");
    }
  }

  /** Does not block. */
  CompletableFuture<CreateSetResponse> await(CallScope scope, AwaitSnapshotRequest request) {
    String id = Fields.id("id", request.getId());
    scope.doing("the snapshot is being uploaded");
    return Answers.inTime(
            uploads.find(id).orElseGet(() -> stored(id)), assets.cluster().timer(), "id")
        .thenApply(set -> CreateSetResponse.newBuilder().setAsset(set).build());
  }

  private CompletableFuture<Asset> stored(String id) {
    return assets
        .cluster()
        .call(
            SetServiceGrpc.getGetSetMethod(),
            GetSetRequest.newBuilder().setId(id).build(),
            new Metadata())
        .handle(
            (reply, failure) -> {
              if (failure == null) {
                return reply.message().getAsset();
              }
              throw Status.fromThrowable(failure).getCode() == Status.Code.NOT_FOUND
                  ? ApiErrors.notFound(
                      "id: there is no set "
                          + ApiErrors.quoted(id)
                          + ", and this agent uploads none; if it was restarted, publish the snapshot again")
                  : ApiErrors.of(failure);
            });
  }
}
