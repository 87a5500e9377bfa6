package dev.assetmanagerd.registry;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.BlobReserved;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.SetStoreOwner;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.command.AssetRecoveryMetadata;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A registry that has lived through a number of equal rounds. Each adds some of everything that a
 * cluster collects, and all VMs share a template. The first half of the rounds is at format level
 * 10, where VMs also share their first manifest. The names of its last round end in "legacy", and
 * those of the very last in "last". Both have the same history in every such registry.
 */
final class GrownRegistry implements AutoCloseable {
  /** Every VM has a copy of the template's manifest, and each save has a file with this content. */
  static final String COMMON = checksum("common");

  static final String MANIFEST = checksum("template");
  static final long DAY_MILLIS = 86_400_000;

  final Sql sql;
  private final RegistryWriter writer;
  private final Multiset<String> steps = HashMultiset.create();
  private long reading;
  private long index;

  GrownRegistry(Path file, int rounds) {
    sql = SqliteConnections.writer(file);
    writer = new RegistryWriter(sql, new WalLimit(file));
    writer.begin();
    accept(Commands.raiseFormatLevel(10));
    accept(QuotaTestCommands.set(QuotaTestCommands.label("team", "a"), 0, 1L << 40));
    accept(QuotaTestCommands.set(QuotaTestCommands.caller("ci/*"), 0, 1L << 40));
    accept(Commands.register(asset("image", AssetType.ASSET_TYPE_ROOTFS, "image").build()));
    accept(Commands.register(asset("kernel", AssetType.ASSET_TYPE_KERNEL, "kernel").build()));
    accept(snapshot("template", "", MANIFEST, "template's memory", "common"));
    accept(snapshot("retired", "", checksum("retired"), "retired template's memory"));
    for (int round = 1; round <= rounds; round++) {
      reading += 10_000;
      String name =
          round == rounds ? "last" : round == rounds / 2 ? "legacy" : "%05d".formatted(round);
      addImagesAndLeases(name);
      addVms(name);
      if (round > rounds / 2) {
        accept(
            "record_directories {ttl_millis: 86400000 hosts {host: 'host-#' added_asset_ids: ['image', 'image-#']}}",
            name);
      }
      if (name.equals("legacy")) {
        accept(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
      }
    }
    writer.commit(new LogPosition(1, ++index));
  }

  private void addImagesAndLeases(String round) {
    String image = "image-" + round;
    for (String id : List.of(image, "deleted-image-" + round)) {
      accept(
          Commands.register(
              asset(id, AssetType.ASSET_TYPE_ROOTFS, id)
                  .putLabels("docker_image", "app:latest")
                  .build()));
    }
    accept("mark_deleting {asset_ids: 'deleted-image-#' undelete_millis: 86400000}", round);
    accept("move_channel {name: 'channel/#' asset_id: 'image-#'}", round);
    accept("add_signature {asset_id: 'image-#' signature: 'signed'}", round);
    accept("open_session {session_id: 'session-#' host: 'host-#' ttl_millis: 86400000}", round);
    accept(LeaseTestCommands.acquireIn("session-" + round, "image", "in-session-" + round));
    accept(
        "acquire_asset {asset_id: 'image' lease_id: 'lease-#' acquired_by: 'vm-#' ttl_seconds: 86400}",
        round);
    accept(Commands.acquire("kernel", "released-" + round, 0));
    accept(Commands.acquire("kernel", "held-" + round, 0));
    accept(LeaseTestCommands.keyed("key-" + round, "", Commands.release("released-" + round)));
    accept("promise_lease {lease_id: 'promised-#' acquired_by: 'vm-#'}", round);
    accept(UploadTestCommands.open("upload-" + round));
    accept(UploadTestCommands.complete("upload-" + round, "uploaded-" + round, 0));
    accept(importAsset("imported-" + round));
    accept(requestBuild(round));
    accept("advance_build {key: '#' fail {}}", checksum(round));
    accept(BackupTestCommands.begin("backup-" + round));
    accept(BackupTestCommands.complete("backup-" + round));
  }

  private void addVms(String round) {
    String running = "running-" + round;
    accept(create(running, "template"));
    accept(sync(running, "STEP_CLAIM"));
    for (int number = 1; number <= 2; number++) {
      accept(save(running, number));
    }
    collect(running);
    accept(create("fork-" + round, running + ".2"));
    accept(create("idle-" + round, "template"));
    accept(create("unused-" + round, "template"));
    accept(create("old-" + round, "retired"));
    accept(merge(running));
    for (String name : List.of("deleted-" + round, "reused")) {
      accept(create(name, name + "-" + round, "template"));
    }
    accept(sync("deleted-" + round, "STEP_CLAIM"));
    accept(save("deleted-" + round, 1));
    accept(create("dropped-" + round, "retired"));
    for (String name : List.of("deleted-" + round, "reused", "old-" + round, "dropped-" + round)) {
      accept("remove_vm {name: '#' force: true}", name);
      collect(name);
    }
    for (String name : List.of("erased-" + round, "often-erased")) {
      String id = name + "-" + round;
      accept(create(name, id, "template"));
      accept("erase_vm {name: '#' backend: STORAGE_BACKEND_LOCAL}", name);
      accept(Commands.purge(id));
    }
    accept(
        "recover_erasure {erasure {name: 'lost-#' uid: 'uid-#'} backend: STORAGE_BACKEND_LOCAL}",
        round);
    accept(setOwner(StoreOwner.newBuilder().setLineage("first")));
    Command.Builder confirm = Command.newBuilder();
    for (String name : view().recoveryRecords().unnoted("", 100)) {
      confirm.getConfirmNotesBuilder().putSequences(name, sequence(name));
    }
    accept(confirm.build());
  }

  static String checksum(String content) {
    return Hashing.sha256().hashString(content, StandardCharsets.UTF_8).toString();
  }

  static Asset.Builder asset(String id, AssetType type, String content) {
    return Commands.asset(id).toBuilder()
        .setType(type)
        .setChecksum(checksum(content))
        .setLocation(new BlobName(checksum(content), 1).location())
        .putLabels("team", "a");
  }

  /** A command in protobuf's text format. */
  static Command command(String text) {
    try {
      return TextFormat.parse(text, Command.class);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(text, e);
    }
  }

  static Command importAsset(String id) {
    Command.Builder command = Command.newBuilder();
    command.getImportAssetsBuilder().addItemsBuilder().setAsset(Commands.asset(id));
    return command.build();
  }

  static Command requestBuild(String image) {
    return command(
        ("request_build {key: '%s' image: '%s' selector {key: 'docker_image' value: '%2$s'}"
                + " suggested_asset_id: 'built-%2$s' timeout_millis: 1}")
            .formatted(checksum(image), image));
  }

  static Command sync(String vm, String step) {
    return command(
        "sync_vm {state {name: '%s' step: %s claim: 1 owner {host: 'host-of-%1$s' directory: '/%1$s'}}}"
            .formatted(vm, step));
  }

  static Command reserve(String id, String vm, List<String> checksums) {
    Command.Builder command = Command.newBuilder();
    for (String checksum : checksums) {
      command
          .getReserveUniqueBlobsBuilder()
          .setVm(vm)
          .addBlobs(BlobTestCommands.reservation(id + checksum).setChecksum(checksum));
    }
    return command.build();
  }

  /** Reserves the blobs of a snapshot, and returns the command that registers it. */
  Command snapshot(String id, String vm, String manifest, String... contents) {
    List<String> checksums = new ArrayList<>(List.of(manifest));
    Stream.of(contents).map(GrownRegistry::checksum).forEach(checksums::add);
    List<BlobReserved> blobs = accept(reserve(id, vm, checksums)).getBlobsReserved().getBlobsList();
    RegisterSet.Builder set = RegisterSet.newBuilder();
    for (int i = 0; i < blobs.size(); i++) {
      Asset.Builder part =
          i == 0
              ? asset(id, AssetType.ASSET_TYPE_SET, "")
              : asset(id + ".file" + i, AssetType.ASSET_TYPE_SNAPSHOT_FILE, "");
      (i == 0 ? set.getSetBuilder() : set.addFilesBuilder())
          .setReservationId(blobs.get(i).getReservationId())
          .setAsset(
              part.clearSourceImage()
                  .setChecksum(checksums.get(i))
                  .setLocation(blobs.get(i).getLocation()));
    }
    set.getSnapshotBuilder().setVm(vm);
    return Command.newBuilder().setRegisterSet(set).build();
  }

  Command create(String vm, String origin) {
    return create(vm, vm + ".0", origin);
  }

  Command create(String vm, String id, String origin) {
    Asset source = view().asset(origin).orElseThrow();
    Command.Builder command = snapshot(id, vm, source.getChecksum()).toBuilder();
    RegisterSet.Builder set = command.getRegisterSetBuilder();
    view().sets().members(source).forEach(member -> set.addMembers(ModelSets.member(member)));
    set.getSnapshotBuilder().setParent(origin);
    set.getHeadBuilder().getCreateBuilder().putLabels("team", "a");
    return command.build();
  }

  /** A save of three files on top of the template's memory. */
  Command save(String vm, int number) {
    String id = vm + "." + number;
    Command.Builder command =
        snapshot(id, vm, checksum(id), id + " memory", id + " disk", "common").toBuilder();
    command
        .getRegisterSetBuilder()
        .setClaim(1)
        .setSaveNumber(number)
        .addMembers(ModelSets.member(view().asset("template.file1").orElseThrow()))
        .addMembers(ModelSets.member(view().asset("image").orElseThrow()))
        .addAllAncestors(view().saves().names(view().saves().newest(vm).orElseThrow()));
    return command.build();
  }

  /** The command with which the leader deletes the expired saves of a VM. */
  Command collection(String vm) {
    SaveRows saves = view().saves();
    String[] expired = saves.of(vm).stream().filter(saves::hasExpired).toArray(String[]::new);
    Command.Builder command = VmTestCommands.collect(expired).toBuilder();
    command.getMarkDeletingBuilder().setUndeleteMillis(DAY_MILLIS);
    return command.build();
  }

  private void collect(String vm) {
    assertThat(accept(collection(vm)).getDeletionMarked().getMarkedList()).isNotEmpty();
  }

  RecoveryRecord recordOf(String vm) {
    return new AssetRecoveryMetadata(view().context()).recoveryRecordOf(vm).orElseThrow();
  }

  Command merge(String vm) {
    ByteString record = recordOf(vm).toByteString();
    return Command.newBuilder()
        .setMergeVm(
            MergeVm.newBuilder()
                .setName(vm)
                .setExpectedSequence(sequence(vm))
                .setPiece(record)
                .setSha256(Hashing.sha256().hashBytes(record.toByteArray()).toString()))
        .build();
  }

  Command setOwner(StoreOwner.Builder next) {
    StoreOwner owner = view().recoveryRecords().owner().orElse(StoreOwner.getDefaultInstance());
    return Command.newBuilder()
        .setSetStoreOwner(SetStoreOwner.newBuilder().setExpected(owner).setNext(next))
        .build();
  }

  long sequence(String vm) {
    return view().recoveryRecords().state(vm).orElseThrow().sequence();
  }

  String location(String id) {
    return view()
        .asset(id)
        .or(() -> view().deleted().deletion(id, 0).map(found -> found.record().getAsset()))
        .orElseThrow()
        .getLocation();
  }

  String uid(String vm) {
    return view().saves().vms().uid(vm);
  }

  RegistryView view() {
    return new RegistryView(sql);
  }

  private void accept(String text, String placeholder) {
    accept(command(text.replace("#", placeholder)));
  }

  @CanIgnoreReturnValue
  Outcome accept(Command command) {
    Origin.Builder origin =
        Origin.newBuilder().setCaller("ci/one").setMethod("m").setHost("host-" + reading);
    List<Command> commands = List.of(command.toBuilder().setOrigin(origin).build());
    Outcome outcome =
        writer
            .apply(Commands.entry(TestRegistry.START + reading / 1000, reading, commands), ++index)
            .getFirst();
    if (outcome.hasRejection()) {
      throw new AssertionError(command + " was refused: " + outcome);
    }
    return outcome;
  }

  void advanceClock(long millis) {
    reading += millis;
  }

  /** Runs an action in a transaction that is then undone. */
  <T> T tentatively(Supplier<T> action) {
    long before = reading;
    writer.begin();
    try {
      return action.get();
    } finally {
      writer.rollback();
      reading = before;
    }
  }

  void beginCounting() {
    // The text index merges its segments now and then, in bounded steps. No command is the cause.
    sql.execute("INSERT INTO asset_trigrams (asset_trigrams) VALUES ('optimize')");
    sql.execute("INSERT INTO asset_trigrams (asset_trigrams, rank) VALUES ('automerge', 0)");
    sql.onEachStep(steps::add);
  }

  /** SQLite's steps during an action, by statement. */
  Multiset<String> stepsOf(Runnable action) {
    steps.clear();
    action.run();
    return HashMultiset.create(steps);
  }

  @Override
  public void close() {
    sql.close();
  }
}
