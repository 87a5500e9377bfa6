package dev.assetmanagerd.raft.data;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and empties the data directory of a node that does not run, so that the node can be rebuilt
 * from the others' data. Not thread-safe; the caller makes sure that no process uses the directory.
 */
public final class NodeData {
  private static final Logger LOG = LoggerFactory.getLogger(NodeData.class);
  private static final String MARKER = "node.json";

  /** In this order: while the marker is there, missing parts are noticed. */
  private static final List<String> PARTS = List.of("raft", "removed-groups", "db", MARKER);

  private final Path root;

  /**
   * @param dataDirectory of the node; may be missing
   */
  public NodeData(Path dataDirectory) {
    this.root = dataDirectory.toAbsolutePath();
  }

  /** Whether there are no data. */
  public boolean isEmpty() throws IOException {
    return PARTS.stream().map(root::resolve).allMatch(Files::notExists);
  }

  /**
   * Why a running node found that its data must not be used any more; empty if it did not.
   *
   * @throws IOException if the marker cannot be read
   */
  public Optional<String> notedDamage() throws IOException {
    Path marker = root.resolve(MARKER);
    return !Files.notExists(marker)
        ? Optional.of(NodeMarker.read(marker).damaged()).filter(reason -> !reason.isEmpty())
        : Optional.empty();
  }

  /**
   * API addresses of the members that the node last knew, other than itself. Empty if the data do
   * not tell.
   *
   * @param nodeId of the node itself
   */
  public List<String> otherMembers(String nodeId) {
    List<String> members = new ArrayList<>();
    try (DirectoryStream<Path> groups = Files.newDirectoryStream(root.resolve("raft"))) {
      for (Path group : groups) {
        new StoredMembers(group.resolve("current"))
            .read().stream()
                .flatMap(entry -> entry.getConfigurationEntry().getPeersList().stream())
                .filter(peer -> !peer.getId().toStringUtf8().equals(nodeId))
                .map(RaftPeerProto::getClientAddress)
                .filter(address -> !address.isEmpty())
                .forEach(members::add);
      }
    } catch (IOException e) {
      LOG.debug("{} has no list of members", root, e);
    }
    return members;
  }

  /**
   * Moves all data into a directory below the data directory. Data that were set aside there before
   * are replaced. If this is interrupted, it can be repeated; no node starts on the directory
   * before.
   *
   * @param aside name of the target directory
   * @throws IOException if something cannot be moved
   */
  public void setAside(String aside) throws IOException {
    Path target = root.resolve(aside);
    Files.createDirectories(target);
    for (String part : PARTS) {
      Path from = root.resolve(part);
      if (!Files.notExists(from)) {
        DurableFiles.deleteRecursively(target.resolve(part));
        DurableFiles.move(from, target.resolve(part));
        DurableFiles.syncDirectory(root);
      }
    }
    LOG.info("moved the contents of {} to {}", root, target);
  }

  /** Deletes all directories with this prefix, except one. */
  public void forget(String prefix, String kept) throws IOException {
    for (Path directory : DurableFiles.list(root, prefix + "*")) {
      if (!directory.equals(root.resolve(kept))) {
        DurableFiles.deleteRecursively(directory);
      }
    }
  }
}
