package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.gson.JsonObject;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.BuildOptions;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.cli.base.ExitCodes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Channels, through the command line and the real services. */
@Tag("slow")
class ChannelCommandsTest {
  @TempDir Path directory;
  private RolloutNode cli;

  @BeforeEach
  void start() throws IOException {
    cli = new RolloutNode(directory, Map.of("NODE_LABELS", "zone=a"));
    cli.upload("a", "b", "c");
  }

  @AfterEach
  void stop() {
    cli.close();
  }

  private void moveThrough(String... ids) {
    for (String id : ids) {
      cli.ok("channel move os/stable " + id);
    }
  }

  @Test
  void callsTakeAChannelAndNameItsAsset() throws IOException {
    moveThrough("a", "b");
    assertThat(cli.id("os/stable")).isEqualTo("b");
    assertThat(
            cli.json("asset acquire os/stable --by vm")
                .getAsJsonObject("asset")
                .get("id")
                .getAsString())
        .isEqualTo("b");
    assertThat(cli.ok("lease acquire os/stable c --by vm -o json")).contains("\"assetId\": \"b\"");
    JsonObject prepared =
        cli.json("asset prepare os/stable --target " + cli.node.vmRoot().resolve("vm"));
    assertThat(prepared.getAsJsonObject("channelAssets").get("os/stable").getAsString())
        .isEqualTo("b");
    assertThat(Path.of(prepared.getAsJsonObject("assetPaths").get("b").getAsString()))
        .hasContent("bytes of b");
    cli.ok("asset download os/stable --to " + directory.resolve("copy"));
    assertThat(directory.resolve("copy")).hasContent("bytes of b");
    cli.ok("channel move os/canary os/stable");
    assertThat(cli.ok("channel list -o name").lines()).containsExactly("os/canary", "os/stable");
  }

  @Test
  void queryFindsTheTargetIfItPassesTheOtherFilters() {
    moveThrough("a");
    QueryAssetsRequest query = QueryAssetsRequest.newBuilder().setChannel("os/stable").build();
    assertThat(cli.node.stub().queryAssets(query).getAssetsList())
        .extracting(Asset::getId)
        .containsExactly("a");
    assertThat(
            cli.node
                .stub()
                .queryAssets(query.toBuilder().setType(AssetType.ASSET_TYPE_KERNEL).build())
                .getAssetsList())
        .isEmpty();
    assertThat(
            cli.node
                .stub()
                .queryAssets(query.toBuilder().putLabelSelector("k", "v").build())
                .getAssetsList())
        .isEmpty();
    assertThatThrownBy(() ->
            cli.node
                .stub()
                .queryAssets(
                    query.toBuilder()
                        .setBuildOptions(BuildOptions.newBuilder().setEnableAutoBuild(true))
                        .build()))
        .hasMessageContaining("INVALID_ARGUMENT: channel");
  }

  @Test
  void leaseStaysWithItsAssetWhenTheChannelMoves() {
    moveThrough("a");
    cli.ok("asset acquire os/stable --by vm");
    moveThrough("b");
    cli.refuses("asset delete a", ExitCodes.CONFLICT, "1 lease");
  }

  @Test
  void repeatedPrepareGetsTheFilesOfItsFirstLeases() throws IOException {
    String once = " --for vm --lease-ttl 1h --idempotency-key k";
    moveThrough("a");
    assertThat(cli.prepared("os/stable", once)).isEqualTo("bytes of a");
    moveThrough("b");
    assertThat(cli.prepared("os/stable", once)).isEqualTo("bytes of a");
    assertThat(cli.prepared("os/stable", " --for vm")).isEqualTo("bytes of b");
  }

  @Test
  void repeatedPrepareIsRefusedIfItsFirstAssetIsDeleted() throws IOException {
    String key = " --for vm --lease-ttl 1h --idempotency-key ";
    moveThrough("a");
    assertThat(cli.prepared("os/stable", key + "k")).isEqualTo("bytes of a");
    moveThrough("b");
    cli.ok("asset delete a --force");
    cli.refuses(
        "asset prepare os/stable --target " + cli.node.vmRoot().resolve("vm") + key + "k",
        ExitCodes.NOT_FOUND,
        "\"a\"",
        "send a new key");
    assertThat(cli.prepared("os/stable", key + "new")).isEqualTo("bytes of b");
  }

  @Test
  void prepareWithTheKeyOfAnotherChangesNoFile() throws IOException {
    String once = " --for vm --lease-ttl 1h --idempotency-key k";
    Path vm = cli.node.vmRoot().resolve("vm");
    assertThat(cli.prepared("a", once)).isEqualTo("bytes of a");
    assertThat(cli.run("asset prepare b --target " + vm + once).err()).contains("another request");
    assertThat(vm.resolve("rootfs.ext4")).hasContent("bytes of a");
  }

  @Test
  void eachRollbackGoesOneMoveFurtherBack() {
    moveThrough("a", "b", "c");
    cli.ok("channel rollback os/stable --reason panics --by release-job");
    assertThat(cli.id("os/stable")).isEqualTo("b");
    cli.ok("channel rollback os/stable");
    assertThat(cli.id("os/stable")).isEqualTo("a");
    cli.refuses("channel rollback os/stable", ExitCodes.CONFLICT, "no earlier target");
    cli.ok("channel rollback os/stable --to 3");
    assertThat(cli.id("os/stable")).isEqualTo("c");
    assertThat(cli.ok("channel history os/stable -o csv").lines())
        .hasSize(7)
        .anySatisfy(line ->
            assertThat(line)
                .startsWith("4,b,")
                .endsWith("release-job (anonymous),(back to 2) panics"));
  }

