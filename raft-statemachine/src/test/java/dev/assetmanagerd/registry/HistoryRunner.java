package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.AuditQuery;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.model.LeaseQuery;
import dev.assetmanagerd.registry.model.LogPosition;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.RegistryCounters;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.watch.v1.Change;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Applies random histories to two registries and a copy of the first, and compares them with each
 * other and with the {@link Model}. For one thread.
 *
 * <p>The two registries stay open and are emptied between histories. Otherwise thousands of
 * histories would take too long.
 */
final class HistoryRunner implements AutoCloseable {
  /** For each kind, the number of commands and how many were accepted. */
  final Map<Outcome.KindCase, Integer> outcomes = new EnumMap<>(Outcome.KindCase.class);

  final Map<String, Integer> rejections = new TreeMap<>();

  private final Path directory;
  private final RegistryDatabase one;
  private final RegistryDatabase other;
  private final Sql besideOne;
  private final Sql besideOther;
  private final String emptyHash;

  HistoryRunner(Path directory) {
    this.directory = directory;
    one = RegistryDatabase.open(directory.resolve("one"));
    other = RegistryDatabase.open(directory.resolve("other"));
    besideOne = Sql.open(directory.resolve("one"), false);
    besideOther = Sql.open(directory.resolve("other"), false);
    // The random commands include some that need the level.
    List.of(one, other).forEach(HistoryRunner::raise);
    clear(besideOne);
    emptyHash = StateHash.of(besideOne);
  }

  private static void raise(RegistryDatabase database) {
    Command command = Commands.raiseFormatLevel(FormatLevels.HIGHEST);
    var _ = apply(database, List.of(Commands.entry(0, 0, List.of(command))));
  }

  /** Fails with an {@link AssertionError} that names the difference. */
  void run(long seed, int commands) throws IOException {
    empty(besideOne);
    empty(besideOther);
    List.of(one, other).forEach(HistoryRunner::lookAgain);
    RegistryCounters.Counted before = one.writer().counted();
    List<LogEntry> entries = new RandomEntries(seed).withCommands(commands);
    Random random = new Random(~seed);
    int prefix = random.nextInt(entries.size());
    Path copy = directory.resolve("copy");
    Model model = new Model();
    WatchedVms watched = new WatchedVms();
    Set<String> watchedIds = new HashSet<>();
    Map<String, Outcome> firstReplies = new HashMap<>();
    List<List<Outcome>> outcomesOfOne = new ArrayList<>();
    for (int i = 0; i < entries.size(); i++) {
      if (i == prefix) {
        one.copyTo(copy);
      }
      LogEntry entry = entries.get(i);
      List<Outcome> given = apply(one, List.of(entry)).getFirst();
      compare(entry, given, model.apply(entry), i);
      onlyOneEffect(entry, given, firstReplies);
      Invariants.quickly(besideOne);
      equal("references after entry " + i, references(besideOne), references(model));
      equal("the VM after entry " + i, managedVm(model.clock), model.managed.text());
      equal(
          "the blobs kept for backups after entry " + i,
          besideOne.texts("SELECT DISTINCT location FROM kept_blobs ORDER BY location"),
          model.backups.keptLocations());
      equal(
          "the blobs that no backup lists after entry " + i,
          besideOne.texts("SELECT location FROM unlisted_blobs ORDER BY location"),
          model.vms.unlisted.stream().sorted().toList());
      for (Change change : one.writer().changes().orElseThrow()) {
        if (change.getKind() == Change.Kind.KIND_ASSET) {
          boolean wasThere =
              change.getAction() == Change.Action.ACTION_REMOVED
                  ? watchedIds.remove(change.getId())
                  : !watchedIds.add(change.getId());
          equal(
              "whether a watcher knows the asset of " + change,
              wasThere,
              change.getAction() != Change.Action.ACTION_ADDED);
        }
      }
      watched.check(
          one.writer().changes().orElseThrow(),
          new VmRows(besideOne, FormatLevels.HIGHEST, model.clock));
      outcomesOfOne.add(given);
    }
    String hash = StateHash.of(besideOne);
    equal("outcomes in other batches", inBatches(other, entries, random), outcomesOfOne);
    equal("state after other batches", StateHash.of(besideOther), hash);
    replay(copy, entries.subList(prefix, entries.size()), outcomesOfOne, hash, random);
    Invariants.thoroughly(besideOne);
    equal(
        "what was counted",
        RegistryTotals.of(one.writer().counted().before(before)).assets(),
        RegistryTotals.of(RegistryCounters.read(besideOne, LogPosition.NONE)).assets());
    equal(
        "leases that were counted",
        one.writer().counted().before(before).leases(),
        besideOne.integer("SELECT count(*) FROM leases"));
    comparedWith(model);
  }

