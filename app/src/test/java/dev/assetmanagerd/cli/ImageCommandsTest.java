package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What metald gets for the name of an image, through the command line and the real services. */
@Tag("slow")
class ImageCommandsTest {
  private static final String NAME = "example.com/app:latest";

  @TempDir Path directory;
  private RolloutNode cli;

  @BeforeEach
  void start() {
    cli = new RolloutNode(directory, Map.of("NODE_LABELS", "zone=a"));
  }

  @AfterEach
  void stop() {
    cli.close();
  }

  private String shipping(String version) throws IOException {
    return "asset upload %s --type rootfs --name %s --label docker_image=%s"
        .formatted(cli.image(version), version, NAME);
  }

  /** Uploads without ids, as a pipeline does. */
  private void ship(String... versions) throws IOException {
    for (String version : versions) {
      cli.ok(shipping(version));
    }
  }

  private String idOf(String version) {
    return cli.id("name:" + version);
  }

  private List<String> query(AssetType type, Map<String, String> labels) {
    var request = QueryAssetsRequest.newBuilder().setType(type).putAllLabelSelector(labels);
    return cli.node.stub().queryAssets(request.build()).getAssetsList().stream()
        .map(Asset::getName)
        .toList();
  }

  private List<String> metaldGets() {
    return query(AssetType.ASSET_TYPE_ROOTFS, Map.of("docker_image", NAME));
  }

  private void collectAfterAMonth() {
    cli.node.passDays(30);
    cli.node
        .stub()
        .garbageCollect(GarbageCollectRequest.newBuilder().setDeleteUnreferenced(true).build());
  }

  private List<String> names() {
    return cli
        .node
        .stub()
        .listAssets(ListAssetsRequest.getDefaultInstance())
        .getAssetsList()
        .stream()
        .map(Asset::getName)
        .toList();
  }

  @Test
  void lastUploadIsCurrentForQueriesCommandsAndRetentionEvenIfItRepeatsAnEarlierOne()
      throws IOException {
    ship("v1", "v2", "v1");

    assertThat(metaldGets()).containsExactly("v1", "v2");
    assertThat(cli.id(NAME)).isEqualTo(idOf("v1")).isEqualTo(cli.id("image:" + NAME));
    assertThat(cli.ok("gc explain " + NAME)).contains(idOf("v1"));
    assertThat(cli.ok("asset list -o wide").lines().filter(line -> line.contains(" " + NAME)))
        .singleElement()
        .asString()
        .contains("v1");
    assertThat(cli.ok("image list -o wide")).contains(NAME, idOf("v1"), "upload");
    assertThat(cli.ok("image history -o wide " + NAME).lines()).hasSize(4);

    cli.ok("retention set last --type rootfs --per docker_image --keep 1");
    collectAfterAMonth();
    assertThat(names()).containsExactly("v1");
  }

  @Test
  void imageThatWasRolledBackFromReturnsOnlyWhenItIsReleased() throws IOException {
    ship("v1", "v2", "v3");

    cli.ok("image rollback " + NAME + " --reason crashes");
    assertThat(metaldGets()).containsExactly("v2", "v1");
    assertThat(cli.ok("image get " + NAME)).contains("current", "rolled-back", "earlier");
    assertThat(cli.ok("image history -o wide " + NAME)).contains("rollback", "crashes");
    cli.ok("image rollback " + NAME);
    assertThat(query(AssetType.ASSET_TYPE_ROOTFS, Map.of())).containsExactly("v1");
    cli.refuses("image rollback " + NAME, 5, "no earlier asset");

    String bad = idOf("v3");
    cli.ok("asset delete --yes " + bad);
    cli.ok("asset undelete " + bad);
    cli.ok("asset delete --yes --force " + idOf("v1"));
    assertThat(metaldGets()).isEmpty();
    cli.refuses("asset get " + NAME, 4, "has no current asset");

    cli.ok("image release " + NAME + " " + bad);
    assertThat(metaldGets()).containsExactly("v3");
  }

  @Test
  void rollbackSkipsACopyOfTheBadImage() throws IOException {
    ship("v1", "v2");
    cli.ok(shipping("v2") + " --id copy");

    cli.ok("image rollback " + NAME);
    assertThat(metaldGets()).containsExactly("v1");
  }

