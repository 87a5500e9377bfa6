package dev.assetmanagerd.cli.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.cli.base.ChangeCommand;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.cli.lease.LeaseCommands;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.InspectAssetRequest;
import io.grpc.Status;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset}: registers, lists, leases, prepares and deletes assets. */
@Command(
    name = "asset",
    mixinStandardHelpOptions = true,
    description = "Uploads, lists, leases, prepares and deletes assets.",
    footer = {
      "",
      "Exit codes: 0 done, 1 internal error, 2 wrong usage or refused value, 3 unavailable,",
      "4 not found, 5 conflict, 6 not allowed, 7 outcome unknown, 8 wrong bytes, 130 interrupted."
    },
    subcommands = {
      UploadCommand.class,
      PullCommand.class,
      DownloadCommand.class,
      AssetCommands.RegisterCommand.class,
      AssetCommands.ListCommand.class,
      AssetCommands.GetCommand.class,
      WatchCommand.class,
      AssetCommands.AcquireCommand.class,
      LeaseCommands.ReleaseCommand.class,
      PrepareCommand.class,
      PrefetchCommands.PrefetchCommand.class,
      PrefetchCommands.WhereCommand.class,
      LabelCommands.LabelCommand.class,
      LabelCommands.MoveCommand.class,
      SignatureCommands.ListCommand.class,
      SignatureCommands.AddCommand.class,
      SignatureCommands.RemoveCommand.class,
      SignatureCommands.VerifyCommand.class,
      AssetCommands.DeleteCommand.class,
      UndeleteCommands.ListCommand.class,
      UndeleteCommands.UndeleteCommand.class,
      UndeleteCommands.PurgeCommand.class
    })
public final class AssetCommands {
  static Table table(List<Asset> assets) {
    Table table =
        new Table("ID", "NAME", "TYPE", "STATUS", "SIZE", "SHA-256", "REFS", "CREATED", "LABELS")
            .wideOnly("SHA-256", "CREATED", "LABELS")
            .ids("ID")
            .cut("NAME");
    for (Asset asset : assets) {
      table.add(
          asset.getId(),
          asset.getName(),
          Values.nameOf(asset.getType(), "ASSET_TYPE_"),
          Values.nameOf(asset.getStatus(), "ASSET_STATUS_"),
          Table.size(asset.getSizeBytes()),
          asset.getChecksum(),
          asset.getReferenceCount(),
          Table.time(asset.getCreatedAt()),
          Table.labels(asset.getLabelsMap()));
    }
    return table;
  }

  /** Says what an asset's bytes are, and prints a warning if they cannot boot. */
  static Optional<String> content(NodeClient client, String id, PrintWriter err) {
    try {
      var request = InspectAssetRequest.newBuilder().setId(id).build();
      var content =
          client.read(ImageServiceGrpc.getInspectAssetMethod(), request, Duration.ofSeconds(3));
      if (!content.getWarning().isEmpty()) {
        err.println("warning: " + Table.shown(content.getWarning()));
      }
      return Optional.of(Table.shown(content.getDescription()));
    } catch (CallFailedException e) {
      return Optional.empty(); // the node is older, or the store is down
    }
  }

  /** Options that describe a new asset, whether it is uploaded or registered. */
  static final class Details {
    @Option(
        names = "--type",
        required = true,
        paramLabel = "TYPE",
        converter = Values.Types.class,
        completionCandidates = Values.Types.class,
        description = "kernel, rootfs, initrd or disk-image.")
    AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

    @Option(
        names = "--id",
        paramLabel = "ID",
        description =
            "Id of the asset. With an id, the command may be repeated. Default: a new id.")
    String id = "";

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "A label. May be given several times.")
    List<Values.Label> labels = new ArrayList<>();

    @Option(
        names = "--created-by",
        paramLabel = "WHO",
        description = "Who made the asset. Default: the name of the user.")
    String createdBy = System.getProperty("user.name", "");

    @Option(names = "--build-id", paramLabel = "ID", description = "The build that made the asset.")
    String buildId = "";

    @Option(
        names = "--source-image",
        paramLabel = "IMAGE",
        description = "The image that the asset was made from.")
    String sourceImage = "";

    @Option(
        names = "--signature",
        paramLabel = "FILE",
        converter = SignatureCommands.Signatures.class,
        description = SignatureCommands.FORMS + " May be given several times.")
    private List<ByteString> signatures = new ArrayList<>();

    ByteString signature() {
      return signatures.isEmpty() ? ByteString.EMPTY : signatures.get(0);
    }

