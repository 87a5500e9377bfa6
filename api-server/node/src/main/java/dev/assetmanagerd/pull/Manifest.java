package dev.assetmanagerd.pull;

import dev.assetmanagerd.call.ApiErrors;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A manifest or an index of OCI or Docker, as far as it is needed. Gson fills it. */
record Manifest(
    @Nullable List<Descriptor> manifests,
    @Nullable Descriptor config,
    @Nullable List<Descriptor> layers,
    @Nullable Integer schemaVersion) {
  private static final int MAX_LAYERS = 256;
  static final String TYPES =
      "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
          + "application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json";

  Manifest {
    manifests = manifests == null ? null : List.copyOf(manifests);
    layers = layers == null ? null : List.copyOf(layers);
  }

  record Descriptor(
      String mediaType,
      String digest,
      long size,
      @Nullable Platform platform,
      @Nullable Map<String, String> annotations) {
    Descriptor {
      platform = platform == null || platform.isMissing() ? null : platform;
      // The digest becomes a part of a URL.
      if (mediaType == null
          || digest == null
          || !digest.matches(ImageReference.DIGEST)
          || size < 0) {
        throw new IllegalArgumentException("a descriptor needs a media type, a digest and a size");
      }
    }

    String annotation(String key) {
      return annotations == null ? "" : Objects.requireNonNullElse(annotations.get(key), "");
    }
  }

  /** Returns the entry of an index that fits a platform best. One without a platform comes last. */
  Descriptor choose(Platform wanted) {
    List<Descriptor> entries = Objects.requireNonNull(manifests);
    return entries.stream()
        .filter(entry -> entry.platform() == null || wanted.runs(entry.platform()))
        .max(
            Comparator.comparingDouble(
                entry -> entry.platform() == null ? -1 : wanted.rank(entry.platform())))
        .orElseThrow(
            () ->
                ApiErrors.notFound(
                    "platform: the image is not made for %s, only for %s"
                        .formatted(
                            wanted,
                            entries.stream()
                                .map(entry -> String.valueOf(entry.platform()))
                                .filter(name -> !name.equals("unknown/unknown")) // attestations
                                .distinct()
                                .collect(Collectors.joining(", ")))));
  }

  /** Throws unless the layers can be used. */
  List<Descriptor> checkedLayers() {
    if (layers == null && Objects.equals(schemaVersion, 1)) {
      throw PullErrors.unusableSource(
          "has Docker's retired schema 1; convert it with: skopeo copy --format oci");
    }
    if (layers == null || layers.isEmpty() || layers.size() > MAX_LAYERS) {
      throw PullErrors.unusableSource(
          "has %d layers in a known format; 1 to %d are allowed"
              .formatted(layers == null ? 0 : layers.size(), MAX_LAYERS));
    }
    if (isContainerImage()
        && layers.stream().anyMatch(layer -> layer.mediaType().endsWith("+encrypted"))) {
      throw PullErrors.unusableSource("has encrypted layers; push the image without encryption");
    }
    return layers;
  }

  /** Old versions of Docker gave the configuration no type of its own. */
  boolean isContainerImage() {
    return config != null
        && (config
                .mediaType()
                .matches(
                    "application/vnd\\.(oci\\.image\\.config|docker\\.container\\.image)\\.v1\\+json")
            || (config.mediaType().equals("application/octet-stream")
                && layers != null
                && layers.stream()
                    .allMatch(layer -> layer.mediaType().contains(".docker.image.rootfs."))));
  }
}
