package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.ChangeLabels;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.search.AssetSearch;
import dev.assetmanagerd.registry.table.search.AssetSearch.Position;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsRequest.Sort;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares the results of each search strategy with those of a plain filter and sort. */
class AssetSearchTest {
  private static final int ASSETS = 2400;
  private static final Map<Sort, Comparator<Asset>> ORDERS =
      Map.of(
          Sort.SORT_AGE, order(Comparator.comparingLong(Asset::getCreatedAt)).reversed(),
          Sort.SORT_SIZE, order(Comparator.comparingLong(Asset::getSizeBytes)).reversed(),
          Sort.SORT_LAST_USE, order(Comparator.comparingLong(Asset::getLastAccessedAt)).reversed(),
          Sort.SORT_NAME,
              order(Comparator.comparing(Asset::getName, String.CASE_INSENSITIVE_ORDER)));

  @TempDir Path directory;

  private static Comparator<Asset> order(Comparator<Asset> first) {
    return first.thenComparingLong(Asset::getCreatedAt).thenComparing(Asset::getId);
  }

  private static Command register(int i) {
    return Commands.register(
        Commands.asset("a-" + i).toBuilder()
            .setName((i < ASSETS / 2 ? "Ubuntu-" : "alpine-") + i % 7)
            .setTypeValue(i % 50 == 0 ? 1 : 2)
            .setSizeBytes(i * 7919 % 1000)
            .setLocation("at/" + i)
            .setChecksum(Hashing.sha256().hashInt(i).toString())
            .putLabels("build", "b" + i)
            .putLabels("arch", i % 5 == 0 ? "arm64" : "x86_64")
            .build());
  }

  private static void fill(TestRegistry registry, int from, int to) {
    for (int i = from; i < to; i += 100) {
      registry.wall++;
      registry.apply(
          IntStream.range(i, i + 100).mapToObj(AssetSearchTest::register).toArray(Command[]::new));
    }
  }

  private static FindAssetsResponse.Builder find(
      TestRegistry registry,
      FindAssetsRequest.Builder request,
      @Nullable Position last,
      int limit) {
    return registry.database.read(view ->
        new AssetSearch(view.context(), view.visibility(), request.build(), last).find(limit));
  }

  private static List<String> ids(TestRegistry registry, String text) {
    return find(registry, FindAssetsRequest.newBuilder().setText(text), null, 10)
        .getAssetsList()
        .stream()
        .map(Asset::getId)
        .toList();
  }

  @Test
  void pagesHaveTheMatchesInOrder() {
    try (TestRegistry registry = new TestRegistry(directory.resolve("registry"))) {
      fill(registry, 0, 1000);
      registry.one(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
      fill(registry, 1000, ASSETS);
      List<Asset> all =
          registry.database.read(
              view -> view.assets(IntStream.range(0, ASSETS).mapToObj(i -> "a-" + i).toList()));
      assertThat(all).hasSize(ASSETS);

      Map<String, Predicate<Asset>> texts =
          Map.of(
              "",
              asset -> true,
              "UBUNTU",
              asset -> asset.getName().startsWith("U"),
              "x",
              asset -> asset.getLabelsMap().containsValue("x86_64"),
              "-3 m6",
              asset ->
                  (asset.getId().startsWith("a-3") || asset.getName().endsWith("-3"))
                      && asset.getLabelsMap().containsValue("arm64"),
              "x8",
              asset -> asset.getLabelsMap().containsValue("x86_64"),
              "pine-3 arm",
              asset ->
                  asset.getName().equals("alpine-3") && asset.getLabelsMap().containsValue("arm64"),
              "b123",
              asset -> asset.getLabelsOrThrow("build").startsWith("b123"));
      texts.forEach((text, matches) ->
          ORDERS.forEach((sort, order) -> {
            var request = FindAssetsRequest.newBuilder().setText(text).setSort(sort);
            check(registry, request, all.stream().filter(matches).sorted(order).toList());
            check(
                registry,
                request
                    .setReverse(true)
                    .setFilter(AssetFilter.newBuilder().setType(AssetType.ASSET_TYPE_ROOTFS)),
                all.stream()
                    .filter(matches.and(asset -> asset.getTypeValue() == 2))
                    .sorted(order.reversed())
                    .toList());
          }));
    }
  }

  private static void check(
      TestRegistry registry, FindAssetsRequest.Builder request, List<Asset> expected) {
    var first = find(registry, request, null, 3);
    int middle = expected.size() / 2;
    var byOffset = find(registry, request.clone().setOffset(middle), null, 3);
    var byPosition =
        find(registry, request, Position.of(expected.get(middle - 1), request.getSort()), 3);

    assertThat(first.getAssetsList()).as("%s", request).isEqualTo(expected.subList(0, 3));
    assertThat(byOffset.getAssetsList())
        .as("%s", request)
        .isEqualTo(expected.subList(middle, middle + 3))
        .isEqualTo(byPosition.getAssetsList());
    assertThat(first.getTotal()).isEqualTo(first.getMoreThanTotal() ? 1000 : expected.size());
  }

  @Test
  void indexFollowsLabelsAndDeletionsAndSurvivesACopy() {
    try (TestRegistry registry = new TestRegistry(directory.resolve("registry"))) {
      registry.one(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
      String generated = "01KD3F4242424242424249XQ2A";
      registry.apply(
          register(1),
          register(2),
          register(3),
          Commands.register(
              Commands.asset(generated).toBuilder()
                  .setName("n")
                  .clearSourceImage()
                  .setLocation("n")
                  .build()));
      registry.one(
          Command.newBuilder()
              .setChangeLabels(
                  ChangeLabels.newBuilder()
                      .addEdits(Edit.newBuilder().setAssetId("a-2").putSet("build", "größer")))
              .build());
      registry.one(
          Command.newBuilder()
              .setMarkDeleting(
                  MarkDeleting.newBuilder()
                      .addAssetIds("a-1")
                      .setUndeleteMillis(1000)
                      .setReason(MarkDeleting.Reason.REASON_REQUESTED))
              .build());
      try (Sql sql = Sql.open(registry.file, false)) {
        sql.execute("VACUUM");
        sql.execute(
            "INSERT INTO asset_trigrams (asset_trigrams, rank) VALUES ('integrity-check', 1)");
      }

      assertThat(ids(registry, "build=b")).containsExactly("a-3");
      assertThat(ids(registry, "größer")).containsExactly("a-2");

      assertThat(ids(registry, "ß")).containsExactly("a-2");
      assertThat(ids(registry, "zq")).isEmpty();
      assertThat(ids(registry, "sha256:" + Hashing.sha256().hashInt(3))).containsExactly("a-3");
      assertThat(ids(registry, "01kd3f")).containsExactly(generated);
      assertThat(ids(registry, "4242")).as("random characters of an id").isEmpty();
    }
  }

  @Test
  void orderFollowsUse() {
    try (TestRegistry registry = new TestRegistry(directory.resolve("registry"))) {
      registry.one(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
      registry.apply(register(1), register(2), register(3));
      registry.wall += 3_600_000;
      registry.one(Commands.acquire("a-1", "lease", 0));
      registry.wall += 3_600_000;
      registry.one(Commands.touch("a-2"));

      assertThat(
              find(registry, FindAssetsRequest.newBuilder().setSort(Sort.SORT_LAST_USE), null, 10)
                  .getAssetsList())
          .extracting(Asset::getId)
          .containsExactly("a-2", "a-1", "a-3");
    }
  }
}
