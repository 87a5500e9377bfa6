package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.testsupport.S3Server;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Builds shell commands that copy a file to or from a test server, with a tool's default settings.
 */
enum S3Tool {
  CURL,
  RCLONE,
  S5CMD;

  /** Returns the installed tools that use several connections. Fails if there is none. */
  static List<S3Tool> parallel() {
    List<S3Tool> found = Stream.of(RCLONE, S5CMD).filter(S3Tool::isInstalled).toList();
    if (found.isEmpty()) {
      throw new IllegalStateException("the throttled rows need rclone or s5cmd on the PATH");
    }
    return found;
  }

  private boolean isInstalled() {
    return Stream.of(System.getenv("PATH").split(":"))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, toString())));
  }

  /**
   * @param object BUCKET/KEY. Use a new key each time, because rclone skips a file that is already
   *     there
   */
  String upload(URI server, Path file, String object) {
    return command(server) + (this == CURL ? " -T '" : " '") + file + "' " + url(server, object);
  }

  /**
   * @param file must not exist. For curl, "-" is the standard output
   */
  String download(URI server, String object, Path file) {
    return command(server)
        + " "
        + url(server, object)
        + (this == CURL ? " -o '" : " '")
        + file
        + "'";
  }

  static String delete(URI server, String object) {
    return CURL.command(server) + " -X DELETE " + CURL.url(server, object);
  }

  private String url(URI server, String object) {
    return switch (this) {
      case CURL -> server + "/" + object;
      case RCLONE -> ":s3:" + object;
      case S5CMD -> "s3://" + object;
    };
  }

  /** The empty environment keeps the user's own settings and proxies out of the measurement. */
  private String command(URI server) {
    return "env -i PATH=\"$PATH\" HOME=/nonexistent AWS_EC2_METADATA_DISABLED=true "
        + switch (this) {
          case CURL ->
              "curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u %s:%s"
                  .formatted(S3Server.KEY, S3Server.SECRET);
          case RCLONE ->
              "rclone copyto --config '' --s3-provider Minio --s3-access-key-id %s --s3-secret-access-key %s --s3-endpoint %s"
                  .formatted(S3Server.KEY, S3Server.SECRET, server);
          case S5CMD ->
              "AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s s5cmd --endpoint-url %s cp"
                  .formatted(S3Server.KEY, S3Server.SECRET, server);
        };
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
