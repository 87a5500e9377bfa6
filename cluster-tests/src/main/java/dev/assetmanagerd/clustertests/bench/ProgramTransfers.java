package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.s3server.S3Server;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Transfers with another client's command line.
 *
 * @param name of the program
 * @param copy its command that copies
 * @param remove its command that deletes
 * @param object in the program's notation
 */
record ProgramTransfers(
    String name,
    String copy,
    String remove,
    String object,
    Map<String, String> environment,
    Path log)
    implements S3Contender {
  private static final Duration LIMIT = Duration.ofMinutes(10);

  static ProgramTransfers rclone(URI server, String bucket, Path directory) {
    return new ProgramTransfers(
        "rclone",
        "copyto",
        "deletefile",
        ":s3:" + bucket + "/rclone",
        Map.of(
            "RCLONE_S3_PROVIDER",
            "Minio",
            "RCLONE_S3_ENDPOINT",
            server.toString(),
            "RCLONE_S3_ACCESS_KEY_ID",
            S3Server.KEY,
            "RCLONE_S3_SECRET_ACCESS_KEY",
            S3Server.SECRET,
            "AWS_CA_BUNDLE",
            ""),
        directory.resolve("rclone.log"));
  }

  static ProgramTransfers mc(URI server, String bucket, Path directory) {
    return new ProgramTransfers(
        "mc",
        "cp",
        "rm",
        "bench/" + bucket + "/mc",
        Map.of(
            "MC_HOST_bench",
            "http://%s:%s@%s".formatted(S3Server.KEY, S3Server.SECRET, server.getAuthority()),
            "MC_CONFIG_DIR",
            directory.resolve("mc").toString()),
        directory.resolve("mc.log"));
  }

  @Override
  public void upload(Path file) throws IOException {
    run(name, copy, file.toString(), object);
  }

  @Override
  public void download(Path target) throws IOException {
    run(name, copy, object, target.toString());
  }

  @Override
  public void delete() throws IOException {
    run(name, remove, object);
  }

  private void run(String... command) throws IOException {
    try (ChildProcess process = ChildProcess.start(name, List.of(command), environment, log)) {
      if (!process.await(LIMIT) || process.exitCode() != 0) {
        throw new IOException(name + " failed, see " + log);
      }
    }
  }
}
