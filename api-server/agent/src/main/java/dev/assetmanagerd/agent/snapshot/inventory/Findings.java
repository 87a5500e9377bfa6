package dev.assetmanagerd.agent.snapshot.inventory;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.Doubt;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The warnings about one publish. In the texts, each %s stands for a quoted name. For one thread.
 */
public final class Findings {
  private final Map<String, String> doubts = new LinkedHashMap<>();
  private final List<String> remarks = new ArrayList<>();

  /** Notes a sign that the snapshot may not resume. The first one for a file counts. */
  public void doubt(String file, String reason) {
    doubts.putIfAbsent(file, reason);
  }

  /** Refuses a file that is certainly wrong, and otherwise doubts it. */
  public void suspect(String file, boolean certain, String text) {
    if (certain) {
      throw refused("files: " + text, file);
    }
    doubt(file, quoting(text, file));
  }

  /** Adds a warning that says nothing against the snapshot's bytes. */
  public void remark(String text) {
    remarks.add(text);
  }

  public List<Doubt> doubts() {
    return doubts.entrySet().stream()
        .limit(Manifests.MAX_FILES)
        .map(
            doubt -> Doubt.newBuilder().setFile(doubt.getKey()).setReason(doubt.getValue()).build())
        .toList();
  }

  public List<String> warnings() {
    return Stream.concat(doubts.values().stream(), remarks.stream()).toList();
  }

  public static StatusRuntimeException refused(String text, String... names) {
    return ApiErrors.failedPrecondition(quoting(text, names));
  }

  public static String quoting(String text, String... names) {
    return text.formatted(Stream.of(names).map(ApiErrors::quoted).toArray());
  }
}
