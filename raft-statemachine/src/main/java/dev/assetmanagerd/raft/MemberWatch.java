package dev.assetmanagerd.raft;

import static java.util.stream.Collectors.toSet;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.NoteMember;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.RegistryException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notes in the registry which members have taken part. Runs on the leader.
 *
 * <p>A node that lost its data and was restored from a backup a second time has the same directory
 * as after the first restore, although it has voted and acknowledged entries since. This note tells
 * the two apart. It includes the cluster's generation, because a restored registry has the notes of
 * the former one. A member is noted about a second after it first acknowledged an entry.
 */
final class MemberWatch {
  private static final Logger LOG = LoggerFactory.getLogger(MemberWatch.class);

  private final String lineage;
  private final BooleanSupplier leading;
  private final Supplier<Set<String>> heard;
  private final Function<Function<RegistryView, Set<String>>, Set<String>> registry;
  private final Function<List<Command>, CompletableFuture<ProposeResponse>> log;
  private final AtomicBoolean inFlight = new AtomicBoolean();

  /** Chosen once, so that a repeated proposal cannot store a second offset. */
  private final String offsetNote;

  private volatile boolean polledAsLeader;

  /**
   * @param lineage the cluster's generation
   * @param leading whether this node leads, and has committed an entry of its own term
   * @param heard the members that have acknowledged an entry of this leader, and the leader
   * @param registry queries this node's registry
   * @param log appends commands as one entry
   */
  MemberWatch(
      String lineage,
      BooleanSupplier leading,
      Supplier<Set<String>> heard,
      Function<Function<RegistryView, Set<String>>, Set<String>> registry,
      Function<List<Command>, CompletableFuture<ProposeResponse>> log) {
    this.lineage = lineage;
    this.offsetNote = IndexOffset.newNote(lineage);
    this.leading = leading;
    this.heard = heard;
    this.registry = registry;
    this.log = log;
  }

  /** Makes the first poll early after a restore, because watchers wait for the offset. */
  void pollIfRestored() {
    if (!polledAsLeader && IndexOffset.isRestored(lineage)) {
      poll();
    }
  }

  /** Notes members that are not noted yet. Call this about once a second. */
  void poll() {
    if (!leading.getAsBoolean() || !inFlight.compareAndSet(false, true)) {
      return;
    }
    polledAsLeader = true;
    boolean sent = false;
    try {
      List<Command> notes = missing();
      if (!notes.isEmpty()) {
        var unused =
            log.apply(notes)
                .whenComplete(
                    (done, failure) -> {
                      inFlight.set(false);
                      if (failure != null) {
                        LOG.debug("cannot record the members yet", failure);
                      }
                    });
        sent = true;
      }
    } catch (RegistryException e) {
      LOG.warn("cannot read the recorded members", e);
    } finally {
      if (!sent) {
        inFlight.set(false);
      }
    }
  }

  private List<Command> missing() {
    Set<String> present = heard.get().stream().map(id -> note(lineage, id)).collect(toSet());
    Set<String> unnoted = registry.apply(view -> unnoted(view, present));
    List<Command> notes = new ArrayList<>();
    for (String id : unnoted) {
      notes.add(Command.newBuilder().setNoteMember(NoteMember.newBuilder().setNodeId(id)).build());
    }
    return notes;
  }

  /** Node ids cannot contain a slash. */
  private static String note(String lineage, String id) {
    return lineage + "/" + id;
  }

  /** The noted members of a generation; empty while the registry's format level has no notes. */
  static List<String> noted(RegistryView view, String lineage) {
    String prefix = note(lineage, "");
    return view.formatLevel() < 3
        ? List.of()
        : view.notedMembers().stream()
            .filter(note -> note.startsWith(prefix))
            .map(note -> note.substring(prefix.length()))
            .toList();
  }

  /** Empty while the registry's format level has no notes; the level is raised first. */
  private Set<String> unnoted(RegistryView view, Set<String> present) {
    if (view.formatLevel() < 3) {
      return Set.of();
    }
    Set<String> unnoted = new HashSet<>(present);
    view.notedMembers().forEach(unnoted::remove);
    if (IndexOffset.isRestored(lineage) && IndexOffset.notes(view, lineage).isEmpty()) {
      unnoted.add(offsetNote);
    }
    return unnoted;
  }
}
