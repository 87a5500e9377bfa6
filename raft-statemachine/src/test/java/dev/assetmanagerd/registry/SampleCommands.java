package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.GrownRegistry.COMMON;
import static dev.assetmanagerd.registry.GrownRegistry.MANIFEST;
import static dev.assetmanagerd.registry.GrownRegistry.checksum;
import static dev.assetmanagerd.registry.GrownRegistry.command;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.command.SignatureHandler;
import dev.assetmanagerd.registry.table.blob.BlobRows;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/** Commands of every kind that a {@link GrownRegistry} accepts. */
final class SampleCommands {
  /**
   * @param variant what sets it apart from others of its kind
   * @param prepare may apply other commands first
   */
  record Sample(String variant, Function<GrownRegistry, Command> prepare) {}

  private static final String LOCAL = " backend: STORAGE_BACKEND_LOCAL";
  private static final String MOVE =
      "move_store {id: 'm' begin {source: STORAGE_BACKEND_LOCAL target: STORAGE_BACKEND_S3}}";

  private final List<Sample> samples = new ArrayList<>();

  private SampleCommands() {}

  static List<Sample> all() {
    SampleCommands all = new SampleCommands();
    all.addAssets();
    all.addLeases();
    all.addBlobs();
    all.addCluster();
    all.addVms();
    all.addErasuresAndRecoveries();
    return all.samples;
  }

  private void addAssets() {
    add("", Commands.register("new"));
    add("repeated", LeaseTestCommands.keyed("key-last", "", Commands.release("released-last")));
    add("", GrownRegistry.importAsset("new"));
    add("", Commands.touch("image"));
    add("", "record_digest {checksum: '%s' sparse_digest: '%1$s'}".formatted(COMMON));
    add("", "change_labels {edits {asset_id: 'template' set {key: 'k' value: 'v'}}}");
    add("", "add_signature {asset_id: 'image' signature: 's'}");
    add(
        "",
        "remove_signatures {asset_id: 'image-last' signature_ids: '%s'}"
            .formatted(SignatureHandler.id(ByteString.copyFromUtf8("signed"))));
    add("of an image", Commands.mark("uploaded-last"));
    add("of an image in use", "mark_deleting {asset_ids: 'image' reason: REASON_GARBAGE}");
    add("of a leased image", Commands.mark("kernel"));
    add("of garbage", "mark_deleting {asset_ids: 'imported-last' keep_kernels: true}");
    add(
        "under 100 rules",
        registry -> {
          for (int i = 0; i < 100; i++) {
            registry.accept(
                command(
                    "set_retention_rule {rule {name: 'r%d' per: 'team' keep: 1}}".formatted(i)));
          }
          return command(
              "mark_deleting {asset_ids: 'imported-last' reason: REASON_GARBAGE check {newer_asset_ids: ['uploaded-last', 'image-last', 'running-last.2']}}");
        });
    add("", "set_retention_rule {rule {name: 'r' keep: 1}}");
    add("", "set_retention_rule {rule {name: 'r' keep: 1}}", "delete_retention_rule {name: 'r'}");
    add("", "retire_host {host_id: 'host-last' host: 'host-last' asset_ids: 'image'}");
    add(
        "",
        "record_directories {ttl_millis: 1 hosts {host: 'host-last' added_asset_ids: 'kernel' removed_asset_ids: 'image'}}");
    add("of a template", "mark_deleting {asset_ids: 'template' undelete_millis: 1}");
    add("of a template that only deleted VMs have", "mark_deleting {asset_ids: 'retired'}");
    add("", Commands.mark("uploaded-last"), Commands.purge("uploaded-last"));
    add("of an image", VmTestCommands.undelete("deleted-image-last"));
    add("of a save", VmTestCommands.undelete("running-last.0"));
    add("by id", "purge_deleted {asset_id: 'running-last.0' limit: 3}");
    add("of the oldest", "purge_deleted {all: true limit: 3}");
    add("", "move_channel {name: 'channel/last' asset_id: 'image'}");
    add("of a new channel", "move_channel {name: 'channel/new' asset_id: 'image'}");
    add(
        "",
        "move_channel {name: 'channel/last' asset_id: 'image'}",
        "roll_back_channel {name: 'channel/last'}");
    add(
        "",
        "move_channel {name: 'channel/last' asset_id: 'image' warm_millis: %d}"
            .formatted(Long.MAX_VALUE),
        "end_warming {name: 'channel/last' asset_id: 'image' deadline_millis: %d}"
            .formatted(Long.MAX_VALUE));
    add("", "delete_channel {name: 'channel/last'}");
    add("", "release_image {name: 'app:latest' asset_id: 'image-last'}");
    add("of an asset without a name", "release_image {name: 'app:latest' asset_id: 'image'}");
    add("", "roll_back_image {name: 'app:latest'}");
    add("", "record_architecture {asset_id: 'image' checksum: 'none' arch: 'amd64'}");
    add("", GrownRegistry.requestBuild("new"));
    add(
        "",
        GrownRegistry.requestBuild("new"),
        command("advance_build {key: '%s' starting {}}".formatted(checksum("new"))));
  }

