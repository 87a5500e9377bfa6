package dev.assetmanagerd.pull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Strings;
import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import com.google.common.hash.HashingInputStream;
import com.google.common.io.ByteStreams;
import com.google.gson.Gson;
import com.google.gson.annotations.SerializedName;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.packing.Decompression;
import dev.assetmanagerd.pull.Manifest.Descriptor;
import dev.assetmanagerd.rootfs.BadImageException;
import dev.assetmanagerd.rootfs.TarIndex;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The image in an OCI archive, or in the output of "docker save". */
final class ImageArchive extends ImageSource {
  static final String SCHEME = "archive://";

  /** Only such assets may be deleted by a pull. */
  static final String ID_PREFIX = "import-";

  private static final String FIRST = "first";

  /** An entry of Docker's manifest.json. */
  private record Saved(
      @SerializedName("Config") @Nullable String config,
      @SerializedName("RepoTags") @Nullable List<String> tags,
      @SerializedName("Layers") @Nullable List<String> layers) {}

  private record RootFs(@SerializedName("diff_ids") @Nullable List<String> digests) {}

  private record Config(@Nullable RootFs rootfs) {}

  private final Path file;
  private final TarIndex index;

  /** Docker's files by their digests. */
  private final Map<String, String> paths = new HashMap<>();

  private final byte[] first;
  private String name = "";

  ImageArchive(Path file) throws IOException {
    this.file = file;
    try (InputStream in = Files.newInputStream(file)) {
      this.index = new TarIndex(in);
    } catch (BadImageException e) {
      throw PullErrors.unusableSource("the archive is refused: " + e.getMessage());
    }
    this.first = index.find("index.json").isPresent() ? readOci() : readDocker();
  }

  /** The id of the asset in a pull's source, if that is an archive. */
  static Optional<String> idIn(String source) {
    return source.startsWith(SCHEME)
        ? Optional.of(source.substring(SCHEME.length()))
        : Optional.empty();
  }

  private byte[] readOci() throws IOException {
    byte[] json = read("index.json");
    List<Descriptor> images =
        Objects.requireNonNullElse(RegistryJson.parse(json, Manifest.class).manifests(), List.of());
    requireOne(
        images.stream()
            .map(image -> image.platform() == null ? image.digest() : nameOf(image))
            .distinct()
            .count());
    name = nameOf(images.get(0));
    return json;
  }

  private static String nameOf(Descriptor image) {
    String full = image.annotation("io.containerd.image.name");
    String reference = image.annotation("org.opencontainers.image.ref.name");
    // Some tools write only the tag there.
    return !full.isEmpty()
        ? full
        : reference.matches("\\w[\\w.-]*") ? "localhost/image:" + reference : reference;
  }

  /** Makes the manifest that a registry would have for these files. */
  private byte[] readDocker() throws IOException {
    Saved[] images = RegistryJson.parse(read("manifest.json"), Saved[].class);
    requireOne(images.length);
    Saved image = images[0];
    if (image == null
        || image.config() == null
        || image.layers() == null
        || image.layers().contains(null)) {
      throw PullErrors.unusableSource("the archive's manifest.json lacks Config or Layers");
    }
    name = image.tags() == null ? "" : Strings.nullToEmpty(Iterables.getFirst(image.tags(), ""));
    RootFs plain = RegistryJson.parse(read(image.config()), Config.class).rootfs();
    List<String> digests = plain == null || plain.digests() == null ? List.of() : plain.digests();
    if (digests.size() != image.layers().size()
        || !digests.stream()
            .allMatch(digest -> digest != null && digest.matches(ImageReference.DIGEST))) {
      throw PullErrors.unusableSource(
          "the archive's configuration lacks the digests of its layers");
    }
    List<Descriptor> layers = new ArrayList<>();
    for (int i = 0; i < digests.size(); i++) {
      String path = image.layers().get(i);
      layers.add(
          describe("layer.v1.tar", path, isCompressed(path) ? digestOf(path) : digests.get(i)));
    }
    return new Gson()
        .toJson(
            new Manifest(
                null,
                describe("config.v1+json", image.config(), digestOf(image.config())),
                layers,
                2))
        .getBytes(UTF_8);
  }

  private static void requireOne(long images) {
    if (images != 1) {
      throw PullErrors.unusableSource("the archive has " + images + " images; save exactly one");
    }
  }

  private Descriptor describe(String type, String path, String digest) {
    paths.put(digest, path);
    return new Descriptor(
        "application/vnd.oci.image." + type, digest, place(path).sizeBytes(), null, null);
  }

  private boolean isCompressed(String path) throws IOException {
    try (InputStream in = openFile(path)) {
      return Decompression.of(ByteBuffer.wrap(in.readNBytes(16))).isPresent();
    }
  }

  private String digestOf(String path) throws IOException {
    try (HashingInputStream in = new HashingInputStream(Hashing.sha256(), openFile(path))) {
      ByteStreams.exhaust(in);
      return "sha256:" + in.hash();
    }
  }

  /** An image need not have a name. */
  ImageReference name() {
    try {
      return ImageReference.parse("source", name);
    } catch (StatusRuntimeException e) {
      return new ImageReference("localhost", "image", "latest");
    }
  }

  @Override
  String version() {
    return FIRST;
  }

  @Override
  InputStream openManifest(String version) throws IOException {
    return version.equals(FIRST) ? new ByteArrayInputStream(first) : openDigest(version);
  }

  @Override
  InputStream openBlob(Descriptor blob) throws IOException {
    return openDigest(blob.digest());
  }

  private InputStream openDigest(String digest) throws IOException {
    return openFile(paths.getOrDefault(digest, "blobs/" + digest.replace(':', '/')));
  }

  private byte[] read(String path) throws IOException {
    try (InputStream in = openFile(path)) {
      return RegistryJson.read(in);
    }
  }

  private InputStream openFile(String path) throws IOException {
    TarIndex.Place place = place(path);
    return ByteStreams.limit(
        Channels.newInputStream(FileChannel.open(file).position(place.offset())),
        place.sizeBytes());
  }

  private TarIndex.Place place(String path) {
    return index
        .find(path)
        .orElseThrow(
            () ->
                PullErrors.unusableSource(
                    "the archive lacks "
                        + ApiErrors.quoted(path)
                        + "; it is cut off, or was saved for another platform"));
  }
}
