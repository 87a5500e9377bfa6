package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.registry.model.RegistryException;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Converts rows of {@code builds} and {@code build_labels} to messages of the log. */
public final class BuildRows {
  /** The label with the image that a root file system was made from. */
  public static final String IMAGE_LABEL = "docker_image";

  /** The step of a build whose request builderd may have got, but has not answered. */
  public static final String UNANSWERED = "no answer from builderd";

  /** The label with builderd's id of the build. */
  static final String BUILD_ID_LABEL = "build_id";

  private static final String COLUMNS =
      "key, image, suggested_asset_id, state, attempt, build_id, asset_id, error, percent,"
          + " current_step, requested_at, changed_at, deadline_millis, not_before_millis,"
          + " since_millis, failures";
  private static final String SELECT = "SELECT " + COLUMNS + " FROM builds WHERE ";
  private static final String BY_KEY = SELECT + "key = ?";
  private static final String PAGE = SELECT + "key > ? ORDER BY key LIMIT ?";
  private static final String UNFINISHED =
      SELECT + "state < {BUILD_COMPLETED} ORDER BY since_millis, key LIMIT ?";
  private static final String LABELS =
      "SELECT role, key, value FROM build_labels WHERE build_key = ? ORDER BY role, key";
  private static final String FIRST_OF_SELECTOR =
      "SELECT key, value FROM build_labels WHERE build_key = ? AND role = ? ORDER BY key LIMIT 1";
  private static final String UNFINISHED_LABEL_BYTES =
      """
      SELECT sum(octet_length(l.key) + octet_length(l.value))
        FROM builds AS b INDEXED BY builds_unfinished CROSS JOIN build_labels AS l ON l.build_key = b.key
        WHERE state < {BUILD_COMPLETED}
      """;
  private static final String INSERT =
      "INSERT INTO builds ("
          + COLUMNS
          + ", type) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
  private static final String INSERT_LABEL =
      "INSERT INTO build_labels (build_key, role, key, value) VALUES (?, ?, ?, ?)";
  private static final String UPDATE =
      """
      UPDATE builds SET state = ?, attempt = ?, build_id = ?, asset_id = ?, error = ?, percent = ?,
        current_step = ?, changed_at = ?, not_before_millis = ?, since_millis = ?, failures = ?
        WHERE key = ?
      """;
  private static final String DELETE = "DELETE FROM builds WHERE key = ?";
  private static final String PRUNE =
      """
      DELETE FROM builds WHERE key IN (
        SELECT key FROM builds WHERE state >= 4 AND since_millis <= ?
          ORDER BY since_millis, key LIMIT ?)
      """;

  private static final String ANY_UNFINISHED =
      "SELECT 1 FROM builds INDEXED BY builds_unfinished WHERE state < {BUILD_COMPLETED} LIMIT 1";
  private static final String BY_SUGGESTION =
      "SELECT key FROM builds WHERE state < {BUILD_COMPLETED} AND suggested_asset_id = ? ORDER BY key";
  private static final String BY_BUILD_ID =
      "SELECT key FROM builds WHERE state < {BUILD_COMPLETED} AND build_id = ? ORDER BY key";
  private static final String BY_IMAGE =
      "SELECT key FROM builds WHERE state < {BUILD_COMPLETED} AND image = ? AND type IN (0, ?) ORDER BY key";

  private static final String OF_RESULT =
      """
      SELECT key FROM builds
        WHERE (?1 <> '' AND build_id = ?1)
          OR (suggested_asset_id = ?2 AND (state < {BUILD_COMPLETED} OR (state = {BUILD_FAILED} AND image = ?3)))
          OR (asset_id = ?2 AND state = {BUILD_COMPLETED} AND EXISTS (SELECT 1 FROM assets WHERE id = ?2))
        ORDER BY state >= 4, build_id = ?1 DESC, since_millis DESC, key LIMIT 1
      """;

  private static final int BUILD_LABEL = 1;
  private static final int SELECTOR = 2;

  private final Sql sql;

  public BuildRows(Sql sql) {
    this.sql = sql;
  }

