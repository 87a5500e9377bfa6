package dev.assetmanagerd.pull;

import com.google.common.base.Ascii;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.build.LocalBuilds;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.PullOrder;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.http.WebClient;
import dev.assetmanagerd.transfer.TransferModule;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the pulls and built-in builds of the leader. Their results take the path of an upload. */
public final class Pulls implements LocalBuilds.Maker, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Pulls.class);

  private static final String BUILDER = "assetmanagerd";

  private final PullSettings settings;
  private final RegistryAccess registry;
  private final TransferModule transfers;
  private final AssetFiles files;
  private final Duration fetchTimeout;
  private @Nullable WebClient web;

  /** Deletes what the builds of an earlier process have left. */
  public Pulls(
      PullSettings settings,
      RegistryAccess registry,
      TransferModule transfers,
      AssetFiles files,
      Duration fetchTimeout) {
    this.settings = settings;
    this.registry = registry;
    this.transfers = transfers;
    this.files = files;
    this.fetchTimeout = fetchTimeout;
    try {
      if (Files.isDirectory(settings.directory())) {
        DurableFiles.deleteRecursively(settings.directory());
      }
    } catch (IOException e) {
      log.warn("cannot delete the files of earlier builds: {}", e.toString());
    }
  }

  PullSettings settings() {
    return settings;
  }

  /** Most nodes never pull, and would only start later for it. */
  synchronized WebClient web() {
    if (web == null) {
      web = new WebClient(settings.web(), settings.anyHost());
    }
    return web;
  }

  @Override
  public void make(Build build, long term, LocalBuilds.Progress progress) {
    Optional<PullOrder> order = registry.readLocal(view -> view.pull(build.getKey()));
    try {
      PullAssetRequest.Builder request =
          order.isPresent()
              ? PullAssetRequest.newBuilder().mergeFrom(order.get().getRequest())
              : automatic(build);
      request
          .getMetadataBuilder()
          .setId(build.getSuggestedAssetId())
          .setBuildId(build.getBuildId());
      var node =
          new OfNode(order.map(PullOrder::getOrigin).orElse(null), request.getChannel(), term);
      new Pull(settings, web(), node, request.build(), new Meter(progress)).run();
    } catch (IOException e) {
      throw PullErrors.of(e);
    }
  }

  /** The result has the labels that builderd's would have. */
  private static PullAssetRequest.Builder automatic(Build build) {
    UploadAssetMetadata.Builder metadata =
        UploadAssetMetadata.newBuilder()
            .setName(Ascii.truncate(build.getImage(), Fields.MAX_NAME_CHARS, "…"))
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setCreatedBy(BUILDER)
            .setSourceImage(build.getImage())
            .putLabels("build_id", build.getBuildId())
            .putLabels("created_by", BUILDER)
            .putAllLabels(build.getBuildLabelsMap());
    return PullAssetRequest.newBuilder()
        .setSource(ImageReference.parse("docker_image", build.getImage()).toString())
        .setPlatform(build.getBuildLabelsOrDefault("arch", ""))
        .setMetadata(metadata);
  }

  private final class OfNode implements Pull.Cluster {
    private final @Nullable Origin origin;
    private final String channel;
    private final long term;

    OfNode(@Nullable Origin origin, String channel, long term) {
      this.origin = origin;
      this.channel = channel;
      this.term = term;
    }

    @Override
    public void store(UploadAssetMetadata metadata, ByteString companion, InputStream bytes) {
      Built built = Built.newBuilder().setMetadata(companion).setChannel(channel).build();
      CallScope scope =
          CallScope.ofJob(
              origin,
              command -> command.setOnlyInTerm(term).getRegisterAssetBuilder().setBuilt(built));
      var unused = transfers.receive(scope, metadata, bytes);
    }

    @Override
    public Asset overlay(String reference) {
      return registry.readLocal(view -> AssetReads.found(view, "overlay", reference));
    }

    @Override
    public InputStream open(Asset asset) throws IOException {
      try (LocalBlob file = files.hold(asset, fetchTimeout)) {
        return Files.newInputStream(file.path());
      }
    }
  }

  @Override
  public synchronized void close() {
    if (web != null) {
      web.close();
    }
  }
}
