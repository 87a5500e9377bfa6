package dev.assetmanagerd.fuzz;

import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.TextFormat;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryWriter;
import dev.assetmanagerd.registry.command.ReplacedSaves;
import dev.assetmanagerd.registry.model.LogPosition;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A registry for the {@link LogEntryFuzzer}. Above the first format level, it has the owned VM "a",
 * whose name a deleted VM had before, and the erased VM "b".
 */
final class FuzzedRegistry {
  private static final String DIGEST = "0123456789abcdef".repeat(4);
  private static final String LOCAL = " backend: STORAGE_BACKEND_LOCAL ";
  private static final String CLAIM =
      "sync_vm {state {name: 'a' step: STEP_CLAIM claim: 1 owner {host: 'c'}}}";

  final RegistryWriter writer;

  /** The ids, uids and locations that the registry has. */
  final List<String> texts = new ArrayList<>();

  /** The newest level accepts each of these as the next command. */
  final List<Command> validCommands = new ArrayList<>();

  private final RegistryDatabase database;

  FuzzedRegistry(int level) {
    try {
      Path directory = Files.createTempDirectory(Path.of("").toAbsolutePath(), "registry");
      database = RegistryDatabase.open(directory.resolve("registry.db"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    writer = database.writer();
    if (level > FormatLevels.BASE) {
      commit("raise_format_level {level: " + level + "}");
      addVms();
    }
  }

  private void addVms() {
    commit(save("a1", "a", "head {create {}}"));
    String earlier = uid("a");
    commit("remove_vm {name: 'a'}");
    commit("mark_deleting {asset_ids: 'a1' reason: REASON_GARBAGE undelete_millis: 200000}");
    commit(save("a2", "a", "head {create {}}"));
    commit(CLAIM);
    commit(save("b1", "b", "head {create {}}"));
    commit("erase_vm {name: 'b'" + LOCAL + "}");
    String next = save("a3", "a", "claim: 1 save_number: 1 ancestors: 'a2'");
    String member = "members {asset_id: 'a2.file' checksum: '" + DIGEST + "'}";
    String fork = save("c1", "c", "head {create {}} " + member);
    texts.addAll(List.of(earlier, uid("a"), uid("b")));
    Stream.of(
            next,
            fork,
            reserve("new", "a"),
            CLAIM.replace("STEP_CLAIM", "STEP_RELEASE"),
            CLAIM.replace("STEP_CLAIM", "STEP_REPORT"),
            "force_release {name: 'a'}",
            "edit_vm {name: 'a' ttl_seconds: 1}",
            "remove_vm {name: 'a' force: true}",
            "undelete_asset {asset_id: 'a1'}",
            "mark_deleting {asset_ids: 'a2' reason: REASON_GARBAGE undelete_millis: 1}",
            "purge_assets {asset_ids: 'b1' asset_ids: 'b1.file'}",
            "purge_deleted {all: true limit: 9}",
            "erase_vm {name: 'a' force: true" + LOCAL + "}",
            "erase_vm {name: 'a' uid: '" + earlier + "'" + LOCAL + "}",
            "erase_vm {name: 'b' after_uid: '0' uid: '" + uid("b") + "'" + LOCAL + "}",
            "recover_erasure {erasure {name: 'a' uid: '" + uid("a") + "'}" + LOCAL + "}",
            "set_store_owner {next {recovering: true keeps_orphans: true}}",
            "confirm_notes {forgotten {key: 'b' value: 1}}",
            "raise_format_level {level: " + FormatLevels.HIGHEST + "}")
        .forEach(text -> validCommands.add(parse(text)));
    Command.Builder merge = Command.newBuilder();
    putRecord(
        merge.getMergeVmBuilder().setName("a").setExpectedSequence(record().getSequence()),
        record());
    validCommands.add(merge.build());
  }

  /** The recovery record of the VM "a". */
  RecoveryRecord record() {
    return database.read(view -> new ReplacedSaves(view.context()).recordOf("a").orElseThrow());
  }

  static void putRecord(MergeVm.Builder merge, RecoveryRecord record) {
    merge
        .setPiece(record.toByteString())
        .setSha256(Hashing.sha256().hashBytes(record.toByteArray()).toString());
  }

  private String uid(String vm) {
    return database.read(view -> view.saves().vms().uid(vm));
  }

  private static String reserve(String id, String vm) {
    return "reserve_unique_blobs {vm: '%s' blobs {reservation_id: '%s' checksum: '%s' ttl_millis: 200000 %s}}"
        .formatted(vm, id, DIGEST, LOCAL);
  }

  /** Reserves the file of a save, and returns the command that registers it. */
  private String save(String id, String vm, String more) {
    String location = commit(reserve(id, vm)).getBlobsReserved().getBlobs(0).getLocation();
    texts.addAll(List.of(id, id + ".file", location));
    return """
    register_set {snapshot {vm: '%2$s'} %3$s
      set {asset {id: '%1$s' type: ASSET_TYPE_SET location: '%1$s' %4$s}}
      files {reservation_id: '%1$s'
        asset {id: '%1$s.file' type: ASSET_TYPE_SNAPSHOT_FILE location: '%5$s' checksum: '%6$s' %4$s}}}
    """
        .formatted(id, vm, more, LOCAL, location, DIGEST);
  }

  @CanIgnoreReturnValue
  private Outcome commit(String command) {
    long index = writer.applied().index() + 1;
    writer.begin();
    Outcome outcome =
        writer.apply(LogEntryFuzzer.entry(List.of(parse(command)), 0), index).getFirst();
    writer.commit(new LogPosition(1, index));
    if (outcome.hasRejection()) {
      throw new IllegalStateException(command + " was refused: " + outcome);
    }
    return outcome;
  }

  private static Command parse(String command) {
    try {
      return TextFormat.parse(command, Command.class);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(command, e);
    }
  }
}
