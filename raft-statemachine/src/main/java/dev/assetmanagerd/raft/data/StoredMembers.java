package dev.assetmanagerd.raft.data;

import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ratis's file {@code raft-meta.conf}, which names the members once the log entry is purged.
 *
 * <p>Without this class, a node could run with an outdated membership: if the file is missing or
 * damaged, Ratis uses the configured members, and it ignores a failure to write the file.
 *
 * <p>Not reported to Ratis; {@code StoredMembersTest} tests it. Delete this class when Ratis writes
 * the file atomically and durably, and refuses to start without it.
 */
final class StoredMembers {
  private static final Logger LOG = LoggerFactory.getLogger(StoredMembers.class);

  private static final String FILE = "raft-meta.conf";

  private final Path file;

  /**
   * @param current Ratis's directory for votes and log
   */
  StoredMembers(Path current) {
    this.file = current.resolve(FILE);
  }

  @Override
  public String toString() {
    return file.toString();
  }

  boolean exists() {
    return !Files.notExists(file);
  }

  /** The content of the file; empty if it is missing or damaged. */
  Optional<LogEntryProto> read() throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return Optional.of(LogEntryProto.parseFrom(in))
          .filter(entry -> entry.getConfigurationEntry().getPeersCount() > 0);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (InvalidProtocolBufferException e) {
      LOG.debug("{} cannot be read", file, e);
      return Optional.empty();
    }
  }

  /**
   * Makes sure that the file has these members, durably. Newer members, which came with a snapshot,
   * stay.
   *
   * @throws IOException if that fails; the log must not be purged then
   */
  synchronized void keep(long term, long index, RaftConfigurationProto members) throws IOException {
    Optional<LogEntryProto> found = read();
    if (found
        .filter(entry -> entry.getIndex() > index || isThat(entry, index, members))
        .isEmpty()) {
      LOG.warn("{} was not written completely; writing it again", file);
      write(
          LogEntryProto.newBuilder()
              .setTerm(term)
              .setIndex(index)
              .setConfigurationEntry(members)
              .build());
    } else {
      DurableFiles.syncDirectory(DurableFiles.directoryOf(file));
    }
  }

  private static boolean isThat(LogEntryProto found, long index, RaftConfigurationProto members) {
    return found.getIndex() == index && found.getConfigurationEntry().equals(members);
  }

  /** Replaces the file and syncs it to disk. */
  void write(LogEntryProto members) throws IOException {
    DurableFiles.write(file, members.toByteArray());
  }

  /** Deletes a damaged file. */
  void delete() throws IOException {
    if (Files.deleteIfExists(file)) {
      LOG.warn("removing {}, which is unreadable and not needed", file);
    }
  }
}
