package dev.assetmanagerd.clustertests.chaos.workload;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.clustertests.chaos.workload.AssetSpec.Content;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.Ended;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.UnaryCaller.Answer;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import dev.assetmanagerd.label.v1.ChangeLabelsRequest;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.label.v1.LabelServiceGrpc;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.LocateAssetResponse;
import dev.assetmanagerd.prefetch.v1.PrefetchAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The calls of the {@link ImageClient}, and its writes to the images' sources. For one thread. */
final class ImageSteps {
  private static final String AHEAD_LABEL = "prepare_ahead";
  private static final Set<Host.State> PREFETCHING =
      Set.of(Host.State.STATE_QUEUED, Host.State.STATE_FETCHING, Host.State.STATE_COPYING);

  private final WorkloadState ground;
  private final Caller caller;
  private final ImageSources sources;
  private final String holder;
  private int prepares;

  ImageSteps(WorkloadState ground, Caller caller, ImageSources sources) {
    this.ground = ground;
    this.caller = caller;
    this.sources = sources;
    this.holder = ground.catalogue().run() + "-images";
  }

  /**
   * Adds an image unless it is available: it may have been purged or collected, or scrubbing may
   * have found its damage. Its source must not be damaged now.
   *
   * @return its location; empty if a call failed
   */
  @CanIgnoreReturnValue
  Optional<String> ensure(Image image) {
    Ended<Answer<GetAssetResponse>> read =
        call(Kind.GET_IMAGE, image)
            .unary(
                AssetManagerServiceGrpc.getGetAssetMethod(),
                GetAssetRequest.newBuilder().setId(image.id()).build(),
                answer -> Value.DONE);
    Answer<GetAssetResponse> found = read.answer();
    if (found == null) {
      return read.isNotFound() ? add(image) : Optional.empty();
    }
    Asset asset = found.message().getAsset();
    return asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE
        ? Optional.of(asset.getLocation())
        : add(image);
  }

  Optional<String> add(Image image) {
    Content content = image.content();
    Caller.Wording call = call(Kind.ADD_IMAGE, image).once();
    if (!image.onWeb()) {
      Ended<Asset> uploaded =
          call.upload(
              AssetSteps.metadata(image.id(), AssetType.ASSET_TYPE_DISK_IMAGE, content).build(),
              new RandomContent(content.seed(), content.size()),
              asset -> Value.DONE);
      return Optional.ofNullable(uploaded.answer()).map(Asset::getLocation);
    }
    // Named by its checksum, like a blob, so that placed files have that name.
    sources.web().put(content.sha256(), image.bytes());
    RegisterAssetRequest request =
        RegisterAssetRequest.newBuilder()
            .setId(image.id())
            .setName(image.id())
            .setType(AssetType.ASSET_TYPE_DISK_IMAGE)
            .setBackend(StorageBackend.STORAGE_BACKEND_HTTP)
            .setLocation(sources.web().url(content.sha256()))
            .setChecksum(content.sha256())
            .setSizeBytes(content.size())
            .build();
    Ended<?> registered =
        call.unary(AssetManagerServiceGrpc.getRegisterAssetMethod(), request, answer -> Value.DONE);
    return registered.isOk() ? Optional.of(request.getLocation()) : Optional.empty();
  }

  /**
   * Prepares an image, and records the checksum of the file.
   *
   * @param ahead the number of ready copies to ask for
   */
  @CanIgnoreReturnValue
  Ended<?> prepare(Kind kind, Image image, int ahead) {
    Path jails = ground.options().jails();
    PrepareAssetsRequest request =
        PrepareAssetsRequest.newBuilder()
            .addAssetIds(image.id())
            .setTargetPath(jails.resolve(holder).resolve(Integer.toString(prepares++)).toString())
            .setPreparedFor(holder)
            .build();
    return call(kind, image)
        .once()
        .with(Map.of("assetmanager-ahead", Integer.toString(ahead)))
        // A node holds a lease while it fetches or copies, and longer if it fails.
        .first(() -> ground.book().acquiring(image.id()))
        .unary(
            AssetManagerServiceGrpc.getPrepareAssetsMethod(),
            request,
            answer -> content(PreparedBytes.read(image.id(), answer.message()).sha256()));
  }

