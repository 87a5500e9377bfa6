package dev.assetmanagerd.host.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.manifest.HostFacts;
import org.junit.jupiter.api.Test;

class ResumeCheckTest {
  @Test
  void onlyFirecrackerIsWarnedOfAnotherHostKernel() {
    assertThat(ResumeCheck.otherKernel("Firecracker v1.16.1", "4.14"))
        .get()
        .asString()
        .contains("4.14", HostFacts.kernel());
    assertThat(ResumeCheck.otherKernel("firecracker", HostFacts.kernel())).isEmpty();
    assertThat(ResumeCheck.otherKernel("firecracker", "")).isEmpty();
    assertThat(ResumeCheck.otherKernel("qemu", "4.14")).isEmpty();
  }
}
