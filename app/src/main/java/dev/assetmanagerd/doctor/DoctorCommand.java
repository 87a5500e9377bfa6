package dev.assetmanagerd.doctor;

import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.cli.base.CheckResults;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.SafeWriter;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.config.RolloutOptions;
import dev.assetmanagerd.doctor.Doctor.Check;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.setup.host.SignaturePolicyLoader;
import dev.assetmanagerd.setup.node.EnvironmentFileOption;
import dev.assetmanagerd.setup.node.OldDatabaseDetector;
import dev.assetmanagerd.text.CheckResult;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Exit codes of {@code doctor}: 0 if there is no problem, 5 if there is one, 2 if the configuration
 * is invalid.
 */
@Command(
    name = "doctor",
    mixinStandardHelpOptions = true,
    usageHelpAutoWidth = true,
    description = {
      "Checks this host: disks, clock, TLS, blob store, ports, nodes.",
      "With sudo, it checks the services of this host, each with its own settings and rights.",
      "With variables or --env-file, it checks that configuration as the current "
          + "user. It assumes an agent if AGENT_NODES is set, and otherwise a node.",
      "It is safe to run beside a running node or agent, and leaves no changes."
    })
public final class DoctorCommand implements Callable<Integer> {
  static final int PROBLEM = 5;
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  /** The system property in which the launcher passes the JVM flags of nodes. */
  private static final String NODE_JVM = "assetmanagerd.node.jvm";

  private static final String JAVA_OPTIONS = "ASSETMANAGERD_JAVA_OPTS";

  enum Output {
    table,
    json
  }

  private final Clock clock = Clock.systemUTC();

  @Spec private CommandSpec spec = CommandSpec.create();

  @Mixin private EnvironmentFileOption variables = new EnvironmentFileOption();

