package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.build.v1.AutomaticBuild;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.build.v1.ListBuildsRequest;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import java.util.Comparator;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code build}: shows automatic builds. */
@Command(
    name = "build",
    mixinStandardHelpOptions = true,
    description = "Shows automatic builds and pulls, and builds images again.",
    subcommands = {BuildCommands.ListCommand.class})
public final class BuildCommands {
  @Command(
      name = "list",
      description =
          "Lists automatic builds and pulls that run, wait, or ended within the last seven days.")
  static final class ListCommand extends RemoteCommand {
    @Option(
        names = "--page-size",
        paramLabel = "COUNT",
        description = "Number of builds in a page, at most 1000. Default: 100.")
    private int pageSize;

    @Option(
        names = "--page-token",
        paramLabel = "TOKEN",
        description = "Continues after the page that printed this token.")
    private String pageToken = "";

    @Override
    protected int run(NodeClient client) {
      var request =
          ListBuildsRequest.newBuilder().setPageSize(pageSize).setPageToken(pageToken).build();
      var page = client.read(BuildServiceGrpc.getListBuildsMethod(), request);
      TextTable table =
          new TextTable(
                  "KEY", "IMAGE", "STATUS", "DONE", "STEP", "ATTEMPT", "BUILD", "ASSET", "CHANGED",
                  "ERROR")
              .wideOnly("KEY", "STEP", "ATTEMPT", "BUILD", "CHANGED")
              .ids("ASSET")
              .truncate("IMAGE");
      var newestFirst = Comparator.comparingLong(AutomaticBuild::getChangedAt).reversed();
      for (AutomaticBuild build : page.getBuildsList().stream().sorted(newestFirst).toList()) {
        table.add(
            TextTable.shortened(build.getKey()),
            build.getDockerImage(),
            build.getStatus(),
            build.getProgressPercent() + "%",
            build.getCurrentStep(),
            build.getAttempt(),
            build.getBuildId(),
            build.getAssetId(),
            TextTable.time(build.getChangedAt()),
            build.getErrorMessage());
      }
      int exitCode = print(page, table);
      if (!structured() && !page.getNextPageToken().isEmpty()) {
        err().println("there are more: --page-token=" + page.getNextPageToken());
      }
      return exitCode;
    }
  }
}
