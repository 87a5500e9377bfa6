package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.image.v1.PullAssetResponse;
import dev.assetmanagerd.image.v1.PullWithLoginRequest;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset pull}. */
@Command(
    name = "pull",
    description = {
      "Downloads a file or container image into the cluster as an asset. Compressed"
          + " files are unpacked. A container image becomes an ext4 file system.",
      "The pull continues if this command is interrupted. Repeat the command to "
          + "wait for it again."
    })
final class PullCommand extends AbstractPullCommand {
  @Parameters(
      paramLabel = "SOURCE",
      description =
          "https://HOST/PATH, or an image such as nginx:1.27 or REGISTRY/NAME@sha256:DIGEST. It may begin with oci:// or docker://.")
  private String source = "";

  @Option(
      names = "--checksum",
      paramLabel = "HEX",
      description = "SHA-256 or SHA-512 of the file before decompression.")
  private String checksum = "";

  @Option(
      names = "--checksums",
      paramLabel = "URL",
      description = "URL of a checksum list that includes the file, such as SHA256SUMS.")
  private String checksums = "";

  @Option(
      names = "--no-wait",
      description = "Starts the pull without waiting for it. \"build list\" shows its progress.")
  private boolean noWait;

  @Option(
      names = "--username",
      paramLabel = "NAME",
      description =
          "Logs in to the container registry as this user, instead of using the "
              + "cluster's credentials.")
  private String username = "";

  @Option(
      names = "--password-file",
      converter = OptionConverters.FileNamesOrStream.class,
      paramLabel = "FILE",
      description =
          "A file with the password or access token for --username, or - for standard "
              + "input. The cluster does not store the password.")
  private @Nullable Path passwordFile;

  @Override
  protected int run(NodeClient client) throws IOException {
    require(
        username.isEmpty() == (passwordFile == null),
        "--username and --password-file must be given together");
    PullAssetRequest request =
        request(source).setChecksum(checksum).setChecksumsUrl(checksums).build();
    PullAssetResponse begun =
        passwordFile == null
            ? change(client, ImageServiceGrpc.getStartPullMethod(), request)
            : change(
                client,
                ImageServiceGrpc.getStartPullWithLoginMethod(),
                PullWithLoginRequest.newBuilder()
                    .setPull(request)
                    .setUsername(username)
                    .setPassword(password(passwordFile))
                    .build());

    if (noWait) {
      return print(begun, begun.getPull().getKey());
    }
    return finish(client, begun);
  }

  private static String password(Path file) throws IOException {
    try (InputStream in = file.toString().equals("-") ? System.in : Files.newInputStream(file)) {
      return FileText.decode(in.readNBytes(64 << 10)).strip();
    }
  }
}
