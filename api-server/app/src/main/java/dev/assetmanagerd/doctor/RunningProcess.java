package dev.assetmanagerd.doctor;

import dev.assetmanagerd.cli.base.Finding;
import dev.assetmanagerd.process.Capabilities;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Checks a service's running process, which may have less than a new one would get. */
final class RunningProcess {
  private static final String JAVA = "running-java";
  private static final String KEPT_DISKS = "kept-disks";

  private RunningProcess() {}

  /**
   * Finds nothing if the service does not run.
   *
   * @param process its directory in {@code /proc}
   */
  static List<Finding> examine(String unit, Path process) {
    boolean isAgent = unit.equals(DependentUnits.AGENT_SERVICE);
    String program;
    try {
      program = Files.readSymbolicLink(process.resolve("exe")).toString();
    } catch (IOException e) {
      return List.of();
    }
    Finding java =
        program.endsWith(" (deleted)")
            ? Finding.warning(
                JAVA,
                "Java was updated, but the service still runs the former version",
                "run the playbook upgrade, or "
                    + (isAgent ? "reload the agent" : "restart the nodes one at a time"))
            : Finding.ok(JAVA, "the service runs the installed version");
    return isAgent ? List.of(java, keptDisks(process)) : List.of(java);
  }

  private static Finding keptDisks(Path process) {
    return Capabilities.canLease(process)
        ? Finding.ok(KEPT_DISKS, "the agent has CAP_LEASE, so a resume can keep unchanged disks")
        : Finding.warning(
            KEPT_DISKS,
            "the agent lacks CAP_LEASE, so a resume rewrites disks that belong to a VM's user",
            "run the playbook upgrade, or restart the agent; a reload adds no capabilities");
  }
}
