package dev.assetmanagerd.cli.asset;

import com.google.protobuf.Struct;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.cli.base.BulkCommand;
import dev.assetmanagerd.cli.base.JsonStructs;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.packing.Decompression;
import io.grpc.Status;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset upload}. */
@Command(
    name = "upload",
    description = {
      "Stores each file as a new asset. The exit code is 5 if the file changes meanwhile, and 8 if the stored bytes differ from it.",
      "Zeros are skipped. If the cluster already has an identical file, no data is " + "sent.",
      "For qcow2 and the output of \"docker save\", use \"asset import\".",
      "With --resumable, an interrupted upload continues at the next node, or when the command is"
          + " run again.",
      "With --direct, the bytes go straight to a store such as S3 instead of through a node."
    })
final class UploadCommand extends BulkCommand {
  private static final int MIN_CHUNK_BYTES = 1 << 10;
  private static final int MAX_CHUNK_BYTES = 1 << 20;

  @Parameters(
      converter = OptionConverters.FileNamesOrStream.class,
      arity = "1..*",
      paramLabel = "FILE",
      description = "Files, pipes or block devices, or - for standard input.")
  private List<Path> files = new ArrayList<>();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "Name of the asset. Default: the name of the file.")
  private String name = "";

  @Mixin private AssetCommands.Details asset = new AssetCommands.Details();

  @Option(
      names = "--channel",
      paramLabel = "CHANNEL",
      description = "Moves this channel to the asset. If it cannot, no asset is created.")
  private String channel = "";

  @ArgGroup(exclusive = false)
  private WarmOptions warming = new WarmOptions();

  private @Nullable UploadMoves moves;

  @Mixin private TransferProgress.Options progress = new TransferProgress.Options();

  @Option(
      names = "--chunk-size",
      paramLabel = "BYTES",
      converter = OptionConverters.Sizes.class,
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

  @Option(
      names = "--base",
      paramLabel = "ID|CHANNEL",
      description =
          "A similar asset, such as the last version. Only blocks that this asset lacks"
              + " are uploaded.")
  private String base = "";

  @Option(names = "--decompress", description = "Unpacks gzip, xz, zstd or bzip2 first.")
  private boolean decompress;

  @Option(
      names = "--temp-dir",
      paramLabel = "DIR",
      defaultValue = "${env:TMPDIR:-/var/tmp}",
      description =
          "Directory for a temporary copy, if the input must be decompressed or is not "
              + "a regular file. Default: TMPDIR, else /var/tmp.")
  private Path temporary = Path.of("");

  @Override
  public Duration defaultTimeout() {
    return Duration.ofHours(24);
  }

  @Override
  protected boolean isForSeveral() {
    return files.size() > 1;
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    checkOptions();
    if (dryRun) {
      return preview();
    }
    moves =
        UploadMoves.checked(
            client,
            channel,
            imageName(),
            warming,
            positiveSeconds("--warm-timeout", warming.timeout));
    return forEach(client, files, Path::toString, file -> store(client, file));
  }

  private int preview() throws IOException {
    TextTable table = new TextTable("FILE", "SIZE", "NAME");
    Map<String, String> names = new LinkedHashMap<>();
    for (Path file : files) {
      names.put(file.toString(), nameOf(file));
      table.add(
          file, Files.isRegularFile(file) ? TextTable.size(Files.size(file)) : "", nameOf(file));
    }
    return print(Struct.newBuilder().putFields("names", JsonStructs.of(names)).build(), table);
  }

  private void store(NodeClient client, Path file) throws IOException {
    if (Files.isRegularFile(file) && !decompress && !isStandardInput(file)) {
      store(client, file, nameOf(file));
      return;
    }
    Path copy =
        TemporaryCopy.of(
            isStandardInput(file) ? System.in : new FileInputStream(file.toFile()),
            decompress,
            temporary);
    try {
      store(client, copy, nameOf(file));
    } finally {
      Files.deleteIfExists(copy);
      OutputFile.of(copy.resolveSibling(copy.getFileName() + ".upload")).delete();
    }
  }

  private static boolean isStandardInput(Path file) {
    return file.toString().equals("-");
  }

  private void store(NodeClient client, Path regular, String assetName) throws IOException {
    UploadMoves moves = Objects.requireNonNull(this.moves);
    UploadAssetMetadata.Builder details = moves.addTo(metadata().setName(assetName));
    UploadSourceFile source =
        UploadSourceFile.read(
            regular, resumable || direct || UploadSourceFile.gainsFromChecksum(regular));
    UploadAssetMetadata metadata = details.setSizeBytes(source.before().size()).build();

    Asset stored;
    try (UploadPacking packing = new UploadPacking(err());
        TransferProgress shown =
            progress.start(metadata.getName(), metadata.getSizeBytes(), err())) {
      while (!packing.ask(client, base, source)) {
        source = UploadSourceFile.read(regular, true);
      }
      stored = upload(client, source, metadata, packing, shown);
    }
    if (!source.sparse() && !stored.getChecksum().equals(source.digest())) {
      throw new CallFailedException(
          Status.Code.DATA_LOSS,
          "the node stored %s, but the checksum of the file is %s"
              .formatted(stored.getChecksum(), source.digest()));
    }
    printAsset(UploadAssetResponse.newBuilder().setAsset(stored).build(), stored, "uploaded");
    out().flush();
    moves.await(stored.getId(), err());
  }

  private Asset upload(
      NodeClient client,
      UploadSourceFile source,
      UploadAssetMetadata metadata,
      UploadPacking packing,
      TransferProgress shown)
      throws IOException {
    FileUploadStream stream = new FileUploadStream(source, packing, (int) chunkBytes, shown);
    while (true) {
      try {
        if (resumable) {
          return new ResumableUpload(client, stream, state(source.path())).upload(metadata);
        }
        return direct && packing.baseId().isEmpty()
            ? new DirectUpload(client).upload(metadata, source, shown)
            : change(client, node -> stream.upload(node, metadata)).getAsset();
      } catch (CallFailedException e) {
        boolean mismatch = e.reason() == ErrorReason.CHECKSUM_MISMATCH;
        // The node refuses a file that has grown before the stream ends.
        if (e.code() == Status.Code.INVALID_ARGUMENT
            && (source.wasWritten() || (mismatch && source.hasOtherBytes()))) {
          throw source.changed();
        }
        if (!packing.fallBack(e)) {
          throw mismatch && !resumable && !direct
              ? new CallFailedException(
                  Status.Code.DATA_LOSS,
                  "the node has received other bytes than the file has: " + e.getMessage())
              : e;
        }
      }
    }
  }

  private void checkOptions() {
    require(
        chunkBytes >= MIN_CHUNK_BYTES && chunkBytes <= MAX_CHUNK_BYTES,
        "--chunk-size: must be from 1024 to 1048576, not %d",
        chunkBytes);
    for (Path file : files) {
      require(
          isStandardInput(file) || (Files.isReadable(file) && !Files.isDirectory(file)),
          "FILE: %s is not a readable file",
          file);
      require(
          !isStandardInput(file) || !name.isEmpty() || !asset.id.isEmpty(),
          "standard input needs --name or --id");
    }
    require(
        !isForSeveral()
            || (name.isEmpty()
                && asset.id.isEmpty()
                && asset.signature().isEmpty()
                && state == null),
        "--name, --id, --signature and --state need exactly one file");
    require(!isForSeveral() || channel.isEmpty(), "--channel needs exactly one file");
    require(
        !warming.warm || !channel.isEmpty() || (!imageName().isEmpty() && !isForSeveral()),
        "--warm needs --channel, or one root file system with the label docker_image");
    require(!(resumable && direct), "--resumable and --direct exclude each other");
    require(base.isEmpty() || !direct, "--base and --direct exclude each other");
    require(state == null || resumable, "--state needs --resumable");
    require(
        !(hasIdempotencyKey() && (resumable || direct)),
        "--idempotency-key has no effect with --resumable or --direct; use --id");
  }

  private String imageName() {
    return Standings.imageName(Asset.newBuilder().setType(asset.type).putAllLabels(asset.labels()));
  }

  private Path state(Path regular) {
    return state == null ? regular.resolveSibling(regular.getFileName() + ".upload") : state;
  }

  private String nameOf(Path file) {
    if (!asset.name(name).isEmpty()) {
      return asset.name(name);
    }
    String ofFile = String.valueOf(file.getFileName());
    return isStandardInput(file)
        ? asset.id
        : decompress ? Decompression.nameWithoutSuffix(ofFile) : ofFile;
  }

  private UploadAssetMetadata.Builder metadata() {
    return UploadAssetMetadata.newBuilder()
        .setType(asset.type)
        .putAllLabels(asset.labels())
        .setCreatedBy(asset.createdBy)
        .setBuildId(asset.buildId)
        .setSourceImage(asset.sourceImage())
        .setId(asset.id)
        .setSignature(asset.signature())
        .addAllMoreSignatures(asset.moreSignatures());
  }
}
