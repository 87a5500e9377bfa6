package dev.assetmanagerd.clustertests.chaos.agent;

import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs scenarios one after the other. They share a cluster until one of them is not good. */
public final class AgentRuns implements AutoCloseable {
  private final int nodes;
  private final Path target;
  private @Nullable AgentCluster cluster;

  /**
   * The result of a scenario.
   *
   * @param notKept the checks that did not succeed
   */
  public record Result(List<Verdict> notKept, String remark) {
    /** Returns the result in one word. UNDECIDED means that the run was merely slow. */
    public String word() {
      boolean broken = notKept.stream().anyMatch(one -> one.result() == Verdict.Result.BROKEN);
      return notKept.isEmpty() ? "GOOD" : broken ? "BROKEN" : "UNDECIDED";
    }
  }

  /** Starts nothing yet. Each cluster gets a directory in {@code target}. */
  public AgentRuns(int nodes, Path target) {
    this.nodes = nodes;
    this.target = target;
  }

  /** Problems of the product are in the result. An exception is a problem of the run itself. */
  public Result run(AgentScenario scenario) throws IOException, CallFailedException {
    if (cluster == null) {
      Files.createDirectories(target);
      cluster = AgentCluster.start(nodes, Files.createTempDirectory(target, "agent-"));
    }
    AgentRun run = new AgentRun(cluster);
    List<Verdict> notKept = run.run(scenario).stream().filter(one -> !one.isKept()).toList();
    String remark = run.figures();
    long percent = cluster.pace().stretch(Duration.ofSeconds(100)).toSeconds();
    if (percent > 100) {
      remark += ", timeouts at " + percent + " %";
    }
    if (!notKept.isEmpty()) {
      remark += ", see " + cluster.directory();
      close();
    }
    return new Result(notKept, remark);
  }

  @Override
  public void close() {
    if (cluster != null) {
      cluster.close();
      cluster = null;
    }
  }
}
