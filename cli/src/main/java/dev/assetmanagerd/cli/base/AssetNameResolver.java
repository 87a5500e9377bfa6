package dev.assetmanagerd.cli.base;

import com.google.common.collect.ImmutableSet;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.garbage.v1.DeletedAsset;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.imagename.v1.GetImageNameRequest;
import dev.assetmanagerd.imagename.v1.GetImageNameResponse;
import dev.assetmanagerd.imagename.v1.ImageNameServiceGrpc;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import dev.assetmanagerd.search.v1.SearchServiceGrpc;
import io.grpc.Channel;
import io.grpc.Status;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Lets people choose an asset by its name: {@code name:NAME} in place of any id, or {@code --name
 * NAME}. No id has a colon, so a bare name never stands for an asset. Other text with a colon is
 * the name of a container image.
 */
public final class AssetNameResolver {
  public static final String OPTION = "--name";
  public static final String DELETED = "DELETED-ID";
  static final String ANY = "ANY-ID";

  /** The labels of arguments that take the id of an asset. */
  public static final ImmutableSet<String> LABELS =
      ImmutableSet.of("ASSET-ID", "ID|CHANNEL", ANY, DELETED);

  public static final String PREFIX = "name:";
  private static final String IMAGE_PREFIX = "image:";
  private static final int LISTED_MAX = 20;
  private static final int HINTS_MAX = 5;

  private AssetNameResolver() {}

  /** Adds {@code --name} to a command that has one argument for assets. */
  public static void addOption(CommandSpec command) {
    List<ArgSpec> assets =
        command.args().stream().filter(argument -> LABELS.contains(argument.paramLabel())).toList();
    if (assets.size() != 1 || command.findOption(OPTION) != null) {
      return;
    }
    ArgSpec asset = assets.getFirst();
    command.addOption(
        OptionSpec.builder(OPTION)
            .type(String.class)
            .paramLabel("ASSET-NAME")
            .description(
                "In place of "
                    + asset.paramLabel()
                    + ", selects the asset by its name, which must be unique.")
            .build());
    command.preprocessor((stack, spec, _, info) -> {
      List<String> arguments = asIds(Lists.reverse(stack), command, asset);
      stack.clear();
      stack.addAll(Lists.reverse(arguments));
      return false;
    });
  }

  /** Moves each {@code --name} to the place of the id, so that later parameters keep theirs. */
  private static List<String> asIds(List<String> arguments, CommandSpec command, ArgSpec asset) {
    List<String> names = new ArrayList<>();
    List<String> others = new ArrayList<>();
    int at = 0;
    for (; at < arguments.size() && !arguments.get(at).equals("--"); at++) {
      String argument = arguments.get(at);
      if (argument.startsWith(OPTION + "=")) {
        names.add(argument.substring(OPTION.length() + 1));
      } else if (argument.equals(OPTION) && at + 1 < arguments.size()) {
        names.add(arguments.get(++at));
      } else {
        others.add(argument);
      }
    }
    others.addAll(arguments.subList(at, arguments.size()));
    String before = asset instanceof OptionSpec option ? option.longestName() + "=" : "";
    boolean first = asset.isOption() || command.positionalParameters().getFirst().equals(asset);
    others.addAll(
        first ? 0 : others.size(), names.stream().map(name -> before + PREFIX + name).toList());
    return others;
  }

  /**
   * Replaces {@code name:NAME}, an image's name or a short id by the whole id. Other text stays.
   */
  public static String resolve(String typed, NodeClient client, PrintWriter err) {
    if (!isImage(typed)) {
      return typed.startsWith(PREFIX)
          ? idOf(typed.substring(PREFIX.length()), false, client, err)
          : ShortIds.whole(typed, client);
    }
    try {
      return currentOf(typed, client);
    } catch (CallFailedException e) {
      if (e.code() == Status.Code.NOT_FOUND) {
        return typed; // the command's own refusal says how to pull the image
      }
      throw e;
    }
  }

  static boolean isImage(String typed) {
    return typed.contains(":") && !typed.startsWith(PREFIX) && FieldChecks.vmOf(typed).isEmpty();
  }

  /** Returns the current asset of an image. A name without a tag needs {@code image:} before it. */
  static String currentOf(String typed, NodeClient client) {
    String name = typed.startsWith(IMAGE_PREFIX) ? typed.substring(IMAGE_PREFIX.length()) : typed;
    String id = image(name, client).getName().getAssetId();
    if (id.isEmpty()) {
      throw new CallFailedException(
          Status.Code.NOT_FOUND,
          "the image \"%s\" has no current asset; \"image history\" says why"
              .formatted(TextTable.shown(name)));
    }
    return id;
  }

  public static GetImageNameResponse image(String name, NodeClient client) {
    return client.read(
        ImageNameServiceGrpc.getGetImageNameMethod(),
        GetImageNameRequest.newBuilder().setName(name).build());
  }

