package dev.assetmanagerd.cli.lease;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetResponse;
import dev.assetmanagerd.cli.base.ChangeCommand;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.lease.v1.AcquireLeasesRequest;
import dev.assetmanagerd.lease.v1.AcquireLeasesResponse;
import dev.assetmanagerd.lease.v1.GetLeaseRequest;
import dev.assetmanagerd.lease.v1.GetLeaseResponse;
import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc.LeaseServiceBlockingStub;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.lease.v1.ListLeasesResponse;
import dev.assetmanagerd.lease.v1.ReleaseHolderRequest;
import dev.assetmanagerd.lease.v1.ReleaseHolderResponse;
import dev.assetmanagerd.lease.v1.RenewLeasesRequest;
import dev.assetmanagerd.lease.v1.RenewLeasesResponse;
import io.grpc.Channel;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lease}: takes, renews, lists and releases leases. */
@Command(
    name = "lease",
    mixinStandardHelpOptions = true,
    description = "Takes, renews, lists and releases leases on assets.",
    subcommands = {
      LeaseCommands.AcquireCommand.class,
      LeaseCommands.RenewCommand.class,
      LeaseCommands.ListCommand.class,
      LeaseCommands.GetCommand.class,
      LeaseCommands.ReleaseCommand.class,
      LeaseCommands.ReleaseHolderCommand.class
    })
public final class LeaseCommands {
  static Table table(List<Lease> leases) {
    Table table =
        new Table("ID", "ASSET", "HOLDER", "ACQUIRED", "TTL", "ENDS IN", "SESSION")
            .wideOnly("ACQUIRED", "TTL")
            .ids("ID", "ASSET", "SESSION")
            .cut("HOLDER");
    for (Lease lease : leases) {
      table.add(
          lease.getId(),
          lease.getAssetId(),
          lease.getAcquiredBy(),
          Table.time(lease.getAcquiredAt()),
          lease.getTtlSeconds() == 0 ? "" : Table.span(Duration.ofSeconds(lease.getTtlSeconds())),
          lease.getExpiresInMillis() == 0
              ? ""
              : Table.span(Duration.ofMillis(lease.getExpiresInMillis())),
          lease.getSessionId());
    }
    return table;
  }

  /**
   * Prints an error if leases were not found.
   *
   * @return the exit code
   */
  static int notFound(List<String> leaseIds, PrintWriter err) {
    if (leaseIds.isEmpty()) {
      return ExitCodes.OK;
    }
    err.println("error: not_found: there is no lease " + String.join(", ", leaseIds));
    return ExitCodes.NOT_FOUND;
  }

  /** Options for a new lease: its holder, and how long it lives. */
  public static final class Terms {
    @Option(
        names = "--by",
        required = true,
        paramLabel = "WHO",
        description = "The holder of the lease, such as the id of a VM.")
    public String acquiredBy = "";

    @Option(
        names = "--ttl",
        paramLabel = "DURATION",
        converter = Values.Durations.class,
        description =
            "How long the lease lives, in whole seconds. Default: the TTL that the node configures.")
    public Duration ttl = Duration.ZERO;

    @Mixin public SessionOption session = new SessionOption();
  }

  /** The session that new leases belong to. */
  public static final class SessionOption {
    @Option(
        names = "--session",
        paramLabel = "SESSION-ID",
        description = "The lease lives as long as this session and has no TTL of its own.")
    String id = "";

    /** Adds the session to the calls on a channel. */
    public Channel in(Channel channel) {
      return id.isEmpty() ? channel : NodeClient.withHeader(channel, "assetmanager-session", id);
    }
  }

  @Command(
      name = "acquire",
      description = "Takes a lease on each of several assets, or on none if one cannot be leased.")
  static final class AcquireCommand extends ChangeCommand {
    @Parameters(arity = "1..*", paramLabel = "ASSET-ID", description = "Ids of the assets.")
    private List<String> ids = new ArrayList<>();

    @Mixin private Terms terms = new Terms();

    @Override
    protected int run(NodeClient client) {
      AcquireLeasesRequest request =
          AcquireLeasesRequest.newBuilder()
              .addAllAssetIds(ids)
              .setAcquiredBy(terms.acquiredBy)
              .setTtlSeconds(seconds("--ttl", terms.ttl))
              .setSessionId(terms.session.id)
              .build();
      AcquireLeasesResponse response =
          change(client, channel -> leases(channel).acquireLeases(request));
      return print(response, table(response.getLeasesList()));
    }
  }