  @Test
  void rollbackKeepsItsTargetButANameAloneKeepsNothing() throws IOException {
    ship("v1", "v2", "v3");
    cli.ok("image rollback " + NAME + " --to " + idOf("v1"));
    assertThat(metaldGets()).containsExactly("v1");
    ship("v5");
    cli.ok("asset delete --yes " + NAME);

    collectAfterAMonth();
    assertThat(names()).containsExactly("v1");
    assertThat(cli.ok("gc explain " + NAME)).contains("was rolled back to it");

    ship("v4");
    collectAfterAMonth();
    assertThat(names()).isEmpty();
    assertThat(cli.ok("image list")).doesNotContain(NAME);
    assertThat(cli.ok("image history " + NAME)).contains("collection");
  }

  @Test
  void earlierImageReplacesADeletedOneButNotACollectedOne() throws IOException {
    ship("v1", "v2", "v3");
    cli.ok("channel move old/customer " + idOf("v1"));
    String second = idOf("v2");

    cli.ok("asset delete --yes " + NAME);
    assertThat(metaldGets()).containsExactly("v2", "v1");
    collectAfterAMonth();
    assertThat(names()).containsExactly("v1");
    assertThat(metaldGets()).isEmpty();

    cli.ok("asset undelete " + second);
    assertThat(metaldGets()).containsExactly("v2");
    ship("v1");
    assertThat(metaldGets()).containsExactly("v1", "v2");
  }

  @Test
  void warmReleaseMovesTheNameOnlyWhenTheHostsHaveTheImage() throws IOException {
    ship("v1");

    cli.refuses(shipping("v2") + " --warm --hosts zone=b", 5, "has not moved", "no host matches");
    assertThat(metaldGets()).containsExactly("v1");
    cli.ok("image release " + NAME + " " + idOf("v2") + " --warm --hosts zone=a");
    assertThat(metaldGets()).startsWith("v2");
    cli.ok(shipping("v3") + " --warm --hosts zone=a");
    assertThat(metaldGets()).startsWith("v3");
  }

  @Test
  void releaseNamesOnlyARootFileSystemThatHasNoOtherName() throws IOException {
    ship("v1");
    cli.upload("plain");
    cli.ok("asset upload " + cli.image("k") + " --type kernel --id k");

    cli.refuses("image release other:1 " + NAME, 5, "has the name");
    cli.refuses("image release other:1 k", 5, "only a root file system");
    cli.refuses("image history other:1", 4, "there is no image");
    cli.ok("image release " + NAME + " plain");
    assertThat(metaldGets()).containsExactly("plain.img", "v1");
  }

  @Test
  void channelChoosesTheImageOfVmsThatNameNone() throws IOException {
    cli.upload("base");
    cli.ok("channel move metald/rootfs base");
    ship("v1");

    assertThat(query(AssetType.ASSET_TYPE_ROOTFS, Map.of())).containsExactly("base.img", "v1");
    assertThat(metaldGets()).containsExactly("v1");
  }

  @Test
  void uploadWhoseChannelCannotMoveLeavesNoAsset() throws IOException {
    cli.upload("app");
    cli.ok("channel move app/canary app");
    String kernel = "asset upload " + cli.image("k") + " --type kernel --id k";

    for (String way : List.of("", " --resumable")) {
      cli.refuses(kernel + way + " --channel app/canary", 5, "is for ASSET_TYPE_ROOTFS");
      assertThat(names()).containsExactly("app.img");
    }
    cli.refuses(kernel + " --channel linux/next --warm --hosts zone=b", 5, "has not moved");
    assertThat(query(AssetType.ASSET_TYPE_KERNEL, Map.of())).isEmpty();
    cli.ok(kernel + " --channel linux/next --warm");
    assertThat(query(AssetType.ASSET_TYPE_KERNEL, Map.of())).containsExactly("k.img");
  }

  @Test
  void uploadThatMetaldWillNotGetSaysSo() throws IOException {
    String warning = "metald will not get this asset";
    assertThat(cli.run(shipping("v1")).err()).doesNotContain(warning);
    assertThat(cli.run(shipping("v2").replace("rootfs", "disk-image")).err())
        .contains(warning, "only on the type rootfs");

    assertThat(
            cli.run("asset upload " + cli.image("k1") + " --type kernel --channel metald/kernel")
                .err())
        .doesNotContain(warning);
    assertThat(cli.run("asset upload " + cli.image("k2") + " --type kernel").err())
        .contains(warning, "channel move metald/kernel");
  }
}
