package dev.assetmanagerd.cli.asset;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AcquireAssetResponse;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.ListChannelsRequest;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.lease.LeaseCommands;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.InspectAssetRequest;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.imagename.v1.ImageNameServiceGrpc;
import dev.assetmanagerd.imagename.v1.ListImageNamesRequest;
import dev.assetmanagerd.model.Standings;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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
      AssetImportCommand.class,
      DownloadCommand.class,
      AssetCommands.RegisterCommand.class,
      ListCommand.class,
      GetCommand.class,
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
      DeleteCommand.class,
      UndeleteCommands.ListCommand.class,
      UndeleteCommands.UndeleteCommand.class,
      UndeleteCommands.PurgeCommand.class
    })
public final class AssetCommands {
  /** The channels that point to each asset, or wait to. */
  static ListMultimap<String, String> channels(NodeClient client) {
    ListMultimap<String, String> byAsset = ArrayListMultimap.create();
    var response =
        client.read(
            ChannelServiceGrpc.getListChannelsMethod(),
            ListChannelsRequest.getDefaultInstance(),
            Duration.ofSeconds(3));
    for (var channel : response.getChannelsList()) {
      if (channel.hasCurrent()) {
        byAsset.put(channel.getCurrent().getAssetId(), channel.getName());
      }
      if (channel.hasWarming()) {
        byAsset.put(channel.getWarming().getAssetId(), channel.getName() + "(next)");
      }
    }
    return byAsset;
  }

  /**
   * Adds the image names that stand for some assets. Adds none if the caller may not read them, or
   * the cluster has none yet.
   */
  static ListMultimap<String, String> withImageNames(
      ListMultimap<String, String> channels, List<Asset> assets, NodeClient client) {
    ListMultimap<String, String> byAsset = ArrayListMultimap.create(channels);
    List<String> names =
        assets.stream()
            .map(Standings::imageName)
            .filter(name -> !name.isEmpty())
            .distinct()
            .toList();
    if (names.isEmpty()) {
      return byAsset;
    }
    try {
      var request = ListImageNamesRequest.newBuilder().addAllNames(names).build();
      for (ImageName name :
          client
              .read(ImageNameServiceGrpc.getListImageNamesMethod(), request, Duration.ofSeconds(3))
              .getNamesList()) {
        byAsset.put(name.getAssetId(), name.getName());
      }
    } catch (CallFailedException e) {
      // The list is useful without them.
    }
    return byAsset;
  }

  /** Like {@link #channels}, but none if the node does not answer. */
  static ListMultimap<String, String> channelsIfKnown(NodeClient client) {
    try {
      return channels(client);
    } catch (CallFailedException e) {
      return ArrayListMultimap.create();
    }
  }

  /** Says what an asset's bytes are, and prints a warning if they cannot boot. */
  static Optional<String> content(NodeClient client, String id, PrintWriter err) {
    try {
      var request = InspectAssetRequest.newBuilder().setId(id).build();
      var content =
          client.read(ImageServiceGrpc.getInspectAssetMethod(), request, Duration.ofSeconds(3));
      if (!content.getWarning().isEmpty()) {
        err.println("warning: " + TextTable.shown(content.getWarning()));
      }
      return Optional.of(TextTable.shown(content.getDescription()));
    } catch (CallFailedException e) {
      return Optional.empty(); // the node is older, or the store is down
    }
  }

  /** Options that describe a new asset, whether it is uploaded or registered. */
  @Command(defaultValueProvider = LikeOption.Defaults.class)
  static final class Details {
    @Option(
        names = LikeOption.NAME,
        paramLabel = "FILE",
        converter = LikeOption.class,
        description =
            "The output of \"asset get -o json\", as from another cluster. The new asset gets its labels, and by default its type, name and source image.")
    private Asset like = Asset.getDefaultInstance();

    @Option(
        names = "--type",
        required = true,
        paramLabel = "TYPE",
        converter = OptionConverters.Types.class,
        completionCandidates = OptionConverters.Types.class,
        description = "kernel, rootfs, initrd or disk-image.")
    AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

    @Option(
        names = "--id",
        paramLabel = "ID",
        description =
            "Id of the asset. With an id, the command is safe to retry. Default: a new " + "id.")
    String id = "";

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "A label. May be given several times.")
    private List<OptionConverters.Label> labels = new ArrayList<>();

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
    private String sourceImage = "";

    @Option(
        names = "--signature",
        paramLabel = "FILE",
        converter = SignatureCommands.Signatures.class,
        description = SignatureCommands.FORMS + " May be given several times.")
    private List<ByteString> signatures = new ArrayList<>();

    String name(String typed) {
      return typed.isEmpty() ? like.getName() : typed;
    }

    String sourceImage() {
      return sourceImage.isEmpty() ? like.getSourceImage() : sourceImage;
    }

    Map<String, String> labels() {
      Map<String, String> all = new LinkedHashMap<>(like.getLabelsMap());
      all.putAll(OptionConverters.Label.map(labels));
      return all;
    }

    ByteString signature() {
      return signatures.isEmpty() ? ByteString.EMPTY : signatures.getFirst();
    }

    List<ByteString> moreSignatures() {
      return signatures.stream().skip(1).toList();
    }
  }

  @Command(
      name = "register",
      description = "Creates an asset from a file that is already in the cluster's store.")
  static final class RegisterCommand extends MutatingCommand {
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
        converter = OptionConverters.Backends.class,
        completionCandidates = OptionConverters.Backends.class,
        description =
            "Use http if the location is a URL. The values local, s3 and nfs all mean the cluster's store, which is the default.")
    private StorageBackend backend = StorageBackend.STORAGE_BACKEND_UNSPECIFIED;

    @Option(
        names = "--size",
        paramLabel = "BYTES",
        converter = OptionConverters.Sizes.class,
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
              .setName(asset.name(name))
              .setType(asset.type)
              .setBackend(backend)
              .setLocation(location)
              .setSizeBytes(size)
              .setChecksum(checksum)
              .putAllLabels(asset.labels())
              .setCreatedBy(asset.createdBy)
              .setBuildId(asset.buildId)
              .setSourceImage(asset.sourceImage())
              .setId(asset.id)
              .setSignature(asset.signature())
              .addAllMoreSignatures(asset.moreSignatures())
              .build();
      var response = change(client, AssetManagerServiceGrpc.getRegisterAssetMethod(), request);
      return print(response, AssetTable.of(List.of(response.getAsset())));
    }
  }

  @Command(
      name = "acquire",
      description =
          "Takes a lease and prints its id. An asset is not deleted while it has a lease.")
  static final class AcquireCommand extends MutatingCommand {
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
}
