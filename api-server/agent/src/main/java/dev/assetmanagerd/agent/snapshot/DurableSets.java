package dev.assetmanagerd.agent.snapshot;

import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication.Checksum;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheRoom;
import dev.assetmanagerd.storage.cache.LocalBlob;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** Gets the files of the durable sets that snapshots build on. Thread-safe; blocks. */
record DurableSets(BlobCache cache, SetFiles stored, Duration fetchTimeout) {
  // Uploads must not wait long for room in the cache, because only they may be able to free it.
  private static final Duration ROOM_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration BASE_TIMEOUT = Duration.ofMinutes(1);

  /** The name of a file's plain bytes in the cache; empty if the file is not durable. */
  static String cacheName(SetFile file) {
    return file.hasPack() ? SetFiles.nameOf(file).hex() : file.getChecksum();
  }

  /** The quickest way to check a file's plain bytes; empty if the file is not durable. */
  Optional<Checksum> checksum(KnownSet set, SetFile file) {
    if (file.getChecksum().isEmpty()) {
      return Optional.empty();
    }
    String sparse =
        file.hasPack()
            ? file.getPack().getSparseDigest()
            : set.getMembersList().stream()
                .filter(member -> member.getChecksum().equals(file.getChecksum()))
                .findAny()
                .map(stored.files().digests()::of)
                .orElse("");
    Checksum.Builder checksum = Checksum.newBuilder();
    return Optional.of(
        (sparse.isEmpty()
                ? checksum.setSha256(file.getChecksum())
                : checksum.setSparseDigest(sparse))
            .build());
  }

  LocalBlob hold(KnownSet set, String name) throws IOException {
    return hold(set, name, fetchTimeout);
  }

  private LocalBlob hold(KnownSet set, String name, Duration timeout) throws IOException {
    return stored.hold(
        KnownSets.file(set, name).orElseThrow(),
        checksum -> KnownSets.member(set, checksum),
        timeout);
  }

  /** Reads what the cache has of a file, and fetches the damaged parts again. */
  LocalBlob holdVerified(KnownSet set, String name) throws IOException {
    SetFile file = KnownSets.file(set, name).orElseThrow();
    Set<String> names = new HashSet<>(Manifests.checksums(file));
    names.add(cacheName(file));
    names.remove("");
    for (String cached : names) {
      var unused = cache.verify(new Sha256(cached));
    }
    return hold(set, name);
  }

  /** Returns false if the cache had a damaged copy of a member, which it has now set aside. */
  boolean verify(Asset member) throws IOException {
    return cache.verify(new Sha256(member.getChecksum()));
  }

  /** Returns the raw bytes of a member that a pack builds on. */
  LocalBlob holdBase(Asset member, long dataBytes) throws IOException {
    if (!stored.files().needsNoFetch(member)) {
      try (CacheRoom room = cache.room()) {
        room.grow(Math.min(dataBytes, member.getSizeBytes()), ROOM_TIMEOUT);
      }
    }
    return stored.files().hold(member, BASE_TIMEOUT);
  }

  /** Brings the plain bytes of a file into the cache. */
  void expand(KnownSet set, String name) throws IOException {
    hold(set, name, ROOM_TIMEOUT).close();
  }
}
