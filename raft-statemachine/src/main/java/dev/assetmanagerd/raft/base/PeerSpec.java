package dev.assetmanagerd.raft.base;

import java.util.regex.Pattern;

/**
 * Id and addresses of a member.
 *
 * @param id node id, unique in the cluster
 * @param raftAddress host:port of its Raft server
 * @param apiAddress host:port of its API
 */
public record PeerSpec(String id, String raftAddress, String apiAddress) {
  /** Loopback addresses and the wildcard. */
  private static final Pattern LOCAL =
      Pattern.compile("(localhost|127\\..*|0\\.0\\.0\\.0|\\[?(::1?|0(:0){6}:[01])]?):\\d+");

  /** Whether either address is a loopback or wildcard address, which other hosts cannot use. */
  public boolean isLocal() {
    return LOCAL.matcher(raftAddress).matches() || LOCAL.matcher(apiAddress).matches();
  }
}
