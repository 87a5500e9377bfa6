package dev.assetmanagerd.agent.snapshot;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.Streams;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Knows what callers have asked for and been told about one name, and from that what the VM must
 * be. It uses no logic of the product.
 */
final class VmOracle {
  enum Promise {
    ONE_OWNER,
    LAST_SAVE,
    MEMORY_FITS_DISKS,
    DELETED_STAYS_DELETED,
    SETTINGS_STAY,
    BYTES_STAY
  }

  /** The moments at which the files were written; 0 for a missing one. */
  record Content(long root, long disk, long memory) {}

  /** A save, a published pause, or a head that a node has made. */
  static final class Save {
    final String id;
    final String vm;
    final Content content;
    @Nullable Save parent;
    long claim;
    boolean checkpoint;
    boolean discarded;

    /** The VM that has it; null until it is durable. */
    @Nullable Life life;

    /** Its place among the durable ones; 0 until then. */
    int order;

    Save(String id, String vm, Content content) {
      this.id = id;
      this.vm = vm;
      this.content = content;
    }

    boolean comesFrom(Save other) {
      return id.equals(other.id) || (parent != null && parent.comesFrom(other));
    }
  }

  /** One of the VMs that have had the name. */
  static final class Life {
    /** The head first. */
    final List<Save> saves = new ArrayList<>();

    VmOptions options = VmOptions.getDefaultInstance();
    boolean managed;
    boolean deleted;
    long claim;
    long idleSeconds;
  }

  final String name;
  Life life = new Life();

  private final Consumer<String> note;
  private final ListMultimap<Long, Save> accepted = ArrayListMultimap.create();
  private final Set<Long> running = new HashSet<>();
  private final Set<Long> ended = new HashSet<>();
  private final Set<Long> forced = new HashSet<>();
  private int landings;

  /** The durable saves up to this place are erased. */
  private int erasedThrough;

  VmOracle(String name, Consumer<String> note) {
    this.name = name;
    this.note = note;
    life.deleted = true;
  }

  void require(boolean holds, Promise promise, String otherwise) {
    if (!holds) {
      throw new AssertionError(promise + " is broken for " + name + ": " + otherwise);
    }
  }

  List<Save> kept() {
    return life.deleted ? List.of() : life.saves;
  }

  private boolean exists() {
    return !life.deleted && (life.managed || !life.saves.isEmpty());
  }

  private void begin() {
    require(!exists(), Promise.BYTES_STAY, "a new VM has replaced a live one");
    note.accept(landings > 0 ? "name reused" : "name used");
    life.deleted = true;
    life = new Life();
  }

  void created(VmOptions options) {
    begin();
    life.managed = true;
    life.options =
        options.toBuilder().setKeep(options.getKeep() == 0 ? 2 : options.getKeep()).build();
  }

  /**
   * The cluster has applied a claim.
   *
   * @param adopted the last save of the directory that is adopted
   */
  void claimed(long claim, boolean owns, @Nullable Save adopted, VmOptions options) {
    if (!owns || claim == life.claim) {
      note.accept(owns ? "claim repeated" : "claim refused");
      return;
    }
    require(
        life.claim == 0 && !ended.contains(claim),
        Promise.ONE_OWNER,
        "a second or an ended claim holds");
    if (!exists()) {
      require(adopted != null, Promise.DELETED_STAYS_DELETED, "a claim has revived it");
      created(options);
    }
    require(
        adopted == null || kept().isEmpty() || adopted.comesFrom(kept().get(0)),
        Promise.LAST_SAVE,
        "a stale directory is adopted");
    if (!life.managed) {
      note.accept("published VM claimed");
      life.managed = true;
      life.options = life.options.toBuilder().setKeep(Math.max(2, life.options.getKeep())).build();
    }
    life.options = life.options.toBuilder().mergeFrom(options).build();
    life.claim = claim;
  }

  void released(long claim) {
    ended.add(claim);
    if (claim == life.claim) {
      require(!running.contains(claim), Promise.ONE_OWNER, "it is free, but runs");
      require(owed(claim).isEmpty(), Promise.LAST_SAVE, "it is free before its save is durable");
      free();
    }
  }

  void forced() {
    if (life.claim != 0) {
      note.accept("owner forced out");
      forced.add(life.claim);
      free();
    }
  }

  private void free() {
    ended.add(life.claim);
    life.claim = 0;
    life.idleSeconds = 0;
  }

  private Optional<Save> owed(long claim) {
    return Streams.findLast(accepted.get(claim).stream().filter(save -> !save.discarded))
        .filter(save -> save.order == 0);
  }

  /** A discarded save may still arrive. Its host does not expect that head. */
  boolean isSurprised(long claim) {
    return accepted.get(claim).stream().anyMatch(save -> save.discarded && save.order != 0);
  }

  void runs(long claim, boolean offline) {
    require(
        claim == life.claim || (offline && forced.contains(claim)),
        Promise.ONE_OWNER,
        "it runs without the claim");
    running.add(claim);
  }

  void stops(long claim) {
    running.remove(claim);
  }

