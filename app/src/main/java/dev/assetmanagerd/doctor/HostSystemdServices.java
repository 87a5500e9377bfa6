package dev.assetmanagerd.doctor;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.cli.base.CheckResults;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.text.CheckResult;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds this host's services, and has systemd run {@code doctor} with the settings and rights of
 * each.
 */
final class HostSystemdServices {
  /** Options of the JVM may make it print before and after the report. */
  private static final Pattern REPORT = Pattern.compile("(?ms)^\\{$.*^}$");

  private static final Duration TIMEOUT = Duration.ofMinutes(15);

  /** How a program has ended, and what it has printed on both streams. */
  record Ended(int exitCode, String printed) {}

  /** Runs systemd's programs. */
  interface Programs {
    Ended run(List<String> command) throws IOException, InterruptedException;
  }

  private final Programs programs;

  HostSystemdServices(Programs programs) {
    this.programs = programs;
  }

  static Ended run(List<String> command) throws IOException, InterruptedException {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    try (TimedProcess program = TimedProcess.start(command.getFirst(), builder, TIMEOUT)) {
      program.process().getOutputStream().close();
      String printed = program.readOutput();
      return new Ended(program.awaitExit(), printed);
    }
  }

  /**
   * The package installs both units on every host. Before their first start, their settings tell
   * which are meant. A host that has changed to an agent may still have the settings of its node.
   */
  List<SystemdUnit> find() throws IOException, InterruptedException {
    SystemdUnit node = show(DependentSystemdUnits.NODE_SERVICE);
    SystemdUnit agent = show(DependentSystemdUnits.AGENT_SERVICE);
    boolean hasAgent = agent.isInUse() || agent.sets("AGENT_NODES");
    List<SystemdUnit> units = new ArrayList<>();
    if (node.isInUse()
        || !hasAgent
        || (!agent.isInUse()
            && node.sets("NODE_ID", "CLUSTER_PEERS", "STORAGE_BACKEND", "TLS_MODE"))) {
      units.add(node);
    }
    if (hasAgent) {
      units.add(agent);
    }
    units.removeIf(unit -> unit.program().isEmpty());
    return units;
  }

  private SystemdUnit show(String unit) throws IOException, InterruptedException {
    return SystemdUnit.parse(
        unit, programs.run(List.of("systemctl", "show", "--", unit)).printed());
  }

  /** Prints a table for each unit, or one JSON object for all, and returns the exit code. */
  int examine(List<SystemdUnit> units, boolean asJson, PrintWriter out)
      throws IOException, InterruptedException {
    JsonArray checks = new JsonArray();
    boolean good = true;
    boolean refused = false;
    for (SystemdUnit unit : units) {
      if (!asJson) {
        out.println((checks.isEmpty() ? "" : "\n") + unit.name());
        out.flush();
      }
      Ended ended = programs.run(unit.doctorCommand());
      List<CheckResult> all = new ArrayList<>(findings(unit, ended));
      all.addAll(RunningProcessChecks.examine(unit.name(), unit.process()));
      CheckResults findings = new CheckResults(all);
      good &= findings.good();
      refused |= ended.exitCode() == ExitCodes.USAGE;
      for (var check : findings.json().getAsJsonArray("checks")) {
        check.getAsJsonObject().addProperty("service", unit.name());
        checks.add(check);
      }
      if (!asJson) {
        findings.print(out);
      }
    }
    if (asJson) {
      JsonObject json = new JsonObject();
      json.addProperty("ok", good);
      json.add("checks", checks);
      out.println(CheckResults.text(json));
    }
    out.flush();
    if (refused) {
      return ExitCodes.USAGE;
    }
    return good ? ExitCodes.OK : DoctorCommand.PROBLEM;
  }

  private static List<CheckResult> findings(SystemdUnit unit, Ended ended) {
    Matcher report = REPORT.matcher(ended.printed());
    if (report.find()) {
      var checks = JsonParser.parseString(report.group()).getAsJsonObject().get("checks");
      return List.of(new Gson().fromJson(checks, CheckResult[].class));
    }
    String said = ended.printed().strip();
    return List.of(
        ended.exitCode() == ExitCodes.USAGE
            ? CheckResult.problem(
                "configuration",
                said,
                "correct the configuration; to find its files, run: systemctl cat " + unit.name())
            : CheckResult.problem(
                "service",
                "the checks ended with exit code %d. %s".formatted(ended.exitCode(), said).strip(),
                "check that the unit's user, files and directories exist; the reason is in: journalctl -n 20"));
  }
}
