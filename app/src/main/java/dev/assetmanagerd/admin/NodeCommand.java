package dev.assetmanagerd.admin;

import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.SafeWriter;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.JoinRole;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.setup.node.BlobStores;
import dev.assetmanagerd.setup.node.ConfiguredStoreCheck;
import dev.assetmanagerd.setup.node.DataDirectoryLock;
import dev.assetmanagerd.setup.node.NodeRebuild;
import dev.assetmanagerd.setup.node.OpenedStore;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.store.StoredBackupName;
import dev.assetmanagerd.vm.recovery.RecoveryRecordFiles;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** Repairs the node of this host while it does not run. */
@Command(
    name = "node",
    mixinStandardHelpOptions = true,
    description =
        "Repairs the node on this host. Needs the same environment variables as \"serve\".",
    synopsisSubcommandLabel = "COMMAND")
final class NodeCommand implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  /** Without a sub-command there is nothing to do. */
  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "node needs a command");
  }

  /** The roles in which a node can rejoin. */
  enum Role {
    voter(JoinRole.VOTER),
    listener(JoinRole.LISTENER);

    private final JoinRole as;

    Role(JoinRole as) {
      this.as = as;
    }
  }

  static final class Address implements ITypeConverter<HostPort> {
    @Override
    public HostPort convert(String value) {
      try {
        return HostPort.parse(value);
      } catch (IllegalArgumentException e) {
        throw new TypeConversionException("'" + value + "' is not host:port");
      }
    }
  }

  @Command(
      name = "rebuild",
      mixinStandardHelpOptions = true,
      description = {
        "Rebuilds this node from the others if its data are damaged or lost.",
        "Stop the node first. It leaves the cluster, its data are quarantined, and at"
            + " its next start it joins the cluster again. Needs a majority of the other "
            + "members."
      })
  int rebuild(
      @Option(
              names = "--member",
              paramLabel = "HOST:PORT",
              converter = Address.class,
              description =
                  "API address of a cluster member to contact, in addition to the addresses in "
                      + "CLUSTER_JOIN and CLUSTER_PEERS; may be"
                      + " repeated.")
          @Nullable List<HostPort> members,
      @Option(
              names = "--as",
              paramLabel = "ROLE",
              description =
                  "The node's new role: ${COMPLETION-CANDIDATES}. Default: its former role.")
          @Nullable Role role) {
    NodeConfig config;
    try {
      config = NodeConfig.read(ProcessEnvironment.variables());
    } catch (ConfigurationException e) {
      e.problems().forEach(problem -> err().println("assetmanagerd: " + problem));
      return ExitCodes.USAGE;
    }
    try (DataDirectoryLock lock = DataDirectoryLock.take(config);
        TlsSetup security = TlsSetup.open(config, new Scheduler())) {
      lock.requireHeld();
      new NodeRebuild(config, security.toNodes(), Clock.systemUTC(), out()::println)
          .run(
              members == null ? List.of() : members,
              Optional.ofNullable(role).map(chosen -> chosen.as));
      out().flush();
      return 0;
    } catch (StartException | IOException e) {
      err().println("assetmanagerd: not rebuilt: " + e.getMessage());
      return ExitCodes.INTERNAL;
    }
  }

  @Command(
      name = "check-store",
      mixinStandardHelpOptions = true,
      description = {
        "Checks that this node's store does not already belong to a cluster, and lists the backups in it.",
        "The exit code is 5 if a cluster has marked the store as its own."
      })
  int checkStore(
      @Option(
              names = "--own",
              description =
                  "Checks instead that the store is that of this node's cluster, and exits with 5 if not. The node may be running.")
          boolean own) {
    try {
      return checkStore(NodeConfig.read(ProcessEnvironment.variables()), own)
          ? ExitCodes.OK
          : ExitCodes.CONFLICT;
    } catch (ConfigurationException e) {
      e.problems().forEach(problem -> err().println("assetmanagerd: " + problem));
      return ExitCodes.USAGE;
    } catch (StartException | IOException e) {
      err().println("assetmanagerd: the store cannot be read: " + e.getMessage());
      return ExitCodes.INTERNAL;
    }
  }

  private boolean checkStore(NodeConfig config, boolean own) throws IOException, StartException {
    try (OpenedStore store = BlobStores.openForReading(config)) {
      StoreMetadataFiles files = store.blobs().files();
      Optional<String> owner =
          new RecoveryRecordFiles(files).owner().map("the store belongs to "::concat);
      Optional<String> objection = own ? ConfiguredStoreCheck.mismatch(config) : owner;
      out().println(objection.or(() -> owner).orElse("no cluster has marked the store"));
      for (StoredBackupName backup : StoredBackupName.list(files)) {
        out()
            .println(
                "backup: "
                    + backup.url()
                    + (backup.precedesRollback(files) ? " (before a rollback)" : ""));
      }
      out().flush();
      return objection.isEmpty();
    }
  }

  private PrintWriter out() {
    return SafeWriter.out(spec.commandLine());
  }

  private PrintWriter err() {
    return SafeWriter.err(spec.commandLine());
  }
}