  void prepared(long claim, boolean offline, Save given) {
    runs(claim, offline);
    if (claim == life.claim && !(offline && isSurprised(claim))) {
      String last = owed(claim).orElseGet(() -> kept().get(0)).id;
      require(last.equals(given.id), Promise.LAST_SAVE, "got " + given.id + ", not " + last);
    }
  }

  void holds(Save save, Content found) {
    require(
        found.memory() == 0 || found.equals(save.content),
        Promise.MEMORY_FITS_DISKS,
        save.id + " has other disks than its memory knows");
    require(found.equals(save.content), Promise.BYTES_STAY, save.id + " has other files");
  }

  void accepted(Save save) {
    accepted.put(save.claim, save);
  }

  void saved(Save save) {
    require(save.claim == life.claim, Promise.ONE_OWNER, "a former owner has moved the head");
    require(
        accepted.get(save.claim).stream()
            .dropWhile(other -> !other.equals(save))
            .allMatch(later -> later.order == 0),
        Promise.LAST_SAVE,
        "the head has gone back");
    push(save);
    retain();
  }

  /**
   * A pause from PublishSnapshot has become durable.
   *
   * @param origin the VM that it is of, if the cluster has ever told its host
   */
  void published(Save save, @Nullable Life origin, VmOptions options) {
    require(
        origin == null || !origin.deleted,
        Promise.DELETED_STAYS_DELETED,
        save.id + " is of a deleted VM");
    if (life.deleted) {
      begin();
    }
    require(!life.managed, Promise.ONE_OWNER, "a clone has moved the head");
    require(
        kept().isEmpty() || save.comesFrom(kept().get(0)),
        Promise.LAST_SAVE,
        "a stale branch has won");
    life.options = options;
    push(save);
    retain();
  }

  /** A restore or an update has replaced the head that it was planned for. */
  void replaced(Save former, Save head) {
    require(life.claim == 0, Promise.ONE_OWNER, "the head has moved under its owner");
    require(kept().indexOf(former) == 0, Promise.LAST_SAVE, "a stale plan has won");
    former.checkpoint = true;
    push(head);
  }

  void push(Save head) {
    head.life = life;
    head.order = ++landings;
    life.saves.add(0, head);
    life.idleSeconds = 0;
  }

  private void retain() {
    if (life.saves.removeAll(
        life.saves.stream()
            .filter(save -> !save.checkpoint)
            .skip(life.options.getKeep())
            .toList())) {
      note.accept("save replaced");
    }
  }

  void checkpointRemoved(Save save) {
    if (life.saves.indexOf(save) == 0) {
      save.checkpoint = false;
    } else {
      life.saves.remove(save);
    }
  }

  void deleted(boolean force) {
    require(force || life.claim == 0, Promise.ONE_OWNER, "it is deleted under its owner");
    forced();
    life.deleted = true;
  }

  void erased(boolean force) {
    deleted(force);
    life.saves.clear();
    erasedThrough = landings;
  }

  void undeleted(boolean done) {
    require(
        done == (life.deleted && !life.saves.isEmpty()),
        Promise.BYTES_STAY,
        "an undelete has the result " + done);
    if (done) {
      life.deleted = false;
      life.idleSeconds = 0;
    }
  }

  void assetDeleted(Save save) {
    require(
        !life.managed || kept().indexOf(save) != 0,
        Promise.LAST_SAVE,
        "the head is deleted by itself");
    if (!life.deleted) {
      life.saves.remove(save);
    }
  }

  void assetUndeleted(Save save) {
    require(save.order > erasedThrough, Promise.DELETED_STAYS_DELETED, save.id + " was erased");
    if (life.equals(save.life) && life.deleted) {
      require(!life.managed, Promise.DELETED_STAYS_DELETED, "one save has revived it");
      life.deleted = false;
      life.saves.clear();
    }
    if (!life.equals(save.life) || (life.managed && save.order > kept().get(0).order)) {
      save.life = null;
      return;
    }
    life.saves.add(save);
    life.saves.sort(Comparator.comparingInt(one -> -one.order));
  }

  void pass(long seconds) {
    life.idleSeconds += seconds;
    long ttl = life.options.getTtlSeconds();
    if (exists() && life.claim == 0 && ttl > 0 && life.idleSeconds >= ttl) {
      note.accept("ttl ended");
      life.deleted = true;
    }
  }

  void compare(Optional<VmRecord> found, List<String> ids) {
    List<String> expected = kept().stream().map(save -> save.id).toList();
    if (!ids.equals(expected)) {
      String difference = "it keeps " + ids + ", not " + expected;
      require(exists(), Promise.DELETED_STAYS_DELETED, difference);
      require(
          false, ids.containsAll(expected) ? Promise.LAST_SAVE : Promise.BYTES_STAY, difference);
    }
    require(
        found.map(VmRecord::getClaim).orElse(0L) == life.claim,
        Promise.ONE_OWNER,
        "it has another owner");
    if (exists()) {
      require(found.isPresent(), Promise.BYTES_STAY, "it is gone");
      require(
          found.orElseThrow().getOptions().equals(life.options),
          Promise.SETTINGS_STAY,
          "it has other options");
    } else {
      require(
          found.filter(VmRecord::getManaged).isEmpty(),
          Promise.DELETED_STAYS_DELETED,
          "it is back");
    }
  }
}
