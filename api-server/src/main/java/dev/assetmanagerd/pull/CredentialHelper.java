package dev.assetmanagerd.pull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.annotations.SerializedName;
import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.call.errors.ApiErrors;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Runs a program such as docker-credential-ecr-login. Its output is never shown or logged. */
final class CredentialHelper {
  private static final String PREFIX = "docker-credential-";
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private record Answer(
      @SerializedName("Username") @Nullable String user,
      @SerializedName("Secret") @Nullable String secret) {}

  private CredentialHelper() {}

  /**
   * Returns an anonymous login with the reason if the helper gives none, because the image may be
   * public.
   *
   * @param allowed names of helpers, or paths of their programs
   */
  static ContainerRegistryLogin ask(String name, List<String> allowed, String registry) {
    String about = "the credential helper " + ApiErrors.quoted(name);
    Optional<String> program =
        allowed.stream()
            .map(entry -> entry.contains(PREFIX) ? entry : PREFIX + entry)
            .filter(entry -> entry.substring(entry.lastIndexOf('/') + 1).equals(PREFIX + name))
            .findFirst();
    if (program.isEmpty()) {
      return ContainerRegistryLogin.anonymous(about + " is not in REGISTRY_CREDENTIAL_HELPERS");
    }
    try {
      Answer answer =
          new Gson()
              .fromJson(
                  run(
                      program.get(),
                      registry.equals(ImageReference.DOCKER_HUB)
                          ? "https://index.docker.io/v1/"
                          : registry),
                  Answer.class);
      if (answer == null
          || answer.user() == null
          || answer.secret() == null
          || answer.secret().isEmpty()) {
        return ContainerRegistryLogin.anonymous(about + " has no login for " + registry);
      }
      String advice = "check the name, and the login from " + about;
      return answer.user().equals("<token>")
          ? new ContainerRegistryLogin("", answer.secret(), "", advice)
          : new ContainerRegistryLogin(
              ContainerRegistryLogin.basic(answer.user(), answer.secret()), "", "", advice);
    } catch (JsonParseException e) {
      return ContainerRegistryLogin.anonymous(about + " has not printed JSON");
    } catch (IOException e) {
      return ContainerRegistryLogin.anonymous(
          about + " gave no login for " + registry + ": " + e.getMessage());
    }
  }

  private static String run(String program, String server) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(program, "get").redirectError(ProcessBuilder.Redirect.DISCARD);
    builder.environment().keySet().removeIf(name -> name.startsWith("UNKEY_"));
    try (TimedProcess helper = TimedProcess.start("the credential helper", builder, TIMEOUT)) {
      try (OutputStream in = helper.process().getOutputStream()) {
        in.write(server.getBytes(UTF_8));
      } catch (IOException e) {
        // A helper for one registry may have ended without reading.
      }
      // An answer fits into the pipe.
      int exitCode = helper.awaitExit();
      if (exitCode != 0) {
        throw new IOException("exit code " + exitCode);
      }
      InputStream out = helper.process().getInputStream();
      return new String(out.readNBytes(out.available()), UTF_8);
    }
  }
}
