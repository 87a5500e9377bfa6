package dev.assetmanagerd.raft.data;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collections;
import java.util.HexFormat;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The initial members of a cluster, and the data directory of each.
 *
 * <p>Every empty data directory gets a random id, its <em>incarnation</em>, before its node sends a
 * message. The id of the Raft group is made from the incarnations of all initial members. So a node
 * that lost its directory has another incarnation and another group. It can neither vote nor
 * acknowledge entries in the group whose votes it has forgotten.
 *
 * @param lineage the id of the cluster's history, made from the incarnations
 * @param founders incarnation of each initial member, by node id
 */
public record BootstrapMembers(String lineage, SortedMap<String, String> founders) {
  private static final int DIGITS = 16;

  /** Use {@link #of} to create one. */
  public BootstrapMembers {
    founders = Collections.unmodifiableSortedMap(new TreeMap<>(founders));
  }

  /**
   * Derives the lineage from the initial members, with the same result on each of them.
   *
   * @param founders incarnation of each initial member, by node id
   */
  public static BootstrapMembers of(String clusterId, Map<String, String> founders) {
    SortedMap<String, String> sorted = new TreeMap<>(founders);
    StringBuilder names = new StringBuilder(clusterId).append('\n');
    sorted.forEach(
        (id, incarnation) -> names.append(id).append('=').append(incarnation).append('\n'));
    return new BootstrapMembers("founded-" + digest(names.toString()).substring(0, DIGITS), sorted);
  }

  private static String digest(String text) {
    try {
      return HexFormat.of()
          .formatHex(
              MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java has SHA-256", e);
    }
  }
}