  @Command(
      name = "renew",
      description = {
        "Restarts the TTL of leases. If some of them do not exist, the others are renewed and the exit"
            + " code is 4."
      })
  static final class RenewCommand extends ChangeCommand {
    @Parameters(arity = "1..*", paramLabel = "LEASE-ID", description = "Ids of the leases.")
    private List<String> ids = new ArrayList<>();

    @Option(
        names = "--ttl",
        paramLabel = "DURATION",
        converter = Values.Durations.class,
        description = "A new TTL, in whole seconds. Default: the TTL that each lease has.")
    private Duration ttl = Duration.ZERO;

    @Override
    protected int run(NodeClient client) {
      RenewLeasesRequest request =
          RenewLeasesRequest.newBuilder()
              .addAllLeaseIds(ids)
              .setTtlSeconds(seconds("--ttl", ttl))
              .build();
      RenewLeasesResponse response =
          change(client, channel -> leases(channel).renewLeases(request));
      print(response, table(response.getRenewedList()));
      return notFound(response.getNotFoundIdsList(), err());
    }
  }

  @Command(name = "list", description = "Lists the leases that match all options, ordered by id.")
  static final class ListCommand extends PagedCommand {
    @Option(names = "--asset", paramLabel = "ASSET-ID", description = "Only leases on this asset.")
    private String assetId = "";

    @Option(names = "--by", paramLabel = "WHO", description = "Only leases of this holder.")
    private String holder = "";

    @Option(
        names = "--session",
        paramLabel = "SESSION-ID",
        description = "Only leases that belong to this session.")
    private String sessionId = "";

    @Option(
        names = "--expiring-within",
        paramLabel = "DURATION",
        converter = Values.Durations.class,
        description = "Only leases that end within this time unless renewed, in whole seconds.")
    private @Nullable Duration expiring;

    @Override
    protected Page page(NodeClient client, int size, String token) {
      ListLeasesRequest request =
          ListLeasesRequest.newBuilder()
              .setAssetId(assetId)
              .setAcquiredBy(holder)
              .setSessionId(sessionId)
              .setExpiringWithinSeconds(
                  expiring == null ? 0 : positiveSeconds("--expiring-within", expiring))
              .setPageSize(size)
              .setPageToken(token)
              .build();
      ListLeasesResponse page = client.read(channel -> leases(channel).listLeases(request));
      List<Lease> leases = page.getLeasesList();
      return new Page("leases", leases, table(leases), page.getNextPageToken());
    }
  }

  @Command(name = "get", description = "Shows a lease.")
  static final class GetCommand extends RemoteCommand {
    @Parameters(paramLabel = "LEASE-ID", description = "Id of the lease.")
    private String id = "";

    @Override
    protected int run(NodeClient client) {
      GetLeaseRequest request = GetLeaseRequest.newBuilder().setLeaseId(id).build();
      GetLeaseResponse response = client.read(channel -> leases(channel).getLease(request));
      return print(response, table(List.of(response.getLease())));
    }
  }

  @Command(name = "release", description = "Releases a lease.")
  public static final class ReleaseCommand extends ChangeCommand {
    @Parameters(paramLabel = "LEASE-ID", description = "Id of the lease, as acquire printed it.")
    private String id = "";

    @Override
    protected int run(NodeClient client) {
      ReleaseAssetRequest request = ReleaseAssetRequest.newBuilder().setLeaseId(id).build();
      ReleaseAssetResponse response =
          change(
              client,
              channel -> AssetManagerServiceGrpc.newBlockingStub(channel).releaseAsset(request));
      Asset asset = response.getAsset();
      return print(
          response,
          response.hasAsset()
              ? "released; asset %s has %d leases left"
                  .formatted(asset.getId(), asset.getReferenceCount())
              : "released; the asset no longer exists");
    }
  }

  @Command(name = "release-holder", description = "Releases all leases of a holder.")
  static final class ReleaseHolderCommand extends ChangeCommand {
    @Parameters(paramLabel = "WHO", description = "The holder, such as the id of a VM.")
    private String holder = "";

    @Override
    protected int run(NodeClient client) {
      ReleaseHolderRequest request =
          ReleaseHolderRequest.newBuilder().setAcquiredBy(holder).build();
      ReleaseHolderResponse response =
          change(client, channel -> leases(channel).releaseHolder(request));
      return print(response, "released " + response.getReleased());
    }
  }

  private static LeaseServiceBlockingStub leases(Channel channel) {
    return LeaseServiceGrpc.newBlockingStub(channel);
  }
}
