package dev.assetmanagerd.agent;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Bytes;
import dev.assetmanagerd.agent.v1.AgentState;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file with an agent's {@link OfflineCatalog}: a SHA-256, then an {@link AgentState}. Its time
 * of modification is the moment when the knowledge was last up to date. For one thread at a time.
 */
public final class StateFile {
  private static final Logger log = LoggerFactory.getLogger(StateFile.class);
  private static final int HASH_BYTES = 32;

  /** A file from further in the future means that the clock was set back by an unknown time. */
  private static final Duration CLOCK_SLACK = Duration.ofMinutes(1);

  private final Path file;
  private final String clusterId;
  private final Clock clock;
  private long savedVersion = -1;
  private volatile @Nullable String problem;

  public StateFile(Path directory, String clusterId, Clock clock) {
    this.file = directory.resolve("state");
    this.clusterId = clusterId;
    this.clock = clock;
  }

  /**
   * Reads the file; empty if there is none.
   *
   * @throws IOException if it is damaged, or of another cluster
   */
  public Optional<AgentState> read() throws IOException {
    if (Files.notExists(file)) {
      return Optional.empty();
    }
    byte[] bytes = Files.readAllBytes(file);
    byte[] body = Arrays.copyOfRange(bytes, Math.min(HASH_BYTES, bytes.length), bytes.length);
    if (!Arrays.equals(bytes, withHash(body))) {
      throw new IOException(file + " is damaged: its checksum is wrong");
    }
    AgentState state = AgentState.parseFrom(body);
    if (!state.getClusterId().equals(clusterId)) {
      throw new IOException(
          "%s belongs to the cluster \"%s\", and CLUSTER_ID is \"%s\""
              .formatted(file, state.getClusterId(), clusterId));
    }
    return Optional.of(state);
  }

  /**
   * An agent starts without a file that it cannot use, because the cluster can tell it all again.
   */
  OfflineCatalog load() {
    try {
      Files.deleteIfExists(DurableFiles.temporaryOf(file));
      Optional<AgentState> state = read();
      if (state.isPresent()) {
        Duration age =
            Duration.between(Files.getLastModifiedTime(file).toInstant(), clock.instant());
        return new OfflineCatalog(
            state.get(),
            Optional.of(age.abs())
                .filter(any -> age.plus(CLOCK_SLACK).compareTo(Duration.ZERO) >= 0));
      }
    } catch (IOException e) {
      problem = e.getMessage();
      log.error("{}; this host starts no VM without the cluster until it has reached it", problem);
    }
    return new OfflineCatalog(AgentState.getDefaultInstance(), Optional.empty());
  }

  /** Why the last reading or writing has failed. */
  Optional<String> problem() {
    return Optional.ofNullable(problem);
  }

  /** Writes the knowledge if it has changed, and otherwise only its time. */
  synchronized void save(OfflineCatalog knowledge) {
    // The age is read first, so that the file never claims to be newer than its content.
    Optional<FileTime> time = knowledge.age().map(age -> FileTime.from(clock.instant().minus(age)));
    long version = knowledge.version();
    if (time.isEmpty()) {
      return;
    }
    try {
      if (version == savedVersion && Files.exists(file)) {
        Files.setLastModifiedTime(file, time.get());
      } else {
        byte[] bytes =
            withHash(knowledge.state().toBuilder().setClusterId(clusterId).build().toByteArray());
        DurableFiles.replace(
            file,
            temporary -> Files.setLastModifiedTime(Files.write(temporary, bytes), time.get()));
      }
      savedVersion = version;
      problem = null;
    } catch (IOException e) {
      DurableFiles.deleteAfter(e, file); // it may name an image that was rolled back since
      if (problem == null) {
        log.error(
            "{} cannot be written, so a restart would end offline starts: {}", file, e.toString());
      }
      problem = file + " cannot be written: " + e.getMessage();
    }
  }

  private static byte[] withHash(byte[] body) {
    return Bytes.concat(Hashing.sha256().hashBytes(body).asBytes(), body);
  }
}
