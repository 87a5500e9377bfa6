package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code host}: shows what the agents report. */
@Command(
    name = "host",
    mixinStandardHelpOptions = true,
    description = "Shows the VM hosts that run an agent.",
    subcommands = AgentCommands.ListCommand.class)
public final class AgentCommands {
  private static Table table(List<Agent> agents) {
    Table table =
        new Table(
                List.of(
                    "HOST",
                    "CONTACT",
                    "VERSION",
                    "CACHE",
                    "CACHE MAX",
                    "FILES",
                    new Table.Worded("ANSWERED ALONE", "OFFLINE"),
                    "NODE",
                    "PEER ADDRESS",
                    "IDENTITY",
                    "LABELS"))
            .wideOnly("CACHE MAX", "FILES", "PEER ADDRESS", "IDENTITY")
            .cut("VERSION");
    for (Agent agent : agents) {
      String ago = Table.span(Duration.ofSeconds(agent.getSilentMillis() / 1000)) + " ago";
      long alone = agent.getOfflineAnswers();
      table.add(
          agent.getId(),
          agent.getConnected() ? ago : "lost " + ago,
          agent.getVersion(),
          Table.size(agent.getCacheBytes()),
          Table.size(agent.getCacheMaxBytes()),
          agent.getCacheFiles(),
          new Table.Worded(alone + (alone == 1 ? " call" : " calls"), Long.toString(alone)),
          agent.getNodeId(),
          agent.getPeerAddress(),
          agent.getIdentity(),
          Table.labels(agent.getLabelsMap()));
    }
    return table;
  }

  @Command(
      name = "list",
      description = {
        "Lists the agents that have reported within a day.",
        "An agent is lost after 30 s without a report. ANSWERED ALONE counts the calls that it has answered without the cluster."
      })
  static final class ListCommand extends RemoteCommand {
    @Option(
        names = "--hosts",
        paramLabel = "SELECTOR",
        description =
            "Ids of agents (h1,h2) or labels from NODE_LABELS (zone=a). Default: all agents.")
    private String selector = "";

    @Override
    protected int run(NodeClient client) {
      var request = ListHostsRequest.newBuilder().setHosts(selector).build();
      var response = client.read(PrefetchServiceGrpc.getListHostsMethod(), request);
      if (response.getUnreachableNodeIdsCount() > 0) {
        err()
            .println(
                "warning: agents may be missing, because these nodes did not answer: "
                    + Table.shown(String.join(", ", response.getUnreachableNodeIdsList())));
      }
      for (Agent agent : response.getAgentsList()) {
        agent
            .getWarningsList()
            .forEach(text -> err().println(Table.shown("warning: " + agent.getId() + ": " + text)));
      }
      return print(response, table(response.getAgentsList()));
    }
  }
}
