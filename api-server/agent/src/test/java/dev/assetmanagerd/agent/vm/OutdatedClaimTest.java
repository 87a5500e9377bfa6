package dev.assetmanagerd.agent.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status.Code;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** What is known about an earlier claim or head does not replace the current one. */
class OutdatedClaimTest extends OwnershipFixture {
  @Test
  void saveIsJudgedByItsOwnClaimAndLeavesTheCurrentOneAlone() throws IOException {
    prepare("/a");
    Publication save = save("s1", false);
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
}
