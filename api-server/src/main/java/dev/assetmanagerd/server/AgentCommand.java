package dev.assetmanagerd.server;

import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.ConfigurationException;
import java.util.Map;
import picocli.CommandLine.Command;

/**
 * Runs an agent. Exit codes: 0 after an orderly stop, 2 if the configuration is invalid, 1
 * otherwise.
 */
@Command(
    name = "agent",
    mixinStandardHelpOptions = true,
    description = "Runs the agent of a VM host, configured by environment variables.")
final class AgentCommand extends DaemonCommand {
  @Override
  int run(Map<String, String> environment) throws ConfigurationException {
    AgentConfig config = AgentConfig.read(environment);
    return serve(
        config.common(),
        environment,
        (failPoints, stop, report) -> {
          AgentServer agent =
              AgentServer.start(config, InheritedSocket.isIn(environment), failPoints);
          report.serving(agent::pulse);
          return agent;
        });
  }
}
