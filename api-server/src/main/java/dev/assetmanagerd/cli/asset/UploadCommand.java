package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.cli.base.ChangeCommand;
import dev.assetmanagerd.cli.base.Progress;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset upload}. */
@Command(
    name = "upload",
    description = {
      "Stores a file as a new asset. The exit code is 5 if the file changes meanwhile, and 8 if the stored bytes differ from it.",
      "With --resumable, an interrupted upload continues at the next node, or when the command is"
          + " run again.",
      "With --direct, the bytes go straight to a store such as S3 instead of through a node."
    })
final class UploadCommand extends ChangeCommand {
  private static final int MIN_CHUNK_BYTES = 1 << 10;
  private static final int MAX_CHUNK_BYTES = 1 << 20;

  @Parameters(paramLabel = "FILE", description = "The file.")
  private Path file = Path.of("");

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "Name of the asset. Default: the name of the file.")
  private String name = "";

  @Mixin private AssetCommands.Details asset = new AssetCommands.Details();

  @Mixin private Progress.Options progress = new Progress.Options();

  @Option(
      names = "--chunk-size",
      paramLabel = "BYTES",
      converter = Values.Sizes.class,
      defaultValue = "262144",
      description = "Bytes per message, 1024 to 1048576. Default: ${DEFAULT-VALUE}.")
  private long chunkBytes;

  @Option(names = "--resumable", description = "Continues the upload if it was interrupted.")
  private boolean resumable;

  @Option(
      names = "--state",
      paramLabel = "FILE",
      description = {
        "Where --resumable keeps the id of the upload until it is complete.",
        "Default: beside the uploaded file, with .upload added to its name."
      })
  private @Nullable Path state;

  @Option(names = "--direct", description = "Sends the bytes to the store, not through a node.")
  private boolean direct;

  @Override
  public Duration defaultTimeout() {
    return Duration.ofHours(24);
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    checkOptions();
    UploadedFile source = UploadedFile.at(file);
    long size = source.before().size();
    UploadAssetMetadata metadata = metadata(size);
    String checksum;
    Asset stored;
    try (Progress shown = progress.start(metadata.getName(), size, err())) {
      if (direct || resumable) {
        checksum = source.sha256();
        stored =
            direct
                ? new DirectUpload(client).upload(metadata, checksum, source, shown)
                : new ResumableUpload(client, source, state(), (int) chunkBytes, shown)
                    .upload(metadata, checksum);
      } else {
        FileStream.Result<UploadAssetResponse> result = stream(client, source, metadata, shown);
        checksum = result.checksum();
        stored = result.response().getAsset();
      }
    }
    if (!stored.getChecksum().equals(checksum)) {
      throw new CallFailedException(
          Status.Code.DATA_LOSS,
          "the node stored %s, but the checksum of the file is %s"
              .formatted(stored.getChecksum(), checksum));
    }
    return print(
        UploadAssetResponse.newBuilder().setAsset(stored).build(),
        AssetCommands.table(List.of(stored)));
  }

  private void checkOptions() {
    require(
        chunkBytes >= MIN_CHUNK_BYTES && chunkBytes <= MAX_CHUNK_BYTES,
        "--chunk-size: must be from 1024 to 1048576, not %d",
        chunkBytes);
    require(
        Files.isRegularFile(file) && Files.isReadable(file),
        "FILE: %s is not a readable file",
        file);
    require(!(resumable && direct), "--resumable and --direct exclude each other");
    require(state == null || resumable, "--state needs --resumable");
    require(
        !(hasIdempotencyKey() && (resumable || direct)),
        "--idempotency-key has no effect with --resumable or --direct; use --id");
  }

  private Path state() {
    return state == null ? file.resolveSibling(file.getFileName() + ".upload") : state;
  }

  private UploadAssetMetadata metadata(long size) {
    return UploadAssetMetadata.newBuilder()
        .setName(name.isEmpty() ? String.valueOf(file.getFileName()) : name)
        .setType(asset.type)
        .setSizeBytes(size)
        .putAllLabels(Values.Label.map(asset.labels))
        .setCreatedBy(asset.createdBy)
        .setBuildId(asset.buildId)
        .setSourceImage(asset.sourceImage)
        .setId(asset.id)
        .setSignature(asset.signature())
        .addAllMoreSignatures(asset.moreSignatures())
        .build();
  }

  /** Uploads in one stream to one node. The next node gets the whole file again. */
  private FileStream.Result<UploadAssetResponse> stream(
      NodeClient client, UploadedFile uploaded, UploadAssetMetadata metadata, Progress shown)
      throws IOException {
    FileStream.Source<UploadAssetRequest> source =
        new FileStream.Source<>(
            uploaded,
            OptionalLong.of(uploaded.crc32c()),
            0,
            UploadAssetRequest.newBuilder().setMetadata(metadata).build(),
            bytes -> UploadAssetRequest.newBuilder().setChunk(bytes).build(),
            (int) chunkBytes);
    try {
      return change(
          client,
          channel ->
              FileStream.send(
                  source, shown, AssetManagerServiceGrpc.newStub(channel)::uploadAsset));
    } catch (CallFailedException e) {
      // The node refuses a file that has grown before the stream ends.
      throw e.code() == Status.Code.INVALID_ARGUMENT && uploaded.wasWritten()
          ? uploaded.changed()
          : e;
    }
  }
}
