package dev.assetmanagerd.vm.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.audit.AuditRetention;
import dev.assetmanagerd.backup.BackupFeature;
import dev.assetmanagerd.backup.BackupSettings;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.scrub.Scrub;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.garbage.v1.SweepOrphansRequest;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.audit.AuditPolicy;
import dev.assetmanagerd.server.node.ServiceFixture;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.store.LostClusterDetector;
import dev.assetmanagerd.store.StoreOwnership;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the leader's jobs on two fleets, one ten times as large and as old as the other. No job may
 * load more than twice as many rows at once, or send more than twice as many requests to the store.
 *
 * <p>It sees the rows of single statements and listings, not what a job collects from many pages.
 */
@Tag("slow")
class LeaderJobsAtScaleTest {
  private static final int SMALL = 55;
  private static final int LARGE = 10 * SMALL;

  /** The small fleet does not fill every page. The large one has more than two of each. */
  private static final int PAGE = 256;

  private static final Map<String, String> NOT_RUN =
      Map.of(
          "store-resignation", "needs Raft, and asks only the members",
          "stray-members", "needs Raft, and asks only the members",
          "format-level", "needs Raft, and asks only the members",
          "replica-check", "needs Raft; each node streams its registry into a hash",
          "store-mover", "needs two stores, and has to copy every blob",
          "build-coordinator", "needs builderd, and reads only unfinished builds",
          "tag-refresh", "needs a container registry, and reads only built images",
          "default-kernel", "needs a web server, and reads one asset");

  private static final Map<String, String> MAY_ASK_FOR_EACH_BLOB =
      Map.of("scrub-store", "reading every blob is its purpose, and SCRUB_RATE limits it");

  private record Cost(Map<String, Integer> rows, Map<String, Integer> requests) {
    static Cost of(StoredFleet fleet) {
      return new Cost(Map.copyOf(fleet.rows), Map.copyOf(fleet.requests));
    }
  }

  @Test
  void noJobLoadsMoreAtOnceOrAsksTheStoreMoreOftenInALargerFleet(@TempDir Path directory)
      throws Exception {
    Map<String, Cost> small = measure(directory.resolve("small"), SMALL);
    Map<String, Cost> large = measure(directory.resolve("large"), LARGE);

    SoftAssertions softly = new SoftAssertions();
    large.forEach((phase, cost) -> {
      Cost before = small.get(phase);
      cost.rows()
          .forEach((thread, rows) ->
              softly
                  .assertThat(rows)
                  .as("rows of %s in %s", thread, phase)
                  .isLessThanOrEqualTo(2 * Math.max(PAGE, before.rows().getOrDefault(thread, 0))));
      Maps.filterKeys(cost.requests(), thread -> !MAY_ASK_FOR_EACH_BLOB.containsKey(thread))
          .forEach((thread, requests) ->
              softly
                  .assertThat(requests)
                  .as("requests of %s in %s", thread, phase)
                  .isLessThanOrEqualTo(2 * Math.max(5, before.requests().getOrDefault(thread, 0))));
    });
    softly.assertAll();
    assertThat(large.get("the next day").rows()).containsKeys("asset-sweeper", "vm-reconciler");
    assertThat(large.get("the next day").requests().get("scrub-store")).isGreaterThan(LARGE);
  }

