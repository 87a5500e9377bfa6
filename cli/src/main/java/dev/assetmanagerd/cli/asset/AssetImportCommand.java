package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.ChecksumList;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.image.v1.PullAssetResponse;
import dev.assetmanagerd.model.ImportArchives;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import io.grpc.Status;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset import}. */
@Command(
    name = "import",
    description = {
      "Converts a container image or virtual disk into an asset that a VM can use. The source may be compressed.",
      "The output of \"docker save\", an OCI archive or directory, or a tar archive of a root file system becomes an ext4 file system, as with \"asset pull\".",
      "qcow2, VMDK, VHD, VHDX, VDI, or the disk in an OVA, a tar or zip archive or a KubeVirt containerDisk, becomes a sparse raw disk. That runs qemu-img on this machine."
    })
final class AssetImportCommand extends AbstractPullCommand {
  private static final int CHUNK_BYTES = 256 << 10;

  @Parameters(
      paramLabel = "SOURCE",
      description =
          "A file, an OCI directory, a URL that curl on this machine fetches, or - for standard input.")
  private String source = "";

  @Option(
      names = "--checksum",
      paramLabel = "HEX",
      description = "SHA-256 or SHA-512 of the source, before it is unpacked.")
  private String checksum = "";

  @Option(
      names = "--checksums",
      paramLabel = "URL|FILE",
      description = "A checksum list that includes the source, such as SHA256SUMS or SHA512SUMS.")
  private String checksums = "";

  @Option(
      names = "--image",
      paramLabel = "NAME",
      description = "The container image to import, if the source has several.")
  private String imageName = "";

  @Option(
      names = "--disk",
      paramLabel = "PATH",
      description = "The disk to import, by its path in the archive or in the container image.")
  private String diskPath = "";

  @Option(
      names = "--temp-dir",
      paramLabel = "DIR",
      defaultValue = "${env:TMPDIR:-/var/tmp}",
      description =
          "Directory for temporary files, with space for both the unpacked and the converted image. Default: TMPDIR, else /var/tmp.")
  private Path temporary = Path.of("");

  @Mixin private TransferProgress.Options progress = new TransferProgress.Options();

  @Override
  protected int run(NodeClient client) throws IOException {
    require(checksum.isEmpty() || checksums.isEmpty(), "--checksum excludes --checksums");
    String wanted =
        checksums.isEmpty()
            ? checksum.strip().toLowerCase(Locale.ROOT).replaceFirst("^sha(256|512):", "")
            : listedChecksum();
    require(
        wanted.matches("([0-9a-f]{64}){0,2}"),
        "--checksum: must have 64 or 128 hexadecimal digits");
    require(!warming.warm || !channel.isEmpty(), "--warm needs --channel");
    UploadMoves moves =
        UploadMoves.checked(
            client, channel, "", warming, positiveSeconds("--warm-timeout", warming.timeout));
    try (ImportFileConverter file =
        new ImportFileConverter(temporary, imageName, diskPath, request("").getPlatform())) {
      file.expect(type);
      file.fetch(source);
      if (!wanted.isEmpty()) {
        require(
            !Files.isDirectory(file.path()),
            "a checksum is for a file, but the source is a directory");
        String found =
            MoreFiles.asByteSource(file.path())
                .hash(wanted.length() == 64 ? Hashing.sha256() : Hashing.sha512())
                .toString();
        if (!found.equals(wanted)) {
          throw ImportFileConverter.damaged(
              "the file should have the checksum %s, but has %s".formatted(wanted, found));
        }
      }
      ImageContent content = file.convert();
      return file.isContainerImage()
          ? importContainer(client, file.path())
          : importDisk(client, file, content, moves);
    }
  }

  private String listedChecksum() throws IOException {
    byte[] list;
    if (CurlDownload.isUrl(checksums)) {
      list = CurlDownload.read("--checksums", checksums, AssetImportCommand::readList);
    } else {
      require(
          Files.isReadable(Path.of(checksums)) && !Files.isDirectory(Path.of(checksums)),
          "--checksums: must be an http or https URL, or a readable file");
      try (InputStream in = new FileInputStream(checksums)) {
        list = readList(in);
      }
    }
    return ChecksumList.find("--checksums", list, pathOf(checksums), pathOf(source));
  }

  private static byte[] readList(InputStream in) throws IOException {
    byte[] list = in.readNBytes(ChecksumList.MAX_BYTES + 1);
    if (list.length > ChecksumList.MAX_BYTES) {
      throw new CallFailedException(
          Status.Code.INVALID_ARGUMENT,
          "--checksums: the file has more than %s, so it is not a checksum list"
              .formatted(TextTable.size(ChecksumList.MAX_BYTES)));
    }
    return list;
  }

  private static String pathOf(String location) {
    return CurlDownload.isUrl(location)
        ? CurlDownload.pathOf(location)
        : Path.of(location).toAbsolutePath().normalize().toString();
  }

  @Override
  boolean showsProgress() {
    return super.showsProgress() && !progress.isOff();
  }