  @Test
  void rollbackRefusesAnIdThatHasOtherBytesNow() throws IOException {
    moveThrough("a", "b");
    assertThat(cli.run("asset delete a --dry-run").err()).contains("a will stay", "os/stable");
    cli.refuses("asset delete a", ExitCodes.CONFLICT, "os/stable keeps it for a rollback", "force");
    cli.ok("asset delete a --force");
    cli.ok("asset upload " + cli.image("other") + " --type rootfs --id a");
    cli.refuses("channel rollback os/stable", ExitCodes.CONFLICT, "\"a\" of revision 1");
  }

  @Test
  void targetAndLastTargetsAreNoGarbage() {
    moveThrough("a", "b");
    cli.ok("channel move os/stable c --keep 1");
    assertThat(cli.ok("gc explain b --max-age 0s"))
        .contains("not garbage", "os/stable keeps it for a rollback");
    assertThat(cli.ok("gc --delete-unreferenced --max-age 0s --dry-run -o name")).isEqualTo("a");
    assertThat(cli.ok("gc --delete-unreferenced --max-age 0s -o name")).isEqualTo("a");
    cli.refuses("asset delete c --force", ExitCodes.CONFLICT, "channel os/stable");
    cli.ok("channel delete os/stable");
    assertThat(cli.ok("gc --delete-unreferenced --max-age 0s -o name").lines())
        .containsExactly("b", "c");
  }

  @Test
  void wrongMovesAreRefusedByName() throws IOException {
    moveThrough("a");
    cli.ok("asset upload " + cli.image("k") + " --type kernel --id k");
    cli.refuses("channel move os/stable k", ExitCodes.CONFLICT, "is for ASSET_TYPE_ROOTFS");
    cli.refuses(
        "channel move os/stable b --if-revision 0",
        ExitCodes.CONFLICT,
        "aborted",
        "has revision 1");
    cli.refuses("channel move os/stable none", ExitCodes.NOT_FOUND, "none");
    cli.refuses("channel move os/stable b --keep 51", ExitCodes.USAGE, "keep");
    cli.refuses("channel move os/stable b --hosts n1", ExitCodes.USAGE, "--warm");
    cli.refuses(
        "channel move os/stable b --warm --hosts n9", ExitCodes.USAGE, "none of the members n1");
    for (String name :
        List.of("stable", "os/", "/os", "os//x", "os/../x", "os/" + "x".repeat(126))) {
      cli.refuses("channel move " + name + " b", ExitCodes.USAGE, "ubuntu/stable");
    }
    cli.refuses("asset acquire os/none --by vm", ExitCodes.NOT_FOUND, "no channel");
    cli.refuses(
        "asset prepare os/stable a --target " + cli.node.vmRoot().resolve("vm"),
        ExitCodes.USAGE,
        "twice");
    assertThat(cli.id("os/stable")).isEqualTo("a");
  }

  @Test
  void warmMoveIsMadeWhenTheHostsHaveTheAsset() {
    moveThrough("a");
    cli.ok("channel move os/stable b --warm --hosts zone=a");
    assertThat(cli.id("os/stable")).isEqualTo("b");
    cli.refuses(
        "channel move os/stable c --warm --hosts zone=b",
        ExitCodes.CONFLICT,
        "has not moved",
        "no host matches");
    assertThat(cli.ok("channel get os/stable")).contains("c, given up");
    assertThat(cli.id("os/stable")).isEqualTo("b");
  }

  @Test
  void shareOfAWarmMoveIsTakenAsPeopleTypeItAndShown() throws IOException {
    cli.ok("channel move os/stable a --warm --hosts zone=a --share 100%");
    assertThat(cli.ok("channel get os/stable")).contains("KEPT WARM", "zone=a");
    Files.delete(cli.blob("b"));

    for (String share : List.of("90", "90%")) {
      assertThat(cli.ok("channel move os/stable b --warm --no-wait --share " + share))
          .contains("b, warming 90% of all hosts");
    }
    for (String share : List.of("0", "0%", "101", "-5", "0.9", "90%%", "most", "99999999999", "")) {
      cli.refuses(
          "channel move os/stable b --warm --share=" + share,
          ExitCodes.USAGE,
          "--share",
          "from 1 to 100");
    }
    cli.refuses("channel move os/stable b --warm --share 1", ExitCodes.USAGE, "1% or 100%");
    cli.refuses("channel move os/stable b --share 90", ExitCodes.USAGE, "--warm");
  }

  @Test
  void warmMoveWaitsForAHostThatFailsAndIsGivenUpInTime() throws IOException {
    moveThrough("a");
    Files.delete(cli.blob("b"));
    cli.refuses("asset prefetch b", ExitCodes.UNAVAILABLE, "not on n1");
    assertThat(cli.ok("asset where b")).contains("failed", "not in storage");
    cli.ok("channel move os/stable b --warm --no-wait");
    cli.refuses("asset delete b", ExitCodes.CONFLICT, "channel os/stable");
    cli.node.passDays(1);
    await()
        .untilAsserted(() ->
            assertThat(cli.ok("channel get os/stable -o wide")).contains("the time ran out: n1"));
    assertThat(cli.id("os/stable")).isEqualTo("a");
  }
}
