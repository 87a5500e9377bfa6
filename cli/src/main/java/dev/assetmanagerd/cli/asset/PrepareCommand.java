package dev.assetmanagerd.cli.asset;

import com.google.common.base.Splitter;
import com.google.protobuf.Struct;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsResponse;
import dev.assetmanagerd.cli.base.JsonStructs;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.Output;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.lease.LeaseCommands;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code asset prepare}. */
@Command(
    name = "prepare",
    description =
        "Puts assets into the directory of a VM, on the host of the agent or node that answers the call.")
final class PrepareCommand extends MutatingCommand {
  private static final Metadata.Key<String> LEASES =
      Metadata.Key.of("assetmanager-leases", Metadata.ASCII_STRING_MARSHALLER);

  @Parameters(arity = "1..*", paramLabel = "ID|CHANNEL", description = "The assets.")
  private List<String> ids = new ArrayList<>();

  @Option(
      names = "--target",
      required = true,
      paramLabel = "DIR",
      description = "The directory. A relative path starts at this command's working directory.")
  private Path target = Path.of("");

  @Option(
      names = "--for",
      paramLabel = "WHO",
      description =
          "Who will use the assets, such as the id of a VM. A repeated command keeps that VM's disks.")
  private String preparedFor = "";

  @Option(
      names = "--lease-ttl",
      paramLabel = "DURATION",
      description =
          "Takes a lease of this length on each asset for the holder in --for, and "
              + "prints the leases' ids. With 0s, the length is the node's LEASE_DEFAULT_TTL."
              + " Default: no "
              + "leases.")
  private @Nullable Duration leaseTtl;

  @Option(
      names = "--ahead",
      paramLabel = "COUNT",
      description =
          "How many copies of each large image the host keeps ready for further VMs. "
              + "Default: the host's PREPARE_AHEAD.")
  private @Nullable Integer ahead;

  @Option(
      names = "--file-name",
      paramLabel = "ID=NAME",
      description =
          "Names the file of an asset or channel. Default: vmlinux, rootfs.ext4, or the name of the blob. May be given several times.")
  private List<String> fileNames = new ArrayList<>();

  @Option(
      names = "--monitor",
      paramLabel = "TEXT",
      description = "The VMM and its version, for a set that requires one.")
  private String monitor = "";

  @Option(
      names = "--replace",
      description =
          "Replaces files even if they belong to another VM, or a VM has written to them, which discards its data. Needs the role snapshotter or operator.")
  private boolean replace;

  @Mixin private FileOwnerOption owner = new FileOwnerOption();
  @Mixin private DiskOptions disks = new DiskOptions();
  @Mixin private VmSettingsOptions settings = new VmSettingsOptions();
  @Mixin private LeaseCommands.SessionOption session = new LeaseCommands.SessionOption();

  /** Large assets may have to be copied. */
  @Override
  public Duration defaultTimeout() {
    return Duration.ofMinutes(10);
  }

  @Override
  protected int run(NodeClient client) {
    owner.check();
    for (String name : fileNames) {
      if (!name.matches("[ -~&&[^,]]+")) {
        throw new CallFailedException(
            Status.Code.INVALID_ARGUMENT,
            "--file-name: \"" + name + "\" must be ASCII, without a comma");
      }
    }
    var request =
        PrepareAssetsRequest.newBuilder()
            .addAllAssetIds(ids)
            .setTargetPath(target.toAbsolutePath().toString())
            .setPreparedFor(preparedFor)
            .setMonitor(monitor)
            .setReplace(replace)
            .addAllDisks(disks.all());
    settings.settings().ifPresent(request::setSettings);
    AtomicReference<Metadata> headers = new AtomicReference<>();
    PrepareAssetsResponse response =
        change(
            client,
            channel ->
                AssetManagerServiceGrpc.newBlockingStub(withHeaders(channel))
                    .withInterceptors(
                        MetadataUtils.newCaptureMetadataInterceptor(
                            headers, new AtomicReference<>()))
                    .prepareAssets(request.build()));
    Map<String, String> leases = leases(headers.get());
    List<String> placed =
        ids.stream().map(id -> response.getChannelAssetsOrDefault(id, id)).toList();
    response.getWarningsList().forEach(text -> err().println("warning: " + text));
    TextTable table =
        (leases.isEmpty() ? new TextTable("ID", "PATH") : new TextTable("ID", "PATH", "LEASE"))
            .ids("ID");
    BiConsumer<String, String> row =
        leases.isEmpty()
            ? table::add
            : (id, path) -> table.add(id, path, leases.getOrDefault(id, ""));
    placed.forEach(id -> row.accept(id, response.getAssetPathsOrDefault(id, "-")));
    if (output() != Output.name) {
      response.getFilePathsMap().values().stream()
          .filter(path -> !response.getAssetPathsMap().containsValue(path))
          .sorted()
          .forEach(path -> row.accept("", path));
    }
    if (leases.isEmpty()) {
      return print(response, table);
    }
    return print(
        Struct.newBuilder()
            .putFields("assetPaths", JsonStructs.of(response.getAssetPathsMap()))
            .putFields("channelAssets", JsonStructs.of(response.getChannelAssetsMap()))
            .putFields("filePaths", JsonStructs.of(response.getFilePathsMap()))
            .putFields("leases", JsonStructs.of(leases))
            .build(),
        table);
  }

  private Channel withHeaders(Channel channel) {
    Channel with = owner.in(session.in(channel));
    if (!fileNames.isEmpty()) {
      with = NodeClient.withHeader(with, "assetmanager-target-names", String.join(",", fileNames));
    }

    if (leaseTtl != null) {
      with =
          NodeClient.withHeader(
              with, "assetmanager-lease-ttl", seconds("--lease-ttl", leaseTtl) + "s");
    }
    return ahead == null
        ? with
        : NodeClient.withHeader(with, "assetmanager-ahead", ahead.toString());
  }

  /** Reads a header such as {@code asset1=lease1, asset2=lease2}. */
  private static Map<String, String> leases(@Nullable Metadata headers) {
    String text = headers == null ? null : headers.get(LEASES);
    return text == null
        ? Map.of()
        : Splitter.on(',').trimResults().withKeyValueSeparator('=').split(text);
  }
}