  private static Map<String, Cost> measure(Path directory, int vms) throws Exception {
    Map<String, Cost> costs = new LinkedHashMap<>();
    try (StoredFleet fleet = new StoredFleet(directory)) {
      for (int i = 0; i < vms; i++) {
        fleet.store("vm-" + i);
      }
      fleet.resetCounts();
      assertThat(fleet.recover().values()).hasSize(vms).containsOnly("recovered");
      assertThat(fleet.allRequests()).as("requests of vm recover").isLessThanOrEqualTo(4 * vms);
      costs.put("the recovery", new Cost(Map.copyOf(fleet.rows), Map.of()));

      for (int i = 0; i < vms; i++) {
        // The registry has forgotten every tenth.
        fleet.storeErased("erased-" + i, StoredFleet.DAY.multipliedBy(i % 10 == 0 ? 100 : i % 30));
      }
      fleet.runJobsAfter(Duration.ofHours(2));
      fleet.node.registry.pass(StoredFleet.DAY.multipliedBy(vms / SMALL));
      startOtherJobs(fleet, directory);
      fleet.runJobsAfter(Duration.ofMinutes(1));

      fleet.resetCounts();
      fleet.erase("vm-0");
      assertThat(fleet.scans).as("listings of all records for an erasure").hasValue(0);
      fleet.runJobsAfter(Duration.ofMinutes(5));
      fleet.runJobsAfter(Duration.ofMinutes(1));
      costs.put("an erasure", Cost.of(fleet));

      fleet.resetCounts();
      var swept =
          GarbageServiceGrpc.newBlockingStub(fleet.node.channel())
              .sweepOrphans(SweepOrphansRequest.newBuilder().setMinAgeSeconds(1).build());
      assertThat(swept.getAssetWithoutBlobCount()).isZero();
      assertThat(fleet.allRequests()).as("requests of a sweep").isLessThan(SMALL / 2);
      assertThat(fleet.reads)
          .as("reads of a sweep, which the VMs of a part must share")
          .hasValueLessThan(16 * RecoveryRecordFiles.PARTS);
      costs.put("a requested sweep", Cost.of(fleet));

      Set<String> jobs = Sets.difference(leaderJobs(), NOT_RUN.keySet());
      fleet.resetCounts();
      fleet.node.module.scheduler().advance(StoredFleet.DAY);
      jobs.forEach(
          fleet.node.module.scheduler()::runNow); // fails unless it is scheduled, and works
      fleet.node.module.scheduler().awaitIdle();
      costs.put("the next day", Cost.of(fleet));
    }
    return costs;
  }

  /** The fixture has only the features for assets. */
  private static void startOtherJobs(StoredFleet fleet, Path directory) throws Exception {
    NodeContext node = fleet.node.module.node();
    StoreOwnership ownership = fleet.node.module.ownership();
    NodeConfig config =
        ServiceFixture.config(
            directory, Map.of("LOCAL_STORAGE_PATH", fleet.node.blobDirectory.toString()));
    AuditRetention.start(node, AuditPolicy.EVERYTHING);
    new Scrub(
            node,
            StorageOptions.assets(config),
            Duration.ofMinutes(10),
            fleet.countedStore,
            RemoteAssetSources.none(),
            Optional.empty(),
            1L << 40,
            StoredFleet.DAY.multipliedBy(300))
        .start();
    LostClusterDetector detector = new LostClusterDetector();
    detector.watch(node, ownership);
    Path backups = Files.createDirectory(directory.resolve("backups"));
    BackupFeature.start(
        node,
        new BackupSettings(
            "test", "", "0", directory.resolve("work"), StoredFleet.DAY.multipliedBy(300), 1),
        BackupSetup.openPlace(
            ServiceFixture.config(directory, Map.of("BACKUP_LOCATION", "file://" + backups))),
        BackupSetup.inStore(config, () -> ""),
        file -> {
          fleet.node.registry.copyTo(file);
          return RegistryDatabase.positionOf(file);
        },
        fleet.countedStore,
        ownership,
        fleet.node.module.gate(),
        detector);
  }

  /** The names of all leader jobs, also of those that the fixture does not start. */
  private static Set<String> leaderJobs() throws IOException {
    Set<String> names = new TreeSet<>();
    Pattern start = Pattern.compile("[.]leaderJob[(]\\s*\"?([^\",]+)");
    try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        start.matcher(Files.readString(file)).results().forEach(call -> names.add(call.group(1)));
      }
    }
    assertThat(names).containsAll(NOT_RUN.keySet()).containsAll(MAY_ASK_FOR_EACH_BLOB.keySet());
    return names;
  }
}
