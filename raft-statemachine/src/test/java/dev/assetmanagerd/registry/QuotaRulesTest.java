package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.Commands.mark;
import static dev.assetmanagerd.registry.Commands.raiseFormatLevel;
import static dev.assetmanagerd.registry.QuotaTestCommands.TTL_MILLIS;
import static dev.assetmanagerd.registry.QuotaTestCommands.caller;
import static dev.assetmanagerd.registry.QuotaTestCommands.claim;
import static dev.assetmanagerd.registry.QuotaTestCommands.delete;
import static dev.assetmanagerd.registry.QuotaTestCommands.label;
import static dev.assetmanagerd.registry.QuotaTestCommands.register;
import static dev.assetmanagerd.registry.QuotaTestCommands.release;
import static dev.assetmanagerd.registry.QuotaTestCommands.reserve;
import static dev.assetmanagerd.registry.QuotaTestCommands.set;
import static dev.assetmanagerd.registry.UploadTestCommands.open;
import static dev.assetmanagerd.registry.UploadTestCommands.opening;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.QuotaReserved;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SetQuota;
import dev.assetmanagerd.model.AssetLimits;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.quota.v1.Subject;
import dev.assetmanagerd.registry.command.QuotaHandler;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The rules of quotas. */
class QuotaRulesTest {
  private static final String CI = "spiffe://example.org/ci/one";
  private static final String OTHER_CI = "spiffe://example.org/ci/two";

  @TempDir private Path directory;
  private TestRegistry registry;

  @BeforeEach
  void openRegistry() {
    registry = new TestRegistry(directory.resolve("live.db"));
    registry.apply(raiseFormatLevel(3));
  }

  @AfterEach
  void closeRegistry() {
    registry.close();
  }

  private static Asset asset(String id, long size) {
    return Commands.asset(id).toBuilder().setSizeBytes(size).build();
  }

  private static Asset labelled(String id, long size) {
    return asset(id, size).toBuilder().putLabels("team", "a").build();
  }

  private Quota quota(Subject subject) {
    return registry.database.read(RegistryView::quotas).stream()
        .filter(quota -> quota.getSubject().equals(subject))
        .findFirst()
        .orElseThrow();
  }

  private void assertUsed(Subject subject, long bytes, long assets) {
    assertThat(quota(subject))
        .extracting(Quota::getUsedBytes, Quota::getUsedAssets)
        .containsExactly(bytes, assets);
  }

  private void assertReserved(Subject subject, long bytes, long assets) {
    assertThat(quota(subject))
        .extracting(Quota::getReservedBytes, Quota::getReservedAssets)
        .containsExactly(bytes, assets);
  }

  @Test
  void newQuotaCountsExistingAssets() {
    registry.apply(
        register(CI, labelled("a", 100), ""),
        register(OTHER_CI, labelled("b", 20), ""),
        register("somebody", asset("c", 3), ""),
        mark("b"));

    registry.apply(
        set(caller(CI), 1000, 0),
        set(caller("spiffe://example.org/ci/*"), 0, 10),
        set(caller("*"), 0, 0),
        set(label("team", "a"), 0, 0));

    assertUsed(caller(CI), 100, 1);
    assertUsed(caller("spiffe://example.org/ci/*"), 100, 1);
    assertUsed(caller("*"), 103, 2);
    assertUsed(label("team", "a"), 100, 1);
    Quota changed = registry.one(set(caller(CI), 50, 7)).getQuotaSet().getQuota();
    assertThat(changed.getMaxBytes()).isEqualTo(50);
    assertThat(changed.getMaxAssets()).isEqualTo(7);
    assertThat(changed.getUsedBytes()).isEqualTo(100);
  }

  @Test
  void refusalNamesTheQuotaItsLimitAndItsUse() {
    registry.apply(
        set(caller(CI), 100, 0), register(CI, asset("a", 60), ""), reserve("r", claimOf(30), 0));

    Rejection refused = registry.rejection(register(CI, asset("b", 11), ""));

    assertThat(refused.getRule()).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(refused.getMessage()).contains(CI, "100 bytes", "60 are used", "30 reserved", "11");
    assertThat(registry.exists("b")).isFalse();
    assertThat(registry.one(register(CI, asset("b", 10), "")).hasAssetRegistered()).isTrue();
    assertThat(registry.one(register(OTHER_CI, asset("c", 999), "")).hasAssetRegistered()).isTrue();
  }

