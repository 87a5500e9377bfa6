package dev.assetmanagerd.agent.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.snapshot.VmOracle.Content;
import dev.assetmanagerd.agent.snapshot.VmOracle.Promise;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RaiseFormatLevel;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.prepare.RegistryAssets;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.QuickRegistry;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.set.SnapshotCommands;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.signature.SignaturePolicy;
import dev.assetmanagerd.vm.HeadPlans;
import dev.assetmanagerd.vm.VmViews;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The real registry, without Raft and the store. The size of each file is the moment at which it
 * was written.
 */
final class SimulatedCluster implements AutoCloseable {
  static final long WALL_SECONDS = 1_700_000_000L;
  static final int IMAGES = 2;

  /** Printing JSON would take most of the time. */
  private static final Map<Manifest, ByteString> PRINTED = new ConcurrentHashMap<>();

  private final Path directory;
  private final QuickRegistry database;
  private final List<LogEntry> entries = new ArrayList<>();
  private final @Nullable Promise planted;
  private long clockMillis;

  /**
   * Opens a registry with the sets image1 and image2.
   *
   * @param planted the promise that this cluster breaks
   */
  SimulatedCluster(Path directory, @Nullable Promise planted) {
    this.directory = directory;
    this.planted = planted;
    this.database = new QuickRegistry(directory.resolve("registry"));
    apply(
        Command.newBuilder()
            .setRaiseFormatLevel(RaiseFormatLevel.newBuilder().setLevel(FormatLevels.HIGHEST)));
    pass(0);
    for (int i = 1; i <= IMAGES; i++) {
      Variant.Builder files =
          Variant.newBuilder().addFiles(file("root", i).setShared(true).setSecret(false));
      apply(withFiles(RegisterSet.newBuilder(), "image" + i, files.build()));
    }
  }

  static SetFile.Builder file(String name, long moment) {
    return SetFile.newBuilder()
        .setName(name)
        .setSizeBytes(moment)
        .setSecret(true)
        .setChecksum(Manifests.checksum(ByteString.copyFromUtf8(name + moment)));
  }

  static Content content(List<SetFile> files) {
    ToLongFunction<String> moment =
        name ->
            files.stream()
                .filter(file -> file.getName().equals(name))
                .mapToLong(SetFile::getSizeBytes)
                .sum();
    return new Content(
        moment.applyAsLong("root"), moment.applyAsLong("disk"), moment.applyAsLong("memory"));
  }

  <T> T read(Function<RegistryView, T> query) {
    return query.apply(database.view());
  }

  /** Has only the files whose members exist. */
  Optional<KnownSet> find(String id) {
    return read(view -> view.asset(id).map(asset -> RegistryAssets.found(view, asset)))
        .map(
            found -> {
              Variant variant = found.content().manifest().getVariants(0);
              Set<String> present = found.content().memberIds().keySet();
              return KnownSets.of(
                  found,
                  variant.toBuilder()
                      .clearFiles()
                      .addAllFiles(
                          variant.getFilesList().stream()
                              .filter(file -> present.contains(file.getChecksum()))
                              .toList())
                      .build());
            });
  }

  Command.Builder registration(CreateSetRequest request) {
    return withFiles(
        read(view -> SnapshotCommands.of(view, request)).toBuilder(),
        request.getId(),
        request.getManifest().getVariants(0));
  }

  private Command.Builder withFiles(RegisterSet.Builder set, String id, Variant variant) {
    for (SetFile file : variant.getFilesList()) {
      if (file.getAssetId().isEmpty()) {
        set.addFiles(
            part(
                id + file.getName() + entries.size(),
                AssetType.ASSET_TYPE_SNAPSHOT_FILE,
                file.getChecksum()));
      } else {
        set.addMembersBuilder().setAssetId(file.getAssetId()).setChecksum(file.getChecksum());
      }
    }
    ByteString json =
        PRINTED.computeIfAbsent(
            Manifests.map(
                Manifest.newBuilder().addVariants(variant).build(),
                file -> Manifests.withIds(file, Map.of())),
            Manifests::write);
    return Command.newBuilder()
        .setRegisterSet(
            set.setSet(
                part(id, AssetType.ASSET_TYPE_SET, Manifests.checksum(json))
                    .setBuilt(Built.newBuilder().setMetadata(json))));
  }

