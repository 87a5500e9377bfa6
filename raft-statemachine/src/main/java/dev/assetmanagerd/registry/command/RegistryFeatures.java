package dev.assetmanagerd.registry.command;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toUnmodifiableMap;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.table.BaseSchema;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The list of all features of the registry. */
public final class RegistryFeatures {
  public static final List<RegistryFeature<?>> ALL =
      List.of(
          AssetHandler.FEATURE,
          LeaseHandler.FEATURE,
          LeaseReleaseHandler.FEATURE,
          SessionHandler.FEATURE,
          DeletionHandler.FEATURE,
          RetentionHandler.FEATURE,
          BlobHandler.FEATURE,
          BuildHandler.FEATURE,
          BuildStepHandler.FEATURE,
          UploadHandler.FEATURE,
          ClusterHandler.FEATURE,
          ImportHandler.FEATURE,
          BackupHandler.FEATURE,
          QuotaHandler.FEATURE,
          ChannelHandler.FEATURE,
          ImageNameHandler.FEATURE,
          LabelHandler.FEATURE,
          SignatureHandler.FEATURE,
          UndeleteHandler.FEATURE,
          SetHandler.FEATURE,
          StoreMoveHandler.FEATURE,
          VmHandler.FEATURE,
          VmOwnerHandler.FEATURE,
          RecoveryHandler.FEATURE,
          VmMergeHandler.FEATURE,
          ErasureHandler.FEATURE,
          RevocationHandler.FEATURE,
          RefusalHandler.FEATURE);

  /** All tables, in the order of the state hash. */
  public static final List<TableDefinition> TABLES =
      Stream.concat(
              BaseSchema.HASHED.stream(),
              ALL.stream().flatMap(feature -> feature.tables().stream()))
          .sorted(Comparator.comparing(TableDefinition::since))
          .toList();

  private static final Map<Integer, RegistryFeature.Bound<?>> COMMANDS =
      ALL.stream()
          .flatMap(RegistryFeature::bound)
          .collect(toUnmodifiableMap(bound -> bound.type().field().getNumber(), bound -> bound));

  private RegistryFeatures() {}

  /** Returns a command's type; null if this program does not know it. */
  public static @Nullable CommandType<?, ?> typeOf(Command command) {
    RegistryFeature.Bound<?> bound = COMMANDS.get(command.getKindCase().getNumber());
    return bound == null ? null : bound.type();
  }

  /** Passes a command of a known type to its handler. */
  public static Outcome apply(Command command, Transaction tx) {
    return requireNonNull(COMMANDS.get(command.getKindCase().getNumber())).apply(command, tx);
  }
}
