package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.DurableFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class RecoveredStoreTest extends VmFixture {
  @Override
  void configureNode() {
    node.set("GC_SWEEP_INTERVAL", "1s").set("GC_ORPHAN_AGE", "1s").set("UNDELETE_WINDOW", "0s");
  }

  private double refusedSweeps() throws Exception {
    return Double.parseDouble(
        node.get(node.metricsPort, "/metrics")
            .body()
            .replaceFirst("(?s).*\nassetmanager_sweeps_refused_total (\\S+).*", "$1"));
  }

  @Test
  void imagesOutliveARecoveryWithoutABackupUntilSomebodySweeps() throws Exception {
    image("web");
    node.run("vm", "create", "web", "--from=web.set");
    upload("unused", 1234);
    Path blob = blob(asset("unused"));
    upload("shared", 2345);
    Path shared = blob(asset("shared"));
    node.stop();
    DurableFiles.deleteRecursively(directory.resolve("node/data"));
    node.start();

    assertThat(node.run("vm", "recover", "--force")).contains("recovered");

    soon(() -> assertThat(node.run("gc", "sweep", "--min-age=100d")).contains("0 blobs"));
    double before = refusedSweeps();
    soon(() -> assertThat(refusedSweeps()).isGreaterThan(before + 1));
    assertThat(blob).exists();
    Path later = Files.writeString(directory.resolve("later"), "uploaded after the recovery");
    node.run("asset", "upload", later.toString(), "--id=later", "--type=initrd");
    assertThat(node.run("gc", "explain", "later", "--max-age=0s")).doesNotContain("lift this hold");
    // A lost asset had these bytes, so they are older than the hold.
    Path same = Files.copy(shared, directory.resolve("same"));
    node.run("asset", "upload", same.toString(), "--id=same", "--type=initrd");
    assertThat(node.run("gc", "explain", "same", "--max-age=0s")).contains("lift this hold");

    Path laterBlob = blob(asset("later"));
    node.run("retention", "set", "short", "--type=initrd", "--max-age=1s");
    servers.advance(Duration.ofSeconds(5));
    soon(() -> {
      node.runNow("asset-collector");
      assertThat(laterBlob).doesNotExist();
    });
    assertThat(node.run("asset", "list", "--type=initrd", "-o", "name")).contains("same");
    assertThat(shared).exists();
    node.run("retention", "delete", "short");
    assertThat(node.run("cluster", "status", "-o", "json")).contains("lift this hold");

    // The hold does not wait for a blob that is younger than itself.
    Path young = blob.resolveSibling(blob.getParent().getFileName() + "0".repeat(62));
    Files.writeString(young, "copied into the store just now");
    Files.setLastModifiedTime(blob, FileTime.fromMillis(0));
    servers.advance(Duration.ofMinutes(6));
    soon(() -> assertThat(node.run("gc", "sweep", "--min-age=5min")).contains("is lifted"));
    soon(() -> assertThat(blob).doesNotExist());
    assertThat(node.run("cluster", "status", "-o", "json")).doesNotContain("hold");
    double lifted = refusedSweeps();
    soon(() -> assertThat(refusedSweeps()).isGreaterThan(lifted + 1));
    assertThat(young).exists();
  }
}
