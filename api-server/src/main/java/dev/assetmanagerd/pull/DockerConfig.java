package dev.assetmanagerd.pull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The passwords in a config.json, as "docker login" and "podman login" write it. */
record DockerConfig(@Nullable Map<String, @Nullable Login> auths) {
  record Login(@Nullable String auth, @Nullable String username, @Nullable String password) {
    Optional<String> basic() {
      if (auth != null && !auth.isBlank()) {
        return Optional.of(
            Base64.getEncoder().encodeToString(Base64.getDecoder().decode(auth.strip())));
      }
      return username == null || password == null
          ? Optional.empty()
          : Optional.of(
              Base64.getEncoder().encodeToString((username + ":" + password).getBytes(UTF_8)));
    }
  }

  /**
   * Returns the value of a header Authorization for an image. The longest entry that fits counts.
   * Errors never show what is in the file.
   */
  static Optional<String> authorization(Path file, ImageReference image) {
    try {
      DockerConfig config =
          new Gson().fromJson(FileText.decode(Files.readAllBytes(file)), DockerConfig.class);
      if (config == null || config.auths() == null) {
        throw new JsonParseException("no auths");
      }
      String name = image.registry() + "/" + image.repository() + "/";
      return config.auths().entrySet().stream()
          .filter(entry -> entry.getValue() != null && name.startsWith(prefix(entry.getKey())))
          .sorted((one, other) -> prefix(other.getKey()).length() - prefix(one.getKey()).length())
          .flatMap(entry -> Objects.requireNonNull(entry.getValue()).basic().stream())
          .findFirst()
          .map(basic -> "Basic " + basic);
    } catch (IOException e) {
      throw ApiErrors.failedPrecondition("REGISTRY_AUTH_FILE: " + FileText.describe(e));
    } catch (JsonParseException | IllegalArgumentException e) {
      throw ApiErrors.failedPrecondition(
          "REGISTRY_AUTH_FILE: "
              + file
              + " must be JSON with \"auths\", whose \"auth\" values are base64");
    }
  }

  /** Docker also writes URLs, such as {@code https://index.docker.io/v1/}. */
  private static String prefix(String key) {
    String[] parts =
        key.replaceFirst("^https?://([^/]*).*", "$1").replaceFirst("/*$", "/").split("/", 2);
    return ImageReference.canonical(parts[0]) + "/" + parts[1];
  }
}
