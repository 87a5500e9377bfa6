package dev.assetmanagerd.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SetAsideTest {
  private static final Instant DIFFERED = Instant.parse("2026-11-23T18:15:42Z");
  private static final Instant TORN = Instant.parse("2026-11-24T18:15:42Z");

  @TempDir private Path data;

  @Test
  void timeOfADifferenceIsKnownWhileTheOldDataAreKept() throws IOException {
    assertThat(SetAside.differedSeconds(data.resolve("missing"))).isZero();
    assertThat(SetAside.differedSeconds(data)).isZero();

    Path evidence = setAside(DIFFERED, ", \"damaged\": \"it differs\"");
    setAside(TORN, "");
    Files.createDirectories(data.resolve(SetAside.PREFIX + "by-hand"));

    assertThat(SetAside.last(data)).contains(TORN);
    assertThat(SetAside.differedSeconds(data)).isEqualTo((double) DIFFERED.getEpochSecond());

    Files.delete(evidence);
    assertThat(SetAside.differedSeconds(data)).isZero();
  }

  private Path setAside(Instant time, String more) throws IOException {
    Path directory = Files.createDirectories(data.resolve(SetAside.name(time)));
    return Files.writeString(
        directory.resolve("node.json"),
        "{\"format\": 1, \"cluster_id\": \"prod\", \"node_id\": \"n1\", \"bootstrapped\": true"
            + more
            + "}");
  }
}