  private static dev.assetmanagerd.log.v1.QuotaClaim claimOf(long bytes) {
    return claim(CI, Map.of(), bytes);
  }

  @Test
  void oversizedAssetsAreRefused() {
    long huge = 1L << 62;
    Command.Builder imported = Command.newBuilder();
    imported.getImportAssetsBuilder().addItemsBuilder().setAsset(asset("old", huge));
    registry.apply(set(caller(CI), 0, 10));

    for (int i = 0; i < 3; i++) {
      assertThat(registry.rejection(reserve("r" + i, claimOf(huge), 0)).getField())
          .isEqualTo("claim.size_bytes");
      assertThat(registry.rejection(open(opening("u" + i).setQuota(claimOf(huge)))).getField())
          .isEqualTo("quota.size_bytes");
      assertThat(registry.rejection(open(opening("u" + i).setMaxBytes(huge))).getField())
          .isEqualTo("max_bytes");
      assertThat(registry.rejection(register(CI, asset("a" + i, huge), "")).getField())
          .isEqualTo("asset.size_bytes");
      assertThat(registry.one(reserve("wants" + i, claimOf(1), huge)).getQuotaReserved())
          .extracting(QuotaReserved::getReservedBytes)
          .isEqualTo(AssetLimits.MAX_BYTES);
    }
    assertThat(registry.one(imported.build()).getAssetsImported().getResults(0).getMessage())
        .contains("is more than");
    assertReserved(caller(CI), 3 * AssetLimits.MAX_BYTES, 3);
  }

  @Test
  void limitOnAssetsIncludesReservations() {
    registry.apply(
        set(label("team", "a"), 0, 2),
        register("", labelled("a", 1), ""),
        reserve("r", claim(CI, Map.of("team", "a"), 0), 0));

    assertThat(registry.rejection(register("", labelled("b", 1), "")).getMessage())
        .contains("label \"team=a\"", "2 assets", "1 are used and 1 reserved");
    assertThat(registry.one(register("", asset("c", 1), "")).hasAssetRegistered()).isTrue();
  }

  @Test
  void reservationsAreGrantedUntilTheQuotaIsFull() {
    registry.apply(set(caller("*"), 100, 0));

    List<Outcome> outcomes =
        registry.apply(
            IntStream.range(0, 20)
                .mapToObj(i -> reserve("r" + i, claim("c" + i, Map.of(), 30), 0))
                .toArray(Command[]::new));

    assertThat(outcomes.stream().filter(Outcome::hasQuotaReserved)).hasSize(3);
    assertReserved(caller("*"), 90, 3);
  }

  @Test
  void registeringTurnsAReservationIntoUse() {
    registry.apply(set(caller(CI), 100, 1), reserve("r", claimOf(100), 0));

    assertThat(registry.one(register(CI, asset("a", 100), "r")).hasAssetRegistered()).isTrue();

    assertUsed(caller(CI), 100, 1);
    assertReserved(caller(CI), 0, 0);
  }

  @Test
  void registeringAgainUsesNoQuota() {
    registry.apply(
        set(caller(CI), 100, 2), register(CI, asset("a", 60), ""), reserve("r", claimOf(40), 0));

    Outcome again = registry.one(register(CI, asset("a", 60), "r"));

    assertThat(again.getAssetRegistered().getExisted()).isTrue();
    assertUsed(caller(CI), 60, 1);
    assertReserved(caller(CI), 0, 0);
  }

