package dev.assetmanagerd.server;

import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.cluster.peer.LocalNode;
import dev.assetmanagerd.config.ConfigText;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.process.RecentLog;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.support.NodeReport;
import dev.assetmanagerd.support.ThreadDump;
import io.grpc.ServerServiceDefinition;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** The files of a node in a sysdump. */
final class Support {
  private Support() {}

  /**
   * Returns the service that provides these files.
   *
   * @param metrics the text of the metrics page
   */
  static ServerServiceDefinition service(
      String nodeId,
      RaftNode raft,
      LocalNode local,
      Supplier<String> metrics,
      RecentLog log,
      Executor executor) {
    Map<String, Callable<String>> files = new LinkedHashMap<>();
    files.put("status.json", () -> JsonFormat.printer().print(local.status(false).get()) + "\n");
    files.put("configuration.txt", () -> ConfigText.print(ProcessEnvironment.variables()));
    files.put("metrics.txt", metrics::get);
    files.put("threads.txt", ThreadDump::dump);
    files.put("log.txt", log::text);
    files.put(
        "registry.txt",
        () -> {
          raft.verifyRegistry();
          return "in order\n";
        });
    return new NodeReport(nodeId, files, executor).bindService();
  }
}
