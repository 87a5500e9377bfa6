package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Outcome;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class PlacedFilesCheckTest {
  private static final String RIGHT = "a".repeat(64);
  private static final String DAMAGED = "d".repeat(64);
  private static final String OTHER = "e".repeat(64);
  private static final Outcome DONE = Script.ok(Value.DONE);
  private static final Outcome DATA_LOSS = new Outcome.Unknown("data_loss", "");

  private final Script script = new Script();
  private final Map<Path, String> left = new HashMap<>();
  private long now;

  @Test
  void damagedLocalBlobMayBePlacedUntilItIsRestored() {
    call(Kind.DAMAGE_IMAGE, bytes(DAMAGED));
    call(Kind.PREPARE_IMAGE, bytes(DAMAGED));
    call(Kind.PREPARE_IMAGE, bytes(RIGHT));
    call(Kind.RESTORE_IMAGE, DONE);
    assertThat(findings()).isEmpty();

    call(Kind.PREPARE_IMAGE, bytes(DAMAGED));
    assertThat(findings()).singleElement().asString().contains("checksum: #5");
  }

  @Test
  void damageExcusesNoOtherBytesAndNoOtherImage() {
    call(Kind.DAMAGE_IMAGE, bytes(DAMAGED));
    call(Kind.PREPARE_IMAGE, bytes(OTHER));
    call(OTHER, Kind.PREPARE_IMAGE, bytes(DAMAGED));
    call(OTHER, Kind.PREPARE_IMAGE, DATA_LOSS);

    assertThat(findings()).hasSize(3);
  }

  @Test
  void cacheNeverPassesOnDamage() {
    call(Kind.DAMAGE_IMAGE, DONE);
    call(Kind.PREPARE_IMAGE, DATA_LOSS);
    assertThat(findings()).isEmpty();

    call(Kind.PREPARE_IMAGE, bytes(DAMAGED));
    call(Kind.PREPARE_IMAGE, bytes("")); // the answer names no file
    assertThat(findings()).hasSize(2);
  }

  @Test
  void dataLossMustEndAfterTheRestore() {
    call(Kind.DAMAGE_IMAGE, DONE);
    call(Kind.RESTORE_IMAGE, DONE);
    call(Kind.PREPARE_RESTORED, DATA_LOSS);
    assertThat(findings()).singleElement().asString().contains("still refused");

    call(Kind.PREPARE_RESTORED, bytes(RIGHT));
    assertThat(findings()).isEmpty();
  }

  @Test
  void damageAllowsNoDataLossInPreparesOfOtherClients() {
    call(Kind.DAMAGE_IMAGE, DONE);
    call(Kind.PREPARE_IMAGE, DATA_LOSS);
    assertThat(new OutcomesCheck().check(script.history()).isKept()).isTrue();

    call(Kind.PREPARE, DATA_LOSS);
    assertThat(new OutcomesCheck().check(script.history()).isKept()).isFalse();
  }

  @Test
  void filesOfLostAnswersHaveTheChecksumOfAnAsset() {
    script.register(1, 0, 1, OTHER);
    call(Kind.DAMAGE_IMAGE, bytes(DAMAGED));
    left.put(Path.of("1/vmlinux"), OTHER);
    left.put(Path.of("2", RIGHT + ".2"), RIGHT);
    left.put(Path.of("3", RIGHT), DAMAGED);
    assertThat(findings()).isEmpty();

    left.put(Path.of("4/vmlinux"), DAMAGED);
    left.put(Path.of("5", RIGHT), OTHER);
    assertThat(findings()).hasSize(2);
  }

  private void call(Kind kind, Outcome outcome) {
    call(RIGHT, kind, outcome);
  }

  private void call(String checksum, Kind kind, Outcome outcome) {
    now += 2;
    script.call(0, now, now + 1, kind, "image", Input.of(Map.of(Terms.CONTENT, checksum)), outcome);
  }

  private static Outcome bytes(String checksum) {
    return Script.ok(Value.saying(Map.of(Terms.CONTENT, checksum)));
  }

  private List<String> findings() {
    return new PlacedFilesCheck(left)
        .check(script.history()).findings().stream().map(Finding::what).toList();
  }
}