  @Test
  void reservationEndsByReleaseOrExpiry() {
    registry.apply(
        set(caller(CI), 100, 0), reserve("r", claimOf(60), 0), reserve("s", claimOf(40), 0));
    assertThat(registry.database.read(RegistryView::hasDeadlines)).isTrue();

    registry.apply(release("r"), release("r"), release("never"));
    assertReserved(caller(CI), 40, 1);

    registry.advanceClock(TTL_MILLIS - 1);
    assertReserved(caller(CI), 40, 1);
    registry.advanceClock(1);
    assertReserved(caller(CI), 0, 0);
    assertThat(registry.database.read(RegistryView::hasDeadlines)).isFalse();
  }

  @Test
  void reservingAgainExtendsTheReservation() {
    registry.apply(set(caller(CI), 100, 0), reserve("r", claimOf(10), 0));
    registry.advanceClock(TTL_MILLIS - 1);

    assertThat(registry.one(reserve("r", claimOf(20), 50)).getQuotaReserved().getReservedBytes())
        .isEqualTo(50);
    registry.advanceClock(1000);
    assertReserved(caller(CI), 50, 1);
    assertThat(registry.one(reserve("r", claimOf(60), 500)).getQuotaReserved().getReservedBytes())
        .isEqualTo(100);
    assertThat(registry.rejection(reserve("r", claimOf(101), 500)).getRule())
        .isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertReserved(caller(CI), 100, 1);
  }

  @Test
  void assetIsAcceptedAfterItsReservationExpiredIfItFits() {
    registry.apply(set(caller(CI), 100, 0), reserve("r", claimOf(60), 0));
    registry.advanceClock(TTL_MILLIS);
    registry.apply(register(CI, asset("a", 50), ""));

    assertThat(registry.rejection(register(CI, asset("b", 60), "r")).getRule())
        .isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(registry.one(register(CI, asset("b", 50), "r")).hasAssetRegistered()).isTrue();
  }

  @Test
  void deletedAssetFreesItsQuotaOnce() {
    registry.apply(set(caller(CI), 100, 1), register(CI, asset("a", 100), ""));

    registry.apply(mark("a"), mark("a"));

    assertUsed(caller(CI), 0, 0);
    assertThat(registry.one(register(CI, asset("b", 100), "")).hasAssetRegistered()).isTrue();
    registry.apply(Commands.purge("a"));
    assertUsed(caller(CI), 100, 1);
  }

  @Test
  void reservationOfAResumableUploadGrowsWithIt() {
    registry.apply(set(caller(CI), 100, 0));
    registry.apply(UploadTestCommands.open(UploadTestCommands.opening("u").setQuota(claimOf(20))));
    assertReserved(caller(CI), 20, 1);

    registry.apply(UploadTestCommands.append("u", 0, 70, "p1"));
    assertReserved(caller(CI), 70, 1);
    assertThat(registry.rejection(UploadTestCommands.append("u", 70, 31, "p2")).getRule())
        .isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    registry.advanceClock(UploadTestCommands.TTL_MILLIS - 1);
    registry.apply(UploadTestCommands.append("u", 70, 5, "p3"));
    registry.advanceClock(1000);
    assertReserved(caller(CI), 75, 1);

    registry.apply(UploadTestCommands.complete("u", "a", 75).toBuilder().build());
    assertReserved(caller(CI), 0, 0);
  }

  @Test
  void endedUploadFreesItsQuota() {
    registry.apply(
        set(caller(CI), 100, 0),
        UploadTestCommands.open(UploadTestCommands.opening("u").setQuota(claimOf(60))),
        UploadTestCommands.open(UploadTestCommands.opening("v").setQuota(claimOf(40))));
    assertThat(
            registry
                .rejection(
                    UploadTestCommands.open(UploadTestCommands.opening("w").setQuota(claimOf(1))))
                .getRule())
        .isEqualTo(Rule.RULE_QUOTA_EXCEEDED);

    registry.apply(UploadTestCommands.close("u"));
    assertReserved(caller(CI), 40, 1);
    registry.advanceClock(UploadTestCommands.TTL_MILLIS);
    assertReserved(caller(CI), 0, 0);
  }

