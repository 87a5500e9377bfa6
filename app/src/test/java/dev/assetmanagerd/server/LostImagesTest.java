package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An image whose bytes the store has lost is not offered until the next sweep. */
@Tag("slow")
class LostImagesTest extends VmFixture {
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void firstCallThatMissesTheBytesMarksTheImage(boolean removed) throws Exception {
    String id = removed ? "removed" : "changed";
    upload(id, 1234);
    Path blob = blob(asset(id));
    Files.delete(blob);
    if (!removed) {
      Files.write(blob, new byte[1234]);
    }

    String target = "--to=" + directory.resolve(id + ".copy");
    assertThat(catchThrowable(() -> node.run("asset", "download", id, target))).isNotNull();

    soon(() -> assertThat(asset(id).toString()).contains("ASSET_STATUS_ERROR"));
  }
}