  private static RegisterAsset.Builder part(String id, AssetType type, String checksum) {
    return RegisterAsset.newBuilder()
        .setAsset(
            Asset.newBuilder()
                .setId(id)
                .setType(type)
                .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
                .setLocation(id)
                .setChecksum(checksum));
  }

  SyncVmResponse answer(HostState state) {
    return read(
        view -> {
          SyncVmResponse.Builder answer =
              new VmViews(view, WALL_SECONDS).forHost(state).toBuilder();
          if (planted == Promise.LAST_SAVE && state.getStep() == HostState.Step.STEP_CLAIM) {
            view.snapshots()
                .kept(state.getName())
                .forEach(older -> answer.getVmBuilder().getHeadBuilder().setId(older));
          }
          return answer.build();
        });
  }

  HeadPlans.Plan plan(Function<HeadPlans, HeadPlans.Plan> planner) {
    HeadPlans.Plan plan =
        read(
            view ->
                planner.apply(
                    new HeadPlans(new VmViews(view, WALL_SECONDS), SignaturePolicy.NONE)));
    CreateSetRequest.Builder set = plan.set().toBuilder();
    Variant.Builder files = set.getManifestBuilder().getVariantsBuilder(0);
    if (planted == Promise.MEMORY_FITS_DISKS && content(files.getFilesList()).memory() == 0) {
      KnownSets.file(find(SnapshotRequests.idOf(set.getAncestors(0))).orElseThrow(), "memory")
          .ifPresent(files::addFiles);
    }
    return new HeadPlans.Plan(set.build(), plan.head(), plan.warnings());
  }

  private Command withPlantedBreak(Command.Builder command) {
    RegisterSet set = command.getRegisterSet();
    if (planted == Promise.ONE_OWNER && set.getClaim() != 0) {
      command
          .getRegisterSetBuilder()
          .setClaim(read(view -> view.snapshots().vms().get(set.getSnapshot().getVm())).getClaim());
    } else if (planted == Promise.DELETED_STAYS_DELETED && set.getSeenRevision() != 0) {
      command.getRegisterSetBuilder().setSeenRevision(Long.MAX_VALUE);
    } else if (planted == Promise.SETTINGS_STAY && command.hasEditVm()) {
      command.getEditVmBuilder().setTtlSeconds(command.getEditVm().getTtlSeconds());
    } else if (planted == Promise.BYTES_STAY && set.hasHead()) {
      command.getRegisterSetBuilder().getHeadBuilder().clearCheckpoint();
    }
    return command.build();
  }

  @CanIgnoreReturnValue
  Outcome apply(Command.Builder command) {
    return append(List.of(withPlantedBreak(command.clone()))).get(0);
  }

  void pass(long seconds) {
    clockMillis += seconds * 1000;
    append(List.of());
  }

  @CanIgnoreReturnValue
  private List<Outcome> append(List<Command> commands) {
    LogEntry entry =
        LogEntry.newBuilder()
            .setFormatLevel(FormatLevels.neededBy(commands))
            .setWallTimeMillis(WALL_SECONDS * 1000)
            .setTerm(1)
            .setClockReadingMillis(clockMillis)
            .addAllCommands(commands)
            .build();
    entries.add(entry);
    return database.apply(entry);
  }

  /** The other replica gets the log as bytes, and applies it in one transaction. */
  void assertThatAReplicaAgrees() throws IOException {
    pass(0);
    try (RegistryDatabase replica = RegistryDatabase.open(directory.resolve("replica"))) {
      replica.writer().begin();
      for (int i = 0; i < entries.size(); i++) {
        replica.writer().apply(LogEntry.parseFrom(entries.get(i).toByteString()), i + 1L);
      }
      replica.writer().commit(database.view().applied());
      assertThat(replica.<String>read(RegistryView::stateHash))
          .isEqualTo(read(RegistryView::stateHash));
    }
  }

  @Override
  public void close() {
    database.close();
  }
}
