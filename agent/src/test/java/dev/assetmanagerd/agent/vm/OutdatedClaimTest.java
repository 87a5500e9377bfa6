package dev.assetmanagerd.agent.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** What is known about an earlier claim or head does not replace the current one. */
class OutdatedClaimTest extends OwnershipFixture {
  @Test
  void saveIsJudgedByItsOwnClaimAndLeavesTheCurrentOneAlone() throws IOException {
    prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.forceRelease();
    Claim current = prepare("/b");
    cluster.ended.clear();
    assertFails(Code.FAILED_PRECONDITION, "", () -> ownership.requireKnown(save.getSet()));
    assertThat(claim()).isEqualTo(current);
  }

  @Test
  void adoptionDoesNotHideThatTheClusterHasLostTheLastSave() throws IOException {
    prepare("/a");
    upload(save("s1", false));
    cluster.vm.getHeadBuilder().setId("head");
    assertFails(
        Code.DATA_LOSS,
        "s1",
        () -> ownership.adopt("vm", directory("/a"), VmOptions.getDefaultInstance()));
  }

  @Test
  void saveUnderAnEarlierClaimNeitherContinuesNorReleasesTheCurrentOne() throws IOException {
    prepare("/a");
    save("s1", true);
    cluster.forceRelease();
    prepare("/b");
    assertThat(claim().getLastSave()).isEqualTo("head");
    assertThat(claim().getState()).isEqualTo(Claim.State.STATE_HELD);
  }

  @Test
  void removalOfAnEndedClaimIsFlushed() throws IOException {
    prepare("/a");
    cluster.forceRelease();
    List<Path> flushed = new CopyOnWriteArrayList<>();
    Consumer<Path> watcher = flushed::add;
    DurableFiles.WATCHERS.add(watcher);
    try {
      ownership.confirm("vm");
    } finally {
      DurableFiles.WATCHERS.remove(watcher);
    }
    assertThat(temp.resolve("claims")).isEmptyDirectory().isIn(flushed);
  }

  @Test
  void claimFromBeforeAnUpgradeReportsItsNextRun() throws IOException {
    cluster.history.setSupportsRuns(false);
    prepare("/a");
    cluster.history.setSupportsRuns(true);
    prepare("/b");
    reports.send("vm");
    assertThat(cluster.vm.getOwner().getRun()).isEqualTo(1);
  }
}