  @Test
  void importsIgnoreLimitsAndHaveNoOwner() {
    registry.apply(set(label("team", "a"), 10, 0), set(caller("*"), 10, 0));

    Outcome imported =
        registry.one(
            Command.newBuilder()
                .setOrigin(register(CI, asset("x", 1), "").getOrigin())
                .setImportAssets(
                    ImportAssets.newBuilder()
                        .addItems(ImportAssets.Item.newBuilder().setAsset(labelled("a", 50))))
                .build());

    assertThat(imported.getAssetsImported().getResults(0).getVerdict().name())
        .isEqualTo("VERDICT_IMPORTED");
    assertUsed(label("team", "a"), 50, 1);
    assertUsed(caller("*"), 0, 0);
  }

  @Test
  void deletedQuotaNoLongerLimits() {
    registry.apply(set(caller(CI), 1, 0), reserve("r", claimOf(1), 0));

    assertThat(registry.one(delete(caller(CI))).hasQuotaDeleted()).isTrue();

    assertThat(registry.rejection(delete(caller(CI))).getRule())
        .isEqualTo(Rule.RULE_QUOTA_NOT_FOUND);
    assertThat(registry.database.read(RegistryView::quotas)).isEmpty();
    assertThat(registry.one(register(CI, asset("a", 100), "")).hasAssetRegistered()).isTrue();
  }

  @Test
  void numberOfQuotasIsLimited() {
    registry.apply(
        IntStream.range(0, QuotaHandler.QUOTAS_MAX)
            .mapToObj(i -> set(caller("c" + i), 1, 0))
            .toArray(Command[]::new));

    assertThat(registry.rejection(set(caller("x"), 1, 0)).getRule())
        .isEqualTo(Rule.RULE_TOO_MANY_QUOTAS);
    assertThat(registry.one(set(caller("c0"), 2, 0)).hasQuotaSet()).isTrue();
  }

  @Test
  void viewTellsWhetherAQuotaApplies() {
    registry.apply(set(caller("ci/*"), 1, 0), set(label("team", "a"), 1, 0));

    assertThat(hasQuota("ci/one", Map.of())).isTrue();
    assertThat(hasQuota("x", Map.of("team", "a"))).isTrue();
    assertThat(hasQuota("x", Map.of("team", "b"))).isFalse();
  }

  private boolean hasQuota(String caller, Map<String, String> labels) {
    return registry.database.read(view -> view.hasQuota(caller, labels));
  }

  @Test
  void quotasNeedFormatLevelThree() {
    try (TestRegistry old = new TestRegistry(directory.resolve("old.db"))) {
      old.apply(Commands.register("a"), mark("a"));
      assertThat(old.database.read(RegistryView::quotas)).isEmpty();
      assertThat(old.database.<Boolean>read(view -> view.hasQuota(CI, Map.of()))).isFalse();
    }
    assertThat(FormatLevels.neededBy(register("", asset("a", 1), "r"))).isEqualTo(3);
    assertThat(
            FormatLevels.neededBy(
                UploadTestCommands.open(UploadTestCommands.opening("u").setQuota(claimOf(1)))))
        .isEqualTo(3);
  }

  @Test
  void fromLevelSixUploadsThroughAgentsCountForTheirCaller() {
    Subject direct = Subject.newBuilder().setCaller(CI).build();
    Subject viaAgent = Subject.newBuilder().setCaller(CI + " via agent").build();
    registry.apply(raiseFormatLevel(5));
    for (Subject subject : List.of(direct, viaAgent)) {
      registry.apply(
          Command.newBuilder()
              .setSetQuota(SetQuota.newBuilder().setSubject(subject).setMaxAssets(2))
              .build());
    }
    registry.apply(
        register(CI + " via agent", asset("a", 1), ""), register(CI + "2", asset("other", 4), ""));
    assertUsed(direct, 0, 0);

    registry.apply(raiseFormatLevel(6));
    registry.apply(register(CI + " via agent", asset("b", 2), ""));

    assertUsed(viaAgent, 3, 2);
    assertThat(registry.rejection(register(CI + " via second", asset("c", 1), "")).getMessage())
        .contains("2 are used");
    registry.apply(mark("a"));
    assertUsed(direct, 2, 1);
  }
}
