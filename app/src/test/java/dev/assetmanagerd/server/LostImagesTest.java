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

    assertThat(agent("host").prepare("lost").body()).contains("data_loss");

    soon(() -> assertThat(asset("lost").toString()).contains("ASSET_STATUS_ERROR"));
  }
}
