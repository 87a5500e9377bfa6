package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.GrownRegistry.COMMON;
import static dev.assetmanagerd.registry.GrownRegistry.MANIFEST;
import static dev.assetmanagerd.registry.GrownRegistry.checksum;

import com.google.common.collect.Lists;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.command.AssetRecoveryMetadata;
import dev.assetmanagerd.registry.command.ReplacedSaves;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.registry.model.AuditQuery;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.model.LeaseQuery;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.search.AssetSearch;
import dev.assetmanagerd.registry.table.vm.HostVmPermissions;
import dev.assetmanagerd.registry.transaction.Tables;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Parameter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Finds all reads of a {@link GrownRegistry}: the public methods of {@link RegistryView}, and of
 * the query objects that can be reached from it. Each is called with all combinations of the sample
 * values for the types and names of its parameters.
 */
final class SampleReads {
  /**
   * @param name like {@code VmRows.count}
   */
  record Read(String name, List<Object> arguments, Runnable call) {}

  /** Besides these, all methods without a result change rows. */
  private static final Set<String> WRITES =
      Set.of("VmRows.begin", "SaveRows.append", "ImageNameRows.endBuild");

  /** Even the smaller registry fills a page of this size. */
  private static final int PAGE = 3;

  /** Stands for null, which lists cannot hold. */
  private static final Object NONE = "null";

  private final GrownRegistry registry;
  private final RegistryView view;
  private final List<Read> reads = new ArrayList<>();
  private final Set<Class<?>> visited = new HashSet<>();

  private SampleReads(GrownRegistry registry) {
    this.registry = registry;
    this.view = registry.view();
  }

  static List<Read> all(GrownRegistry registry) {
    SampleReads all = new SampleReads(registry);
    Tables context = all.view.context();
    all.visit(all.view);
    // The node creates these itself.
    all.visit(new HostVmPermissions(context, "host-of-running-last"));
    all.visit(new AssetRecoveryMetadata(context));
    all.visit(new ReplacedSaves(context));
    all.addSearch("all", FindAssetsRequest.newBuilder());
    all.addSearch("name", FindAssetsRequest.newBuilder().setName("name of image"));
    all.addSearch("rare word", FindAssetsRequest.newBuilder().setText("kernel"));
    all.reads.add(
        new Read("RevocationHandler.all", List.of(), () -> RevocationHandler.all(context)));
    return all.reads;
  }

  private void addSearch(String by, FindAssetsRequest.Builder request) {
    reads.add(
        new Read(
            "AssetSearch.find " + by,
            List.of(),
            () ->
                new AssetSearch(view.context(), Visibility.ALL, request.build(), null).find(PAGE)));
  }

  private void visit(Object queries) {
    Class<?> type = queries.getClass();
    if (!visited.add(type)) {
      return;
    }
    Method[] methods = type.getDeclaredMethods();
    Arrays.sort(methods, Comparator.comparing(Method::toString));
    for (Method method : methods) {
      String name = type.getSimpleName() + "." + method.getName();
      if (!Modifier.isPublic(method.getModifiers())
          || Modifier.isStatic(method.getModifiers())
          || method.getName().matches("equals|hashCode|toString")
          || (method.getReturnType() == void.class && !method.getName().startsWith("each"))
          || WRITES.contains(name)) {
        continue;
      }
      if (method.getParameterCount() == 0 && isQueryObject(method.getReturnType())) {
        visit(call(queries, method, List.of()));
        continue;
      }
      List<List<?>> values =
          Stream.of(method.getParameters()).<List<?>>map(each -> samples(name, each)).toList();
      for (List<Object> arguments : Lists.<Object>cartesianProduct(values)) {
        reads.add(new Read(name, arguments, () -> call(queries, method, arguments)));
      }
    }
  }

  private static boolean isQueryObject(Class<?> type) {
    return !ReadContext.class.isAssignableFrom(type)
        && Stream.of(type.getDeclaredFields())
            .anyMatch(field ->
                field.getType() == Sql.class
                    || ReadContext.class.isAssignableFrom(field.getType()));
  }