  /**
   * The build with this key, if it is unfinished or ended within the last seven days of cluster
   * time.
   */
  public Optional<Build> find(String key) {
    return sql.first(BY_KEY, BuildRows::fromRow, key).map(this::withLabels);
  }

  /** Whether the build has failed without an answer to its request, or now repeats that request. */
  public static boolean isUnanswered(Build build) {
    return build.getBuildId().isEmpty() && build.getCurrentStep().equals(UNANSWERED);
  }

  /** Whether the build is a pull. Only pulls have an empty selector. */
  public static boolean isPull(Build build) {
    return build.getSelectorCount() == 0;
  }

  /**
   * A page of builds, sorted by key, as far as {@code PageBytes} reads.
   *
   * @param after the last key of the page before; null for the first page
   */
  public List<Build> page(@Nullable String after, int limit) {
    return sql.page(PAGE, row -> withLabels(fromRow(row)), after == null ? "" : after, limit);
  }

  /**
   * Unfinished builds, as {@linkplain #outline outlines}. The build that has been in its state for
   * the longest time comes first.
   */
  public List<Build> unfinished(int limit) {
    return sql.list(UNFINISHED, this::outline, limit);
  }

  /**
   * Like {@link #find}, but without labels, which can take 600 KB. The selector has one entry
   * unless it is empty, for {@link #isPull}.
   */
  public Optional<Build> outline(String key) {
    return sql.first(BY_KEY, this::outline, key);
  }

  private Build outline(Row row) {
    Build.Builder build = fromRow(row);
    sql.each(
        FIRST_OF_SELECTOR,
        label -> build.putSelector(label.text(1), label.text(2)),
        build.getKey(),
        SELECTOR);
    return build.build();
  }

  /** The bytes of the labels and selectors of all unfinished builds. */
  public long unfinishedLabelBytes() {
    return sql.integer(UNFINISHED_LABEL_BYTES);
  }

  public long countUnfinished() {
    return sql.integer(
        "SELECT count(*) FROM builds INDEXED BY builds_unfinished WHERE state < {BUILD_COMPLETED}");
  }

  public void insert(Build build, AssetType type) {
    sql.updateOne(
        INSERT,
        build.getKey(),
        build.getImage(),
        build.getSuggestedAssetId(),
        build.getStateValue(),
        build.getAttempt(),
        build.getBuildId(),
        build.getAssetId(),
        build.getError(),
        build.getPercent(),
        build.getCurrentStep(),
        build.getRequestedAt(),
        build.getChangedAt(),
        build.getDeadlineMillis(),
        build.getNotBeforeMillis(),
        build.getSinceMillis(),
        build.getFailures(),
        type.getNumber());
    insertLabels(build.getKey(), BUILD_LABEL, build.getBuildLabelsMap());
    insertLabels(build.getKey(), SELECTOR, build.getSelectorMap());
  }

  /** Updates the columns that change as a build progresses. */
  public void update(Build build) {
    sql.updateOne(
        UPDATE,
        build.getStateValue(),
        build.getAttempt(),
        build.getBuildId(),
        build.getAssetId(),
        build.getError(),
        build.getPercent(),
        build.getCurrentStep(),
        build.getChangedAt(),
        build.getNotBeforeMillis(),
        build.getSinceMillis(),
        build.getFailures(),
        build.getKey());
  }

  /** Deletes a build and its labels. */
  public void delete(String key) {
    sql.updateOne(DELETE, key);
  }

  /** Deletes the oldest builds that finished before a time. */
  public void prune(long finishedUntilMillis, int limit) {
    sql.update(PRUNE, finishedUntilMillis, limit);
  }

