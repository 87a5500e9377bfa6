package dev.assetmanagerd.access;

import java.util.Arrays;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The table of all methods that a node serves, with the roles that may call them. A method that is
 * not in the table is refused to everybody.
 */
final class MethodRules {
  /**
   * The rule for one method.
   *
   * @param roles the caller needs one of these; never empty
   * @param changes whether the method can change something, so that its calls go to the audit log
   */
  record Rule(Set<Role> roles, boolean changes) {
    Rule {
      roles = Set.copyOf(roles);
    }
  }

  private record Entry(String method, Rule rule) {}

  private static final Set<Role> ANYBODY = EnumSet.allOf(Role.class);
  private static final Set<Role> CONSUMERS = EnumSet.of(Role.CONSUMER, Role.OPERATOR);
  private static final Set<Role> PRODUCERS = EnumSet.of(Role.PRODUCER, Role.OPERATOR);
  private static final Set<Role> OPERATORS = EnumSet.of(Role.OPERATOR);
  private static final Set<Role> NODES = EnumSet.of(Role.NODE);

  /** Nodes use the operators' methods to join, leave and replace each other. */
  private static final Set<Role> OPERATORS_AND_NODES = EnumSet.of(Role.OPERATOR, Role.NODE);

  private static final Map<String, Rule> ALL =
      Stream.of(
              assets("asset.v1.AssetManagerService"),
              assets("deploy.assetmanagerd.v1.AssetManagerService"),
              leases("assetmanagerd.lease.v1.LeaseService"),
              transfers("assetmanagerd.transfer.v1.TransferService"),
              reads("assetmanagerd.audit.v1.AuditService", OPERATORS, "ListEvents"),
              reads("assetmanagerd.quota.v1.QuotaService", OPERATORS, "ListQuotas"),
              changes("assetmanagerd.quota.v1.QuotaService", OPERATORS, "SetQuota", "DeleteQuota"),
              reads("assetmanagerd.support.v1.SupportService", OPERATORS, "GetReport"),
              reads("assetmanagerd.watch.v1.WatchService", ANYBODY, "WatchAssets"),
              reads(
                  "assetmanagerd.console.v1.ConsoleService",
                  ANYBODY,
                  "GetOverview",
                  "SearchAssets",
                  "GetUsage"),
              reads("assetmanagerd.build.v1.BuildService", ANYBODY, "ListBuilds"),
              reads(
                  "assetmanagerd.garbage.v1.GarbageService",
                  ANYBODY,
                  "ExplainAsset",
                  "ListDeletedAssets"),
              changes(
                  "assetmanagerd.garbage.v1.GarbageService",
                  OPERATORS,
                  "SweepOrphans",
                  "UndeleteAsset",
                  "PurgeDeletedAssets"),
              rollouts(),
              backups("assetmanagerd.backup.v1.BackupService"),
              changes(
                  "assetmanagerd.importer.v1.ImportService",
                  OPERATORS,
                  "ImportAssets",
                  "ImportLeases"),
              cluster("assetmanagerd.cluster.v1.ClusterService"),
              nodes("assetmanagerd.node.v1.NodeService"),
              reads("assetmanagerd.node.v1.HostService", NODES, "GetHolding", "BeginPrefetch"),
              reads("grpc.health.v1.Health", ANYBODY, "Check", "Watch"),
              reads("grpc.reflection.v1.ServerReflection", ANYBODY, "ServerReflectionInfo"),
              reads("grpc.reflection.v1alpha.ServerReflection", ANYBODY, "ServerReflectionInfo"))
          .flatMap(entries -> entries)
          .collect(Collectors.toUnmodifiableMap(Entry::method, Entry::rule));

  private MethodRules() {}

  /**
   * Finds the rule for a method.
   *
   * @param method its full name, {@code package.Service/Method}
   */
  static Optional<Rule> find(String method) {
    return Optional.ofNullable(ALL.get(method));
  }

  /** The table, by full names. */
  static Map<String, Rule> all() {
    return ALL;
  }

