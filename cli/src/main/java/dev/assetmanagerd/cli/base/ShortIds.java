package dev.assetmanagerd.cli.base;

import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.lease.v1.FindIdsRequest;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import io.grpc.Status;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Ids as narrow tables show them, such as {@code 01KD3F~9XQ2A}. No real id has the tilde, so a
 * command never takes a mistyped id for a part of another.
 */
public final class ShortIds {
  static final String GAP = "~";

  private static final Set<String> LABELS = Set.of("ID", "LEASE-ID", "SESSION-ID");
  private static final Pattern GENERATED = Pattern.compile("[0-9A-Z]{26}");
  private static final Pattern SHORTENED = Pattern.compile("0[0-9A-Z]{3,}~[0-9A-Z]{4,}");

  private ShortIds() {}

  /** Whether the cluster has made an id. Those that people choose are never shortened. */
  static boolean isGenerated(String id) {
    return GENERATED.matcher(id).matches();
  }

  /**
   * Replaces a word of a search by the id that it shortens. Versions such as {@code 1.0~rc1} and
   * {@code 0401~beta} stay.
   */
  public static String inSearch(String word, NodeClient client) {
    String upper = word.toUpperCase(Locale.ROOT);
    boolean isShort =
        SHORTENED.matcher(upper).matches()
            && (upper.equals(word) || !matching(upper, client).isEmpty());
    return isShort ? whole(upper, client) : word;
  }

  /** Replaces the short ids and the names among the arguments of a command by whole ids. */
  static void expand(CommandSpec command, NodeClient client) {
    for (ArgSpec argument : command.args()) {
      // Except as filters, these name something new, or something of another program.
      boolean free =
          argument instanceof OptionSpec option
              && option.longestName().endsWith("-id")
              && !command.name().equals("list");
      boolean asset = AssetNameResolver.LABELS.contains(argument.paramLabel());
      UnaryOperator<String> expand =
          argument.paramLabel().equals(AssetNameResolver.ANY)
              ? id -> inHistory(id, client)
              : id ->
                  asset && id.startsWith(AssetNameResolver.PREFIX)
                      ? AssetNameResolver.idOf(
                          id.substring(AssetNameResolver.PREFIX.length()),
                          argument.paramLabel().equals(AssetNameResolver.DELETED),
                          client,
                          SafeWriter.err(command.commandLine()))
                      : asset
                              && !argument.paramLabel().equals(AssetNameResolver.DELETED)
                              && AssetNameResolver.isImage(id)
                          ? AssetNameResolver.currentOf(id, client)
                          : whole(id, client);
      if (asset || (!free && LABELS.contains(argument.paramLabel()))) {
        Object value = argument.getValue();
        argument.setValue(
            value instanceof List<?> ids
                ? ids.stream().map(id -> expand.apply(id.toString())).toList()
                : expand.apply(value.toString()));
      }
    }
  }

  /** A filter of past events takes names itself, also those that several assets have, or had. */
  private static String inHistory(String typed, NodeClient client) {
    if (!typed.startsWith(AssetNameResolver.PREFIX)) {
      return inSearch(typed, client);
    }
    String name = typed.substring(AssetNameResolver.PREFIX.length());
    if (name.isEmpty()) {
      throw new CallFailedException(Status.Code.INVALID_ARGUMENT, "--name: must not be empty");
    }
    // Events from below format level 12 have only ids.
    var found =
        AssetNameResolver.find(client, FindAssetsRequest.newBuilder().setName(name).setPageSize(2));
    return found.getAssetsCount() == 1 ? found.getAssets(0).getId() : name;
  }

  public static String whole(String id, NodeClient client) {
    if (!id.contains(GAP)) {
      return id;
    }
    // As typed first: ids that people choose may differ by their case alone.
    List<String> found = matching(id, client);
    String upper = id.toUpperCase(Locale.ROOT);
    if (found.isEmpty() && !upper.equals(id)) {
      found = matching(upper, client).stream().filter(ShortIds::isGenerated).toList();
    }
    return switch (found.size()) {
      case 0 -> throw new CallFailedException(Status.Code.NOT_FOUND, "no id matches " + id);
      case 1 -> found.getFirst();
      default ->
          throw new CallFailedException(
              Status.Code.INVALID_ARGUMENT,
              id + " matches several ids: " + String.join(", ", found));
    };
  }

  private static List<String> matching(String id, NodeClient client) {
    int gap = id.indexOf(GAP);
    var request =
        FindIdsRequest.newBuilder()
            .setPrefix(id.substring(0, gap))
            .setSuffix(id.substring(gap + 1))
            .build();
    return client.read(LeaseServiceGrpc.getFindIdsMethod(), request).getIdsList();
  }
}