  @CanIgnoreReturnValue
  private static Object call(Object queries, Method method, List<Object> arguments) {
    try {
      return method.invoke(
          queries, arguments.stream().map(value -> value.equals(NONE) ? null : value).toArray());
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(method + " fails with " + arguments, e);
    }
  }

  private List<?> samples(String read, Parameter parameter) {
    String type = parameter.getType().getSimpleName();
    List<?> samples =
        switch (type) {
          case "String" -> texts(read, parameter.getName());
          case "Collection", "List", "Set" ->
              parameter.getName().equals("assets")
                  ? List.of(view.assets(ids()))
                  : texts(read, parameter.getName().replaceFirst("s$", "")).stream()
                      .map(text -> type.equals("Set") ? Set.of(text) : List.of(text))
                      .toList();
          case "int", "long" -> numbers(read, parameter.getName());
          case "boolean" -> List.of(false, true);
          default -> objects(type, parameter.getName());
        };
    if (samples.isEmpty()) {
      throw new AssertionError(
          "add sample values for \"%s %s\" of %s to SampleReads, or list the method as a write"
              .formatted(type, parameter.getName(), read));
    }
    return samples;
  }

  private List<String> texts(String read, String name) {
    return switch (read + " " + name) {
      case "ErasureRows.list query" -> List.of("SELECT record FROM erasures LIMIT 1");
      case "SaveRows.names id" -> List.of("running-last.2");
      case "LeaseQueries.find id" -> List.of("lease-last");
      case "LeaseQueries.session id" -> List.of("session-last");
      default -> texts(name);
    };
  }

  private List<String> texts(String name) {
    return switch (name) {
      case "id", "assetId", "setId", "uploadId" -> ids();
      case "location" -> ids().stream().map(registry::location).toList();
      case "checksum", "digest" -> List.of(COMMON, MANIFEST, checksum("template's memory"));
      case "name", "vm", "text" ->
          List.of(
              "running-last",
              "running-legacy",
              "deleted-last",
              "reused",
              "often-erased",
              "channel/last",
              "app:latest");
      case "arch" -> List.of("", "amd64");
      case "uid" -> List.of(registry.uid("running-last"), registry.uid("reused"));
      case "reference" -> List.of("channel/last");
      case "key", "buildKey" -> List.of("key-last", checksum("last"));
      case "after", "afterId", "afterLocation", "field" -> List.of("");
      case "host" -> List.of("host-10000");
      case "caller" -> List.of("ci/one");
      case "sourceImage" -> List.of("image of image");
      case "prefix" -> List.of("running-l");
      case "suffix" -> List.of("1");
      default -> List.of();
    };
  }

  private static List<String> ids() {
    return List.of(
        "image",
        "template",
        "template.file1",
        "retired.file1",
        "idle-last.0",
        "idle-legacy.0",
        "running-last.0",
        "running-last.2",
        "running-last.2.file3");
  }

  private List<?> numbers(String read, String name) {
    return switch (name) {
      case "limit" -> List.of(PAGE);
      case "backend" -> List.of(BlobTestCommands.LOCAL.getNumber());
      case "number", "after", "toRevision", "wallSeconds" ->
          List.of(read.equals("DeletedAssetRows.get") ? 1 : 0);
      case "belowNumber" -> List.of(Long.MAX_VALUE);
      case "millis" -> List.of(0, GrownRegistry.DAY_MILLIS);
      case "clockMillis" -> List.of(view.clusterTimeMillis());
      default -> List.of();
    };
  }

