package dev.assetmanagerd.cli.set;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.Variant;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code set}. */
@Command(
    name = "set",
    mixinStandardHelpOptions = true,
    description =
        "Manages sets: files that belong together, such as a kernel and a root disk. Use \"asset\" to prepare or delete a set.",
    subcommands = {
      SetCommands.CreateCommand.class,
      SetUploadCommand.class,
      SetCommands.ShowCommand.class,
      SetDownloadCommand.class,
      SaveCommands.ListCommand.class,
      ExpandCommand.class
    })
public final class SetCommands {
  static GetSetResponse get(NodeClient client, String reference) {
    return client.read(
        SetServiceGrpc.getGetSetMethod(), GetSetRequest.newBuilder().setId(reference).build());
  }

  /** Options that describe a new set. */
  static final class Details {
    @Option(names = "--id", paramLabel = "ID", description = "Id of the set. Default: a new id.")
    String id = "";

    @Option(
        names = "--name",
        paramLabel = "NAME",
        description = "The name of the set. Default: its id.")
    String name = "";

    @Option(
        names = "--label",
        paramLabel = "KEY=VALUE",
        description = "A label. May be given several times.")
    List<OptionConverters.Label> labels = new ArrayList<>();

    @Mixin HostRequirementOption requires = new HostRequirementOption();
  }

  @Command(
      name = "create",
      description =
          "Creates a set from existing assets, or by combining the variants of other sets.")
  static final class CreateCommand extends NewSetCommand {
    @Parameters(
        paramLabel = "NAME=ID|CHANNEL",
        description = "A file name in the set, and the asset that provides the file's content.")
    private List<String> members = new ArrayList<>();

    @Option(
        names = "--variant",
        arity = "1..*",
        paramLabel = "ID|CHANNEL",
        description =
            "Sets whose variants are combined. A VM gets the first variant whose requirements its host meets.")
    private List<String> sets = new ArrayList<>();

    @Override
    List<Variant> variants(NodeClient client) {
      require(members.isEmpty() != sets.isEmpty(), "give either NAME=ID|CHANNEL or --variant");
      if (members.isEmpty()) {
        return sets.stream()
            .flatMap(set -> get(client, set).getManifest().getVariantsList().stream())
            .toList();
      }
      Variant.Builder variant = Variant.newBuilder();
      for (String member : members) {
        String[] parts = member.split("=", 2);
        require(parts.length == 2 && !parts[1].isEmpty(), "\"%s\" is not NAME=ID|CHANNEL", member);
        variant
            .addFilesBuilder()
            .setName(parts[0])
            .setAssetId(AssetNameResolver.resolve(parts[1], client, err()));
      }
      return List.of(variant.build());
    }

    @Override
    void complete(NodeClient client, SetFile.Builder file) {
      var request = GetAssetRequest.newBuilder().setId(file.getAssetId()).build();
      Asset member = client.read(AssetManagerServiceGrpc.getGetAssetMethod(), request).getAsset();
      require(!SetWithManifest.isSet(member), "%s is a set, and sets do not nest", member.getId());
      require(!member.getChecksum().isEmpty(), "%s has no checksum", member.getId());
      file.setChecksum(member.getChecksum())
          .setSizeBytes(file.hasPack() ? file.getSizeBytes() : member.getSizeBytes())
          .setSecret(member.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE);
    }

    @Override
    Asset store(NodeClient client, CreateSetRequest request) {
      return changeOnce(client, NodeClient.unary(SetServiceGrpc.getCreateSetMethod(), request))
          .getAsset();
    }
  }

  @Command(name = "get", description = "Shows the variants of a set, and their files.")
  static final class ShowCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID|CHANNEL", description = "The set.")
    private String id = "";

    @Override
    protected int run(NodeClient client) {
      GetSetResponse set = get(client, id);
      TextTable table =
          new TextTable("FILE", "VARIANT", "SIZE", "PLACED", "ASSET", "SHA-256")
              .ids("ASSET")
              .wideOnly("SHA-256");
      int number = 0;
      for (Variant variant : set.getManifest().getVariantsList()) {
        number++;
        if (forPeople() && variant.getRequiresCount() > 0) {
          out()
              .println(
                  "variant "
                      + number
                      + " requires "
                      + TextTable.shown(TextTable.labels(variant.getRequiresMap())));
        }
        for (SetFile file : variant.getFilesList()) {
          String placed =
              placed(file)
                  + (file.getSecret() ? ", secret" : "")
                  + (file.hasPack() ? ", packed" : "");
          table.add(
              file.getName(),
              number,
              TextTable.size(file.getSizeBytes()),
              placed,
              file.getAssetId(),
              file.getChecksum());
        }
      }
      return print(set, table);
    }

    private static String placed(SetFile file) {
      if (file.getExtendToBytes() > 0) {
        return "extended to " + TextTable.size(file.getExtendToBytes());
      }
      return file.getEmpty() ? "empty" : file.getShared() ? "shared" : "copied";
    }
  }
}