  private void replay(
      Path copy, List<LogEntry> rest, List<List<Outcome>> all, String hash, Random random)
      throws IOException {
    try (RegistryDatabase replica = RegistryDatabase.open(copy)) {
      int from = all.size() - rest.size();
      equal(
          "outcomes from " + from + " on",
          inBatches(replica, rest, random),
          all.subList(from, all.size()));
      try (Sql sql = Sql.open(copy, false)) {
        equal("state from " + from + " on", StateHash.of(sql), hash);
      }
    }
    for (String suffix : List.of("", "-wal", "-shm")) {
      Files.deleteIfExists(copy.resolveSibling(copy.getFileName() + suffix));
    }
  }

  private void comparedWith(Model model) {
    one.read(view -> {
      equal("clock", view.clusterTimeMillis(), model.clock);
      equal(
          "leases",
          view.leases().list(new LeaseQuery(null, null, null, null, null, 1000)).stream()
              .map(Summaries::lease)
              .toList(),
          model.leases.liveLeases());
      equal(
          "sessions",
          view.leases().sessions(null, 1000).stream().map(Summaries::session).toList(),
          model.leases.liveSessions());
      equal(
          "builds",
          view.builds().page(null, 1000).stream().map(Summaries::build).toList(),
          model.builds.texts());
      equal("uploads", uploads(view), model.uploads.liveTexts());
      model.audit.check(
          view
              .auditEvents(new AuditQuery(null, null, null, null, null, null, 1000))
              .events()
              .stream()
              .map(entry -> entry.event().getAction() + " " + entry.event().getRefusal())
              .toList());
      equal(
          "backups",
          view.backups().stream().map(Summaries::backup).toList(),
          model.backups.texts());
      equal(
          "quotas",
          view.quotas().stream()
              .map(q ->
                  Summaries.quota(q)
                      + " deleted "
                      + q.getDeletedBytes()
                      + " in "
                      + q.getDeletedAssets())
              .sorted()
              .toList(),
          model.quotas.texts());
      equal(
          "condemned blobs",
          view.blobs().condemned(1000).stream().map(BlobRef::location).toList(),
          List.copyOf(model.assets.blobs.condemned));
      model.assets.byId.keySet().stream()
          .forEach(id ->
              equal("asset", Summaries.asset(view.asset(id).orElseThrow()), model.assets.text(id)));
      compareRollouts(view, model);
      return view;
    });
  }

  private static void compareRollouts(RegistryView view, Model model) {
    ChannelRows channels = view.channels();
    equal(
        "channels",
        channels.all().stream()
            .map(c -> Summaries.channel(c, channels.history(c.getName())))
            .toList(),
        model.channels.texts());
    equal(
        "image names",
        view.context().imageNames().page("", 1000).stream().map(Summaries::image).toList(),
        model.names.texts());
    equal(
        "deleted assets",
        view.deleted().page(Long.MAX_VALUE, 1000).stream()
            .map(d -> d.getNumber() + " " + d.getAsset().getId() + " " + d.getExpiresInSeconds())
            .toList(),
        model.deleted.texts());
    for (String id : model.assets.byId.keySet()) {
      equal(
          "members of " + id,
          view.sets().members(model.assets.existing(id)).stream().map(ModelSets::member).toList(),
          model.sets.of(id));
      equal("revision of " + id, view.labelRevision(id), model.labels.revision(id));
      equal(
          "signatures of " + id, view.signatures(id), List.copyOf(model.assets.signatures.get(id)));
      equal("channels of " + id, !channels.holders(id).isEmpty(), model.channels.keeps(id, true));
    }
  }

  private static List<String> uploads(RegistryView view) {
    return IntStream.range(0, 9)
        .mapToObj(i -> view.uploads().find("upload-" + i))
        .flatMap(Optional::stream)
        .map(upload ->
            Summaries.upload(upload)
                + " "
                + view.uploads().parts(upload.getId()).stream().map(Summaries::part).toList())
        .toList();
  }

