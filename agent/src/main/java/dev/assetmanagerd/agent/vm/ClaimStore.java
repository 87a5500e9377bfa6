package dev.assetmanagerd.agent.vm;

import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.inventory.DiffRangeCodec;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.AnsweredCall;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores this host's claims, one file per VM. Thread-safe, but a caller that changes a claim must
 * hold the VM's lock.
 */
final class ClaimStore {
  private static final Logger log = LoggerFactory.getLogger(ClaimStore.class);

  /** Below AGENT_DIR. */
  static final String DIRECTORY = "claims";

  private final Path root;
  private final DiskSpaceReserve disk;
  private final SaveJournal journal;
  private final Map<String, Claim> byName = new ConcurrentHashMap<>();
  private final IdempotentResponseStore recent;

  ClaimStore(Path root, DiskSpaceReserve disk, SaveJournal journal, IdempotentResponseStore recent)
      throws IOException {
    this.recent = recent;
    this.root = root;
    this.disk = disk;
    this.journal = journal;
    read(
            root,
            e ->
                log.error(
                    "{}; this host has lost its claim, so that VM needs a forced release",
                    e.getMessage()))
        .forEach(claim -> byName.put(claim.getName(), claim));
    byName.keySet().forEach(this::flush);
  }

  static List<Claim> read(Path root, Consumer<IOException> unreadable) throws IOException {
    List<Claim> claims = new ArrayList<>();
    for (Path file : ChecksummedFiles.list(root)) {
      if (!file.toString().endsWith(".tmp")) {
        try {
          claims.add(DiffRangeCodec.compact(Claim.parseFrom(ChecksummedFiles.read(file))));
        } catch (IOException e) {
          unreadable.accept(e);
        }
      }
    }
    return claims;
  }

  /** The claims as they are on disk. */
  Collection<Claim> all() {
    return byName.values();
  }

  /**
   * Returns a claim, updated with the saves that the journal has accepted under it. That lets a
   * single write to the journal accept both a save and its release.
   */
  Optional<Claim> find(String name) {
    Claim stored = byName.get(name);
    if (stored == null) {
      return Optional.empty();
    }
    Claim.Builder claim = stored.toBuilder();
    Predicate<SaveEntry> own = entry -> entry.getSet().getClaim() == stored.getId();
    journal
        .latest(own)
        .filter(entry -> entry.getSet().getSaveNumber() > stored.getSaveNumber())
        .ifPresent(entry -> {
          claim.setSaveNumber(entry.getSet().getSaveNumber()).setLastSave(entry.getToken());
          if (entry.hasDirectory()) {
            claim.setDirectory(entry.getDirectory());
          }
          if (entry.getSave().getRelease()) {
            claim.setState(Claim.State.STATE_RELEASING);
          }
        });
    if (journal.find(claim.getLastSave()).filter(SaveEntry::getDiscarded).isPresent()) {
      // The discarded save may have reached the cluster, so the head is unknown.
      claim.setLastSave(
          journal
              .latest(own.and(entry -> !entry.getDiscarded()))
              .filter(SaveJournal::isPending)
              .map(SaveEntry::getToken)
              .orElse(""));
    }
    return Optional.of(claim.build());
  }

  /** Copies what the journal knows into the claim's file, because the journal forgets old saves. */
  void flush(String name) {
    Optional<Claim> changed = find(name).filter(claim -> !claim.equals(byName.get(name)));
    try {
      if (changed.isPresent()) {
        put(changed.get());
      }
    } catch (IOException e) {
      log.warn("only the journal has the last save of the VM {}: {}", name, e.toString());
    }
  }

  /** When this returns, the claim survives a power cut. */
  @CanIgnoreReturnValue
  Claim put(Claim claim) throws IOException {
    if (claim.getDisputed() || VmOwnership.isReleased(claim)) {
      disk.writeEvenIfFull(fileOf(claim), claim);
    } else {
      disk.write(fileOf(claim), claim);
    }
    byName.put(claim.getName(), claim);
    return claim;
  }

  /** Forgets a claim that has ended, unless another has taken its place. */
  void remove(Claim ended) throws IOException {
    if (byName.getOrDefault(ended.getName(), Claim.getDefaultInstance()).getId() == ended.getId()) {
      find(ended.getName()).filter(VmOwnership::hasRun).ifPresent(this::remember);
      byName.remove(ended.getName());
      Files.deleteIfExists(fileOf(ended));
      DurableFiles.syncDirectory(root);
    }
  }

  /** Keeps nothing that an erasure would have to remove. */
  private void remember(Claim claim) {
    Claim.Builder ended = Claim.newBuilder().setId(claim.getId()).setState(claim.getState());
    ended.setLastSave(claim.getLastSave()).setSaveNumber(claim.getSaveNumber());
    ended.getGrantBuilder().setUid(claim.getGrant().getUid());
    recent.put(keyOf(claim.getName()), AnsweredCall.newBuilder().setEnded(ended).build());
  }

  /** The ids and the save number of the VM's last claim, if it has ended within the last hour. */
  Optional<Claim> lastEnded(String name) {
    return recent.find(keyOf(name)).map(AnsweredCall::getEnded);
  }

  private static String keyOf(String name) {
    return Hashing.sha256().hashUnencodedChars(name).toString();
  }

  private Path fileOf(Claim claim) {
    return root.resolve(claim.getName() + ".claim");
  }
}