  /** The id of the one asset with this name. If there are several, it prints them and fails. */
  public static String idOf(String name, boolean deleted, NodeClient client, PrintWriter err) {
    if (name.isEmpty()) {
      throw new CallFailedException(Status.Code.INVALID_ARGUMENT, "--name: must not be empty");
    }
    List<Asset> found =
        deleted
            ? latestDeletions(client).stream()
                .map(DeletedAsset::getAsset)
                .filter(asset -> asset.getName().equals(name))
                .toList()
            : find(client, FindAssetsRequest.newBuilder().setName(name).setPageSize(LISTED_MAX))
                .getAssetsList();
    String kind = deleted ? "deleted asset" : "asset";
    if (found.isEmpty()) {
      throw new CallFailedException(
          Status.Code.NOT_FOUND,
          "no %s has the name \"%s\"".formatted(kind, TextTable.shown(name)));
    }
    if (found.size() > 1) {
      AssetTable.of(found.subList(0, Math.min(LISTED_MAX, found.size())))
          .print(err, Output.table, true);
      throw new CallFailedException(
          Status.Code.INVALID_ARGUMENT,
          "several %ss have the name \"%s\"; the latest are listed above; give an id"
              .formatted(kind, TextTable.shown(name)));
    }
    return found.getFirst().getId();
  }

  /** The id that an id or a channel stands for, for methods that take no channel. */
  public static String targetOf(String reference, NodeClient client) {
    if (!reference.contains("/")) {
      return reference;
    }
    var request = GetChannelRequest.newBuilder().setName(reference).build();
    var channel = client.read(ChannelServiceGrpc.getGetChannelMethod(), request).getChannel();
    if (!channel.hasCurrent()) {
      throw new CallFailedException(
          Status.Code.NOT_FOUND, "the channel " + reference + " has no target yet");
    }
    return channel.getCurrent().getAssetId();
  }

  /** What the user may have meant by an argument that a node has refused; empty if nothing fits. */
  static String hint(CommandSpec command, NodeClient client, CallFailedException failure) {
    if (failure.code() != Status.Code.NOT_FOUND && failure.code() != Status.Code.INVALID_ARGUMENT) {
      return "";
    }
    return command.args().stream()
        .filter(argument ->
            LABELS.contains(argument.paramLabel()) && !argument.paramLabel().equals(DELETED))
        .flatMap(argument -> argument.stringValues().stream())
        .filter(typed -> String.valueOf(failure.getMessage()).contains('"' + typed + '"'))
        .findFirst()
        .map(typed -> hint(typed, client))
        .orElse("");
  }

  private static String hint(String typed, NodeClient client) {
    List<Asset> named = similar(client, FindAssetsRequest.newBuilder().setName(typed));
    List<Asset> begun = similar(client, FindAssetsRequest.newBuilder().setIdPrefix(typed));
    if (typed.isEmpty() || begun.stream().anyMatch(asset -> asset.getId().equals(typed))) {
      return ""; // the failure has another reason
    }
    begun = begun.stream().filter(asset -> !asset.getName().equals(typed)).toList();
    return (named.isEmpty() ? "" : "; with this name (use --name): " + listed(named))
        + (begun.isEmpty() ? "" : "; ids that begin like this: " + listed(begun));
  }

  private static List<Asset> similar(NodeClient client, FindAssetsRequest.Builder request) {
    try {
      return client
          .read(
              SearchServiceGrpc.getFindAssetsMethod(),
              request.setPageSize(HINTS_MAX + 1).build(),
              Duration.ofSeconds(2))
          .getAssetsList();
    } catch (CallFailedException e) {
      return List.of(); // the text cannot be an id
    }
  }

  private static String listed(List<Asset> assets) {
    return assets.stream()
            .limit(HINTS_MAX)
            .map(asset -> asset.getId() + " (" + TextTable.age(asset.getCreatedAt()) + " old)")
            .collect(Collectors.joining(", "))
        + (assets.size() > HINTS_MAX ? " and more" : "");
  }

  /** Searches in the cluster. */
  public static FindAssetsResponse find(NodeClient client, FindAssetsRequest.Builder request) {
    return client.read(SearchServiceGrpc.getFindAssetsMethod(), request.build());
  }

  /** All assets that can be undeleted, the latest first. */
  public static List<DeletedAsset> deletions(NodeClient client) {
    List<DeletedAsset> all = new ArrayList<>();
    var request = ListDeletedAssetsRequest.newBuilder().setPageSize(1000);
    do {
      var page = client.read(GarbageServiceGrpc.getListDeletedAssetsMethod(), request.build());
      all.addAll(page.getAssetsList());
      request.setPageToken(page.getNextPageToken());
    } while (!request.getPageToken().isEmpty());
    return all;
  }

  /** The latest deletion of each id. */
  public static List<DeletedAsset> latestDeletions(NodeClient client) {
    Set<String> seen = new HashSet<>();
    return deletions(client).stream().filter(each -> seen.add(each.getAsset().getId())).toList();
  }

  /** GetAsset for a person's look, which does not keep the asset from garbage collection. */
  public static Function<Channel, GetAssetResponse> lookAt(GetAssetRequest request) {
    return channel ->
        AssetManagerServiceGrpc.newBlockingStub(
                NodeClient.withHeader(channel, "assetmanager-use", "false"))
            .getAsset(request);
  }
}
