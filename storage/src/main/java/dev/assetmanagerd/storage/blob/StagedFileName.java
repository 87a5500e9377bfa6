package dev.assetmanagerd.storage.blob;

import java.util.UUID;
import java.util.regex.Pattern;

/** Names of files that are being uploaded. Each is unique and contains the node's id. */
final class StagedFileName {
  private static final Pattern NODE_ID = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,63}");
  private static final Pattern UNIQUE_PART = Pattern.compile("[0-9a-f-]{36}");
  private static final int UNIQUE_CHARS = 36;
  private static final String PREFIX = "staged-";

  private StagedFileName() {}

  static String next(String nodeId) {
    return prefix(nodeId) + UUID.randomUUID();
  }

  /** Returns a new unique name with the same node id as {@code name}. */
  static String sibling(String name) {
    return name.substring(0, name.length() - UNIQUE_CHARS) + UUID.randomUUID();
  }

  /** Whether this is the name of a staged file, from any node. */
  static boolean isStaged(String name) {
    return name.startsWith(PREFIX);
  }

  static boolean isOf(String nodeId, String name) {
    String prefix = prefix(nodeId);
    // The rest must match too, because one node's id may begin with another's.
    return name.startsWith(prefix)
        && UNIQUE_PART.matcher(name.substring(prefix.length())).matches();
  }

  private static String prefix(String nodeId) {
    if (!NODE_ID.matcher(nodeId).matches()) {
      throw new IllegalArgumentException(
          "node id \"" + nodeId + "\" does not match the pattern " + NODE_ID);
    }
    return PREFIX + nodeId + "-";
  }
}
