package dev.assetmanagerd.registry;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import com.google.common.collect.Multiset;
import com.google.common.collect.Sets;
import dev.assetmanagerd.log.v1.Command;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs every command and read on two registries, one ten times as large and as old as the other.
 * SQLite's steps must not more than double, in all or for any one statement.
 */
class WorkPerOperationTest {
  private static final int ROUNDS = 10;

  /** A statement may find a row in one registry, and none in the other. */
  private static final int STEPS_OF_A_FEW_ROWS = 60;

  private static final String TOTAL =
      "adds up a table for a metric or an operator, outside of apply";
  private static final String SEARCH = "reads until it has found enough, outside of apply";
  private static final String SAME_BYTES =
      "searches the copies that VMs have of the same bytes, outside of apply";
  private static final String EARLIER_VMS = "lists at most 32 earlier VMs of the name";
  private static final String SHARED =
      "reads the VMs from level 10 that share a manifest, but not for a command of level 11";
  private static final String BACKUPS = "there are at most 1000 backups";

  /** The commands whose work may grow, and why. */
  private static final Map<String, String> GROWING_COMMANDS =
      Map.ofEntries(
          entry("ERASE_VM of reused", "erases at most 64 VMs of the name, and is then continued"),
          entry("FORGET_BLOBS of a template", "deletes at most 1000 rows"),
          entry("MARK_DELETING of a leased image", "the refusal counts the asset's leases"),
          entry("MOVE_STORE that finishes", "moves all assets to the other store at one moment"),
          entry(
              "NOTE_BLOBS of a template's file",
              "changes the status of every set that has the lost file"),
          entry(
              "RECOVER_ERASURE of reused",
              "reads the numbers of the name's saves that can be undeleted"),
          entry("SET_QUOTA that is new", "adds up its assets once"),
          entry(
              "SET_STORE_OWNER that doubts all records",
              "changes every VM, once for each recovery"),
          entry("TEND_BACKUPS", BACKUPS));

  /** The reads whose work may grow, and why. A name may be followed by how its arguments begin. */
  private static final Map<String, String> GROWING_READS =
      Map.ofEntries(
          entry("AssetRecoveryMetadata.recoveryRecordOf [reused]", EARLIER_VMS),
          entry("AssetSearch.find all", "counts at most 1000 matches"),
          entry("AssetSearch.find rare word", "searches the names of at most 1000 channels"),
          entry("BlobQueries.eachStored", "streams all blobs into a backup"),
          entry("BlobQueries.liveReferences", "counts the assets of one blob, outside of apply"),
          entry("DeletedAssetRows.eachAt", SHARED),
          entry("DeletedAssetRows.filesAt", SHARED),
          entry("DeletedAssetRows.mentioning", SHARED),
          entry("DeletedPathChecksums.checksumAt", SHARED),
          entry("StoreRows.mayBeSecret", SHARED),
          entry("StoreRows.neededBy", SHARED),
          entry("BlobQueries.locationsOf", SAME_BYTES),
          entry("BuildRows.ofResult", "searches the builds of seven days"),
          entry("ChannelRows.all", "there are at most 1000 channels"),
          entry("ConsoleQueries.usage", TOTAL),
          entry("DeletedAssetRows.addedTo", TOTAL),
          entry("DeletedAssetRows.numbersOfSaves [reused, [", "see RECOVER_ERASURE"),
          entry("DeletedAssetRows.total", TOTAL),
          entry("HostVmPermissions.hasBytes", SAME_BYTES),
          entry("HostVmPermissions.hasImageAt", SAME_BYTES),
          entry("LeaseQueries.leasedChecksums", SAME_BYTES),
          entry(
              "RecoveryRecordRows.stillNaming",
              "checks each VM that had a template's file, when that is deleted"),
          entry("QueryResults.newest", "sorts the assets of a retention rule, outside of apply"),
          entry("RegistryView.backups", BACKUPS),
          entry("RegistryView.collectable", SEARCH),
          entry("RegistryView.equalTo", SAME_BYTES),
          entry(
              "RegistryView.largestRowBytes",
              "reads all labels once after a start, outside of apply"),
          entry("RegistryView.quotas", TOTAL),
          entry("RegistryView.stateHash", "streams all rows"),
          entry("ReplacedSaves.recordOf [reused]", EARLIER_VMS),
          entry("SetRows.isLeased", SEARCH),
          entry("StoreRows.counts", TOTAL),
          entry("StoreRows.largest", TOTAL),
          entry("VmRows.count", TOTAL),
          entry("VmRows.countSaves", TOTAL),
          entry("VmRows.hosts", "lists the hosts that a recovery waits for"),
          entry("VmRows.isOwnedAt", SEARCH),
          entry("VmRows.names [labels", "skips the deleted VMs that have the label"),
          entry("VmRows.owners", TOTAL));

