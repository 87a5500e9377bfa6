package dev.assetmanagerd.server;

import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.config.ConfigText;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.support.NodeReport;
import dev.assetmanagerd.support.ThreadDump;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;

/** The files of a node in a sysdump. */
final class Support {
  private Support() {}

  /** Serves these files. */
  static void start(NodeContext node, NodeResources resources, NodeMember member) {
    Map<String, Callable<String>> files = new LinkedHashMap<>();
    files.put(
        "status.json", () -> JsonFormat.printer().print(member.local().status(false).get()) + "\n");
    files.put("configuration.txt", () -> ConfigText.print(ProcessEnvironment.variables()));
    files.put("metrics.txt", resources.metrics()::text);
    files.put("threads.txt", ThreadDump::dump);
    files.put("log.txt", resources.recentLog()::text);
    files.put(
        "registry.txt",
        () -> {
          member.raft().verifyRegistry();
          return "in order\n";
        });
    node.servePlain(new NodeReport(node.nodeId(), files, node.io()).bindService());
  }
}
