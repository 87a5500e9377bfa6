package dev.assetmanagerd.raft.membership;

import static java.util.stream.Collectors.toMap;

import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.data.DataDirectory;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the membership in this node's log. Records on disk when this node becomes a member, and
 * passes the other members' addresses to the {@link PeerLink}. Thread-safe.
 */
public final class MembershipTracker {
  private static final Logger LOG = LoggerFactory.getLogger(MembershipTracker.class);

  private final DataDirectory directory;
  private final Membership membership;
  private final String self;
  private final PeerLink link;
  private @Nullable List<PeerSpec> reported;

  public MembershipTracker(
      DataDirectory directory, Membership membership, String self, PeerLink link) {
    this.directory = directory;
    this.membership = membership;
    this.self = self;
    this.link = link;
  }

  /**
   * Whether this node's latest Raft configuration is newer than its request to join. Older
   * configurations must be ignored, because they may add or remove an earlier node with the same
   * id.
   */
  public boolean present() {
    long behind = directory.joinedBehind();
    return behind < 0 || membership.current().index() > behind;
  }

  private List<PeerSpec> others() {
    return membership.current().peers().stream().filter(peer -> !peer.id().equals(self)).toList();
  }

  /** Raft addresses of the other members by id. */
  public Map<String, String> raftAddresses() {
    return others().stream().collect(toMap(PeerSpec::id, PeerSpec::raftAddress));
  }

  /** Updates the {@link PeerLink} from the latest configuration in the log, committed or not. */
  public synchronized void refresh() {
    recordOwnMembership();
    List<PeerSpec> others = others();
    if (!others.equals(reported)) {
      reported = others;
      link.others(others);
    }
  }

  /**
   * Marks this node as a member once a configuration lists it. Receiving a Raft snapshot is not
   * enough, because the snapshot may predate the node's admission.
   */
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
