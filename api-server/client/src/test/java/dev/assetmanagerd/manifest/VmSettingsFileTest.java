package dev.assetmanagerd.manifest;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Mount;
import dev.assetmanagerd.api.v1.VmSettings;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VmSettingsFileTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "'",
        "\\'",
        "'\\''",
        "a b;\n}",
        "\"$@\"",
        "x=y=ü",
        "\nwith_command() { \"$@\" 'x'; }\n"
      })
  void anyTextIsReadAsItWasWritten(String text) {
    VmSettings settings =
        VmSettings.newBuilder()
            .addEntrypoint(text)
            .addCommand(text)
            .addCommand("")
            .putEnv("PATH", text)
            .setUser("a:b")
            .setWorkingDir("/" + text)
            .setProcessOne(true)
            .addMounts(
                Mount.newBuilder().setDisk("LABEL=" + text).setPath("/a" + text).setReadOnly(true))
            .build();

    assertThat(VmSettingsFile.read(VmSettingsFile.write(settings, settings.getMountsList())))
        .contains(settings);
  }

  @Test
  void zeroedOrTruncatedFileHasNoSettings() {
    byte[] file = VmSettingsFile.write(VmSettings.getDefaultInstance(), List.of());

    assertThat(VmSettingsFile.read(file)).contains(VmSettings.getDefaultInstance());
    assertThat(VmSettingsFile.read(new byte[file.length])).isEmpty();
    for (int length = 0; length < 300; length++) {
      assertThat(VmSettingsFile.read(Arrays.copyOf(file, length))).isEmpty();
    }
  }

  @Test
  void mergeReplacesTheCommandAndTheMountAtTheSamePath() {
    VmSettings old =
        VmSettings.newBuilder()
            .addCommand("old")
            .addMounts(mount("a", "/a"))
            .addMounts(mount("b", "/b"))
            .build();
    VmSettings changes =
        VmSettings.newBuilder().addCommand("new").addMounts(mount("c", "/b/")).build();

    assertThat(VmSettingsFile.merge(old, changes))
        .isEqualTo(changes.toBuilder().addMounts(0, mount("a", "/a")).build());
  }

  private static Mount mount(String disk, String path) {
    return Mount.newBuilder().setDisk(disk).setPath(path).build();
  }
}