  /**
   * Returns outlines of the unfinished builds that may have produced this asset. A build matches by
   * its suggested asset id, by builderd's build id, or by its image together with its selector
   * labels.
   */
  public List<Build> thatMade(Asset asset) {
    if (!sql.exists(ANY_UNFINISHED)) {
      return List.of();
    }
    Set<String> keys = new LinkedHashSet<>();
    keys.addAll(keys(BY_SUGGESTION, asset.getId()));
    for (String buildId : List.of(asset.getBuildId(), label(asset, BUILD_ID_LABEL))) {
      if (!buildId.isEmpty()) {
        keys.addAll(keys(BY_BUILD_ID, buildId));
      }
    }
    List<Build> made = new ArrayList<>();
    keys.forEach(key -> made.add(outline(key).orElseThrow()));
    for (String key : keys(BY_IMAGE, label(asset, IMAGE_LABEL), asset.getTypeValue())) {
      Build build = existing(key);
      if (!keys.contains(key)
          && asset.getLabelsMap().entrySet().containsAll(build.getSelectorMap().entrySet())) {
        made.add(outline(key).orElseThrow());
      }
    }
    // Match pulls only by build id, because an unrelated asset may share their id or source.
    made.removeIf(build ->
        isPull(build)
            && (build.getBuildId().isEmpty() || !build.getBuildId().equals(asset.getBuildId())));
    return List.copyOf(made);
  }

  /**
   * Whether an asset cannot be the build's result, even if its asset id or build id matches. Ids
   * are not enough, because builderd also labels kernels with the build id, and anybody can take a
   * suggested asset id. A different image name is accepted only if the asset has the build id.
   */
  public static boolean contradicts(Build build, Asset asset) {
    boolean otherImage =
        !asset.getLabelsOrDefault(IMAGE_LABEL, build.getImage()).equals(build.getImage());
    return !isPull(build)
        && (asset.getType() != AssetType.ASSET_TYPE_ROOTFS
            || (otherImage && !hasIdOf(build, asset)));
  }

  /** Whether the asset has builderd's id of the build. */
  public static boolean hasIdOf(Build build, Asset asset) {
    return !build.getBuildId().isEmpty()
        && List.of(asset.getBuildId(), label(asset, BUILD_ID_LABEL)).contains(build.getBuildId());
  }

  /** Whether an unfinished build expects its result under this id. */
  public boolean isSuggested(String assetId) {
    return !keys(BY_SUGGESTION, assetId).isEmpty();
  }

  /**
   * Finds the build, in any state, that produced an asset which is about to be registered. Matches
   * by builderd's build id, the suggested asset id, or the id of the build's existing result. Scans
   * all builds.
   */
  public Optional<Build> ofResult(Asset asset) {
    String buildId =
        asset.getBuildId().isEmpty() ? label(asset, BUILD_ID_LABEL) : asset.getBuildId();
    return keys(OF_RESULT, buildId, asset.getId(), label(asset, IMAGE_LABEL)).stream()
        .findFirst()
        .map(this::existing)
        .filter(build -> !contradicts(build, asset));
  }

  private List<String> keys(String query, Object... arguments) {
    return sql.texts(query, arguments);
  }

  private static String label(Asset asset, String key) {
    return asset.getLabelsOrDefault(key, "");
  }

  private Build existing(String key) {
    return find(key)
        .orElseThrow(() ->
            new RegistryException(
                "the build " + key + " is unexpectedly missing from the registry"));
  }

  private void insertLabels(String buildKey, int role, Map<String, String> labels) {
    labels.forEach((key, value) -> sql.updateOne(INSERT_LABEL, buildKey, role, key, value));
  }

  private Build withLabels(Build.Builder build) {
    sql.each(
        LABELS,
        row -> {
          if (row.small(1) == BUILD_LABEL) {
            build.putBuildLabels(row.text(2), row.text(3));
          } else {
            build.putSelector(row.text(2), row.text(3));
          }
        },
        build.getKey());
    return build.build();
  }

  private static Build.Builder fromRow(Row row) {
    return Build.newBuilder()
        .setKey(row.text(1))
        .setImage(row.text(2))
        .setSuggestedAssetId(row.text(3))
        .setStateValue(row.small(4))
        .setAttempt(row.small(5))
        .setBuildId(row.text(6))
        .setAssetId(row.text(7))
        .setError(row.text(8))
        .setPercent(row.small(9))
        .setCurrentStep(row.text(10))
        .setRequestedAt(row.integer(11))
        .setChangedAt(row.integer(12))
        .setDeadlineMillis(row.integer(13))
        .setNotBeforeMillis(row.integer(14))
        .setSinceMillis(row.integer(15))
        .setFailures(row.small(16));
  }
}
