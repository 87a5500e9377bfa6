package dev.assetmanagerd.pull;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.http.WebClient;
import dev.assetmanagerd.storage.http.WebProxy;
import dev.assetmanagerd.storage.http.WebResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads one repository, by the pull side of the distribution specification. For one thread. */
final class RegistryClient {
  private static final Logger log = LoggerFactory.getLogger(RegistryClient.class);
  private static final int MAX_INDEXES = 3;

  private final WebClient web;
  private final PullSettings settings;
  private final ImageReference image;
  private final RegistryLogins logins;
  private final Map<String, Manifest> manifests = new HashMap<>();
  private String scheme = "https";

  interface Task<T> {
    T run(RegistryClient registry) throws IOException;
  }

  private RegistryClient(WebClient web, PullSettings settings, ImageReference image) {
    this.web = web;
    this.settings = settings;
    this.image = image;
    this.logins = new RegistryLogins(web, settings, image);
  }

  /**
   * Runs a task with the image's mirror, if it has one, and with its registry if the mirror fails.
   */
  static <T> T use(WebClient web, PullSettings settings, ImageReference image, Task<T> task)
      throws IOException {
    String mirror = settings.mirrors().get(image.registry());
    try {
      return task.run(new RegistryClient(web, settings, mirror == null ? image : image.at(mirror)));
    } catch (IOException | StatusRuntimeException e) {
      StatusRuntimeException error =
          e instanceof IOException io ? PullErrors.of(io) : (StatusRuntimeException) e;
      if (mirror == null || ErrorReason.of(error) != ErrorReason.SOURCE_FAILED) {
        throw e;
      }
      try {
        web.check("https://" + image.host() + "/");
      } catch (IOException onlyTheMirrorIsAllowed) {
        throw e;
      }
      String why = error.getStatus().getDescription();
      log.warn("the mirror of {} has failed, so the registry is asked: {}", image, why);
      return task.run(new RegistryClient(web, settings, image));
    }
  }

  /** Returns the digest of the manifest for a platform. If an index names it, it is not fetched. */
  String resolve(Platform platform) throws IOException {
    String digest = fetchManifest(image.version());
    for (int indexes = 0; indexes <= MAX_INDEXES; indexes++) {
      if (manifest(digest).manifests() == null) {
        return digest;
      }
      Manifest.Descriptor chosen = manifest(digest).choose(platform);
      digest = chosen.digest();
      if (chosen.mediaType().matches(".*\\.manifest\\.v[12]\\+json")) {
        return digest;
      }
    }
    throw PullErrors.unusableSource("more than " + MAX_INDEXES + " indexes lead to its manifest");
  }

  Manifest manifest(String digest) throws IOException {
    return Objects.requireNonNull(
        manifests.get(manifests.containsKey(digest) ? digest : fetchManifest(digest)));
  }

  /** Returns its digest. */
  private String fetchManifest(String version) throws IOException {
    byte[] bytes;
    try (InputStream in = get("manifests/" + version)) {
      bytes = RegistryJson.read(in);
    }
    String digest =
        version.startsWith("sha512:")
            ? "sha512:" + Hashing.sha512().hashBytes(bytes)
            : "sha256:" + Hashing.sha256().hashBytes(bytes);
    if (version.contains(":") && !version.equals(digest)) {
      throw PullErrors.damagedSource("the manifest " + version + " has the digest " + digest);
    }
    manifests.put(digest, RegistryJson.parse(bytes, Manifest.class));
    return digest;
  }

  /** Opens a blob, whose digest is checked at its end. */
  Fetched open(Manifest.Descriptor blob, Meter meter) throws IOException {
    WebResponse response = get("blobs/" + blob.digest());
    response.markVerified(blob.size());
    return new Fetched(
        response,
        "the blob " + blob.digest(),
        blob.digest().replaceFirst(".*:", ""),
        blob.size(),
        meter);
  }

  ImageConfig config(Manifest.Descriptor blob, Meter meter) throws IOException {
    try (InputStream in = open(blob, meter)) {
      return RegistryJson.parse(RegistryJson.read(in), ImageConfig.class);
    }
  }

  private WebResponse get(String path) throws IOException {
    String url = scheme + "://" + image.host() + "/v2/" + image.repository() + "/" + path;
    try {
      return logins.requireSuccess(
          web.get(
              url,
              Map.of("Accept", path.startsWith("manifests/") ? Manifest.TYPES : "*/*"),
              logins),
          path);
    } catch (IOException e) {
      boolean mayLackTls =
          WebClient.lacksTls(e)
              || (settings.web().allowPlain()
                  && e.getCause() instanceof WebProxy.TunnelForbiddenException);
      if (!mayLackTls || !scheme.equals("https") || !manifests.isEmpty()) {
        throw e;
      }
      if (!settings.web().allowPlain()) {
        throw PullErrors.unusableSource(
            image.host() + " has no TLS; that needs HTTP_SOURCE_ALLOW_PLAIN");
      }
      scheme = "http";
      return get(path);
    }
  }
}