  private int importContainer(NodeClient client, Path archive) throws IOException {
    String id = ImportArchives.ID_PREFIX + UUID.randomUUID();
    PullAssetRequest request = request("archive://" + id).build();
    var _ =
        upload(
            client,
            archive,
            UploadAssetMetadata.newBuilder()
                .setId(id)
                .setName("archive of an import")
                .setType(AssetType.ASSET_TYPE_DISK_IMAGE));
    PullAssetResponse begun;
    try {
      begun = change(client, ImageServiceGrpc.getStartPullMethod(), request);
    } catch (CallFailedException e) {
      if (!e.outcomeUnknown()) {
        discard(client, id, /* purge= */ true);
      }
      throw e;
    }
    if (!begun.getPull().getDockerImage().equals(request.getSource())) {
      discard(client, id, /* purge= */ true); // an equal import has its own archive
    }
    return finish(client, begun);
  }

  /**
   * @param purge only for an id that is ours, because it also purges deleted assets with that id
   */
  private void discard(NodeClient client, String id, boolean purge) {
    try {
      var _ =
          client.change(
              AssetManagerServiceGrpc.getDeleteAssetMethod(),
              DeleteAssetRequest.newBuilder().setId(id).setNow(purge).build());
    } catch (CallFailedException e) {
      warn(List.of("the upload stays as the asset " + id + " until garbage collection deletes it"));
    }
  }

  private int importDisk(
      NodeClient client, ImportFileConverter file, ImageContent content, UploadMoves moves)
      throws IOException {
    Path disk = file.path();
    require(
        !hasIdempotencyKey(), "--idempotency-key has no effect on the import of a disk; use --id");
    require(
        !content.isFailedDownload(),
        "source: the file is %s; check whether its download or export has failed",
        content.description());
    PullAssetRequest options = request("").build();
    require(
        !init
            && options.getBusybox().isEmpty()
            && (options.getPlatform().isEmpty() || file.isContainerDisk())
            && options.getOverlay().isEmpty()
            && !options.hasFreeBytes(),
        "--init, --busybox, --platform, --overlay and --free-space are for container images, but the file is %s",
        file.isContainerDisk()
            ? "a KubeVirt containerDisk; leave them out to get its disk"
            : content.description());

    UploadAssetMetadata.Builder metadata =
        options.getMetadata().toBuilder()
            .setType(type == AssetType.ASSET_TYPE_UNSPECIFIED ? content.type() : type);
    require(
        metadata.getType() != AssetType.ASSET_TYPE_UNSPECIFIED,
        "--type must be given, because the file is %s",
        content.description());
    if (content.claimedBytes() > Files.size(disk)) {
      throw ImportFileConverter.damaged(
          content.problem(metadata.getType(), Files.size(disk)).orElseThrow());
    }
    warn(file.warnings());
    if (metadata.getName().isEmpty()) {
      String name =
          ImportFileConverter.nameOf(
              diskPath.isEmpty() || file.isContainerDisk() ? source : diskPath);
      metadata.setName(name.matches("-?") ? "disk" : name);
    }
    // A repeated upload returns the earlier asset, which is not ours to delete.
    Predicate<String> isNew = channel.isEmpty() ? _ -> false : newIds(client, metadata);
    UploadAssetResponse stored = upload(client, disk, moves.addTo(metadata));
    try {
      moves.await(stored.getAsset().getId(), err());
    } catch (CallFailedException e) {
      if (isNew.test(stored.getAsset().getId()) && isRefusal(e)) {
        discard(client, stored.getAsset().getId(), metadata.getId().isEmpty());
      }
      throw e;
    }
    return print(stored, AssetTable.of(List.of(stored.getAsset())));
  }

  /** After other failures, the channel may point to the asset, or have pointed to it. */
  private static boolean isRefusal(CallFailedException e) {
    return !e.outcomeUnknown()
        && e.code() != Status.Code.ABORTED
        && e.code() != Status.Code.UNAVAILABLE;
  }

  /** Returns a test for the ids that none of the assets has that this upload could repeat. */
  private static Predicate<String> newIds(NodeClient client, UploadAssetMetadata.Builder upload) {
    var request = FindAssetsRequest.newBuilder();
    FindAssetsResponse found =
        AssetNameResolver.find(
            client,
            upload.getId().isEmpty()
                ? request
                    .setName(upload.getName())
                    .setType(upload.getType())
                    .putAllLabelSelector(upload.getLabelsMap())
                : request.addIds(upload.getId()));
    return id ->
        found.getNextPageToken().isEmpty()
            && found.getAssetsList().stream().noneMatch(asset -> asset.getId().equals(id));
  }

  private UploadAssetResponse upload(
      NodeClient client, Path path, UploadAssetMetadata.Builder metadata) throws IOException {
    UploadSourceFile file = UploadSourceFile.read(path, false);
    try (UploadPacking packing = new UploadPacking(err());
        TransferProgress shown = progress.start(metadata.getName(), file.before().size(), err())) {
      while (!packing.ask(client, "", file)) {
        file = UploadSourceFile.read(path, true);
      }
      FileUploadStream stream = new FileUploadStream(file, packing, CHUNK_BYTES, shown);
      UploadAssetMetadata sized = metadata.setSizeBytes(file.before().size()).build();
      while (true) {
        try {
          return client.changeOnce(
              UUID.randomUUID().toString(), node -> stream.upload(node, sized));
        } catch (CallFailedException e) {
          if (!packing.fallBack(e)) {
            throw e;
          }
        }
      }
    }
  }
}
