package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Undeleting, through the command line and the real services. */
class UndeleteCommandsTest {
  @TempDir Path directory;
  private RolloutNode cli;

  @BeforeEach
  void start() throws IOException {
    cli = new RolloutNode(directory, Map.of());
    cli.upload("a", "b", "c");
  }

  @AfterEach
  void stop() {
    cli.close();
  }

  private static void awaitGone(Path blob) {
    await().untilAsserted(() -> assertThat(blob).doesNotExist());
  }

  @Test
  void deletedAssetComesBackWithItsBytesAndLabels() throws IOException {
    cli.ok("asset label a tier=1");
    Files.setLastModifiedTime(cli.blob("a"), FileTime.fromMillis(0));
    assertThat(cli.ok("asset delete a")).contains("can be undeleted for");
    cli.refuses("asset get a", ExitCodes.NOT_FOUND, "no asset");
    assertThat(cli.ok("gc explain a"))
        .contains("a is deleted", "deleted by anonymous", "can be undeleted for another");
    assertThat(cli.ok("gc sweep --min-age 1s")).contains("0 blobs");
    cli.ok("asset undelete a");
    assertThat(cli.prepared("a", "")).isEqualTo("bytes of a");
    assertThat(cli.ok("asset label a -o csv")).endsWith("a,1,tier=1");
    assertThat(cli.ok("asset deleted -o name")).isEmpty();
  }

  @Test
  void blobGoesWhenTheWindowEnds() {
    Path blob = cli.blob("a");
    cli.ok("asset delete a");
    cli.node.passDays(1);
    cli.refuses("asset undelete a", ExitCodes.NOT_FOUND, "can still be undeleted");
    awaitGone(blob);
  }

  @Test
  void nowAndPurgeSkipTheWindow() {
    List<Path> blobs = Stream.of("a", "b", "c").map(cli::blob).toList();
    cli.ok("asset delete a --now");
    cli.ok("asset delete b");
    cli.ok("asset delete b --now");
    cli.ok("asset delete c");
    assertThat(cli.ok("asset deleted -o name")).isEqualTo("c");
    assertThat(cli.ok("asset purge --all")).isEqualTo("purged 1 assets");
    blobs.forEach(UndeleteCommandsTest::awaitGone);
    cli.refuses("asset purge c", ExitCodes.NOT_FOUND, "no deleted asset");
    cli.refuses("asset purge", ExitCodes.USAGE, "either ID or --all");
  }

  @Test
  void nowAlsoPurgesEarlierDeletionsOfTheId() throws IOException {
    Path blob = cli.blob("a");
    cli.ok("asset delete a");
    cli.upload("a");

    cli.ok("asset delete a --now");

    assertThat(cli.ok("asset deleted -o name")).isEmpty();
    awaitGone(blob);
  }

  @Test
  void deletingATwinForGoodLeavesTheBytesOfADeletedAsset() throws IOException {
    cli.ok("asset upload " + cli.image("a") + " --type rootfs --id twin");
    Path later = cli.blob("b");
    cli.ok("asset delete a");
    cli.ok("asset delete twin --now");
    cli.ok("asset delete b --now");
    awaitGone(later);
    cli.ok("asset undelete a");
    assertThat(cli.prepared("a", "")).isEqualTo("bytes of a");
  }

  @Test
  void collectedAssetsCanBeUndeletedAndAreThenInUse() {
    cli.node.passDays(8);
    assertThat(cli.ok("gc --delete-unreferenced")).endsWith("deleted 3 assets, 30 B");
    assertThat(cli.ok("asset deleted --all --page-size 2 -o name").lines())
        .containsExactly("c", "b", "a");
    cli.ok("asset undelete b");
    assertThat(cli.ok("gc --delete-unreferenced")).isEqualTo("deleted 0 assets, 0 B");
    Path blob = cli.blob("b");
    cli.ok("gc --delete-unreferenced --max-age 0s --now");
    awaitGone(blob);
  }

  @Test
  void idIsFreeAtOnceAndEachDeletionCanComeBack() throws IOException {
    cli.ok("asset delete a");
    cli.ok("asset upload " + cli.image("other") + " --type rootfs --id a");
    cli.refuses("asset undelete a", ExitCodes.CONFLICT, "another asset has the id");
    cli.ok("asset delete a");
    cli.ok("asset undelete a --number 1");
    assertThat(cli.prepared("a", "")).isEqualTo("bytes of a");
  }

  @Test
  void quotaShowsDeletedAssetsAndCountsThemWhenTheyComeBack() throws IOException {
    cli.ok("quota set --caller anonymous --max-assets 3");
    cli.ok("asset delete a");
    assertThat(cli.ok("quota list -o json"))
        .contains("\"deletedBytes\": \"10\"", "\"usedAssets\": \"2\"");
    cli.upload("d");
    cli.refuses("asset undelete a", ExitCodes.UNAVAILABLE, "quota");
  }
}