  private static GrownRegistry small;
  private static GrownRegistry large;

  /** The operations whose work has grown, with the evidence. */
  private final Map<String, String> grown = new TreeMap<>();

  @BeforeAll
  static void grow(@TempDir Path directory) {

    small = new GrownRegistry(directory.resolve("small.db"), ROUNDS);
    large = new GrownRegistry(directory.resolve("large.db"), 10 * ROUNDS);
    small.beginCounting();
    large.beginCounting();
  }

  @AfterAll
  static void close() {
    small.close();
    large.close();
  }

  @Test
  void workOfACommandDoesNotGrowWithTheRegistry() {
    Set<Command.KindCase> missing = EnumSet.allOf(Command.KindCase.class);
    missing.remove(Command.KindCase.KIND_NOT_SET);
    missing.remove(Command.KindCase.RECOVER_VM); // refused since format level 9
    for (SampleCommands.Sample sample : SampleCommands.all()) {
      Applied before = apply(sample, small);
      missing.remove(before.kind());
      compare(
          (before.kind() + " " + sample.variant()).strip(),
          "",
          before.steps(),
          apply(sample, large).steps());
    }

    assertThat(missing).as("commands that need a sample in SampleCommands").isEmpty();
    assertOnlyGrown(GROWING_COMMANDS);
  }

  @Test
  void workOfAReadDoesNotGrowWithTheRegistry() {
    List<SampleReads.Read> few = SampleReads.all(small);
    List<SampleReads.Read> many = SampleReads.all(large);
    assertThat(many).hasSameSizeAs(few).hasSizeGreaterThan(500);
    for (int i = 0; i < few.size(); i++) {
      SampleReads.Read read = many.get(i);
      String call = read.name() + " " + read.arguments();
      String name =
          GROWING_READS.keySet().stream()
              .filter(key -> call.startsWith(key.contains("[") ? key : key + " "))
              .findAny()
              .orElse(read.name());
      compare(name, read.arguments(), read(few.get(i), small), read(read, large));
    }

    assertOnlyGrown(GROWING_READS);
  }

  private record Applied(Command.KindCase kind, Multiset<String> steps) {}

  private static Applied apply(SampleCommands.Sample sample, GrownRegistry registry) {
    return registry.tentatively(() -> {
      Command command = sample.prepare().apply(registry);
      return new Applied(command.getKindCase(), registry.stepsOf(() -> registry.accept(command)));
    });
  }

  private static Multiset<String> read(SampleReads.Read read, GrownRegistry registry) {
    registry.sql.update("BEGIN");
    try {
      return registry.stepsOf(read.call());
    } finally {
      registry.sql.rollback();
    }
  }

  private void compare(String name, Object arguments, Multiset<String> few, Multiset<String> many) {
    List<String> statements =
        many.elementSet().stream()
            .filter(text -> many.count(text) > 2 * few.count(text) + STEPS_OF_A_FEW_ROWS)
            .limit(3)
            .toList();
    if (many.size() > 2 * few.size() || !statements.isEmpty()) {
      grown.putIfAbsent(
          name,
          "%d steps instead of %d; %s %s"
              .formatted(many.size(), few.size(), arguments, statements)
              .replaceAll("\\s+", " "));
    }
  }

  private void assertOnlyGrown(Map<String, String> exceptions) {

    assertThat(
            Maps.filterKeys(grown, name -> !exceptions.containsKey(name)).entrySet().stream()
                .map(each -> each + "\n")
                .collect(Collectors.joining()))
        .as("operations whose work grows; bound it, or list them in this test with a reason")
        .isEmpty();
    assertThat(Sets.difference(exceptions.keySet(), grown.keySet()))
        .as("exceptions that are no longer needed")
        .isEmpty();
  }
}
