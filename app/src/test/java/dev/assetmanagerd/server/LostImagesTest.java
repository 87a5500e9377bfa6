package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An image whose bytes the store has lost is not offered until the next sweep. */
@Tag("slow")
class LostImagesTest extends VmFixture {
  @Test
  void firstCallThatMissesTheBytesMarksTheImage() throws Exception {
    upload("lost", 1234);
    Files.delete(blob(asset("lost")));

    // The agent asks several times, so its last request may find the mark already.
    assertThat(agent("host").prepare("lost").body()).containsAnyOf("data_loss", "ASSET_UNUSABLE");

    soon(() -> assertThat(asset("lost").toString()).contains("ASSET_STATUS_ERROR"));
  }
}
