package dev.assetmanagerd.pull;

import com.google.common.io.ByteStreams;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.packing.Decompression;
import dev.assetmanagerd.pull.Manifest.Descriptor;
import dev.assetmanagerd.pull.Manifest.Platform;
import dev.assetmanagerd.rootfs.BadImageException;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.rootfs.FileTree;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.http.WebClient;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.net.URI;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches one source, and stores it as an asset. Use it once; it blocks. */
record Pull(
    PullSettings settings,
    WebClient web,
    Pull.Cluster cluster,
    PullAssetRequest request,
    Meter meter) {
  private static final Logger log = LoggerFactory.getLogger(Pull.class);

  static final String NO_OVERLAY = "none";

  private static final int LAYERS_MAX = 256;
  private static final int LIST_BYTES_MAX = 4 << 20;

  /** Keeps an entry of the log small. */
  private static final int METADATA_BYTES_MAX = 128 << 10;

  /** What a pull needs from its node. */
  interface Cluster {
    /** Stores the bytes up to the end of the stream, and registers the asset. */
    void store(UploadAssetMetadata metadata, ByteString companion, InputStream bytes)
        throws IOException;

    Asset overlay(String reference);

    InputStream open(Asset asset) throws IOException;
  }

  void run() throws IOException {
    if (request.getSource().startsWith(ImageReference.SCHEME)) {
      fromRegistry(ImageReference.parse("source", request.getSource()));
    } else {
      fromUrl();
    }
  }

  private void fromUrl() throws IOException {
    String path = URI.create(request.getSource()).getPath();
    String checksum = request.getChecksum();
    if (!request.getChecksumsUrl().isEmpty()) {
      try (InputStream list = get(request.getChecksumsUrl())) {
        checksum = ChecksumList.find(list.readNBytes(LIST_BYTES_MAX), path);
      } catch (IOException e) {
        throw PullErrors.of("checksums_url", e);
      }
    }
    try (WebClient.Response file = get(request.getSource())) {
      meter.expect(file.length(), 95);
      requireAllowed(file.length());
      storeFile(
          new Fetched(file, "the file", checksum, -1, meter),
          path.substring(path.lastIndexOf('/') + 1),
          request.getSource());
    }
  }

  private WebClient.Response get(String url) throws IOException {
    WebClient.Response response = web.get(url, Map.of());
    if (response.status() != 200) {
      response.close();
      throw response.failure();
    }
    return response;
  }

  private void requireAllowed(long bytes) {
    if (bytes > settings.maxBytes()) {
      throw ApiErrors.failedPrecondition(
          "source: has %d bytes; MAX_ASSET_SIZE is %d".formatted(bytes, settings.maxBytes()));
    }
  }

  /** A kernel unpacks its initrd itself, and sooner than it would read the unpacked one. */
  private void storeFile(Fetched file, String fileName, String origin) throws IOException {
    meter.begin("fetching");
    UploadAssetMetadata.Builder metadata = request.getMetadata().toBuilder().setSourceImage(origin);
    boolean asItIs = metadata.getType() == AssetType.ASSET_TYPE_INITRD;
    try (InputStream bytes = asItIs ? file : file.unpacked()) {
      byte[] head = bytes.readNBytes(ImageContent.HEAD_BYTES);
      if (metadata.getType() == AssetType.ASSET_TYPE_UNSPECIFIED) {
        ImageContent content = ImageContent.of(head);
        if (metadata.setType(content.type()).getType() == AssetType.ASSET_TYPE_UNSPECIFIED) {
          throw content.isFailedDownload()
              ? ApiErrors.invalid(
                  "source", "the file is " + content.description() + "; check its address")
              : ApiErrors.invalid(
                  "metadata.type", "must be given, because the file is " + content.description());
        }
      }
      if (metadata.getName().isEmpty()) {
        metadata.setName(
            fileName.isEmpty()
                ? metadata.getId()
                : asItIs ? fileName : Decompression.nameWithoutSuffix(fileName));
      }
      cluster.store(
          metadata.build(),
          ByteString.EMPTY,
          new SequenceInputStream(new ByteArrayInputStream(head), bytes));
    }
  }

  /** A mirror may be down, or lack the image or one of its layers. */
  private void fromRegistry(ImageReference image) throws IOException {
    String mirror = settings.mirrors().get(image.registry());
    if (mirror == null) {
      fromRegistry(image, image);
      return;
    }
    try {
      fromRegistry(image, image.at(mirror));
    } catch (IOException | StatusRuntimeException e) {
      String why =
          String.valueOf(
              (e instanceof IOException io ? PullErrors.of(io) : (StatusRuntimeException) e)
                  .getStatus()
                  .getDescription());
      if (!why.startsWith("source: ")) {
        throw e;
      }
      try {
        web.check("https://" + image.host() + "/");
      } catch (IOException onlyTheMirrorIsAllowed) {
        throw e;
      }
      log.warn("the mirror of {} has failed, so the registry is asked: {}", image, why);
      fromRegistry(image, image);
    }
  }

  private void fromRegistry(ImageReference image, ImageReference at) throws IOException {
    meter.begin("reading the manifest");
    RegistryClient registry = new RegistryClient(web, settings, at);
    Platform platform =
        Platform.parse(
            "platform",
            request.getPlatform().isEmpty()
                ? System.getProperty("os.arch")
                : request.getPlatform());
    RegistryClient.Found found = registry.find(platform);
    List<Descriptor> layers = Objects.requireNonNullElse(found.manifest().layers(), List.of());
    if (layers.isEmpty()
        || layers.size() > LAYERS_MAX
        || layers.stream().anyMatch(Objects::isNull)) {
      throw ApiErrors.failedPrecondition(
          "source: has %d layers in a known format; 1 to %d are allowed"
              .formatted(layers.size(), LAYERS_MAX));
    }
    layers.forEach(layer -> requireAllowed(layer.size()));
    String origin = image.withDigest(found.digest()).toString();
    long bytes = layers.stream().mapToLong(Descriptor::size).sum();
    if (found.manifest().isContainerImage()) {
      ImageConfig config =
          registry.config(Objects.requireNonNull(found.manifest().config()), meter);
      if (request.getPlatform().isEmpty()
          ? !"linux".equals(config.os())
          : !platform.accepts(config.platform())) {
        throw ApiErrors.failedPrecondition(
            "platform: the image is made for %s, not for %s"
                .formatted(config.platform(), platform));
      }
      meter.expect(bytes, 70);
      build(registry, layers, image, found.digest(), config);
      return;
    }
    if (layers.size() > 1 || !layers.get(0).annotation("io.deis.oras.content.unpack").isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "source: is an artifact of several files or a directory; push one file");
    }
    meter.expect(bytes, 95);
    String title = layers.get(0).annotation("org.opencontainers.image.title");
    try (Fetched file = registry.open(layers.get(0), meter)) {
      storeFile(file, title.isEmpty() ? image.repository() : title, origin);
    }
  }

  private void build(
      RegistryClient registry,
      List<Descriptor> layers,
      ImageReference image,
      String digest,
      ImageConfig config)
      throws IOException {
    UploadAssetMetadata.Builder metadata = rootfsMetadata(image, digest);
    Optional<String> missing = Ext4Writer.problem();
    if (missing.isPresent()) {
      throw ApiErrors.failedPrecondition(missing.get());
    }
    String named = request.getOverlay().isEmpty() ? settings.overlay() : request.getOverlay();
    Optional<Asset> overlay =
        named.equals(NO_OVERLAY) ? Optional.empty() : Optional.of(cluster.overlay(named));
    Path directory = Files.createTempDirectory(Files.createDirectories(settings.directory()), "");
    String part = "";
    try {
      FileTree tree = new FileTree(directory, settings.maxBytes());
      for (int i = 0; i < layers.size(); i++) {
        part = "layer %d of %d".formatted(i + 1, layers.size());
        meter.begin("fetching " + part);
        try (Fetched layer = registry.open(layers.get(i), meter)) {
          add(layer, tree::addLayer);
        }
      }
      if (overlay.isPresent()) {
        part = "overlay " + overlay.get().getId();
        try (Fetched archive =
            new Fetched(
                cluster.open(overlay.get()),
                "the " + part,
                overlay.get().getChecksum(),
                -1,
                meter)) {
          add(archive, tree::addOverlay);
        }
      }
      part = "source";
      ByteString companion =
          config.metadata(
              image.toString().substring(ImageReference.SCHEME.length()), digest, tree.init());
      if (companion.size() > METADATA_BYTES_MAX) {
        throw ApiErrors.failedPrecondition(
            "source: its command and environment have more than " + METADATA_BYTES_MAX + " bytes");
      }
      if (tree.init().isEmpty()) {
        log.warn("the image {} has no init; see BUILDER_OVERLAY", image);
      }
      meter.begin("writing the file system");
      long free = request.hasFreeBytes() ? request.getFreeBytes() : settings.freeBytes();
      Path file =
          Ext4Writer.write(
              tree, digest + overlay.map(Asset::getChecksum).orElse(""), free, settings.maxBytes());
      meter.begin("storing");
      try (InputStream bytes = Channels.newInputStream(SparseReader.open(file, 0))) {
        cluster.store(metadata.build(), companion, bytes);
      }
    } catch (BadImageException e) {
      throw ApiErrors.failedPrecondition(part + ": " + e.getMessage());
    } finally {
      Thread.interrupted(); // the files must go even if the pull was cancelled
      DurableFiles.deleteRecursively(directory);
    }
  }

  private interface Archives {
    void add(InputStream tar) throws IOException;
  }

  private void add(Fetched archive, Archives tree) throws IOException {
    try (InputStream tar = archive.unpacked()) {
      try {
        tree.add(tar);
      } catch (BadImageException e) {
        ByteStreams.exhaust(archive); // a wrong digest says more
        throw e;
      }
      ByteStreams.exhaust(archive);
    }
  }

  /** An automatic build has named its image already, as builderd does. Its digest is a label. */
  private UploadAssetMetadata.Builder rootfsMetadata(ImageReference image, String digest) {
    UploadAssetMetadata.Builder metadata = request.getMetadata().toBuilder();
    if (metadata.getType() == AssetType.ASSET_TYPE_KERNEL
        || metadata.getType() == AssetType.ASSET_TYPE_INITRD) {
      throw ApiErrors.invalid(
          "metadata.type",
          "is " + metadata.getType() + ", but a container image becomes a file system");
    }
    if (metadata.getType() == AssetType.ASSET_TYPE_UNSPECIFIED) {
      metadata.setType(AssetType.ASSET_TYPE_ROOTFS);
    }
    if (metadata.getName().isEmpty()) {
      metadata.setName(
          image.repository().replaceFirst(".*/", "")
              + (image.isDigest() ? "" : ":" + image.version()));
    }
    if (metadata.getSourceImage().isEmpty()) {
      return metadata.setSourceImage(image.withDigest(digest).toString());
    }
    return metadata.putLabels("image_digest", metadata.getLabelsOrDefault("image_digest", digest));
  }
}
