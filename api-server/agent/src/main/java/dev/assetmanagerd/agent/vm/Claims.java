package dev.assetmanagerd.agent.vm;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.catalog.CheckedFiles;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.base.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This host's claims, with a file for each. Thread-safe, but the caller takes turns for each VM.
 */
public final class Claims {
  private static final Logger log = LoggerFactory.getLogger(Claims.class);

  private final Path root;
  private final SnapshotJournal journal;
  private final Map<String, Claim> byName = new ConcurrentHashMap<>();

  public Claims(Path root, SnapshotJournal journal) throws IOException {
    this.root = root;
    this.journal = journal;
    for (Path file : CheckedFiles.list(root)) {
      if (!file.toString().endsWith(".tmp")) {
        try {
          Claim claim = Claim.parseFrom(CheckedFiles.read(file));
          byName.put(claim.getName(), claim);
        } catch (IOException e) {
          log.error(
              "{}; this host has lost its claim, so that VM needs a forced release",
              e.getMessage());
        }
      }
    }
  }

  /** As they were stored. */
  public Collection<Claim> all() {
    return byName.values();
  }

  /**
   * Returns a claim with what the journal has accepted under it. So one write accepts a save and
   * its release.
   */
  public Optional<Claim> find(String name) {
    Claim stored = byName.get(name);
    if (stored == null) {
      return Optional.empty();
    }
    Claim.Builder claim = stored.toBuilder();
    Predicate<Publication> own = entry -> entry.getSet().getClaim() == stored.getId();
    journal
        .latest(own)
        .filter(entry -> entry.getSet().getSaveNumber() > stored.getSaveNumber())
        .ifPresent(
            entry -> {
              claim.setSaveNumber(entry.getSet().getSaveNumber()).setLastSave(entry.getToken());
              if (entry.hasDirectory()) {
                claim.setDirectory(entry.getDirectory());
              }
              if (entry.getSave().getRelease()) {
                claim.setState(Claim.State.STATE_RELEASING);
              }
            });
    if (journal.find(claim.getLastSave()).filter(Publication::getDiscarded).isPresent()) {
      // The discarded one may have reached the cluster.
      claim.setLastSave(
          journal
              .latest(own.and(entry -> !entry.getDiscarded()))
              .filter(SnapshotJournal::isPending)
              .map(Publication::getToken)
              .orElse(""));
    }
    if (!claim.build().equals(stored)) {
      try {
        put(claim);
      } catch (IOException e) {
        log.warn("only the journal has the last save of the VM {}: {}", name, e.toString());
      }
    }
    return Optional.of(claim.build());
  }

  /** When this returns, the claim survives a power cut. */
  @CanIgnoreReturnValue
  Claim put(Claim.Builder changed) throws IOException {
    Claim claim = changed.build();
    CheckedFiles.createDirectory(root);
    DurableFiles.write(fileOf(claim), CheckedFiles.encode(claim));
    byName.put(claim.getName(), claim);
    return claim;
  }

  /** Forgets a claim that has ended, unless another has taken its place. */
  void remove(Claim ended) throws IOException {
    if (byName.getOrDefault(ended.getName(), Claim.getDefaultInstance()).getId() == ended.getId()) {
      byName.remove(ended.getName());
      Files.deleteIfExists(fileOf(ended));
      DurableFiles.syncDirectory(root);
    }
  }

  private Path fileOf(Claim claim) {
    return root.resolve(claim.getName() + ".claim");
  }
}
