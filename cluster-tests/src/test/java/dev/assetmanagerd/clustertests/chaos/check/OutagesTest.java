package dev.assetmanagerd.clustertests.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.SimulatedHistoriesTest.PlainModel;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Result;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.ObservedAsset;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import java.util.SplittableRandom;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Histories in which clients try again and again while no node answers. Each attempt of a prepare
 * may have left a lease, so the search has hundreds of optional operations.
 */
@Tag("slow")
final class OutagesTest {
  private static final int ATTEMPTS = 100;
  private static final int HISTORIES = 3000;
  private static final int OPTIONAL_MAX = 9;

  private static Script unknown(Script script, long from, long to, Kind kind, Input input) {
    return script.call(1, from, to, kind, Script.ASSET, input, Script.unknown());
  }

  /** An asset that was once deleted by force, and a prepare of it that got no answer. */
  private static Script afterAnOutage() {
    Script script = new Script().register(0, 0, 10).deleteByForce(0, 20, 30).register(0, 40, 50);
    return unknown(script.key("k1").attempts(ATTEMPTS), 100, 20_000, Kind.PREPARE, Input.NONE);
  }

  private static void assertDecided(Script script, Result result, int configurationsMax) {
    Verdict verdict = script.linearizable();
    assertThat(verdict.result()).as("%s", verdict).isEqualTo(result);
    assertThat(verdict.figures().get("configurations of the hardest asset"))
        .asInt()
        .isBetween(1, configurationsMax);
  }

  @Test
  void lostDeleteIsFoundBehindTheAttemptsOfAPrepare() {
    Script script = afterAnOutage().deleteOfUnknownOutcome(2, 200, 20_000);
    assertDecided(script.missing(3, 21_000, 21_010), Result.KEPT, 20);
  }

  @Test
  void wrongOrderOfTwoCallsIsUndoneWithoutTryingTheAttemptsOfAPrepare() {
    Script script =
        afterAnOutage()
            .register(2, 21_000, 21_100)
            .delete(3, 21_010, 21_100)
            .get(2, 21_200, 21_210, 0);
    assertDecided(script, Result.KEPT, 20);
  }

  @Test
  void violationAfterAnOutageIsProved() {
    assertDecided(afterAnOutage().missing(3, 21_000, 21_010), Result.BROKEN, 20);
  }

  @Test
  void eachAttemptExplainsOneReferenceAndNoMore() {
    assertDecided(afterAnOutage().get(3, 21_000, 21_010, ATTEMPTS), Result.KEPT, 2 * ATTEMPTS);
    assertDecided(
        afterAnOutage().get(3, 21_000, 21_010, ATTEMPTS + 1), Result.BROKEN, 2 * ATTEMPTS);
  }

  @Test
  void violationAfterManyLostCallsAndChangingCountsIsProved() {
    Script script = afterAnOutage();
    unknown(script.key("k2").attempts(ATTEMPTS), 110, 20_000, Kind.PREPARE, Input.NONE);
    unknown(script, 120, 20_000, Kind.ACQUIRE, Input.NONE.withTtlMillis(4000));
    unknown(script, 130, 20_000, Kind.ACQUIRE, Input.NONE.withTtlMillis(4000));
    script.acquireOfUnknownOutcome(2, 140, 20_000).deleteOfUnknownOutcome(3, 150, 20_000);
    for (int i = 0; i < 30; i++) {
      script.get(4, 21_000 + 20 * i, 21_010 + 20 * i, i % 4);
    }
    assertDecided(script, Result.KEPT, 500);
    script.acquire(4, 22_000, 22_010, "l1", 1).get(4, 22_020, 22_030, 0);
    assertDecided(script, Result.BROKEN, 20_000);
  }

  @Test
  void searchAgreesWithBruteForceOnLeasesThatNoClientKnows() {
    long first = ThreadLocalRandom.current().nextLong(1L << 40);
    int compared = 0;
    int right = 0;
    for (long seed = first; seed < first + HISTORIES; seed++) {
      for (AssetHistory asset :
          HistoryByAsset.of(anyScript(new SplittableRandom(seed)).history())) {
        if (asset.operations().stream().filter(Operation::optional).count() <= OPTIONAL_MAX) {
          AssetModel model = new AssetModel(asset.table());
          boolean expected = BruteForce.isLinearizable(new PlainModel(model), asset.operations());
          assertThat(
                  new LinearizabilityChecker<>(model).check(asset.operations(), SearchBudget.USUAL))
              .as("seed %d: %s", seed, asset.operations())
              .isInstanceOf(expected ? Linearization.Found.class : Linearization.Violation.class);
          compared++;
          right += expected ? 1 : 0;
        }
      }
    }
    System.out.printf("seeds from %d: %d of %d right%n", first, right, compared);
    assertThat(compared).isGreaterThan(HISTORIES / 2);
    assertThat(right).isBetween(compared / 10, compared * 9 / 10);
  }

  /** A few lost calls, and then mostly answers with arbitrary numbers of references. */
  private static Script anyScript(SplittableRandom random) {
    Script script = new Script().register(0, 0, 1);
    int lost = 2 + random.nextInt(2);
    int calls = lost + 2 + random.nextInt(4);
    for (int i = 0; i < calls; i++) {
      long from = 10L * i + random.nextInt(15);
      long to = from + 1 + random.nextInt(15);
      if (i < lost || random.nextInt(8) == 0) {
        addLostCall(script, random, from, to);
      } else {
        addAnsweredCall(script, random, from, to, "l" + i);
      }
    }
    return script;
  }

  private static void addLostCall(Script script, SplittableRandom random, long from, long to) {
    Input input = Input.NONE.withTtlMillis(30L * random.nextInt(3));
    switch (random.nextInt(7)) {
      case 0, 1 -> unknown(script.attempts(1 + random.nextInt(2)), from, to, Kind.PREPARE, input);
      case 2, 3, 4 -> unknown(script, from, to, Kind.ACQUIRE, input);
      case 5 ->
          unknown(
              script, from, to, Kind.DELETE, random.nextBoolean() ? input.byForce() : Input.NONE);
      default -> unknown(script, from, to, Kind.REGISTER, Input.NONE);
    }
  }

  private static void addAnsweredCall(
      Script script, SplittableRandom random, long from, long to, String lease) {
    int references = random.nextInt(3);
    switch (random.nextInt(10)) {
      case 0 -> script.deleteByForce(2, from, to).register(3, from, to + 5);
      case 1 -> script.delete(2, from, to).register(3, from, to + 5);
      case 2 -> script.deleteRefused(2, from, to, references + 1);
      case 3 -> script.acquire(2, from, to, lease, references + 1, 10L * random.nextInt(2));
      case 4 ->
          script
              .acquire(2, from, to, lease, 1 + random.nextInt(2))
              .release(2, to + 1, to + 9, lease, Script.ok(counted(references)));
      case 5 ->
          script
              .attempts(1 + random.nextInt(2))
              .call(2, from, to, Kind.PREPARE, Script.ASSET, Input.NONE, Script.ok(Value.DONE));
      case 6 ->
          script.call(
              2, from, to, Kind.REGISTER, Script.ASSET, Input.NONE, Script.ok(counted(references)));
      default -> script.get(2, from, to, references);
    }
  }

  private static Value counted(int references) {
    return Value.of(ObservedAsset.available(Script.ASSET, references, ""));
  }
}
