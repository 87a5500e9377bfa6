package dev.assetmanagerd.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.text.CheckResult.Result;
import org.junit.jupiter.api.Test;

class VmDataSafetyChecksTest {
  @Test
  void ownerOfDisksIsAWarningOnlyBesideMetald() {
    FileOwner user = new FileOwner(1000, 1000);

    assertThat(VmDataSafetyChecks.diskOwner(user, true).advice()).contains("remove PREPARE_OWNER");
    assertThat(VmDataSafetyChecks.diskOwner(user, false).result()).isEqualTo(Result.ok);
  }
}
