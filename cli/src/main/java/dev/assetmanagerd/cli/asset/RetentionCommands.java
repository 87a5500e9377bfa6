package dev.assetmanagerd.cli.asset;

import com.google.common.base.Joiner;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.cli.base.AssetTable;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.retention.v1.DeleteRetentionRuleRequest;
import dev.assetmanagerd.retention.v1.ListRetentionRulesRequest;
import dev.assetmanagerd.retention.v1.ListRetentionRulesResponse;
import dev.assetmanagerd.retention.v1.RetentionPreview;
import dev.assetmanagerd.retention.v1.RetentionRule;
import dev.assetmanagerd.retention.v1.RetentionServiceGrpc;
import dev.assetmanagerd.retention.v1.SetRetentionRuleRequest;
import dev.assetmanagerd.text.DurationText;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code retention}: sets, lists and deletes retention rules. */
@Command(
    name = "retention",
    mixinStandardHelpOptions = true,
    description = "Decides how many assets garbage collection keeps, and for how long.",
    subcommands = {
      RetentionCommands.SetCommand.class,
      RetentionCommands.DeleteCommand.class,
      RetentionCommands.ListCommand.class
    })
public final class RetentionCommands {
  private static TextTable table(List<RetentionRule> rules) {
    TextTable table =
        new TextTable("NAME", "TYPE", "LABELS", "KEEP", "PER", "MAX AGE").truncate("LABELS");
    for (RetentionRule rule : rules) {
      table.add(
          rule.getName(),
          rule.getTypeValue() == 0 ? "" : OptionConverters.nameOf(rule.getType(), "ASSET_TYPE_"),
          Joiner.on(',').withKeyValueSeparator('=').join(new TreeMap<>(rule.getLabelsMap())),
          rule.getKeep(),
          rule.getPer(),
          rule.getMaxAgeSeconds() == 0
              ? "GC_MAX_AGE"
              : DurationText.format(Duration.ofSeconds(rule.getMaxAgeSeconds())));
    }
    return table;
  }

  private static ListRetentionRulesResponse list(NodeClient client) {
    return client.read(
        RetentionServiceGrpc.getListRetentionRulesMethod(),
        ListRetentionRulesRequest.getDefaultInstance());
  }

  /** A change of the rules, which can be previewed. */
  abstract static class ChangeCommand extends MutatingCommand {
    @Parameters(paramLabel = "NAME", description = "The name of the rule.")
    String name = "";

    @Option(
        names = "--dry-run",
        description =
            "Changes nothing, and lists the rule's assets that the next collection would then delete.")
    boolean dryRun;

    final <Q extends Message, S extends Message> S call(
        NodeClient client, MethodDescriptor<Q, S> method, Q request) {
      return dryRun ? client.read(method, request) : change(client, method, request);
    }

    /** Counting the garbage takes as long as the search of a collection. */
    @Override
    public final Duration defaultTimeout() {
      return Duration.ofMinutes(5);
    }

    final void reportGarbage(RetentionPreview preview) {
      long count = preview.getAssetCount();
      if (count > 0) {
        warn(
            List.of(
                "%s garbage now, and will be deleted by the next collection; to list all garbage, run: assetmanagerd gc --delete-unreferenced --dry-run"
                    .formatted(count == 1 ? "1 asset is" : count + " assets are")));
      } else if (forPeople()) {
        out().println("none of its assets is garbage now");
      }
    }

    final int printPreview(Message response, RetentionPreview preview) {
      TextTable assets = AssetTable.of(preview.getAssetsList());
      if (!forPeople()) {
        return print(response, assets);
      }
      if (preview.getAssetsCount() > 0) {
        print(assets, true);
      }
      long count = preview.getAssetCount();
      return print(
          response,
          (count == 1 ? "1 asset" : count + " assets")
              + " would be garbage now"
              + (count > preview.getAssetsCount()
                  ? "; these are the first " + preview.getAssetsCount()
                  : ""));
    }
  }

