package dev.assetmanagerd.agent.snapshot.validate;

import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.quoting;
import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.rejected;

import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.Doubt;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Collects the warnings of one validation. */
final class Findings {
  private final Map<String, String> doubts = new LinkedHashMap<>();
  private final List<String> warnings = new ArrayList<>();

  /**
   * Adds a reason why the save may not resume. It is stored with the save; a file keeps its first.
   */
  void doubt(String file, String reason) {
    doubts.putIfAbsent(file, reason);
  }

  /** Rejects a file that is certainly wrong, and otherwise doubts it. %s stands for its name. */
  void rejectOrDoubt(boolean certain, String file, String text) {
    if (certain) {
      throw rejected("files: " + text, file);
    }
    doubt(file, quoting(text, file));
  }

  /** Adds a warning that only the caller of this save gets. */
  void warn(String text) {
    warnings.add(text);
  }

  List<Doubt> doubts() {
    return doubts.entrySet().stream()
        .limit(Manifests.MAX_FILES)
        .map(
            doubt -> Doubt.newBuilder().setFile(doubt.getKey()).setReason(doubt.getValue()).build())
        .toList();
  }

  List<String> warnings() {
    return Stream.concat(doubts.values().stream(), warnings.stream()).toList();
  }
}