    List<ByteString> moreSignatures() {
      return signatures.stream().skip(1).toList();
    }
  }

  @Command(
      name = "register",
      description = "Adds an asset whose bytes are in the cluster's storage already.")
  static final class RegisterCommand extends ChangeCommand {
    @Parameters(
        paramLabel = "LOCATION",
        description =
            "Where the bytes are: a path below the storage directory, a key in the bucket, or with"
                + " --backend http a URL.")
    private String location = "";

    @Option(
        names = "--name",
        required = true,
        paramLabel = "NAME",
        description = "Name of the asset.")
    private String name = "";

    @Mixin private Details asset = new Details();

    @Option(
        names = "--backend",
        paramLabel = "BACKEND",
        converter = Values.Backends.class,
        completionCandidates = Values.Backends.class,
        description =
            "http for a URL. local, s3 and nfs all mean the cluster's store, the default.")
    private StorageBackend backend = StorageBackend.STORAGE_BACKEND_UNSPECIFIED;

    @Option(
        names = "--size",
        paramLabel = "BYTES",
        converter = Values.Sizes.class,
        description = "Fails if the stored bytes have another size. Default: any size.")
    private long size;

    @Option(
        names = "--checksum",
        paramLabel = "SHA-256",
        description = "Fails if the stored bytes have another checksum. Default: any checksum.")
    private String checksum = "";

    /** The node reads all bytes. */
    @Override
    public Duration defaultTimeout() {
      return Duration.ofMinutes(10);
    }

    @Override
    protected int run(NodeClient client) {
      var request =
          RegisterAssetRequest.newBuilder()
              .setName(name)
              .setType(asset.type)
              .setBackend(backend)
              .setLocation(location)
              .setSizeBytes(size)
              .setChecksum(checksum)
              .putAllLabels(Values.Label.map(asset.labels))
              .setCreatedBy(asset.createdBy)
              .setBuildId(asset.buildId)
              .setSourceImage(asset.sourceImage)
              .setId(asset.id)
              .setSignature(asset.signature())
              .addAllMoreSignatures(asset.moreSignatures())
              .build();
      var response = change(client, AssetManagerServiceGrpc.getRegisterAssetMethod(), request);
      return print(response, table(List.of(response.getAsset())));
    }
  }

  @Command(name = "list", description = "Lists assets, newest first.")
  static final class ListCommand extends PagedCommand {
    @Option(
        names = "--type",
        paramLabel = "TYPE",
        converter = Values.Types.class,
        completionCandidates = Values.Types.class,
        description = "Only this type: kernel, rootfs, initrd or disk-image.")
    private AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

    @Option(
        names = "--status",
        paramLabel = "STATUS",
        converter = Values.Statuses.class,
        completionCandidates = Values.Statuses.class,
        description = "Only this status: uploading, available, deleting or error.")
    private AssetStatus status = AssetStatus.ASSET_STATUS_UNSPECIFIED;

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "Only assets with this label. May be given several times; all must match.")
    private List<Values.Label> labels = new ArrayList<>();

    @Override
    protected Page page(NodeClient client, int size, String token) {
      var request =
          ListAssetsRequest.newBuilder()
              .setType(type)
              .setStatus(status)
              .putAllLabelSelector(Values.Label.map(labels))
              .setPageSize(size)
              .setPageToken(token)
              .build();
      var page = client.read(AssetManagerServiceGrpc.getListAssetsMethod(), request);
      List<Asset> assets = page.getAssetsList();
      return new Page("assets", assets, table(assets), page.getNextPageToken());
    }
  }

  @Command(name = "get", description = "Shows one asset.")
  static final class GetCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID|CHANNEL", description = "The asset.")
    private String id = "";

    @Option(
        names = "--ensure-local",
        description =
            "Makes sure that the node's host has the bytes in a file, and prints its path.")
    private boolean ensureLocal;

    @Override
    protected int run(NodeClient client) {
      var request = GetAssetRequest.newBuilder().setId(id).setEnsureLocal(ensureLocal).build();
      var response = client.read(AssetManagerServiceGrpc.getGetAssetMethod(), request);
      int exitCode = print(response, table(List.of(response.getAsset())));
      if (forPeople() && !ensureLocal) {
        content(client, response.getAsset().getId(), err())
            .ifPresent(words -> out().println("The file is " + words + "."));
      }
      if (ensureLocal && forPeople()) {
        out().println(response.getLocalPath());
      }
      return exitCode;
    }
  }

  @Command(
      name = "acquire",
      description =
          "Takes a lease and prints its id. An asset is not deleted while it has a lease.")
  static final class AcquireCommand extends ChangeCommand {
    @Parameters(paramLabel = "ID|CHANNEL", description = "The asset.")
    private String id = "";

    @Mixin private LeaseCommands.Terms terms = new LeaseCommands.Terms();

    @Override
    protected int run(NodeClient client) {
      var request =
          AcquireAssetRequest.newBuilder()
              .setAssetId(id)
              .setAcquiredBy(terms.acquiredBy)
              .setTtlSeconds(seconds("--ttl", terms.ttl))
              .build();
      AcquireAssetResponse response =
          change(
              client,
              channel ->
                  AssetManagerServiceGrpc.newBlockingStub(terms.session.in(channel))
                      .acquireAsset(request));
      return print(response, response.getLeaseId());
    }
  }

  @Command(
      name = "delete",
      description = {
        "Deletes an asset. It can be undeleted for the time that the node configures.",
        "If it is leased and --force is not given, or if a channel points to it, it is kept and the exit code is 5."
      })
  static final class DeleteCommand extends ChangeCommand {
    @Parameters(paramLabel = "ID", description = "Id of the asset.")
    private String id = "";

    @Option(names = "--force", description = "Ends the leases of the asset and deletes it.")
    private boolean force;

    @Option(
        names = "--now",
        description = "Deletes it for good, with all earlier deleted assets of this id.")
    private boolean now;

    @Override
    protected int run(NodeClient client) {
      var request = DeleteAssetRequest.newBuilder().setId(id).setForce(force).setNow(now).build();
      var response = change(client, AssetManagerServiceGrpc.getDeleteAssetMethod(), request);
      if (structured() || response.getDeleted()) {
        print(response, response.getMessage());
      }
      if (!response.getDeleted()) {
        throw new CallFailedException(Status.Code.FAILED_PRECONDITION, response.getMessage());
      }
      return ExitCodes.OK;
    }
  }
}