  private void compare(LogEntry entry, List<Outcome> given, List<String> predicted, int at) {
    for (int i = 0; i < given.size(); i++) {
      Outcome outcome = given.get(i);
      outcomes.merge(outcome.getKindCase(), 1, Integer::sum);
      if (outcome.hasRejection()) {
        rejections.merge(outcome.getRejection().getRule().name(), 1, Integer::sum);
      }
      if (outcome.getReplayed()) {
        rejections.merge("replayed", 1, Integer::sum);
      }
      String summary = Summaries.of(outcome);
      if (!summary.equals(predicted.get(i))) {
        throw new AssertionError(
            "entry %d, command %d%nthe registry says %s%nthe rules say     %s%nof%n%s"
                .formatted(at, i, summary, predicted.get(i), entry.getCommands(i)));
      }
    }
  }

  /** A repeated command must get exactly the first outcome. */
  private static void onlyOneEffect(
      LogEntry entry, List<Outcome> given, Map<String, Outcome> firstReplies) {
    for (int i = 0; i < given.size(); i++) {
      Command command = entry.getCommands(i);
      String key = command.getIdempotency().getKey();
      Outcome outcome = given.get(i);
      if (!command.hasIdempotency() || outcome.hasRejection() || outcome.hasRefusalRecorded()) {
        continue;
      }
      if (outcome.getReplayed()) {
        equal(
            "reply to " + key,
            outcome.toBuilder().setReplayed(false).build(),
            Objects.requireNonNull(firstReplies.get(key), key));
      } else {
        firstReplies.put(key, outcome);
      }
    }
  }

  private String managedVm(long clock) {
    VmRows vms = new VmRows(besideOne, FormatLevels.HIGHEST, clock);
    String name = ModelManagedVm.NAME;
    return ModelManagedVm.text(
        vms.recoveryRecords().state(name).map(RecoveryRecordRows.State::sequence).orElse(0L),
        vms.get(name),
        vms.saves().kept(name));
  }

  private static List<String> references(Sql sql) {
    return sql.list(
        "SELECT id, status, lease_count FROM assets ORDER BY id",
        row -> row.text(1) + " " + row.integer(2) + " " + row.integer(3));
  }

  private static List<String> references(Model model) {
    return model.assets.byId.values().stream()
        .map(asset ->
            asset.getId() + " " + asset.getStatusValue() + " " + model.leases.count(asset.getId()))
        .toList();
  }

  private static List<List<Outcome>> inBatches(
      RegistryDatabase database, List<LogEntry> entries, Random random) {
    List<List<Outcome>> all = new ArrayList<>();
    for (int from = 0; from < entries.size(); ) {
      int to = Math.min(entries.size(), from + 1 + random.nextInt(30));
      all.addAll(apply(database, entries.subList(from, to)));
      from = to;
    }
    return all;
  }

  private static List<List<Outcome>> apply(RegistryDatabase database, List<LogEntry> entries) {
    RegistryWriter writer = database.writer();
    List<List<Outcome>> all = new ArrayList<>();
    writer.begin();
    long index = database.applied().index();
    for (LogEntry entry : entries) {
      all.add(writer.apply(entry, ++index));
    }
    writer.commit(new LogPosition(1, index));
    return all;
  }

  /** The position continues; it is not part of the replicated state. */
  private static void clear(Sql sql) {
    List<String> tables =
        sql.list(
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'"
                + " AND name <> 'progress' AND name NOT LIKE 'asset_trigrams%'",
            row -> row.text(1));
    sql.update("BEGIN IMMEDIATE");
    tables.forEach(table -> sql.update("DELETE FROM " + table));
    // Emptying the tables has made triggers count down.
    tables.forEach(table -> sql.update("DELETE FROM " + table));
    sql.update(
        "UPDATE progress SET cluster_time_millis = 0, clock_term = 0, clock_reading = 0,"
            + " audit_tail = x''");
    sql.update("COMMIT");
  }

  private void empty(Sql sql) {
    clear(sql);
    equal("an empty registry", StateHash.of(sql), emptyHash);
  }

  /** The tables were changed behind the writer, which caches values. */
  private static void lookAgain(RegistryDatabase database) {
    database.writer().begin();
    database.writer().rollback();
  }

  private static void equal(String what, Object found, Object expected) {
    if (!Objects.equals(found, expected)) {
      throw new AssertionError(
          "%s%nthe registry says %s%nand should say    %s".formatted(what, found, expected));
    }
  }

  @Override
  public void close() {
    besideOne.close();
    besideOther.close();
    one.close();
    other.close();
  }
}
