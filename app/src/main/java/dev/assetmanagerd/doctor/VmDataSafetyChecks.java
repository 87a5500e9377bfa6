package dev.assetmanagerd.doctor;

import dev.assetmanagerd.access.AccessPolicy;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.BackupOptions;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.text.CheckResult;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.tls.NodeTls;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The checks of what could lose or expose VMs. */
final class VmDataSafetyChecks {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  static final String DISK_OWNER = "disk-owner";
  private static final String ACCESS = "vm-access";

  private VmDataSafetyChecks() {}

  static CheckResult backups(NodeConfig config) {
    if (BackupSetup.areInStore(config)) {
      return CheckResult.ok("backups", "in the blob store, after changes to images or channels");
    }
    return config.find(BackupOptions.BACKUP_LOCATION).isEmpty()
            || config.get(BackupOptions.BACKUP_INTERVAL).isZero()
        ? CheckResult.warning(
            "backups",
            "no backups are made; if all nodes are lost, only VMs can be recovered from the store",
            "set BACKUP_LOCATION and BACKUP_INTERVAL, to keep images, channels and leases too")
        : CheckResult.ok(
            "backups", "every " + TextTable.span(config.get(BackupOptions.BACKUP_INTERVAL)));
  }

  /**
   * metald never jails its VMMs, so an owner of their disks is only another user who can read them.
   */
  static CheckResult diskOwner(FileOwner owner, boolean metaldRuns) {
    String found = "VMs' disks belong to " + owner;
    return metaldRuns && owner.uid() != 0
        ? CheckResult.warning(
            DISK_OWNER,
            found + ", who can read and change them",
            "remove PREPARE_OWNER; metald runs Firecracker as root, and does not need it")
        : CheckResult.ok(DISK_OWNER, found);
  }

  /** Asks the running node. */
  static CheckResult saves(NodeConfig config, Optional<TlsSetup> security, Clock clock) {
    HostPort api = config.self().api();
    CheckResult unknown = CheckResult.ok("vms", "not checked, because the node does not answer");
    if (security.isEmpty() || NodeChecks.unreachable(api).isPresent()) {
      return unknown;
    }
    try (NodeClient client =
        new NodeClient(
            List.of(new Endpoint(api.host(), api.port())), TIMEOUT, security.get().toNodes())) {
      List<String> doubts =
          client
              .read(
                  VmServiceGrpc.getListVmsMethod(),
                  ListVmsRequest.newBuilder().setPageSize(1).build())
              .getWarningsList();
      if (!doubts.isEmpty()) {
        return CheckResult.warning(
            "vms", doubts.getFirst(), "until then, the cluster resumes no VM and deletes no blob");
      }
      List<String> risks =
          VmLocationText.atRisk(
              client.read(
                  PrefetchServiceGrpc.getListHostsMethod(), ListHostsRequest.getDefaultInstance()),
              clock.instant());
      return risks.isEmpty()
          ? CheckResult.ok("vms", "no disconnected host has a pending save")
          : CheckResult.warning(
              "vms",
              String.join("; ", risks),
              "start the host's agent; if the host is lost, see operations/agents.md");
    } catch (CallFailedException e) {
      return CheckResult.ok("vms", "not checked: " + e.getMessage());
    }
  }

  static CheckResult access(NodeConfig config, Optional<TlsSetup> security) throws IOException {
    Optional<NodeTls> tls = security.flatMap(TlsSetup::tls);
    if (tls.isEmpty()) {
      return CheckResult.ok(ACCESS, "not checked without TLS");
    }
    Optional<Path> file = config.find(AccessOptions.ACCESS_POLICY_FILE);
    AccessPolicy policy =
        file.isPresent()
            ? AccessPolicy.parse(FileText.decode(Files.readAllBytes(file.get())))
            : config.get(AccessOptions.ACCESS_POLICY);
    boolean confines = config.get(AccessOptions.CONFINE_VMS);
    if (!policy.grants(Role.SNAPSHOTTER)) {
      return CheckResult.ok(ACCESS, "no caller has the role snapshotter");
    }
    String whose = confines ? "the VMs of this host" : "the VMs of all hosts";
    if (config.get(AccessOptions.ALLOW_ANONYMOUS)
        && new Caller(Caller.ANONYMOUS, policy.anonymousRoles()).handlesVms()) {
      return CheckResult.warning(
          ACCESS,
          "each user who reaches " + config.api() + " can read and replace " + whose,
          "give the orchestrator a credential, and take the role snapshotter from anonymous"
              + (confines ? "" : "; set CONFINE_VMS=true"));
    }
    if (!confines) {
      return CheckResult.warning(
          ACCESS,
          "each host that saves VMs can read, replace and delete " + whose,
          "assign VMs to hosts, and set CONFINE_VMS=true on all nodes and agents");
    }
    String named = Caller.hostOf(tls.get().identity().certificate());
    return config.isOfAgent() && !named.equals(config.nodeId())
        ? CheckResult.problem(
            ACCESS,
            "the certificate names this host " + named + ", so the nodes refuse its reports",
            "give it a certificate whose name ends in its HOST_ID")
        : CheckResult.ok(ACCESS, "a host has only its own VMs");
  }
}
