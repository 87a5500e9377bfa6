package dev.assetmanagerd.agent;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.set.Manifests;
import dev.assetmanagerd.set.SetUpload;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.IncomingBlob;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The files of one snapshot, copied from a VM's directory into reserved room of the cache. For one
 * thread at a time.
 */
final class SnapshotCopy implements AutoCloseable {
  /**
   * @param base the parent's file of the same name
   */
  private record Copied(
      SnapshotFile wanted, VmFile source, IncomingBlob copy, Optional<Asset> base) {}

  private final BlobCache cache;
  private final AssetFiles files;
  private final Duration fetchTimeout;
  private final List<Copied> copied = new ArrayList<>();
  private final Map<String, LocalBlob> basesOfDiffs = new HashMap<>();
  private final Variant.Builder variant = Variant.newBuilder();

  SnapshotCopy(BlobCache cache, AssetFiles files, Duration fetchTimeout) {
    this.cache = cache;
    this.files = files;
    this.fetchTimeout = fetchTimeout;
  }

  /**
   * Does all that the VM must be paused for.
   *
   * @param parent its files with their members
   */
  void copy(VmFiles directory, List<SnapshotFile> wanted, Map<SetFile, Asset> parent)
      throws IOException {
    for (SnapshotFile file : wanted) {
      add(
          file,
          directory.file(file.getSource().isEmpty() ? file.getName() : file.getSource()),
          parent);
    }
    parent.forEach(
        (file, member) -> {
          if (file.getShared()
              && !file.getSecret()
              && wanted.stream().noneMatch(named -> named.getName().equals(file.getName()))) {
            variant.addFiles(file.toBuilder().setAssetId(member.getId()));
          }
        });
    for (Copied file : copied) {
      Answers.checkAwaited();
      cache.makeRoomOnDisk(file.source().dataBytes());
      file.source().copyTo(file.copy().file());
    }
    for (Copied file : copied) {
      file.source().requireUnchanged();
    }
  }

  private void add(SnapshotFile wanted, VmFile source, Map<SetFile, Asset> parent)
      throws IOException {
    SetFile.Builder file =
        variant
            .addFilesBuilder()
            .setName(wanted.getName())
            .setShared(wanted.getShared())
            .setSizeBytes(source.sizeBytes());
    Optional<Asset> base =
        parent.entrySet().stream()
            .filter(old -> old.getKey().getName().equals(wanted.getName()))
            .map(Map.Entry::getValue)
            .findFirst();
    if (base.isPresent() && isUnchangedLink(source, base.get())) {
      file.setAssetId(base.get().getId()).setChecksum(base.get().getChecksum());
      return;
    }
    long bytes = source.dataBytes();
    if (wanted.getDiff()) {
      if (base.isEmpty() || base.get().getSizeBytes() != source.sizeBytes()) {
        throw ApiErrors.invalid(
            "files",
            wanted.getName(),
            "is a diff, so it needs a parent with a file of this name and of "
                + source.sizeBytes()
                + " bytes");
      }
      source.findExactHoles();
      LocalBlob held = files.hold(base.get(), fetchTimeout);
      basesOfDiffs.put(wanted.getName(), held);
      bytes = Math.min(source.sizeBytes(), bytes + SparseFiles.dataBytes(held.path()));
    }
    Optional<IncomingBlob> room = cache.incoming(bytes);
    if (room.isEmpty()) {
      throw ApiErrors.resourceExhausted(
          "files: %s needs %d bytes, and MAX_CACHE_SIZE or the disk of the cache leaves no room for them"
              .formatted(ApiErrors.quoted(wanted.getName()), bytes));
    }
    copied.add(new Copied(wanted, source, room.get(), base));
  }

  /**
   * Holding the file makes the cache check it. After an eviction, the link is the only trace, so
   * the bytes decide.
   */
  private boolean isUnchangedLink(VmFile source, Asset member) throws IOException {
    if (!source.hasOtherLinks()) {
      return false;
    }
    try (LocalBlob blob = files.hold(member, fetchTimeout)) {
      return source.hasBytesOf(blob.path());
    }
  }

  /** Returns the error for the caller. */
  RuntimeException explain(IOException failure) {
    String message = "files: cannot copy them to the cache: " + FileText.describe(failure);
    return !copied.isEmpty()
            && DiskFailure.of(failure, copied.get(0).copy().file().resolveSibling(""), 0)
                == DiskFailure.NO_SPACE
        ? ApiErrors.resourceExhausted(message)
        : ApiErrors.failedPrecondition(message);
  }

  Variant.Builder variant() {
    return variant;
  }

  /** Merges the diffs, and returns the files to upload. */
  List<SetUpload.NewFile> complete() throws IOException {
    for (Copied file : copied) {
      LocalBlob base = basesOfDiffs.get(file.wanted().getName());
      if (base != null) {
        file.source().fillHoles(file.copy().file(), base.path());
      }
    }
    return copied.stream()
        .map(
            file ->
                new SetUpload.NewFile(file.copy().file(), file.base().map(Asset::getId).orElse("")))
        .toList();
  }

  /** Leaves the files in the cache, under the checksums that the node has computed. */
  void keep(Manifest stored, SetUpload upload) throws IOException {
    Map<String, SetFile> byName = Maps.uniqueIndex(Manifests.files(stored), SetFile::getName);
    for (Copied file : copied) {
      file.copy()
          .adoptSecret(
              new Sha256(Objects.requireNonNull(byName.get(file.wanted().getName())).getChecksum()),
              upload.sparseDigest(file.copy().file()));
    }
  }

  @Override
  public void close() {
    copied.forEach(file -> file.copy().close());
    basesOfDiffs.values().forEach(LocalBlob::close);
  }
}