  private void addLeases() {
    add("", Commands.acquire("image", "new", 60));
    add("", LeaseTestCommands.acquireAll(LeaseTestCommands.leasesOn("image", "template")));
    add("", LeaseTestCommands.renew(60, "lease-last"));
    add("", Commands.release("lease-last"));
    add("by id", LeaseTestCommands.releaseAll("lease-last"));
    add("by holder", LeaseTestCommands.releaseHolder("vm-1", 3));
    add("in a session", "release_leases {acquired_by: 'vm-1' session_id: 'session-last' limit: 3}");
    add(
        "",
        registry -> {
          registry.accept(Commands.acquire("image", "new", 1));
          registry.advanceClock(2000);
          return Commands.expire(3);
        });
    add("", LeaseTestCommands.openSession("new", "host", 1, 1));
    add("", LeaseTestCommands.keepSession("session-last"));
    add("", LeaseTestCommands.attach("session-last", "lease-last"));
    add("", LeaseTestCommands.closeSession("session-last"));
    add("", "promise_lease {lease_id: 'new' acquired_by: 'vm-1'}");
    add("", "import_leases {items {lease {id: 'new' asset_id: 'image'}}}");
  }

  private void addBlobs() {
    add("", BlobTestCommands.reserve("new"));
    add(
        "of bytes that VMs have",
        BlobTestCommands.reserve(BlobTestCommands.reservation("new").setChecksum(MANIFEST)));
    add("for a VM", GrownRegistry.reserve("new", "running-last", List.of(COMMON, MANIFEST)));
    add("for a reused name", GrownRegistry.reserve("new", "reused", List.of(MANIFEST)));
    add("for no VM", GrownRegistry.reserve("new", "", List.of(COMMON, MANIFEST)));
    add("", registry -> BlobTestCommands.condemn("orphan", registry.location("template.file1")));
    add("", BlobTestCommands.condemn("orphan"), BlobTestCommands.forget("orphan"));
    add(
        "of a template",
        registry -> {
          String location = registry.location("retired.file1");
          registry.accept(Commands.mark("retired"));
          new BlobRows(registry.sql, FormatLevels.HIGHEST, 0)
              .condemn(BlobTestCommands.LOCAL.getNumber(), location);
          return BlobTestCommands.forget(location);
        });
    add("of a save's file", BlobTestCommands.missing("running-last.1.file1"));
    add("of a template's file", BlobTestCommands.missing("template.file1"));
    add("", UploadTestCommands.open("u"));
    add("", UploadTestCommands.open("u"), UploadTestCommands.append("u", 0, 5, "p"));
    add("", UploadTestCommands.open("u"), UploadTestCommands.close("u"));
    add("of an upload", UploadTestCommands.open("u"), UploadTestCommands.complete("u", "new", 0));
    add("", MOVE);
    add("of a blob", MOVE, "move_store {id: 'm' copied {location: 'l'}}");
    add("that is aborted", MOVE, "move_store {id: 'm' abort: true}");
    add(
        "that finishes",
        registry -> {
          registry.accept(command(MOVE));
          registry.sql.update(
              "INSERT INTO store_copies SELECT DISTINCT location, checksum, 0 FROM (%s)"
                  .formatted(StoreRows.NEEDED));
          return command("move_store {id: 'm' finish: true}");
        });
  }

