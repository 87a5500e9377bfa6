package dev.assetmanagerd.cli.asset;

import com.google.common.collect.Lists;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.prefetch.v1.RetireHostRequest;
import dev.assetmanagerd.revocation.v1.ListRevocationsRequest;
import dev.assetmanagerd.revocation.v1.Revocation;
import dev.assetmanagerd.revocation.v1.RevocationServiceGrpc;
import dev.assetmanagerd.revocation.v1.RevokeRequest;
import io.grpc.Status;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code host}. */
@Command(
    name = "host",
    mixinStandardHelpOptions = true,
    description = "Shows, drains, revokes and retires the VM hosts that run an agent.",
    subcommands = {
      AgentCommands.ListCommand.class,
      HostDrainCommand.class,
      AgentCommands.RevokeCommand.class,
      AgentCommands.RetireCommand.class
    })
public final class AgentCommands {
  private static TextTable table(List<Agent> agents) {
    TextTable table =
        new TextTable(
                List.of(
                    "HOST",
                    "CONTACT",
                    "VERSION",
                    "CACHE",
                    "CACHE MAX",
                    "FILES",
                    new TextTable.Worded("ANSWERED ALONE", "OFFLINE"),
                    "NODE",
                    "PEER ADDRESS",
                    "IDENTITY",
                    "LABELS"))
            .wideOnly("CACHE MAX", "FILES", "PEER ADDRESS", "IDENTITY")
            .truncate("VERSION");
    for (Agent agent : agents) {
      String ago = TextTable.span(Duration.ofSeconds(agent.getSilentMillis() / 1000)) + " ago";
      long alone = agent.getOfflineAnswers();
      table.add(
          agent.getId(),
          agent.getConnected() ? ago : "lost " + ago,
          agent.getVersion(),
          TextTable.size(agent.getCacheBytes()),
          TextTable.size(agent.getCacheMaxBytes()),
          agent.getCacheFiles(),
          new TextTable.Worded(alone + (alone == 1 ? " call" : " calls"), Long.toString(alone)),
          agent.getNodeId(),
          agent.getPeerAddress(),
          agent.getIdentity(),
          TextTable.labels(agent.getLabelsMap()));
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
                    + TextTable.shown(String.join(", ", response.getUnreachableNodeIdsList())));
      }
      for (Agent agent : response.getAgentsList()) {
        warn(Lists.transform(agent.getWarningsList(), text -> agent.getId() + ": " + text));
      }
      warn(VmLocationText.atRisk(response, Clock.systemUTC().instant()));
      return print(response, table(response.getAgentsList()));
    }
  }

  @Command(
      name = "retire",
      description = {
        "Forgets the VM directories of a host that is gone, which would keep their assets for 90 days.",
        "The assets become garbage once they have been unused for their usual age, counted from now."
      })
  static final class RetireCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "HOST", description = "The id of the agent or node.")
    private String host = "";

    @Option(
        names = "--force",
        description =
            "Also accepts a running host, which then reports the directories that it knows again.")
    private boolean force;

    @Override
    protected int run(NodeClient client) {
      var request = RetireHostRequest.newBuilder().setHostId(host).setForce(force).build();
      var response =
          changeOnce(client, NodeClient.unary(PrefetchServiceGrpc.getRetireHostMethod(), request));
      int count = response.getAssetCount();
      return print(
          response,
          count == 0
              ? "no host with the id " + TextTable.shown(host) + " keeps an asset"
              : "retired %s; its directories kept %d asset%s"
                  .formatted(TextTable.shown(host), count, count == 1 ? "" : "s"));
    }
  }

  @Command(
      name = "revoke",
      description = {
        "Revokes a host's access immediately, for all certificates with its name.",
        "The host still owns its VMs until you release them with \"vm release " + "--force\"."
      })
  static final class RevokeCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "HOST", description = "The id of the host.")
    private String host = "";

    @Option(names = "--undo", description = "Gives the host its access back.")
    private boolean undo;

    @Override
    protected int run(NodeClient client) {
      List<String> revoked =
          client
              .read(
                  RevocationServiceGrpc.getListRevocationsMethod(),
                  ListRevocationsRequest.getDefaultInstance())
              .getEntriesList()
              .stream()
              .map(Revocation::getSubject)
              .toList();
      String subject =
          subject(
              client
                  .read(
                      PrefetchServiceGrpc.getListHostsMethod(),
                      ListHostsRequest.getDefaultInstance())
                  .getAgentsList(),
              revoked);
      var request = RevokeRequest.newBuilder().addSubjects(subject).setUndo(undo).build();
      return print(
          changeOnce(client, NodeClient.unary(RevocationServiceGrpc.getRevokeMethod(), request)),
          (undo ? "accepted again: " : "revoked: ") + TextTable.shown(subject));
    }

    /** A host's id is its own word, so only the name in its certificate can shut it out. */
    private String subject(List<Agent> agents, List<String> revoked) {
      String byId = "host:" + FieldChecks.id("HOST", host);
      String identity =
          agents.stream()
              .filter(agent -> agent.getId().equals(host))
              .map(Agent::getIdentity)
              .findAny()
              .orElse("");
      if (revoked.contains(byId)
          || identity.equals(host)
          || identity.endsWith("/" + host)
          || identity.endsWith("=" + host)
          || identity.equals(host + ".agents.assetmanagerd.internal")) {
        return byId;
      }
      if (identity.isEmpty()) {
        warn(
            List.of(
                host
                    + " has not reported within a day; if its certificate has another name, use \"certificate revoke\""));
        return byId;
      }
      if (identity.equals("anonymous")
          || (!undo
              && agents.stream().filter(agent -> agent.getIdentity().equals(identity)).count()
                  > 1)) {
        throw new CallFailedException(
            Status.Code.FAILED_PRECONDITION,
            "%s uses the certificate name %s, like other hosts; give each host a name of its own, or use \"certificate revoke FILE\""
                .formatted(host, TextTable.shown(identity)));
      }
      return identity;
    }
  }
}