  @Option(
      names = {"-o", "--output"},
      paramLabel = "table|json",
      defaultValue = "table",
      description =
          "How to print the result. Default: ${DEFAULT-VALUE}. Only the json format "
              + "stays the same between releases.")
  private Output output = Output.table;

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (variables.isEmpty() && DependentSystemdUnits.hasSystemd()) {
      HostSystemdServices services = new HostSystemdServices(HostSystemdServices::run);
      List<SystemdUnit> units = services.find();
      if (!units.isEmpty()) {
        if ("root".equals(System.getProperty("user.name"))) {
          return services.examine(units, output == Output.json, SafeWriter.out(spec.commandLine()));
        }
        SafeWriter.err(spec.commandLine())
            .println(
                "warning: this checks the default settings; for this host's services, run: sudo assetmanagerd doctor");
      }
    }
    return examineVariables();
  }

  private int examineVariables() {
    CheckResults findings;
    try {
      Map<String, String> environment = variables.read();
      Optional<AgentConfig> agent =
          AgentConfig.isIn(environment)
              ? Optional.of(AgentConfig.read(environment))
              : Optional.empty();
      findings =
          examine(
              agent.isPresent() ? agent.get().common() : NodeConfig.read(environment),
              agent,
              environment);
    } catch (ConfigurationException e) {
      e.problems()
          .forEach(
              problem -> SafeWriter.err(spec.commandLine()).println("assetmanagerd: " + problem));
      return ExitCodes.USAGE;
    }
    PrintWriter out = SafeWriter.out(spec.commandLine());
    if (output == Output.json) {
      findings.printJson(out);
    } else {
      findings.print(out);
    }
    out.flush();
    return findings.good() ? 0 : PROBLEM;
  }

  private static String jvmArguments(Map<String, String> environment) {
    return System.getProperty(NODE_JVM, "") + " " + environment.getOrDefault(JAVA_OPTIONS, "");
  }

  private CheckResults examine(
      NodeConfig config, Optional<AgentConfig> agent, Map<String, String> environment) {
    AtomicReference<@Nullable TlsSetup> opened = new AtomicReference<>();
    try (Doctor doctor = new Doctor(TIMEOUT)) {
      List<CheckResult> all = new ArrayList<>();
      List<String> ignored = ConfigPrinter.withoutEffect(environment);
      if (!ignored.isEmpty()) {
        all.add(
            CheckResult.warning("variables", String.join("; ", ignored), "correct or remove them"));
      }
      if (agent.isEmpty()) {
        OldDatabaseDetector.notice(config)
            .ifPresent(notice ->
                all.add(
                    CheckResult.warning(
                        "old-data",
                        "a single-node daemon's database is here; rename it after its import",
                        notice)));
        all.add(doctor.examine(new Check("disk-sync", () -> HostChecks.syncLatency(config))));
      }
      all.add(doctor.examine(new Check("tls", () -> tls(config, opened))));
      if (config.find(RolloutOptions.SIGNATURE_POLICY_FILE).isPresent()) {
        all.add(doctor.examine(new Check("signatures", () -> SignaturePolicyLoader.check(config))));
      }
      Optional<TlsSetup> tls = Optional.ofNullable(opened.get());
      all.add(doctor.examine(new Check("vm-access", () -> VmDataSafetyChecks.access(config, tls))));
      config
          .get(PrepareOptions.PREPARE_OWNER)
          .ifPresent(owner ->
              all.add(
                  doctor.examine(
                      new Check(
                          VmDataSafetyChecks.DISK_OWNER,
                          () ->
                              VmDataSafetyChecks.diskOwner(
                                  owner, DependentSystemdUnits.isActive("metald.service"))))));
      if (agent.isPresent()) {
        all.addAll(new AgentChecks(agent.get(), tls, clock).examine(doctor));
      } else {
        NodeChecks nodes = new NodeChecks(config, tls, clock);
        all.addAll(doctor.examine(checks(config, jvmArguments(environment), nodes)));
        all.add(VmDataSafetyChecks.backups(config));
        all.add(
            doctor.examine(new Check("vms", () -> VmDataSafetyChecks.saves(config, tls, clock))));
        config
            .withNextStore()
            .ifPresent(next ->
                all.add(
                    doctor.examine(
                        new Check(StoreChecks.NEXT_STORE, () -> StoreChecks.nextStore(next)))));
      }
      return new CheckResults(all);
    } finally {
      TlsSetup security = opened.get();
      if (security != null) {
        security.close();
      }
    }
  }

  /** The checks that can run in parallel. */
  private static List<Check> checks(NodeConfig config, String jvmArguments, NodeChecks nodes) {
    return Stream.concat(
            Stream.of(
                new Check("user", () -> HostChecks.user(config)),
                new Check("disk-space", () -> HostChecks.space(config)),
                new Check("data-space", () -> HostChecks.dataSpace(config)),
                new Check("clock", HostChecks::clock),
                new Check("java", HostChecks::java),
                new Check("memory", () -> HostChecks.memory(jvmArguments)),
                new Check(DependentSystemdUnits.CHECK, DependentSystemdUnits::ofNode),
                new Check("builder", () -> HostChecks.builder(config)),
                new Check("blob-store", () -> StoreChecks.store(config)),
                new Check("placement", () -> StoreChecks.placement(config)),
                new Check("format-level", nodes::formatLevel),
                new Check("ports", nodes::ports)),
            nodes.others().stream())
        .toList();
  }

  private CheckResult tls(NodeConfig config, AtomicReference<@Nullable TlsSetup> opened)
      throws StartException {
    Optional<String> noAgent = TlsSetup.missingAgent(config);
    if (noAgent.isPresent()) {
      return CheckResult.problem("tls", "the SPIFFE socket does not exist", noAgent.get());
    }
    TlsSetup security = TlsSetup.open(config, TIMEOUT.dividedBy(2), new Scheduler());
    opened.set(security);
    return config.isOfAgent()
        ? AgentChecks.tls(config, security, clock.instant())
        : NodeChecks.tls(config, security, clock.instant());
  }
}
