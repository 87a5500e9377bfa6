package dev.assetmanagerd.pull;

import dev.assetmanagerd.call.ApiErrors;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A manifest or an index of OCI or Docker, as far as it is needed. Gson fills it. */
record Manifest(
    @Nullable List<Descriptor> manifests,
    @Nullable Descriptor config,
    @Nullable List<Descriptor> layers) {
  static final String TYPES =
      "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
          + "application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json";

  record Descriptor(
      String mediaType,
      String digest,
      long size,
      @Nullable Platform platform,
      @Nullable Map<String, String> annotations) {
    Descriptor {
      // The digest becomes a part of a URL.
      if (mediaType == null
          || digest == null
          || !digest.matches("sha256:[0-9a-f]{64}")
          || size < 0) {
        throw new IllegalArgumentException("a descriptor needs a media type, a SHA-256 and a size");
      }
    }

    String annotation(String key) {
      return annotations == null ? "" : Objects.requireNonNullElse(annotations.get(key), "");
    }
  }

  record Platform(@Nullable String os, @Nullable String architecture, @Nullable String variant) {
    private static final Map<String, String> OF_KERNEL =
        Map.of("x86_64", "amd64", "aarch64", "arm64", "i386", "386");

    /** Takes "linux/arm64/v8", "arm64" or "aarch64". */
    static Platform parse(String field, String text) {
      if (!text.matches("(linux/)?[a-z0-9_]+(/v[0-9.]+)?")) {
        throw ApiErrors.invalid(field, text, "must be like linux/amd64 or linux/arm64/v8");
      }
      String[] parts = text.replaceFirst("^linux/", "").split("/", 2);
      return new Platform(
          "linux", OF_KERNEL.getOrDefault(parts[0], parts[0]), parts.length > 1 ? parts[1] : null);
    }

    boolean accepts(@Nullable Platform offered) {
      return offered != null
          && Objects.equals(os, offered.os)
          && Objects.equals(architecture, offered.architecture)
          && (variant == null || offered.variant == null || variant.equals(offered.variant));
    }

    @Override
    public String toString() {
      return os + "/" + architecture + (variant == null ? "" : "/" + variant);
    }
  }

  /** Returns the entry of an index for a platform. */
  static Descriptor choose(List<Descriptor> manifests, Platform wanted) {
    return manifests.stream()
        .filter(
            entry ->
                wanted.accepts(entry.platform())
                    || (manifests.size() == 1 && entry.platform() == null))
        .findFirst()
        .orElseThrow(
            () ->
                ApiErrors.notFound(
                    "platform: the image is not made for %s, only for %s"
                        .formatted(
                            wanted,
                            manifests.stream()
                                .map(entry -> String.valueOf(entry.platform()))
                                .distinct()
                                .collect(Collectors.joining(", ")))));
  }

  boolean isContainerImage() {
    return config != null
        && config
            .mediaType()
            .matches(
                "application/vnd\\.(oci\\.image\\.config|docker\\.container\\.image)\\.v1\\+json");
  }
}
