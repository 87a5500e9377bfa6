package dev.assetmanagerd.clustertests.chaos.history;

import com.google.common.base.Splitter;
import com.google.common.collect.ImmutableSortedMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The part of a request that does not name assets. Values that the kind of call does not have are
 * empty, 0 or false.
 *
 * @param leases leases to renew or release
 * @param ttlMillis lifetime of the leases, or of the session with its grace period; 0 = no end, or
 *     unchanged in a renewal
 * @param session the session that the leases belong to, or that is opened, kept or closed
 * @param force whether to delete the asset even if it is leased
 * @param content the asset's content, comparable with {@link ObservedAsset#content}; empty if it
 *     does not matter
 * @param relaxed whether a read may be stale
 * @param terms the request of a call whose {@link Topic} has a model of its own, by {@link Terms}
 */
public record Input(
    List<String> leases,
    long ttlMillis,
    String session,
    boolean force,
    String content,
    boolean relaxed,
    Map<String, String> terms) {
  /** Nothing beyond the assets. */
  public static final Input NONE = new Input(List.of(), 0, "", false, "", false, Map.of());

  /** Copies the collections. */
  public Input {
    leases = List.copyOf(leases);
    terms = ImmutableSortedMap.copyOf(terms);
  }

  /** Creates an input that has only these terms. */
  public static Input of(Map<String, String> terms) {
    return new Input(List.of(), 0, "", false, "", false, terms);
  }

  /** Returns a term, or an empty string if the request does not have it. */
  public String term(String name) {
    return terms.getOrDefault(name, "");
  }

  /** Returns whether a prepare with this input keeps leases. */
  public boolean asksForLeases() {
    return ttlMillis > 0 || !session.isEmpty();
  }

  /** Returns the assets of {@link Terms#CANDIDATES}, or none. */
  public List<String> candidates() {
    return Splitter.on(',').omitEmptyStrings().splitToList(term(Terms.CANDIDATES));
  }

  /** Returns a copy for a channel that points to one of these assets, which may be deleted. */
  public Input withCandidates(List<String> assets) {
    Map<String, String> more = new HashMap<>(terms);
    more.put(Terms.CANDIDATES, String.join(",", assets));
    return new Input(leases, ttlMillis, session, force, content, relaxed, more);
  }

  /** Returns a copy with these leases. */
  public Input withLeases(List<String> newLeases) {
    return new Input(newLeases, ttlMillis, session, force, content, relaxed, terms);
  }

  /** Returns a copy with this lifetime in milliseconds. */
  public Input withTtlMillis(long newTtlMillis) {
    return new Input(leases, newTtlMillis, session, force, content, relaxed, terms);
  }

  /** Returns a copy with this session. */
  public Input withSession(String newSession) {
    return new Input(leases, ttlMillis, newSession, force, content, relaxed, terms);
  }

  /** Returns a copy that deletes by force. */
  public Input byForce() {
    return new Input(leases, ttlMillis, session, true, content, relaxed, terms);
  }

  /** Returns a copy with this content. */
  public Input withContent(String newContent) {
    return new Input(leases, ttlMillis, session, force, newContent, relaxed, terms);
  }

  /** Returns a copy for a read that may be stale. */
  public Input notLinearizable() {
    return new Input(leases, ttlMillis, session, force, content, true, terms);
  }
}