  @Command(
      name = "set",
      description = {
        "Sets a rule, or changes the rule of that name. Anything you leave out stays as it is. Says how many assets are then garbage.",
        "It keeps the newest of the assets that it selects. The others are garbage once they have been unused for its age. Of two rules, the one that keeps more applies."
      })
  static final class SetCommand extends ChangeCommand {
    @Option(
        names = "--type",
        paramLabel = "TYPE",
        converter = OptionConverters.Types.class,
        completionCandidates = OptionConverters.Types.class,
        description = "Selects only this type: kernel, rootfs, initrd, disk-image or set.")
    private @Nullable AssetType type;

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description =
            "Selects only assets with this label. May be given several times; all must match. The rule's other labels stay.")
    private List<OptionConverters.Label> labels = new ArrayList<>();

    @Option(
        names = "--keep",
        paramLabel = "N",
        description = "How many of the newest assets to keep, even if unused. A new rule keeps 0.")
    private @Nullable Integer keep;

    @Option(
        names = "--per",
        paramLabel = "KEY",
        description = "Keeps that many for each value of this label.")
    private String per = "";

    @Option(
        names = "--max-age",
        paramLabel = "DURATION",
        converter = OptionConverters.Ages.class,
        description =
            "How long the others must be unused to be garbage, such as 2d or 30min. A new rule uses the node's GC_MAX_AGE.")
    private @Nullable Duration maxAge;

    @Option(
        names = "--replace",
        description = "Replaces the whole rule, and so clears the options that you leave out.")
    private boolean replace;

    @Override
    protected int run(NodeClient client) {
      var given =
          RetentionRule.newBuilder()
              .setName(name)
              .putAllLabels(OptionConverters.Label.map(labels))
              .setPer(per)
              .setMaxAgeSeconds(positiveSeconds("--max-age", maxAge));
      var request = SetRetentionRuleRequest.newBuilder().setDryRun(dryRun);
      if (!replace) {
        request.setExpected(present(client));
      }
      var rule = request.getExpected().toBuilder().mergeFrom(given.build());
      Optional.ofNullable(type).ifPresent(rule::setType);
      Optional.ofNullable(keep).ifPresent(rule::setKeep);
      require(
          rule.getKeep() != 0 || rule.getMaxAgeSeconds() != 0, "give --keep, --max-age or both");
      // With a misspelt name, a change of one option would apply its age to all assets.
      require(
          replace
              || !request.getExpected().getName().isEmpty()
              || type != null
              || !labels.isEmpty()
              || maxAge == null,
          "there is no rule %s, and a new one would select every asset; give --type or --label, or add --replace if you mean that",
          TextTable.shown(name));
      var response =
          call(
              client,
              RetentionServiceGrpc.getSetRetentionRuleMethod(),
              request.setRule(rule).build());
      if (dryRun) {
        return printPreview(response, response.getPreview());
      }
      int exitCode = print(response, table(List.of(response.getRule())));
      if (response.hasPreview()) {
        reportGarbage(response.getPreview());
      }
      return exitCode;
    }

    private RetentionRule present(NodeClient client) {
      return list(client).getRulesList().stream()
          .filter(rule -> rule.getName().equals(name))
          .findFirst()
          .orElse(RetentionRule.getDefaultInstance());
    }
  }

  @Command(
      name = "delete",
      description = "Deletes a rule. The assets that only it has kept can then become garbage.")
  static final class DeleteCommand extends ChangeCommand {
    @Override
    protected int run(NodeClient client) {
      var response =
          call(
              client,
              RetentionServiceGrpc.getDeleteRetentionRuleMethod(),
              DeleteRetentionRuleRequest.newBuilder().setName(name).setDryRun(dryRun).build());
      if (dryRun) {
        return printPreview(response, response.getPreview());
      }
      int exitCode = print(response, "deleted the retention rule " + name);
      if (response.hasPreview()) {
        reportGarbage(response.getPreview());
      }
      return exitCode;
    }
  }

  @Command(name = "list", description = "Lists all rules, beginning with the built-in one.")
  static final class ListCommand extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      var response = list(client);
      return print(response, table(response.getRulesList()));
    }
  }
}