  /** Starts a prefetch on the node that the next call goes to. */
  void prefetch(Image image) {
    call(Kind.PREFETCH_IMAGE, image)
        .unary(
            PrefetchServiceGrpc.getPrefetchAssetMethod(),
            PrefetchAssetRequest.newBuilder()
                .setAssetId(image.id())
                .setHosts(caller.node())
                .build(),
            answer -> Value.DONE);
  }

  /** Returns whether that node says that it still prefetches. */
  boolean isPrefetching(Image image) {
    Answer<LocateAssetResponse> located =
        call(Kind.LOCATE_IMAGE, image)
            .unary(
                PrefetchServiceGrpc.getLocateAssetMethod(),
                LocateAssetRequest.newBuilder()
                    .setAssetId(image.id())
                    .setHosts(caller.node())
                    .build(),
                answer -> Value.DONE)
            .answer();
    return located != null
        && located.message().getHostsList().stream()
            .anyMatch(host -> PREFETCHING.contains(host.getState()));
  }

  /** Sets or removes the label with which every node keeps a ready copy. */
  void relabel(Image image, boolean ahead) {
    Edit.Builder edit = Edit.newBuilder().setAssetId(image.id());
    call(Kind.RELABEL_IMAGE, image)
        .once()
        .unary(
            LabelServiceGrpc.getChangeLabelsMethod(),
            ChangeLabelsRequest.newBuilder()
                .addEdits(ahead ? edit.putSet(AHEAD_LABEL, "true") : edit.addRemove(AHEAD_LABEL))
                .build(),
            answer -> Value.DONE);
  }

  /** Uses force, because a node that failed while it copied the image leaves a lease. */
  @CanIgnoreReturnValue
  Ended<?> delete(Image image, boolean now) {
    return call(Kind.DELETE_IMAGE, image)
        .once()
        .unary(
            AssetManagerServiceGrpc.getDeleteAssetMethod(),
            DeleteAssetRequest.newBuilder().setId(image.id()).setForce(true).setNow(now).build(),
            answer -> Value.DONE);
  }

  void undelete(Image image) {
    call(Kind.UNDELETE_IMAGE, image)
        .once()
        .unary(
            GarbageServiceGrpc.getUndeleteAssetMethod(),
            UndeleteAssetRequest.newBuilder().setAssetId(image.id()).build(),
            answer -> Value.DONE);
  }

  /** Changes one byte at the source. The history says which wrong file a VM may get meanwhile. */
  void damage(Image image, String location) {
    byte[] damaged = image.damagedBytes();
    boolean unverified = !image.onWeb() && sources.readInPlace();
    Value effect = unverified ? content(Image.sha256(damaged)) : Value.DONE;
    call(Kind.DAMAGE_IMAGE, image).locally(() -> write(image, location, damaged), effect);
  }

  void restore(Image image, String location) {
    call(Kind.RESTORE_IMAGE, image)
        .locally(() -> write(image, location, image.bytes()), Value.DONE);
  }

  private void write(Image image, String location, byte[] bytes) {
    if (image.onWeb()) {
      sources.web().put(image.content().sha256(), bytes);
      return;
    }
    try {
      sources.store().overwrite(location, bytes, image.damagedPosition());
    } catch (IOException e) {
      throw new UncheckedIOException("cannot overwrite the blob " + location, e);
    }
  }

  private Caller.Wording call(Kind kind, Image image) {
    return caller.call(
        kind, List.of(image.id()), Input.of(Map.of(Terms.CONTENT, image.content().sha256())));
  }

  private static Value content(String sha256) {
    return Value.saying(Map.of(Terms.CONTENT, sha256));
  }
}
