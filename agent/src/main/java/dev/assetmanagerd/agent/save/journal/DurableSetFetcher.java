package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheReservations;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Gets the files of the durable sets that saves build on. Thread-safe; blocks. */
public record DurableSetFetcher(BlobCache cache, SetFiles stored, Duration fetchTimeout) {
  // Uploads must not wait long for space in the cache, because only they may be able to free it.
  private static final Duration SPACE_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration BASE_TIMEOUT = Duration.ofMinutes(1);

  /** The quickest way to check a file's plain bytes; empty if the file is not durable. */
  Optional<Checksum> checksum(KnownSet set, SetFile file) {
    if (file.getChecksum().isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        file.hasPack()
            ? checksum(SetFiles.plainName(file), SetFiles.digestOf(file))
            : checksumOfMember(set, file.getChecksum()));
  }

  private Checksum checksumOfMember(KnownSet set, String checksum) {
    return checksum(
        checksum,
        set.getMembersList().stream()
            .filter(member -> member.getChecksum().equals(checksum))
            .findAny()
            .map(stored.files().digests()::of)
            .orElse(""));
  }

  private Checksum checksum(String cacheName, String sparseDigest) {
    OptionalInt crc = cache.crc(new Sha256(cacheName));
    if (crc.isPresent()) {
      return PendingSaveFiles.checksumOf(crc.getAsInt());
    }
    Checksum.Builder checksum = Checksum.newBuilder();
    return (sparseDigest.isEmpty()
            ? checksum.setSha256(cacheName)
            : checksum.setSparseDigest(sparseDigest))
        .build();
  }

  /** Returns a file if the cache has it, plain or packed. */
  Optional<DiffParentFile> asParent(KnownSet set, SetFile file) throws IOException {
    Optional<LocalBlob> plain = stored.cached(file);
    if (plain.isPresent() || !file.hasPack()) {
      return plain.map(blob ->
          DiffParentFile.of(
              new DiffParentFile.Link(blob, checksum(set, file), /* trusted= */ true)));
    }
    List<DiffParentFile.Link> members = new ArrayList<>();
    for (String checksum : Manifests.checksums(file)) {
      Optional<LocalBlob> member = cached(set, checksum);
      if (member.isEmpty()) {
        members.forEach(link -> link.blob().close());
        return Optional.empty();
      }
      members.add(
          new DiffParentFile.Link(
              member.get(), Optional.of(checksumOfMember(set, checksum)), /* trusted= */ true));
    }
    return Optional.of(DiffParentFile.of(members, /* packed= */ true));
  }

  private Optional<LocalBlob> cached(KnownSet set, String checksum) throws IOException {
    Optional<Asset> member =
        set.getMembersList().stream().filter(one -> one.getChecksum().equals(checksum)).findAny();
    return member.isEmpty() ? Optional.empty() : stored.files().cached(member.get());
  }

  /**
   * The pages in which a file differs from the base of its next pack; empty if the cache cannot
   * tell.
   */
  public Optional<List<Data>> changesSinceBase(SetFile file) throws IOException {
    if (Manifests.isLayered(file)) {
      return cache.has(PageHashTableCache.nameOf(file)) ? Optional.of(List.of()) : Optional.empty();
    }
    List<String> members = Manifests.checksums(file);
    if (members.isEmpty() || !cache.has(new Sha256(members.getLast()))) {
      return Optional.empty();
    }
    if (members.size() == 1) {
      return Optional.of(List.of());
    }
    try (LocalBlob pack =
        cache
            .holdCached(new Sha256(file.getChecksum()), Manifests.storedBytes(file))
            .orElse(null)) {
      return pack == null ? Optional.empty() : Optional.of(Packs.pages(pack.path(), true));
    } catch (BadPackException e) {
      return Optional.empty();
    }
  }

  LocalBlob hold(KnownSet set, String name) throws IOException {
    return stored.hold(
        JournalMessages.file(set, name).orElseThrow(),
        checksum -> JournalMessages.member(set, checksum),
        fetchTimeout);
  }

  /** Returns the raw bytes of a member that a pack builds on. */
  public LocalBlob holdBase(Asset member, long dataBytes) throws IOException {
    if (!stored.files().needsNoFetch(member)) {
      try (CacheReservations reservations = cache.reservations()) {
        reservations.grow(Math.min(dataBytes, member.getSizeBytes()), SPACE_TIMEOUT);
      }
    }
    return stored.files().hold(member, BASE_TIMEOUT);
  }
}
