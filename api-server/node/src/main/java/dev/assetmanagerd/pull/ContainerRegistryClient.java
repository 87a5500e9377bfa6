package dev.assetmanagerd.pull;

import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.oci.ImageSourceErrors;
import dev.assetmanagerd.oci.Manifest;
import dev.assetmanagerd.settings.PullSettings;
import dev.assetmanagerd.storage.http.WebClient;
import dev.assetmanagerd.storage.http.WebProxy;
import dev.assetmanagerd.storage.http.WebResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads one repository, by the pull side of the distribution specification. For one thread. */
final class ContainerRegistryClient extends ImageSource {
  private static final Logger log = LoggerFactory.getLogger(ContainerRegistryClient.class);

  private final WebClient web;
  private final PullSettings settings;
  private final ImageReference image;
  private final ContainerRegistryLogins logins;

  private String scheme = "https";

  interface Task<T> {
    T run(ContainerRegistryClient registry) throws IOException;
  }

  /**
   * @param own replaces the cluster's logins
   */
  ContainerRegistryClient(
      WebClient web,
      PullSettings settings,
      ImageReference image,
      Optional<ContainerRegistryLogin> own) {
    this.web = web;
    this.settings = settings;
    this.image = image;
    this.logins = new ContainerRegistryLogins(web, settings, image, own);
  }

  /**
   * Runs a task with the image's mirror, if it has one, and with its registry if the mirror fails.
   */
  static <T> T use(WebClient web, PullSettings settings, ImageReference image, Task<T> task)
      throws IOException {
    String mirror = settings.mirrors().get(image.registry());
    try {
      return task.run(
          new ContainerRegistryClient(
              web, settings, mirror == null ? image : image.at(mirror), Optional.empty()));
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
      return task.run(new ContainerRegistryClient(web, settings, image, Optional.empty()));
    }
  }

  @Override
  String version() {
    return image.version();
  }

  @Override
  InputStream openManifest(String version) throws IOException {
    return get("manifests/" + version);
  }

  @Override
  InputStream openBlob(Manifest.Descriptor blob) throws IOException {
    WebResponse response = get("blobs/" + blob.digest());
    response.markVerified(blob.size());
    return response;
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
      if (!mayLackTls || !scheme.equals("https") || hasAnswered()) {
        throw e;
      }
      if (!settings.web().allowPlain()) {
        throw ImageSourceErrors.unusable(
            image.host() + " has no TLS; that needs HTTP_SOURCE_ALLOW_PLAIN");
      }
      scheme = "http";
      return get(path);
    }
  }
}