  private void addCluster() {
    add("", registry -> Commands.raiseFormatLevel(registry.view().formatLevel()));
    add("", "note_member {node_id: 'n'}");
    add("", "check_replicas {}");
    add("", "record_refusal {key: 'k'}");
    add("", "cluster_operation {}");
    add("", "keep_audit {retention_millis: 86400000 max_events: 1000000}");
    add("", "revoke {request {subjects: 's'}}");
    add("", BackupTestCommands.begin("new"));
    add("", BackupTestCommands.begin("new"), BackupTestCommands.complete("new"));
    add("", BackupTestCommands.forget("backup-last", true));
    add("", BackupTestCommands.tend(3));
    add("", QuotaTestCommands.set(QuotaTestCommands.label("team", "a"), 1, 1));
    add("that is new", QuotaTestCommands.set(QuotaTestCommands.caller("ci/one"), 1, 1));
    add("", QuotaTestCommands.delete(QuotaTestCommands.label("team", "a")));
    Command reserve =
        QuotaTestCommands.reserve("r", QuotaTestCommands.claim("ci/one", Map.of(), 1), 1);
    add("", reserve);
    add("", reserve, QuotaTestCommands.release("r"));
  }

  private void addVms() {
    add("that creates a VM", registry -> registry.create("new", "template"));
    add("that reuses a name", registry -> registry.create("reused", "template"));
    add("that forks a VM", registry -> registry.create("new", "running-last.2"));
    add("that saves a VM", registry -> registry.save("running-last", 3));
    add(
        "of a replaced save",
        registry -> {
          registry.accept(registry.save("running-last", 3));
          return registry.collection("running-last");
        });
    add(
        "of a save from level 10",
        registry -> {
          registry.accept(command("remove_vm {name: 'idle-legacy'}"));
          return registry.collection("idle-legacy");
        });
    add("of a save from level 10", "purge_deleted {asset_id: 'running-legacy.0' limit: 3}");
    add("that claims", GrownRegistry.sync("idle-last", "STEP_CLAIM"));
    add("that reports", GrownRegistry.sync("running-last", "STEP_REPORT"));
    add("that releases", GrownRegistry.sync("running-last", "STEP_RELEASE"));
    add("", "force_release {name: 'running-last'}");
    add("", "edit_vm {name: 'running-last' labels {key: 'k' value: 'v'} ttl_seconds: 5}");
    add("", "remove_vm {name: 'idle-last'}");
    add("", "expire_vm {name: 'idle-last'}");
    add("", "undelete_vm {name: 'deleted-last'}");
    add(
        "of a name that was often erased",
        registry -> {
          registry.accept(registry.create("often-erased", "template"));
          registry.accept(command("remove_vm {name: 'often-erased'}"));
          return command("undelete_vm {name: 'often-erased'}");
        });
    add("", "import_vm {name: 'new' snapshot_ids: 'template'}");
  }

  private void addErasuresAndRecoveries() {
    for (String vm :
        List.of(
            "running-last",
            "running-legacy",
            "deleted-last",
            "deleted-legacy",
            "old-last",
            "reused",
            "often-erased")) {
      add("of " + vm, "erase_vm {name: '%s' force: true %s}".formatted(vm, LOCAL));
    }
    for (String vm : List.of("running-last", "running-legacy", "reused")) {
      add(
          "of " + vm,
          registry ->
              command(
                  "recover_erasure {erasure {name: '%s' uid: '%s' locations: '%s'} %s}"
                      .formatted(
                          vm, registry.uid(vm), registry.location("running-last.0"), LOCAL)));
    }
    add("", registry -> registry.merge("running-last"));
    add("", "confirm_notes {sequences {key: 'idle-last' value: 1} forgotten {key: 'old-last'}}");
    add("", registry -> registry.setOwner(StoreOwner.newBuilder()));
    add(
        "that begins a recovery",
        registry ->
            registry.setOwner(StoreOwner.newBuilder().setRecovering(true).setKeepsOrphans(true)));
    add(
        "that doubts all records",
        registry -> {
          Command.Builder command = registry.setOwner(StoreOwner.newBuilder()).toBuilder();
          command.getSetStoreOwnerBuilder().setNotesUnknown(true);
          return command.build();
        });
  }

  private void add(String variant, String... texts) {
    add(variant, Stream.of(texts).map(GrownRegistry::command).toArray(Command[]::new));
  }

  /** The last command is the sample, and the others prepare it. */
  private void add(String variant, Command... commands) {
    add(
        variant,
        registry -> {
          Stream.of(commands).limit(commands.length - 1L).forEach(registry::accept);
          return commands[commands.length - 1];
        });
  }

  private void add(String variant, Function<GrownRegistry, Command> prepare) {
    samples.add(new Sample(variant, prepare));
  }
}
