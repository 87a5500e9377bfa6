package dev.assetmanagerd.server;

import dev.assetmanagerd.process.Logging;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Starts an agent on a class path that has neither the node nor the other commands. */
public final class AgentMain {
  private AgentMain() {}

  public static void main(String[] arguments) {
    Logging.silenceLibraries();
    HeapTrimmer.start();
    System.exit(
        new CommandLine(CommandSpec.create().name("assetmanagerd"))
            .addSubcommand(new AgentCommand())
            .execute(arguments));
  }
}