  private static Stream<Entry> assets(String service) {
    return Stream.of(
            reads(service, ANYBODY, "GetAsset", "ListAssets"),
            // A query counts as a change, because it can start a build.
            changes(
                service, CONSUMERS, "QueryAssets", "AcquireAsset", "ReleaseAsset", "PrepareAssets"),
            changes(service, PRODUCERS, "UploadAsset", "RegisterAsset"),
            changes(service, OPERATORS, "DeleteAsset", "GarbageCollect"))
        .flatMap(entries -> entries);
  }

  private static Stream<Entry> leases(String service) {
    return Stream.concat(
        reads(service, ANYBODY, "FindIds", "GetLease", "ListLeases", "ListSessions"),
        changes(
            service,
            CONSUMERS,
            "AcquireLeases",
            "RenewLeases",
            "ReleaseHolder",
            "OpenSession",
            "KeepSession",
            "AttachLeases",
            "ReconcileSession",
            "CloseSession"));
  }

  private static Stream<Entry> transfers(String service) {
    return Stream.of(
            reads(service, ANYBODY, "DownloadAsset"),
            reads(service, PRODUCERS, "GetUpload"),
            // Whoever knows the id of an upload can write to it.
            reads(service, OPERATORS, "ListUploads"),
            changes(
                service, PRODUCERS, "OpenUpload", "WriteUpload", "CompleteUpload", "AbortUpload"))
        .flatMap(entries -> entries);
  }

  /**
   * Channels and labels decide what a fleet boots, so whoever may publish an image may not also
   * roll it out.
   */
  private static Stream<Entry> rollouts() {
    String channels = "assetmanagerd.channel.v1.ChannelService";
    String labels = "assetmanagerd.label.v1.LabelService";
    String prefetches = "assetmanagerd.prefetch.v1.PrefetchService";
    String signatures = "assetmanagerd.signature.v1.SignatureService";
    return Stream.of(
            reads(channels, ANYBODY, "GetChannel", "ListChannels"),
            changes(channels, OPERATORS, "MoveChannel", "RollBackChannel", "DeleteChannel"),
            reads(labels, ANYBODY, "GetLabels"),
            changes(labels, OPERATORS, "ChangeLabels"),
            reads(prefetches, ANYBODY, "LocateAsset"),
            changes(prefetches, CONSUMERS, "PrefetchAsset"),
            reads(signatures, ANYBODY, "GetSignatures"),
            changes(signatures, PRODUCERS, "AddSignature"),
            changes(signatures, OPERATORS, "RemoveSignatures"))
        .flatMap(entries -> entries);
  }

  /** A backup holds the whole registry, so even reading one needs the role operator. */
  private static Stream<Entry> backups(String service) {
    return Stream.concat(
        reads(service, OPERATORS, "ListBackups", "VerifyBackup"),
        changes(
            service, OPERATORS, "CreateBackup", "StreamBackup", "ConfirmBackup", "ForgetBackup"));
  }

  private static Stream<Entry> cluster(String service) {
    return Stream.of(
            reads(service, ANYBODY, "GetClusterStatus", "ListMembers"),
            changes(
                service,
                OPERATORS,
                "TransferLeadership",
                "UpgradeCluster",
                "CheckCluster",
                "SetLogLevel",
                "PromoteMember"),
            changes(service, OPERATORS_AND_NODES, "AddMember", "RemoveMember", "ReplaceMember"))
        .flatMap(entries -> entries);
  }

  /** These count as reads, because the node that received the client's call has logged it. */
  private static Stream<Entry> nodes(String service) {
    return reads(
        service,
        NODES,
        "Propose",
        "ReadIndex",
        "GetNodeStatus",
        "GetFoundation",
        "TellOfMembership",
        "HandOverLeadership",
        "GetReplicaHash",
        "LeaveIfDeviating",
        "ReadCachedBlob");
  }

  private static Stream<Entry> reads(String service, Set<Role> roles, String... methods) {
    return entries(service, new Rule(roles, false), methods);
  }

  private static Stream<Entry> changes(String service, Set<Role> roles, String... methods) {
    return entries(service, new Rule(roles, true), methods);
  }

  private static Stream<Entry> entries(String service, Rule rule, String... methods) {
    return Arrays.stream(methods).map(method -> new Entry(service + "/" + method, rule));
  }
}