  private List<?> objects(String type, String name) {
    Command save = registry.tentatively(() -> registry.save("running-last", 3));
    return switch (type) {
      case "Asset", "AssetOrBuilder" ->
          name.equals("after")
              ? List.of(NONE)
              : ids().stream().flatMap(id -> view.asset(id).stream()).toList();
      case "AssetFilter" ->
          List.of(
              AssetFilter.getDefaultInstance(),
              AssetFilter.newBuilder().setWithoutSaves(true).build());
      case "Deletion" -> List.of(NONE);
      case "Object[]" -> List.of((Object) new Object[0]);
      case "Visibility" ->
          List.of(Visibility.ALL, new HostVmPermissions(view.context(), "host-of-running-last"));
      case "StorageBackend" -> List.of(BlobTestCommands.LOCAL);
      case "FormatFeature" -> List.of(FormatFeature.VMS);
      case "IdleThreshold" -> List.of(new IdleThreshold(0, Long.MAX_VALUE));
      case "Predicate" -> List.<Predicate<?>>of(any -> false);
      case "Consumer" -> List.<Consumer<?>>of(any -> {});
      case "Function" -> List.<Function<?, ?>>of(any -> "?");
      case "Map" ->
          List.of(
              name.equals("labels")
                  ? Map.of("team", "a")
                  : Map.of(save.getRegisterSet().getSet().getAsset(), "ci/one"));
      case "Path" -> List.of(Path.of("/running-last"));
      case "Command" -> List.of(save);
      case "RegisterSetOrBuilder" -> List.of(save.getRegisterSet());
      case "IdempotencyKey" ->
          List.of(LeaseTestCommands.keyed("key-last", "", save).getIdempotency());
      case "ImportAssets" -> List.of(GrownRegistry.importAsset("new").getImportAssets());
      case "ImportLeases" ->
          List.of(
              GrownRegistry.command("import_leases {items {lease {id: 'l' asset_id: 'image'}}}")
                  .getImportLeases());
      case "PurgeDeleted" -> List.of(PurgeDeleted.newBuilder().setAll(true).build());
      case "ReserveBlob" -> List.of(BlobTestCommands.reservation("r").setChecksum(COMMON).build());
      case "SetMember" -> List.of(ModelSets.member(view.asset("template.file1").orElseThrow()));
      case "HostState" ->
          List.of(GrownRegistry.sync("running-last", "STEP_READ").getSyncVm().getState());
      case "RecoveryRecord" ->
          List.of(registry.recordOf("running-last"), registry.recordOf("reused"));
      case "Erasure" -> List.of(view.erasures().lastOf("erased-last").orElseThrow());
      case "Channel" -> List.of(view.channels().find("channel/last").orElseThrow());
      case "Quota" -> view.quotas();
      case "AuditQuery" -> List.of(new AuditQuery(null, null, null, null, null, null, PAGE));
      case "AssetQuery" ->
          Stream.concat(
                  Stream.of(Map.<String, String>of(), Map.of("team", "a"))
                      .map(labels ->
                          new AssetQuery(
                              AssetType.ASSET_TYPE_UNSPECIFIED,
                              AssetStatus.ASSET_STATUS_UNSPECIFIED,
                              labels,
                              null,
                              PAGE)),
                  Stream.of(Map.<String, String>of(), Map.of("docker_image", "app:latest"))
                      .map(AssetQuery.available(AssetType.ASSET_TYPE_ROOTFS).limit(PAGE)::labelled))
              .toList();
      case "LeaseQuery" ->
          List.of(
              new LeaseQuery(null, null, null, null, null, PAGE),
              new LeaseQuery("image", null, null, null, null, PAGE),
              new LeaseQuery(null, "vm-last", null, null, null, PAGE),
              new LeaseQuery(null, null, "session-last", null, null, PAGE));
      case "ListVmsRequest" ->
          List.of(
              ListVmsRequest.getDefaultInstance(),
              ListVmsRequest.newBuilder().setDeleted(true).build(),
              ListVmsRequest.newBuilder().setPending(true).build(),
              ListVmsRequest.newBuilder().setOwner("host-of-running-last").build(),
              ListVmsRequest.newBuilder().putLabels("team", "a").build());
      default -> List.of();
    };
  }
}
