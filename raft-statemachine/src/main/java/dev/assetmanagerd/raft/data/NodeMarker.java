package dev.assetmanagerd.raft.data;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;
import org.apache.ratis.protocol.RaftGroupId;

/**
 * The content of {@code node.json}: whose data directory it is, and its state.
 *
 * @param clusterId name of the cluster
 * @param nodeId id of the node
 * @param lineage the cluster's generation. Founding and each restore from a backup begin a new one.
 *     Empty if a program of format level 2 founded the cluster. Members of different generations
 *     ignore each other
 * @param bootstrapped whether Raft has run here, so that its data must exist
 * @param joined whether the node was added to a running cluster
 * @param member whether such a node has become a member; until then it waits
 * @param grown whether the node has ever had other members beside it, which rely on its votes and
 *     leases
 * @param damaged why the data must not be used any more; empty if they may
 * @param removed the reason, if the cluster has removed the node; otherwise empty
 * @param founders incarnation of each first member if this node is one of them; otherwise empty
 * @param joinedBehind last log index that was committed before the node was added; -1 if it was not
 *     added, or by an older program
 * @param restored about the backup that the data come from
 */
record NodeMarker(
    String clusterId,
    String nodeId,
    String lineage,
    boolean bootstrapped,
    boolean joined,
    boolean member,
    boolean grown,
    String damaged,
    String removed,
    SortedMap<String, String> founders,
    long joinedBehind,
    Restored restored) {
  /**
   * Data that were restored from a backup.
   *
   * @param unstarted whether no node has started with the data yet
   * @param index of the last entry in the backup; -1 if the data are not from a backup
   * @param members ids of the members that the node first started with; empty before that
   */
  record Restored(boolean unstarted, long index, SortedSet<String> members) {
    static final Restored NOT = new Restored(false, -1, Collections.emptySortedSet());

    Restored {
      members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
    }
  }

  NodeMarker {
    founders = Collections.unmodifiableSortedMap(new TreeMap<>(founders));
  }

  /** A mutable copy for the changes of {@link #with}. */
  private static final class Draft {
    private String lineage;
    private boolean bootstrapped;
    private boolean joined;
    private boolean member;
    private boolean grown;
    private String damaged;
    private String removed;
    private SortedMap<String, String> founders;
    private long joinedBehind;
    private Restored restored;

    Draft(NodeMarker from) {
      lineage = from.lineage;
      bootstrapped = from.bootstrapped;
      joined = from.joined;
      member = from.member;
      grown = from.grown;
      damaged = from.damaged;
      removed = from.removed;
      founders = from.founders;
      joinedBehind = from.joinedBehind;
      restored = from.restored;
    }
  }

  private NodeMarker with(Consumer<Draft> changes) {
    var draft = new Draft(this);
    changes.accept(draft);
    return new NodeMarker(
        clusterId,
        nodeId,
        draft.lineage,
        draft.bootstrapped,
        draft.joined,
        draft.member,
        draft.grown,
        draft.damaged,
        draft.removed,
        draft.founders,
        draft.joinedBehind,
        draft.restored);
  }

  /** For an unused directory of a cluster's first generation. */
  static NodeMarker fresh(String clusterId, String nodeId) {
    return new NodeMarker(
        clusterId,
        nodeId,
        "",
        false,
        false,
        false,
        false,
        "",
        "",
        Collections.emptySortedMap(),
        -1,
        Restored.NOT);
  }

  /**
   * The id of the Raft group, derived from the cluster's name and generation. So nodes of another
   * cluster, or of this one before a restore, cannot take part.
   */
  RaftGroupId groupId() {
    String name = "assetmanagerd/" + clusterId + (lineage.isEmpty() ? "" : "/" + lineage);
    return RaftGroupId.valueOf(UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8)));
  }

  NodeMarker withLineage(String newLineage) {
    return with(draft -> draft.lineage = newLineage);
  }

  NodeMarker withBootstrapped() {
    return with(draft -> draft.bootstrapped = true);
  }

  NodeMarker withDamaged(String reason) {
    return with(draft -> draft.damaged = reason);
  }

  NodeMarker withJoined(long behind) {
    return with(
        draft -> {
          draft.joined = true;
          draft.grown = true;
          draft.joinedBehind = behind;
        });
  }

  NodeMarker withMember() {
    return with(draft -> draft.member = true);
  }

  NodeMarker withGrown() {
    return with(draft -> draft.grown = true);
  }

  NodeMarker withRemoved(String reason) {
    return with(draft -> draft.removed = reason);
  }

  NodeMarker withFounders(SortedMap<String, String> all) {
    return with(draft -> draft.founders = all);
  }

  /** Restored from a backup that ends with this entry, and not started yet. */
  NodeMarker withRestored(long index) {
    return with(draft -> draft.restored = new Restored(true, index, Collections.emptySortedSet()));
  }

  /** Restored, and started with these members. */
  NodeMarker withRestoredStarted(Collection<String> members) {
    return with(
        draft -> draft.restored = new Restored(false, restored.index, new TreeSet<>(members)));
  }

  /**
   * Reads an existing file.
   *
   * @throws IOException if it cannot be read, or {@link #write} did not make it
   */
  static NodeMarker read(Path file) throws IOException {
    try {
      JsonObject json = JsonParser.parseString(Files.readString(file)).getAsJsonObject();
      return new NodeMarker(
          text(json, "cluster_id"),
          text(json, "node_id"),
          text(json, "lineage"),
          flag(json, "bootstrapped"),
          flag(json, "joined"),
          flag(json, "member"),
          flag(json, "grown"),
          text(json, "damaged"),
          text(json, "removed"),
          founders(json),
          json.has("joined_behind") ? json.get("joined_behind").getAsLong() : -1,
          restored(json));
    } catch (JsonParseException
        | IllegalStateException
        | UnsupportedOperationException
        | NumberFormatException
        | ClassCastException e) {
      throw new IOException(file + " is damaged", e);
    }
  }

  /** Replaces the file durably. */
  void write(Path file) throws IOException {
    var json = new JsonObject();
    json.addProperty("cluster_id", clusterId);
    json.addProperty("node_id", nodeId);
    if (!lineage.isEmpty()) {
      json.addProperty("lineage", lineage);
    }
    json.addProperty("bootstrapped", bootstrapped);
    if (joined) {
      json.addProperty("joined", true);
    }
    if (member) {
      json.addProperty("member", true);
    }
    if (grown) {
      json.addProperty("grown", true);
    }
    if (!damaged.isEmpty()) {
      json.addProperty("damaged", damaged);
    }
    if (!removed.isEmpty()) {
      json.addProperty("removed", removed);
    }
    if (!founders.isEmpty()) {
      var incarnations = new JsonObject();
      founders.forEach(incarnations::addProperty);
      json.add("founders", incarnations);
    }
    if (joinedBehind >= 0) {
      json.addProperty("joined_behind", joinedBehind);
    }
    if (restored.unstarted()) {
      json.addProperty("restored", true);
    }
    if (restored.index() >= 0) {
      json.addProperty("restored_at", restored.index());
    }
    if (!restored.members().isEmpty()) {
      var members = new JsonArray();
      restored.members().forEach(members::add);
      json.add("restored_with", members);
    }
    DurableFiles.write(file, json + "\n");
  }

  private static SortedMap<String, String> founders(JsonObject json) {
    SortedMap<String, String> founders = new TreeMap<>();
    if (json.has("founders")) {
      json.getAsJsonObject("founders")
          .entrySet()
          .forEach(founder -> founders.put(founder.getKey(), founder.getValue().getAsString()));
    }
    return founders;
  }

  private static Restored restored(JsonObject json) {
    SortedSet<String> members = new TreeSet<>();
    if (json.has("restored_with")) {
      json.getAsJsonArray("restored_with").forEach(member -> members.add(member.getAsString()));
    }
    return new Restored(
        flag(json, "restored"),
        json.has("restored_at") ? json.get("restored_at").getAsLong() : -1,
        members);
  }

  private static boolean flag(JsonObject json, String field) {
    JsonElement value = json.get(field);
    return value != null && value.getAsBoolean();
  }

  private static String text(JsonObject json, String field) {
    return json.has(field) ? json.get(field).getAsString() : "";
  }
}
