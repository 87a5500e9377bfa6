package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.Output;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.quota.v1.DeleteQuotaRequest;
import dev.assetmanagerd.quota.v1.Label;
import dev.assetmanagerd.quota.v1.ListQuotasRequest;
import dev.assetmanagerd.quota.v1.ListQuotasResponse;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.quota.v1.QuotaServiceGrpc;
import dev.assetmanagerd.quota.v1.SetQuotaRequest;
import dev.assetmanagerd.quota.v1.Subject;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code quota}: sets, lists and deletes quotas. */
@Command(
    name = "quota",
    mixinStandardHelpOptions = true,
    description = "Limits the assets of a caller, or the assets with a label.",
    subcommands = {
      QuotaCommands.SetCommand.class,
      QuotaCommands.DeleteCommand.class,
      QuotaCommands.ListCommand.class
    })
public final class QuotaCommands {
  private static TextTable table(List<Quota> quotas) {
    TextTable table =
        new TextTable(
                "FOR",
                "MAX SIZE",
                "USED",
                "RESERVED",
                "MAX ASSETS",
                "ASSETS",
                "RESERVED ASSETS",
                "DELETED",
                "DELETED ASSETS")
            .truncate("FOR");
    // There is no room for all columns, and reservations matter only while there are some.
    table =
        hasReservations(quotas)
            ? table.wideOnly("RESERVED ASSETS", "DELETED ASSETS")
            : table.wideOnly("RESERVED", "RESERVED ASSETS", "DELETED ASSETS");
    for (Quota quota : quotas) {
      table.add(
          text(quota.getSubject()),
          quota.getMaxBytes() == 0 ? "" : TextTable.size(quota.getMaxBytes()),
          TextTable.size(quota.getUsedBytes()),
          TextTable.size(quota.getReservedBytes()),
          quota.getMaxAssets() == 0 ? "" : Long.toString(quota.getMaxAssets()),
          quota.getUsedAssets(),
          quota.getReservedAssets(),
          TextTable.size(quota.getDeletedBytes()),
          quota.getDeletedAssets());
    }
    return table;
  }

  private static ListQuotasResponse list(NodeClient client) {
    return client.read(
        QuotaServiceGrpc.getListQuotasMethod(), ListQuotasRequest.getDefaultInstance());
  }

  private static boolean hasReservations(List<Quota> quotas) {
    return quotas.stream().anyMatch(quota -> quota.getReservedAssets() > 0);
  }

  private static String text(Subject subject) {
    return subject.hasLabel()
        ? "label " + subject.getLabel().getKey() + "=" + subject.getLabel().getValue()
        : "caller " + subject.getCaller();
  }

  /** The assets that a quota limits. One of the two options has to be given. */
  static final class SubjectOption {
    @Option(
        names = "--caller",
        required = true,
        paramLabel = "NAME",
        description = {
          "Name of a caller, such as a SPIFFE ID: limits all assets that it uploads and registers.",
          "With a trailing *, all callers with this prefix share the quota."
        })
    private String caller = "";

    @Option(
        names = "--label",
        required = true,
        paramLabel = "KEY=VALUE",
        description = "Limits all assets with this label, whoever made them.")
    private OptionConverters.@Nullable Label label;

    Subject message() {
      if (label == null) {
        return Subject.newBuilder().setCaller(caller).build();
      }

      return Subject.newBuilder()
          .setLabel(Label.newBuilder().setKey(label.key()).setValue(label.value()))
          .build();
    }
  }

  @Command(
      name = "set",
      description = {
        "Sets a quota, or changes the limits of an existing one. A limit that you leave out stays as it is. Existing assets count, and are kept.",
        "A quota without limits only tracks usage."
      })
  static final class SetCommand extends MutatingCommand {
    @ArgGroup(exclusive = true, multiplicity = "1")
    private SubjectOption subject = new SubjectOption();

    @Option(
        names = "--max-bytes",
        paramLabel = "SIZE",
        converter = OptionConverters.Sizes.class,
        description = "Limit for the total size, such as 20GiB. 0 removes the limit.")
    private @Nullable Long maxBytes;

    @Option(
        names = "--max-assets",
        paramLabel = "N",
        description = "Limit for the number of assets. 0 removes the limit.")
    private @Nullable Long maxAssets;

    @Override
    protected int run(NodeClient client) {
      Quota present =
          list(client).getQuotasList().stream()
              .filter(quota -> quota.getSubject().equals(subject.message()))
              .findFirst()
              .orElse(Quota.getDefaultInstance());
      var request =
          SetQuotaRequest.newBuilder()
              .setSubject(subject.message())
              .setExpected(present)
              .setMaxBytes(Objects.requireNonNullElse(maxBytes, present.getMaxBytes()))
              .setMaxAssets(Objects.requireNonNullElse(maxAssets, present.getMaxAssets()))
              .build();
      var response = change(client, QuotaServiceGrpc.getSetQuotaMethod(), request);
      return print(response, table(List.of(response.getQuota())));
    }
  }

  @Command(name = "delete", description = "Deletes a quota, and with it its limits.")
  static final class DeleteCommand extends MutatingCommand {
    @ArgGroup(exclusive = true, multiplicity = "1")
    private SubjectOption subject = new SubjectOption();

    @Override
    protected int run(NodeClient client) {
      var request = DeleteQuotaRequest.newBuilder().setSubject(subject.message()).build();
      var response = change(client, QuotaServiceGrpc.getDeleteQuotaMethod(), request);
      return print(response, "deleted: " + text(request.getSubject()));
    }
  }

  @Command(
      name = "list",
      description = "Lists all quotas, and how much of each is used and reserved.")
  static final class ListCommand extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      var response = list(client);
      int exitCode = print(response, table(response.getQuotasList()));
      if (output() == Output.table && hasReservations(response.getQuotasList())) {
        err().println("unfinished uploads have reserved part of a quota; see \"upload list\"");
      }
      return exitCode;
    }
  }
}
