package dev.assetmanagerd.raft.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Older programs read {@code node.json} after a downgrade, so its bytes are pinned. */
class NodeIdentityFileTest {
  private static final NodeIdentityFile FRESH = NodeIdentityFile.fresh("test", "n1");

  @TempDir private Path root;

  @Test
  void freshMarkerHasOnlyTheFirstFields() throws IOException {
    assertStoredAs(
        FRESH,
        """
        {"cluster_id":"test","node_id":"n1","bootstrapped":false}
        """);
  }

  @Test
  void everyFieldKeepsItsNameAndPlace() throws IOException {
    assertStoredAs(
        FRESH
            .withLineage("founded-1")
            .withBootstrapped()
            .withJoined(0)
            .withMember()
            .withDamaged("<a> = \"é\"\n")
            .withRemoved("it's gone")
            .withFounders(new TreeMap<>(Map.of("n2", "b", "n1", "a")))
            .withRestored(Long.MAX_VALUE),
        """
        {"cluster_id":"test","node_id":"n1","lineage":"founded-1","bootstrapped":true,\
        "joined":true,"member":true,"grown":true,"damaged":"<a> = \\"é\\"\\n",\
        "removed":"it's gone","founders":{"n1":"a","n2":"b"},"joined_behind":0,\
        "restored":true,"restored_at":9223372036854775807}
        """);
    assertStoredAs(
        FRESH.withGrown().withRestored(7).withRestoredStarted(List.of("n2", "n1")),
        """
        {"cluster_id":"test","node_id":"n1","bootstrapped":false,"grown":true,\
        "restored_at":7,"restored_with":["n1","n2"]}
        """);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"cluster_id\":\"test\",\"node_id\":\"n1\",\"of_a_later_program\":null}",
        "\uFEFF{\r\n  \"node_id\": \"n1\",\r\n  \"cluster_id\": \"test\"\r\n}\r\n"
      })
  void unknownFieldsAndAnotherLayoutAreAccepted(String text) throws IOException {
    assertThat(NodeIdentityFile.read(Files.writeString(file(), text))).isEqualTo(FRESH);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "\0\0\0\0",
        "[]",
        "{\"cluster_id\":\"te",
        "{}{}",
        "{\"damaged\":null}",
        "{\"bootstrapped\":null}",
        "{\"bootstrapped\":{}}",
        "{\"joined_behind\":\"x\"}",
        "{\"founders\":[]}",
        "{\"founders\":{\"n1\":null}}",
        "{\"restored_with\":\"n1\"}",
        "{\"restored_with\":[null]}"
      })
  void damagedFileIsRefused(String text) throws IOException {
    Files.writeString(file(), text);

    assertThatIOException()
        .isThrownBy(() -> NodeIdentityFile.read(file()))
        .withMessage(file() + " is damaged");
  }

  @Test
  void incarnationKeepsItsFormat() throws IOException {
    String name = DataDirectoryId.of(root);

    assertThat(Files.readString(root.resolve("founding.json")))
        .isEqualTo("{\"incarnation\":\"" + name + "\"}\n");
    assertThat(DataDirectoryId.of(root)).isEqualTo(name);
  }

  private void assertStoredAs(NodeIdentityFile marker, String text) throws IOException {
    marker.write(file());
    assertThat(Files.readString(file())).isEqualTo(text);
    assertThat(NodeIdentityFile.read(file())).isEqualTo(marker);
  }

  private Path file() {
    return root.resolve("node.json");
  }
}
