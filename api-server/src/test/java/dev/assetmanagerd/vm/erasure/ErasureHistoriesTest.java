package dev.assetmanagerd.vm.erasure;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Maps;
import com.google.common.collect.Streams;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.vm.erasure.MarkOracle.Life;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.ImportVmRequest;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.UndeleteVmRequest;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Plays random histories of VMs, erasures and disasters. After each step, all that was not erased
 * is intact, and all that was erased is gone or reported with its holder. In the end, the store has
 * only what is live.
 *
 * <p>{@code -Dsimulation.seed} and {@code -Dsimulation.rounds} choose the histories.
 */
@Tag("slow")
class ErasureHistoriesTest {
  private static final int STEPS = 70;
  private static final List<String> NAMES = List.of("a", "b", "c");
  private static final List<String> CHANNELS = List.of("app/stable", "app/next");

  /** A copy of the cluster, with what the oracle knew then. */
  private static final class Moment {
    MarkedCluster.Copy copy;
    Set<String> snapshots;
    Map<String, String> channels;
    Set<String> doubtful;
    boolean hasBackups;
    boolean keepsBlobs;
  }

  private interface Step {
    void play() throws Exception;
  }

  @AutoClose private MarkedCluster cluster;
  private MarkOracle oracle;
  private Random random;
  private final List<Moment> moments = new ArrayList<>();
  private final List<String> history = new ArrayList<>();

