package dev.assetmanagerd.registry.table.vm;

import static java.util.stream.Collectors.joining;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.ImportArchives;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * What a caller with a scope may read: its own and shared assets, but no save of a VM, not even a
 * template. A file of a set is read only through a set, whatever its own labels are: it may have
 * outlived its set in the saves of a VM, or have missed the labels that its set got later. The
 * archive of an import is never shared, because only its result gets the labels.
 *
 * @param amongOwn whether the statement already selects assets with the scope's labels
 */
public record ScopeVisibility(ReadContext context, AccessScope scope, boolean amongOwn)
    implements Visibility {
  public ScopeVisibility(ReadContext context, AccessScope scope) {
    this(context, scope, /* amongOwn= */ false);
  }

  public boolean reads(Asset asset) {
    return mayRead(asset)
        && (!dependsOnItsSets(asset) || exists(asset.getId(), this::readableSetsWith));
  }

  public boolean dependsOnItsSets(Asset asset) {
    return asset.getType() == AssetType.ASSET_TYPE_SET_FILE && !scope.labels().isEmpty();
  }

  /**
   * Like {@link #reads(Asset)}, but true for an asset that {@linkplain #dependsOnItsSets depends on
   * its sets}. Countless saves can have such a file, which is too much work for a command.
   */
  public boolean mayRead(Asset asset) {
    return scope.reads(asset.getLabelsMap())
        && asset.getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE
        && (scope.isIn(asset.getLabelsMap()) || !ImportArchives.isArchive(asset))
        && (asset.getType() != AssetType.ASSET_TYPE_SET
            || (!new HostVmPermissions(context, "").isOfSave(asset.getId())
                && (scope.isIn(asset.getLabelsMap())
                    || !exists(asset.getId(), this::foreignMembers))));
  }

  /** Whoever boots a set gets all its members, so it is shared only as far as they are. */
  private String foreignMembers(String set, Function<Object, String> bind) {
    return "SELECT 1 FROM set_members AS listed WHERE listed.set_id = %s AND CASE %s WHEN %d THEN FALSE WHEN 0 THEN %s ELSE TRUE END"
        .formatted(
            set, score("listed.asset_id", bind), scope.labels().size(), isBuilt("listed.asset_id"));
  }

  private String readableSetsWith(String file, Function<Object, String> bind) {
    return "SELECT 1 FROM set_members AS holder WHERE holder.asset_id = %s AND NOT %s AND %s"
        .formatted(
            file, HostVmPermissions.ofSave("holder.set_id"), isOwnOrShared("holder.set_id", bind));
  }

  private boolean exists(String id, BiFunction<String, Function<Object, String>, String> query) {
    List<Object> arguments = new ArrayList<>(List.of(id));
    String text = query.apply("?", Visibility.appendingTo(arguments));
    return context.sql.exists(text, arguments.toArray());
  }

  public boolean reads(DeletedRecord deleted) {
    return !deleted.hasSnapshot() && reads(deleted.getAsset());
  }

  /** A caller sees the channels that it may move, and those whose targets it may read. */
  public boolean reads(Channel channel) {
    return scope.moves(channel.getName())
        || Stream.of(channel.getCurrent().getAssetId(), channel.getWarming().getAssetId())
            .allMatch(id -> id.isEmpty() || !hides(id));
  }

  /** Also hides ids that belong to no asset, such as those of leases. */
  @Override
  public boolean hides(String id) {
    return AssetRows.find(context.sql, id).filter(asset -> reads(asset.build())).isEmpty();
  }

  @Override
  public String shows(String id, Function<Object, String> bind) {
    boolean all = scope.labels().isEmpty();
    return "(%s AND CASE (SELECT plain.type FROM assets AS plain WHERE plain.id = %s) WHEN {SNAPSHOT_FILE} THEN FALSE WHEN {SET} THEN NOT %s WHEN {SET_FILE} THEN %s ELSE TRUE END)"
        .formatted(
            all || amongOwn ? "TRUE" : isOwnOrShared(id, bind),
            id,
            HostVmPermissions.ofSave(id),
            all ? "TRUE" : "EXISTS (" + readableSetsWith(id, bind) + ")");
  }

  private String isOwnOrShared(String id, Function<Object, String> bind) {
    return "CASE %s WHEN %d THEN TRUE WHEN 0 THEN NOT EXISTS (%s) AND NOT %s AND NOT %s ELSE FALSE END"
        .formatted(
            score(id, bind),
            scope.labels().size(),
            foreignMembers(id, bind),
            isArchive(id),
            isBuilt(id));
  }

  private static String isBuilt(String id) {
    return AccessScope.KEYS_OF_BUILDS.stream()
        .map(key ->
            "EXISTS (SELECT 1 FROM asset_labels AS held WHERE held.asset_id = %s AND held.key = '%s')"
                .formatted(id, key))
        .collect(joining(" AND ", "(", ")"));
  }

  /** {@link ImportArchives#isArchive} in SQL. */
  private static String isArchive(String id) {
    return "(substr(%1$s, 1, %2$d) = '%3$s' AND EXISTS (SELECT 1 FROM assets AS plain WHERE plain.id = %1$s AND plain.type = %4$d))"
        .formatted(
            id,
            ImportArchives.ID_PREFIX.length(),
            ImportArchives.ID_PREFIX,
            AssetType.ASSET_TYPE_DISK_IMAGE_VALUE);
  }

  /** Each key counts 1 with the scope's value, and more than all keys together with another. */
  private String score(String id, Function<Object, String> bind) {
    return new TreeMap<>(scope.labels())
        .entrySet().stream()
            .map(label ->
                "coalesce((SELECT iif(held.value = %s, 1, %d) FROM asset_labels AS held WHERE held.asset_id = %s AND held.key = %s), 0)"
                    .formatted(
                        bind.apply(label.getValue()),
                        scope.labels().size() + 1,
                        id,
                        bind.apply(label.getKey())))
            .collect(joining(" + ", "(", ")"));
  }

  @Override
  public Visibility among(Map<String, String> labels) {
    return new ScopeVisibility(context, scope, scope.isIn(labels));
  }

  @Override
  public String showsVm(Function<Object, String> bind) {
    return "FALSE";
  }
}
