package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.cli.base.ExitCodes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RetentionCommandsTest {
  private static final String SET =
      "retention set builds --type rootfs --label team=web --per service --keep 1 --max-age 2d";

  @AutoClose private RolloutNode cli;

  @BeforeEach
  void start(@TempDir Path directory) {
    cli = new RolloutNode(directory, Map.of());
  }

  @Test
  void ruleIsPreviewedSetListedExplainedAndDeleted() throws IOException {
    for (String id : List.of("a", "b")) {
      cli.ok(
          "asset upload %s --type rootfs --id %s --label team=web --label service=api"
              .formatted(cli.image(id), id));
    }
    cli.node.passDays(3);

    assertThat(cli.ok(SET + " --dry-run")).endsWith("1 asset would be garbage now");
    assertThat(cli.ok(SET + " --dry-run -o name")).isEqualTo("a");
    assertThat(cli.ok("retention list -o name")).isEqualTo("kernels");
    assertThat(cli.run(SET).err()).startsWith("warning: 1 asset is garbage now");
    assertThat(cli.ok("retention list")).containsPattern("builds +rootfs +team=web +1 +service +");
    assertThat(cli.ok("gc explain a")).contains("a is garbage", "retention rule builds");
    cli.refuses("asset delete b", ExitCodes.CONFLICT, "the newest with service=api");
    cli.ok("retention delete builds");
    cli.refuses("retention delete builds", ExitCodes.NOT_FOUND, "no retention rule");
    cli.refuses("retention delete builds --dry-run", ExitCodes.NOT_FOUND, "no retention rule");
  }

  @Test
  void optionsThatAreNotGivenStayUnlessTheRuleIsReplaced() {
    cli.ok(SET);

    cli.refuses("retention set bulids --max-age 1d", ExitCodes.USAGE, "would select every asset");
    assertThat(cli.ok("retention set builds --max-age 1d"))
        .containsPattern("builds +rootfs +team=web +1 +service +24h")
        .endsWith("none of its assets is garbage now");
    assertThat(cli.ok("retention set builds --label os=a"))
        .containsPattern("builds +rootfs +os=a,team=web +1 +service +24h");
    assertThat(cli.ok("retention set builds --replace --keep 3"))
        .containsPattern("builds +- +- +3 +- +GC_MAX_AGE");
  }

  @ParameterizedTest
  @CsvSource({
    "retention set r --keep 9, retention set r --label a=N, retention set r --label bN=1, retention list, a=N .* bN=1",
    "quota set --caller c, quota set --caller c --max-bytes N, quota set --caller c --max-assets N, quota list, N B .* N"
  })
  void ofTwoConcurrentChangesEachIsKeptOrRefused(
      String create, String one, String other, String list, String both) {
    cli.ok(create);
    for (int round = 11; round < 17; round++) {
      String number = Integer.toString(round);
      List<String> changes =
          Stream.of(one, other).map(change -> change.replace("N", number)).toList();
      var first = CompletableFuture.supplyAsync(() -> cli.run(changes.getFirst()));
      List<CliRun> runs = List.of(cli.run(changes.getLast()), first.join()).reversed();
      for (int i = 0; i < runs.size(); i++) {
        if (runs.get(i).exitCode() != 0) {
          assertThat(runs.get(i).err()).contains("meanwhile; try again");
          cli.ok(changes.get(i));
        }
      }
      assertThat(cli.ok(list + " -o wide"))
          .containsPattern(both.replace("N", number).replace(" .* ", ".*"));
    }
  }

  @Test
  void changeCanBeRepeatedWithItsIdempotencyKey() {
    for (String change :
        List.of("retention set r --keep 2", "quota set --caller c --max-assets 2")) {
      String keyed = change + " --idempotency-key " + change.substring(0, 5);
      assertThat(cli.ok(keyed)).isEqualTo(cli.ok(keyed));
    }
  }

  @Test
  void misspeltLabelsAreNoticed() throws IOException {
    for (String id : List.of("api", "shop")) {
      cli.ok(
          "asset upload %s --type rootfs --label team=web --label service=%s"
              .formatted(cli.image(id), id));
    }

    cli.refuses(SET.replace("service", "servce"), ExitCodes.CONFLICT, "the label \"servce\"");
    assertThat(cli.ok("retention list -o name")).isEqualTo("kernels");
    assertThat(cli.run(SET.replace("web", "wbe")).err()).contains("selects no asset");
    assertThat(cli.run(SET).err()).isEmpty();
  }

  @Test
  void ruleThatWouldNotDoWhatItSeemsToIsRefused() {
    cli.refuses("retention set a", ExitCodes.USAGE, "--keep, --max-age");
    cli.refuses("retention set a --max-age 0s", ExitCodes.USAGE, "--max-age");
    for (String age :
        List.of(
            "retention set a --max-age",
            "gc --max-age",
            "gc sweep --min-age",
            "vm update a --ttl")) {
      cli.refuses(age + " 6m", ExitCodes.USAGE, "write 6min for minutes, or 180d for months");
    }
    assertThat(cli.ok("retention set a --replace --max-age 6min")).contains(" 6m");
    cli.refuses("retention delete kernels", ExitCodes.USAGE, "built-in");
  }
}
