package dev.assetmanagerd.setup;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.JoinAs;
import dev.assetmanagerd.config.NodeConfig;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.StreamSupport;

/**
 * A file in the data directory that tells a node under rebuild how to rejoin its cluster. It
 * overrides the configuration of joining until the node has data again.
 *
 * @param as the role in which the node joins
 * @param members API addresses of members to ask
 */
public record RejoinMarker(JoinAs as, List<HostPort> members) {
  private static final String FILE = "rebuild.json";

  public RejoinMarker {
    members = List.copyOf(members);
  }

  public static boolean exists(Path dataDirectory) {
    return Files.exists(dataDirectory.resolve(FILE));
  }

  /** Reads the file of a data directory, if there is one. */
  public static Optional<RejoinMarker> find(Path dataDirectory) throws IOException {
    Path file = dataDirectory.resolve(FILE);
    if (!exists(dataDirectory)) {
      return Optional.empty();
    }
    try {
      JsonObject json = JsonParser.parseString(Files.readString(file)).getAsJsonObject();
      return Optional.of(
          new RejoinMarker(
              JoinAs.valueOf(json.get("as").getAsString().toUpperCase(Locale.ROOT)),
              StreamSupport.stream(json.getAsJsonArray("members").spliterator(), false)
                  .map(member -> HostPort.parse(member.getAsString()))
                  .toList()));
    } catch (JsonParseException
        | IllegalStateException
        | IllegalArgumentException
        | NullPointerException e) {
      throw new IOException(
          file + " cannot be read; \"assetmanagerd node rebuild\" makes it anew", e);
    }
  }

  /** Writes the file and flushes it to disk. */
  void write(Path dataDirectory) throws IOException {
    JsonArray addresses = new JsonArray();
    members.forEach(member -> addresses.add(member.toString()));
    JsonObject json = new JsonObject();
    json.addProperty("as", as.name().toLowerCase(Locale.ROOT));
    json.add("members", addresses);
    Path incoming = dataDirectory.resolve(FILE + ".tmp");
    Files.writeString(incoming, json + "\n");
    sync(incoming);
    Files.move(
        incoming,
        dataDirectory.resolve(FILE),
        StandardCopyOption.ATOMIC_MOVE,
        StandardCopyOption.REPLACE_EXISTING);
    sync(dataDirectory);
  }

  /** Deletes the file, once the node has rejoined. */
  public static void forget(Path dataDirectory) throws IOException {
    Files.deleteIfExists(dataDirectory.resolve(FILE));
  }

  /** Returns the configuration with which the node joins its cluster instead of founding one. */
  public NodeConfig applyTo(NodeConfig config) {
    NodeConfig.Cluster cluster = config.cluster();
    List<HostPort> asked = new ArrayList<>(members);
    cluster.join().members().stream().filter(member -> !asked.contains(member)).forEach(asked::add);
    return config.withCluster(
        new NodeConfig.Cluster(
            cluster.nodeId(),
            cluster.clusterId(),
            List.of(config.self()),
            cluster.raftAddress(),
            cluster.dataDirectory(),
            cluster.electionTimeoutMin(),
            cluster.electionTimeoutMax(),
            cluster.snapshotThreshold(),
            cluster.replicaCheckInterval(),
            new NodeConfig.Join(asked, as, cluster.join().rebuild())));
  }

  private static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }
}
