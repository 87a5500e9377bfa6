package dev.assetmanagerd.agent;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.catalog.OfflineCatalog;
import dev.assetmanagerd.agent.save.SaveRunner;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.vm.HostVmCalls;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.VmFilesInUse;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the pending saves and the cached files of erased VMs from this host.
 *
 * <p>An erasure lists only the blobs that the store still had, and a cache may hold older ones. So
 * the cache loses every secret file that no remaining asset, directory or pending save accounts
 * for. This needs no history, and also finds what an older agent has left behind. Blocks.
 */
record ErasedVmCleanup(
    HostVmCalls vms,
    SaveRunner saves,
    SaveJournal journal,
    UploadQueue uploads,
    SetFiles setFiles,
    VmDirectoryRecords directories,
    OfflineCatalog catalog,
    BlobCache cache,
    VmFilesInUse prepares) {
  private static final Logger log = LoggerFactory.getLogger(ErasedVmCleanup.class);

  /** If this throws, it must be repeated. */
  void erase(List<Erasure> erasures) throws IOException {
    ErasedSaves erased = new ErasedSaves(erasures);
    // First, because a save that ends meanwhile may be too late to be discarded.
    boolean wasSaving = erasures.stream().map(Erasure::getName).anyMatch(saves::isSaving);
    for (Erasure erasure : erasures) {
      for (SaveEntry entry : Lists.reverse(journal.pendingOf(erasure.getName()))) {
        if (ErasedSaves.include(erasure, entry, vms.uidOf(entry.getSet().getClaim()))
            && uploads.discard(entry)) {
          log.info("save {} is discarded, because its VM was erased", entry.getSet().getId());
        }
      }
    }
    List<Sha256> blobs =
        erasures.stream()
            .flatMap(erasure -> erasure.getLocationsList().stream())
            .flatMap(location -> Sha256.ofLocation(location).stream())
            .toList();
    Set<String> checksums = blobs.stream().map(Sha256::hex).collect(Collectors.toSet());
    catalog.forgetErased(known ->
        checksums.contains(known.getAsset().getChecksum())
            || erased.include(known.getSnapshot(), known.getAsset().getCreatedAt()));

    boolean wasInUse = isInUse(erasures); // a prepare that ends meanwhile leaves files in the cache
    List<Sha256> cached = cache.digests(); // first, so that a file that arrives meanwhile stays
    Set<String> needed = needed(erased);
    cached.stream()
        .filter(file ->
            !needed.contains(file.hex()) && (Sha256.isMadeUp(file.hex()) || cache.isSecret(file)))
        .forEach(cache::evict);
    if (!cache.erase(blobs) || wasSaving || wasInUse || isInUse(erasures)) {
      throw new IOException(
          "a file of an erased VM cannot be deleted yet, because a call still uses it");
    }
    for (Erasure erasure : erasures) {
      // Its upload will show whether such a save is lost, or belongs to a later VM.
      if (journal.pendingOf(erasure.getName()).stream()
          .anyMatch(entry -> ErasedSaves.mayInclude(erasure, entry))) {
        throw new IOException(
            "the erasure cannot finish yet, because a pending save may belong to the"
                + " erased VM "
                + erasure.getName());
      }
    }
  }

  /** Whether the host has nothing that an erasure could concern. */
  boolean isEmpty() {
    // In this order, because a file that is in use enters the cache.
    return prepares.isEmpty()
        && directories.all().isEmpty()
        && journal.pending().isEmpty()
        && catalog.saves().isEmpty()
        && cache.filesHeld() == 0;
  }

  private boolean isInUse(List<Erasure> erasures) {
    return erasures.stream().map(Erasure::getName).anyMatch(prepares::includes);
  }

  /** The names in the cache that images and other VMs need. */
  private Set<String> needed(ErasedSaves erased) {
    Set<String> names = new HashSet<>();
    List<SetFile> files = new ArrayList<>();
    for (KnownAsset known : Iterables.concat(catalog.known(), catalog.state().getMissingList())) {
      // The file of a save counts only through its set.
      if (known.getAsset().getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE) {
        names.add(known.getAsset().getChecksum());
        names.addAll(known.getMembersMap().keySet());
        catalog
            .set(known.getAsset().getId())
            .ifPresent(set -> files.addAll(Manifests.files(set.manifest())));
      }
    }

    Stream.concat(
            journal.pending().stream().map(SaveEntry::getParent),
            directories.all().stream()
                .map(DirectoryRecord::getLast)
                .filter(set -> !isOfErasedVm(set, erased)))
        .forEach(set -> files.addAll(journal.current(set).getVariant().getFilesList()));
    for (SetFile file : files) {
      names.addAll(Manifests.checksums(file));
      names.addAll(setFiles.derivedNames(file));
    }
    return names;
  }

  private boolean isOfErasedVm(KnownSet set, ErasedSaves erased) {
    KnownSet current = journal.current(set);
    long createdAt =
        current.getMembersList().stream().mapToLong(Asset::getCreatedAt).max().orElse(0);
    return erased.include(set.getInfo(), createdAt) || erased.include(current.getInfo(), createdAt);
  }
}
