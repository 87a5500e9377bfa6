package dev.assetmanagerd.doctor;

import dev.assetmanagerd.cli.base.Finding;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Finds the systemd units that stop whenever the node does. If metald is one of them, a stop of the
 * node ends its VMs.
 */
final class DependentUnits {
  static final String CHECK = "dependent-units";

  /** The properties along which systemd passes a stop on. */
  private static final String STOPS = "RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo";

  private static final String ADVICE =
      "replace Requires=, Requisite=, BindsTo= or PartOf= by Wants=assetmanagerd.service:"
          + " systemctl edit --full UNIT; the unit need not restart";

  private DependentUnits() {}

  static Finding check() throws InterruptedException {
    if (!Files.isDirectory(Path.of("/run/systemd/system"))) {
      return Finding.ok(CHECK, "this host does not run systemd");
    }
    try {
      List<String> units = show(STOPS, "assetmanagerd.service");
      if (units.isEmpty()) {
        return Finding.ok(CHECK, "no unit stops with the node");
      }
      String found = "a stop of the node also stops " + String.join(", ", units);
      List<String> states = new ArrayList<>();
      for (String unit : units) {
        states.addAll(show("ActiveState", unit));
      }
      return List.of("inactive", "failed").containsAll(states)
          ? Finding.warning(CHECK, found, ADVICE)
          : Finding.problem(CHECK, found, ADVICE);
    } catch (IOException e) {
      return Finding.warning(
          CHECK,
          "systemctl failed: " + e.getMessage(),
          "run as root: systemctl show --property=" + STOPS + " assetmanagerd.service");
    }
  }

  private static List<String> show(String properties, String unit)
      throws IOException, InterruptedException {
    Process systemctl =
        new ProcessBuilder("systemctl", "show", "--value", "--property=" + properties, "--", unit)
            .redirectErrorStream(true)
            .start();
    String printed = new String(systemctl.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (systemctl.waitFor() != 0) {
      throw new IOException(printed.strip());
    }
    return Pattern.compile("\\s+")
        .splitAsStream(printed)
        .filter(word -> !word.isEmpty())
        .distinct()
        .toList();
  }
}
