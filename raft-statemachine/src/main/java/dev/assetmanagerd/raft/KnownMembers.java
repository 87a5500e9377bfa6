package dev.assetmanagerd.raft;

import static java.util.stream.Collectors.toMap;

import dev.assetmanagerd.raft.data.DataDirectory;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the members in this node's log: notes when this node becomes a member, and tells the link
 * about the others. Thread-safe.
 */
final class KnownMembers {
  private static final Logger LOG = LoggerFactory.getLogger(KnownMembers.class);

  private final DataDirectory directory;
  private final Membership membership;
  private final String self;
  private final PeerLink link;
  private @Nullable List<PeerSpec> reported;

  KnownMembers(DataDirectory directory, Membership membership, String self, PeerLink link) {
    this.directory = directory;
    this.membership = membership;
    this.self = self;
    this.link = link;
  }

  /**
   * Whether the known configuration is newer than this node's request to join. The log may begin
   * much earlier, with configurations that name an earlier node of the same id, or that have just
   * removed it.
   */
  boolean present() {
    long behind = directory.joinedBehind();
    return behind < 0 || membership.current().index() > behind;
  }

  private List<PeerSpec> others() {
    return membership.current().peers().stream().filter(peer -> !peer.id().equals(self)).toList();
  }

  /** Raft addresses of the other members by id. */
  Map<String, String> raftAddresses() {
    return others().stream().collect(toMap(PeerSpec::id, PeerSpec::raftAddress));
  }

  /** Tells the link about the members, as soon as they are in the log. */
  synchronized void refresh() {
    recordOwnMembership();
    List<PeerSpec> others = others();
    if (!others.equals(reported)) {
      reported = others;
      link.others(others);
    }
  }

  /** The configuration must name this node, because a snapshot may be older than its admission. */
  private void recordOwnMembership() {
    if (directory.waitsToBeAdded()
        && membership.current().addedSince(directory.joinedBehind(), self)) {
      try {
        directory.markMember();
      } catch (IOException e) {
        LOG.warn("cannot record in node.json yet that this node is a member", e);
      }
    }
  }
}
