package dev.assetmanagerd.pull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.annotations.SerializedName;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.storage.http.WebClient;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLEncoder;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads one repository, by the pull side of the distribution specification. For one thread. */
final class RegistryClient {
  private static final int JSON_BYTES_MAX = 4 << 20;
  private static final int INDEXES_MAX = 3;
  private static final int ERROR_BYTES_MAX = 16 << 10;
  private static final Pattern PARAMETER = Pattern.compile("(\\w+)=(?:\"([^\"]*)\"|([^\\s,]*))");

  private record Token(
      @SerializedName(value = "token", alternate = "access_token") @Nullable String value) {}

  private record Errors(@Nullable List<Map<String, Object>> errors) {}

  /**
   * The manifest of one platform.
   *
   * @param digest of that manifest
   */
  record Found(String digest, Manifest manifest) {}

  private final WebClient web;
  private final PullSettings settings;
  private final ImageReference image;
  private String scheme = "https";
  private @Nullable String authorization;

  RegistryClient(WebClient web, PullSettings settings, ImageReference image) {
    this.web = web;
    this.settings = settings;
    this.image = image;
  }

  Found find(Manifest.Platform platform) throws IOException {
    String version = image.version();
    for (int indexes = 0; indexes <= INDEXES_MAX; indexes++) {
      byte[] bytes;
      try (InputStream in = get("manifests/" + version)) {
        bytes = small(in);
      }
      String digest = "sha256:" + Hashing.sha256().hashBytes(bytes);
      if (version.contains(":") && !version.equals(digest)) {
        throw ApiErrors.dataLoss("source: the manifest " + version + " has the digest " + digest);
      }
      Manifest manifest = parse(bytes, Manifest.class);
      List<Manifest.Descriptor> entries = manifest.manifests();
      if (entries == null) {
        return new Found(digest, manifest);
      }
      version = Manifest.choose(entries, platform).digest();
    }
    throw ApiErrors.failedPrecondition(
        "source: more than " + INDEXES_MAX + " indexes lead to its manifest");
  }

  /** Opens a blob, whose digest is checked at its end. */
  Fetched open(Manifest.Descriptor blob, Meter meter) throws IOException {
    return new Fetched(
        get("blobs/" + blob.digest()),
        "the blob " + blob.digest(),
        blob.digest().substring("sha256:".length()),
        blob.size(),
        meter);
  }

  ImageConfig config(Manifest.Descriptor blob, Meter meter) throws IOException {
    try (InputStream in = open(blob, meter)) {
      return parse(small(in), ImageConfig.class);
    }
  }

  private byte[] small(InputStream in) throws IOException {
    byte[] bytes = in.readNBytes(JSON_BYTES_MAX + 1);
    if (bytes.length > JSON_BYTES_MAX) {
      throw ApiErrors.failedPrecondition(
          "source: %s has sent more than %d MiB of JSON"
              .formatted(image.host(), JSON_BYTES_MAX >> 20));
    }
    return bytes;
  }

  private <T> T parse(byte[] json, Class<T> type) {
    try {
      T parsed = new Gson().fromJson(new String(json, UTF_8), type);
      if (parsed == null) {
        throw new JsonParseException("empty");
      }
      return parsed;
    } catch (RuntimeException e) { // Gson wraps what a constructor throws in a plain one
      throw ApiErrors.failedPrecondition(
          "source: %s has sent an invalid %s".formatted(image.host(), type.getSimpleName()));
    }
  }

  /** Logs in when the registry asks for it, also if a token has expired. */
  private WebClient.Response get(String path) throws IOException {
    WebClient.Response response = send(path);
    if (response.status() == 401 && !response.isRedirectedAway()) {
      response.close();
      authorization = authorize(response.header("WWW-Authenticate"));
      response = send(path);
    }
    return successful(response, path);
  }

  private WebClient.Response send(String path) throws IOException {
    Map<String, String> headers =
        new HashMap<>(Map.of("Accept", path.startsWith("manifests/") ? Manifest.TYPES : "*/*"));
    if (authorization != null) {
      headers.put("Authorization", authorization);
    }
    try {
      return web.get(
          scheme + "://" + image.host() + "/v2/" + image.repository() + "/" + path, headers);
    } catch (IOException e) {
      if (!WebClient.lacksTls(e) || !scheme.equals("https")) {
        throw e;
      }
      if (!settings.web().allowPlain()) {
        throw ApiErrors.failedPrecondition(
            "source: " + image.host() + " has no TLS; that needs HTTP_SOURCE_ALLOW_PLAIN");
      }
      scheme = "http";
      return send(path);
    }
  }

  private @Nullable String authorize(String challenge) throws IOException {
    Optional<String> basic =
        settings.authFile().flatMap(file -> DockerConfig.authorization(file, image));
    Map<String, String> parameters = new HashMap<>();
    for (Matcher found = PARAMETER.matcher(challenge); found.find(); ) {
      parameters.put(
          found.group(1).toLowerCase(Locale.ROOT), found.group(found.group(2) == null ? 3 : 2));
    }
    String realm = parameters.get("realm");
    if (!challenge.toLowerCase(Locale.ROOT).startsWith("bearer ") || realm == null) {
      return basic.orElse(null);
    }
    if (scheme.equals("https") && !realm.startsWith("https:")) {
      throw ApiErrors.failedPrecondition("source: " + image.host() + " wants a login without TLS");
    }
    String url =
        realm
            + (realm.contains("?") ? "&" : "?")
            + "scope="
            + URLEncoder.encode("repository:" + image.repository() + ":pull", UTF_8)
            + (parameters.containsKey("service")
                ? "&service=" + URLEncoder.encode(parameters.get("service"), UTF_8)
                : "");
    try (InputStream in =
        successful(
            web.get(url, basic.map(value -> Map.of("Authorization", value)).orElse(Map.of())),
            "a token")) {
      String token = parse(small(in), Token.class).value();
      return token != null && token.matches("[!-~]+") ? "Bearer " + token : null;
    }
  }

  private WebClient.Response successful(WebClient.Response response, String what)
      throws IOException {
    if (response.status() == 200) {
      return response;
    }
    try (response) {
      String message =
          "source: %s answered with status %d for %s of %s%s"
              .formatted(
                  image.host(), response.status(), what, image.repository(), reason(response));
      throw switch (response.status()) {
        case 401, 403 ->
            ApiErrors.permissionDenied(
                message + "; check the name, and that REGISTRY_AUTH_FILE has a password for it");
        case 404 -> ApiErrors.notFound(message);
        case 429 ->
            ApiErrors.resourceExhausted(
                message + "; log in with REGISTRY_AUTH_FILE, or use REGISTRY_MIRRORS");
        default ->
            response.status() >= 500
                ? ApiErrors.unavailable(message)
                : ApiErrors.failedPrecondition(message);
      };
    }
  }

  private static String reason(WebClient.Response response) {
    try {
      List<Map<String, Object>> errors =
          new Gson()
              .fromJson(new String(response.readNBytes(ERROR_BYTES_MAX), UTF_8), Errors.class)
              .errors();
      return errors == null
          ? ""
          : ": " + ApiErrors.quoted(String.valueOf(errors.get(0).get("message")));
    } catch (IOException | RuntimeException e) {
      return ""; // the status must do
    }
  }
}
