package dev.assetmanagerd.agent.save;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What a save requires of the next host. */
class RequirementsTest extends SaveFixture {
  private static Map<String, String> requires(SaveEntry save) {
    return save.getContent().getVariant().getRequiresMap();
  }

  @Test
  void requirementsOfTheImageOutlastTheMemory() throws IOException {
    prepare(
        FIRECRACKER,
        Map.of("label.gpu", "a100", "cpu_vendor", HostProperties.machine().get("cpu_vendor")));
    for (int i = 0; i < 2; i++) {
      pauseFull();
      assertThat(requires(save(paused())))
          .containsOnlyKeys("arch", "label.gpu", "cpu_vendor", "cpu_model", "monitor");
    }
    for (int i = 0; i < 2; i++) {
      assertThat(requires(save(stopped()))).containsOnlyKeys("arch", "label.gpu", "cpu_vendor");
    }
  }

  @Test
  void optionsOfTheVmCannotClaimAnotherMachine() throws IOException {
    prepare(FIRECRACKER, Map.of());
    VmOptions.Builder options = VmOptions.newBuilder();
    HostProperties.machine().keySet().forEach(key -> options.putRequires(key, "other"));
    pauseFull();
    assertThat(requires(save(paused(), options.build())))
        .containsAllEntriesOf(HostProperties.machine());
  }

  @Test
  void optionsOfTheVmReplaceOrRemoveARequiredLabel() throws IOException {
    prepare(FIRECRACKER, Map.of("label.gpu", "a100", "label.zone", "a"));
    VmOptions options =
        VmOptions.newBuilder()
            .putRequires("label.gpu", "h100")
            .putRequires("label.zone", "")
            .build();
    assertThat(requires(save(stopped(), options)))
        .containsOnlyKeys("arch", "label.gpu")
        .containsEntry("label.gpu", "h100");
  }
}