  static LongStream seeds() {
    long first =
        Long.getLong(
            "simulation.seed", Long.parseLong(System.getenv().getOrDefault("CI_SEED", "1")));
    return LongStream.range(first, first + Integer.getInteger("simulation.rounds", 3));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void erasedDataIsGoneOrReportedAndAllElseIsIntact(long seed, @TempDir Path directory)
      throws Exception {
    random = new Random(new SplittableRandom(seed).nextLong());
    cluster = new MarkedCluster(directory);
    oracle = new MarkOracle(cluster);
    List<Step> steps =
        List.of(
            this::create,
            this::create,
            this::create,
            this::save,
            this::save,
            this::save,
            this::save,
            this::reset,
            this::importVm,
            this::delete,
            this::undelete,
            this::upload,
            this::deleteSnapshot,
            this::moveChannel,
            this::deleteChannel,
            this::copy,
            this::copy,
            this::passTime,
            this::erase,
            this::erase,
            this::eraseEarlier,
            this::eraseAgain,
            this::eraseAnImportedVmAgainAfterADisaster,
            this::forgetBackups,
            this::sweep,
            this::disaster,
            this::disaster,
            this::deleteWhatALostUploadShares);
    try {
      for (int i = 0; i < STEPS; i++) {
        int before = history.size();
        while (history.size() == before) {
          any(steps.stream()).orElseThrow().play();
        }
        cluster.pass(Duration.ZERO);
        oracle.check();
      }
      cleanUp();
    } catch (AssertionError | Exception e) {
      throw new AssertionError(
          "-Dsimulation.seed=%d -Dsimulation.rounds=1 fails after%n%s"
              .formatted(seed, String.join("\n", history)),
          e);
    }
  }

  private <T> Optional<T> any(Stream<T> stream) {
    List<T> all = stream.toList();
    return all.isEmpty() ? Optional.empty() : Optional.of(all.get(random.nextInt(all.size())));
  }

  private Optional<String> freeName() {
    return any(NAMES.stream().filter(name -> oracle.live().noneMatch(vm -> vm.name.equals(name))));
  }

  private Stream<String> soundSaves() {
    return oracle.snapshots.stream().filter(id -> !oracle.doubtful.contains(id));
  }

  /** A snapshot, a save, or the target of a channel. */
  private Optional<String> anySet() {
    return any(
        Streams.concat(
            soundSaves(),
            oracle.live().flatMap(vm -> vm.saves.keySet().stream()),
            Maps.filterKeys(oracle.channels, channel -> !oracle.doubtful.contains(channel))
                .values()
                .stream()));
  }

  private void advance(Life vm, String save, List<String> marks) {
    oracle.contents.put(save, marks);
    vm.advanceTo(save, marks);
  }

  private Life begin(Vm created, List<String> marks) {
    oracle.lives.stream()
        .filter(vm -> vm.name.equals(created.getName()))
        .forEach(vm -> vm.undeletable = false);
    Life vm = new Life(created.getName(), created.getUid());
    oracle.lives.add(vm);
    advance(vm, created.getHead().getId(), marks);
    return vm;
  }

  private void create() {
    freeName().ifPresent(name -> anySet().ifPresent(from -> create(name, from)));
  }

  private void create(String name, String from) {
    history.add("create " + name + " from " + from);
    var request =
        CreateVmRequest.newBuilder()
            .setName(name)
            .setFrom(from)
            .setKeep(1)
            .putLabels("customer", "any");
    begin(cluster.vms().createVm(request.build()).getVm(), oracle.contents.get(from));
  }

  private static VmOptions options() {
    return VmOptions.newBuilder().setKeep(1).putLabels("customer", "any").build();
  }

  private void importVm() throws Exception {
    String name = freeName().orElse(null);
    if (name != null) {
      String mark = cluster.newMark(name);
      String id = cluster.upload(CreateSetRequest.newBuilder(), "", mark, random.nextBoolean());
      history.add("import " + name + " as " + id + " with " + mark);
      var request =
          ImportVmRequest.newBuilder().setName(name).setOptions(options()).addSnapshotIds(id);
      begin(cluster.vms().importVm(request.build()).getVm(), List.of(mark)).written.add(mark);
    }
  }

  private void save() throws Exception {
    Life vm = any(oracle.live()).orElse(null);
    if (vm != null) {
      String mark = cluster.newMark(vm.name);
      boolean checkpoint = random.nextInt(3) == 0;
      String id = cluster.save(vm.name, vm.head, mark, checkpoint);
      history.add(
          "save " + vm.name + " as " + id + " with " + mark + (checkpoint ? ", a checkpoint" : ""));
      advance(vm, id, List.of(mark, vm.saves.get(vm.head).getFirst()));
      vm.written.add(mark);
      if (checkpoint) {
        vm.checkpoints.add(id);
      }
    }
  }

  private void reset() {
    any(oracle.live())
        .ifPresent(vm ->
            any(vm.checkpoints.stream())
                .ifPresent(checkpoint -> {
                  history.add("reset " + vm.name + " to " + checkpoint);
                  var request =
                      RestoreVmRequest.newBuilder()
                          .setName(vm.name)
                          .setCheckpoint(checkpoint)
                          .setNoUndo(true);
                  advance(
                      vm,
                      cluster.vms().restoreVm(request.build()).getVm().getHead().getId(),
                      vm.saves.get(checkpoint));
                }));
  }

  private void delete() {
    any(oracle.live()).ifPresent(this::delete);
  }

  private void delete(Life vm) {
    history.add("delete " + vm.name);
    var _ = cluster.vms().deleteVm(DeleteVmRequest.newBuilder().setName(vm.name).build());
    vm.deleted = true;
    vm.undeletable = true;
  }

  private void undelete() {
    Life vm =
        freeName()
            .flatMap(this::lastOf)
            .filter(last -> last.undeletable || last.erased)
            .orElse(null);
    if (vm != null) {
      history.add("undelete " + vm.name);
      var request = UndeleteVmRequest.newBuilder().setName(vm.name).build();
      if (vm.erased) {
        assertThatThrownBy(() -> cluster.vms().undeleteVm(request))
            .hasMessageContaining("was erased");
      } else {
        var _ = cluster.vms().undeleteVm(request);
        vm.deleted = false;
      }
    }
  }

  private Optional<Life> lastOf(String name) {
    return Streams.findLast(oracle.lives.stream().filter(vm -> vm.name.equals(name)));
  }

  private void erase() {
    any(NAMES.stream())
        .flatMap(this::lastOf)
        .ifPresent(last -> {
          history.add("erase " + last.name);
          erase(last.name, random.nextBoolean() ? last.uid : "");
          oracle.lives.stream().filter(vm -> vm.name.equals(last.name)).forEach(this::erased);
          last.hasOwnErasure = true;
        });
  }

  private void eraseEarlier() {
    var request = ListVmsRequest.newBuilder().setEarlier(true).putLabels("customer", "any").build();
    Set<String> listed =
        cluster.vms().listVms(request).getVmsList().stream()
            .map(Vm::getUid)
            .collect(Collectors.toSet());
    any(oracle.lives.stream().filter(vm -> listed.contains(vm.uid))).ifPresent(this::eraseOnly);
  }

  /** Does what the warnings of an erasure advise, after another VM has taken the name. */
  private void eraseAgain() {
    any(oracle.lives.stream()
            .filter(vm -> vm.hasOwnErasure && !lastOf(vm.name).equals(Optional.of(vm))))
        .ifPresent(this::eraseOnly);
  }

  /** Single steps would rarely come in this order. No record names the writer of its blobs. */
  private void eraseAnImportedVmAgainAfterADisaster() throws Exception {
    if (oracle.live().count() + 2 <= NAMES.size()) {
      importVm();
      Life imported = oracle.lives.getLast();
      create(freeName().orElseThrow(), imported.head);
      Life fork = oracle.lives.getLast();
      delete(imported);
      create(imported.name, fork.head);
      eraseOnly(imported);
      disaster();
      eraseOnly(imported);
    }
  }

  private void eraseOnly(Life vm) {
    history.add("erase only " + vm.name + " " + vm.uid);
    erase(vm.name, vm.uid);
    erased(vm);
    vm.hasOwnErasure = true;
  }

  private void erase(String name, String uid) {
    var _ =
        cluster
            .vms()
            .deleteVm(
                DeleteVmRequest.newBuilder().setName(name).setUid(uid).setErase(true).build());
    assertThat(cluster.erasure(name, uid).getWarningsList())
        .as("what an erasure has just left")
        .noneMatch(warning -> warning.startsWith("backups keep"));
  }

  private void erased(Life vm) {
    vm.deleted = true;
    vm.erased = true;
    vm.undeletable = false;
  }

  /** A template, the same template again, or a snapshot of a clone. */
  private void upload() throws Exception {
    String parent = random.nextInt(3) == 0 ? anySet().orElse("") : "";
    String mark =
        any(soundSaves().map(id -> oracle.contents.get(id).getFirst()))
            .filter(again -> random.nextBoolean())
            .orElseGet(() -> cluster.newMark("a template"));
    upload(parent, mark, random.nextBoolean());
  }

  @CanIgnoreReturnValue
  private String upload(String parent, String mark, boolean packed) throws Exception {
    String id = cluster.upload(CreateSetRequest.newBuilder(), parent, mark, packed);
    history.add("upload " + id + " with " + mark + (parent.isEmpty() ? "" : " on " + parent));
    oracle.contents.put(
        id,
        parent.isEmpty() ? List.of(mark) : List.of(mark, oracle.contents.get(parent).getFirst()));
    oracle.snapshots.add(id);
    return id;
  }

  /** Single steps would rarely come in this order. */
  private void deleteWhatALostUploadShares() throws Exception {
    String mark = cluster.newMark("a template");
    boolean packed = random.nextBoolean();
    String known = upload("", mark, packed);
    copy();
    upload("", mark, packed);
    disaster(moments.size() - 1, true);
    deleteSnapshot(known);
    passTime();
  }

  private void deleteSnapshot() {
    any(oracle.snapshots.stream().filter(id -> !oracle.channels.containsValue(id)))
        .ifPresent(this::deleteSnapshot);
  }

  private void deleteSnapshot(String id) {
    boolean now = random.nextBoolean();
    history.add("delete " + id + (now ? " now" : ""));
    cluster.delete(id, now);
    oracle.snapshots.remove(id);
    oracle.doubtful.remove(id);
  }

  private void moveChannel() {
    any(CHANNELS.stream().filter(name -> !oracle.channels.containsKey(name)))
        .ifPresent(channel ->
            anySet()
                .ifPresent(set -> {
                  history.add("move " + channel + " to " + set);
                  var _ =
                      cluster
                          .channels()
                          .moveChannel(
                              MoveChannelRequest.newBuilder()
                                  .setName(channel)
                                  .setAssetId(set)
                                  .build());
                  oracle.channels.put(channel, set);
                  oracle.everInChannels.addAll(oracle.contents.get(set));
                }));
  }

  private void deleteChannel() {
    any(oracle.channels.keySet().stream()).ifPresent(this::deleteChannel);
  }

  private void deleteChannel(String channel) {
    history.add("delete " + channel);
    var _ =
        cluster
            .channels()
            .deleteChannel(DeleteChannelRequest.newBuilder().setName(channel).build());
    oracle.channels.remove(channel);
    oracle.doubtful.remove(channel);
  }

  private void passTime() {
    history.add("hours pass");
    cluster.pass(MarkedCluster.UNDELETE_WINDOW.multipliedBy(2));
    oracle.lives.forEach(vm -> vm.undeletable = false);
  }

  private void copy() throws IOException {
    Moment moment = new Moment();
    moment.keepsBlobs = random.nextBoolean();
    history.add((moment.keepsBlobs ? "back up as " : "copy as ") + moments.size());
    if (moment.keepsBlobs) {
      cluster.beginBackup();
      oracle.hasBackups = true;
    }
    moment.copy = cluster.copy();
    moment.snapshots = Set.copyOf(oracle.snapshots);
    moment.channels = Map.copyOf(oracle.channels);
    moment.doubtful = Set.copyOf(oracle.doubtful);
    moment.hasBackups = oracle.hasBackups;
    moments.add(moment);
  }

  private void forgetBackups() {
    history.add("forget the backups");
    cluster.forgetBackups();
    moments.forEach(moment -> moment.keepsBlobs = false);
    oracle.hasBackups = false;
  }

  private void sweep() throws IOException {
    oracle.doubtful.stream().filter(CHANNELS::contains).toList().forEach(this::deleteChannel);
    List.copyOf(oracle.doubtful).forEach(this::deleteSnapshot);
    history.add("sweep");
    oracle.awaitingSweep.clear();
    cluster.sweep();
    oracle.unswept = false;
  }

  private void disaster() throws Exception {
    int number = random.nextInt(6) == 0 || moments.isEmpty() ? -1 : random.nextInt(moments.size());
    disaster(number, random.nextInt(3) > 0);
  }

  /**
   * @param number of the moment to go back to; -1 for an empty registry
   */
  private void disaster(int number, boolean noRollback) throws Exception {
    Moment moment = number < 0 ? null : moments.get(number);
    boolean restored = moment == null || !cluster.hasLineageOf(moment.copy) || noRollback;
    boolean lagging = moment != null && restored && random.nextBoolean();
    history.add(
        (lagging ? "fail over to " : restored ? "restore " : "roll back to ")
            + (moment == null ? "nothing" : number));
    cluster.close();
    List<Callable<?>> late = lagging ? cluster.lagBehind(moment.copy) : new ArrayList<>();
    cluster.startWith(moment == null ? null : moment.copy, restored);
    moments.subList(number + 1, moments.size()).clear();
    goBackTo(moment, restored);
    if (restored) {
      cluster.recover();
    }
    Collections.shuffle(late, random);
    for (Callable<?> delivery : late) {
      if (random.nextInt(3) == 0) {
        cluster.pass(MarkedCluster.UNDELETE_WINDOW.multipliedBy(2));
      }
      delivery.call();
      cluster.recover();
    }
  }

  /** VMs keep their state. Snapshots and channels get that of the copy. */
  private void goBackTo(@Nullable Moment moment, boolean restored) {
    Set<String> snapshots = moment == null ? Set.of() : moment.snapshots;
    Map<String, String> channels = moment == null ? Map.of() : moment.channels;
    if (restored) {
      soundSaves()
          .filter(id -> !snapshots.contains(id))
          .forEach(id -> oracle.awaitingSweep.add(oracle.contents.get(id).getFirst()));
    }
    Set<String> doubtful = new TreeSet<>(moment == null ? Set.of() : moment.doubtful);
    Predicate<String> mayBeGone = set -> !moment.keepsBlobs || oracle.wasUsedByAnErasedVm(set);
    // Blobs may have gone since, unless the backup has kept them or the set is still there.
    snapshots.stream()
        .filter(id ->
            oracle.doubtful.contains(id) || (!oracle.snapshots.contains(id) && mayBeGone.test(id)))
        .forEach(doubtful::add);
    channels.forEach((channel, set) -> {
      if (doubtful.contains(set) || mayBeGone.test(set)) {
        doubtful.add(channel);
      }
    });
    oracle.doubtful.clear();
    oracle.doubtful.addAll(doubtful);
    oracle.snapshots.clear();
    oracle.snapshots.addAll(snapshots);
    oracle.channels.clear();
    oracle.channels.putAll(channels);
    oracle.lives.forEach(vm -> vm.undeletable = false);
    oracle.hasBackups = moment != null && moment.hasBackups;
    oracle.unswept = true;
  }

  private void cleanUp() throws IOException {
    List.copyOf(oracle.channels.keySet()).forEach(this::deleteChannel);
    List.copyOf(oracle.doubtful).forEach(this::deleteSnapshot);
    forgetBackups();
    passTime();
    passTime();
    sweep();
    oracle.check();
    oracle.checkOnlyLiveDataIsLeft();
    assertThat(oracle.lives).isNotEmpty();
  }
}
