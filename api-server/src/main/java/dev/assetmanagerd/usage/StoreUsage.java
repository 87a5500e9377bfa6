package dev.assetmanagerd.usage;

import com.google.common.collect.Iterators;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.garbage.v1.GetStoreUsageResponse;
import dev.assetmanagerd.garbage.v1.GetStoreUsageResponse.Kind;
import dev.assetmanagerd.garbage.v1.GetStoreUsageResponse.Part;
import dev.assetmanagerd.garbage.v1.GetStoreUsageResponse.Split;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.table.blob.BlobHolders.Holder;
import dev.assetmanagerd.registry.table.blob.BlobUsers;
import dev.assetmanagerd.registry.table.blob.BlobUsers.Users;
import dev.assetmanagerd.storage.blob.BlobSidecar;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.store.Store;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Adds up one listing of the store. Each file counts once, so the total is that of the listing
 * whatever the registry says. The registry is asked about a few files at a time, in short reads, so
 * neither memory nor SQLite's log grows with the store. For one call.
 */
final class StoreUsage {
  private static final int BATCH = 256;
  private static final int PARTS_MAX = 5000;
  private static final int VALUE_BYTES_MAX = 1 << 20;

  private record Key(Kind kind, Split split, String value) {
    Key(Kind kind) {
      this(kind, Split.SPLIT_UNSPECIFIED, "");
    }
  }

  private final RegistryAccess registry;
  private final StorageBackend backend;
  private final String label;
  private final Map<Key, Part.Builder> parts = new HashMap<>();
  private int valueBytes;

  /**
   * @param label empty to split nothing
   */
  StoreUsage(RegistryAccess registry, StorageBackend backend, String label) {
    this.registry = registry;
    this.backend = backend;
    this.label = label;
  }

  /**
   * @param check throws if the listing must stop
   */
  GetStoreUsageResponse of(BlobStore store, Runnable check) throws IOException {
    IndirectlyUsedFiles indirect = new IndirectlyUsedFiles(registry, store, check);
    try (Stream<BlobStat> files = store.files().wholeStore()) {
      for (var batches = Iterators.partition(files.iterator(), BATCH); batches.hasNext(); ) {
        check.run();
        List<BlobStat> batch = batches.next();
        List<Key> keys =
            registry.readLocal(
                view -> batch.stream().map(file -> keyOf(view, file.location())).toList());
        for (int i = 0; i < batch.size(); i++) {
          Key key = keys.get(i);
          // Operators delete foreign files by hand, so none of them may be needed.
          if (key.kind() == Kind.KIND_FOREIGN) {
            key = indirect.locationOf(batch.get(i).location()).map(this::keyOf).orElse(key);
          }
          add(key, batch.get(i).sizeBytes());
        }
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    GetStoreUsageResponse.Builder response = GetStoreUsageResponse.newBuilder();
    parts.values().stream()
        .map(Part.Builder::build)
        .sorted(
            Comparator.comparing(Part::getKind)
                .thenComparing(Part::getBytes, Comparator.reverseOrder())
                .thenComparing(Part::getSplit)
                .thenComparing(Part::getLabelValue))
        .forEach(part ->
            response
                .addParts(part)
                .setTotalBytes(response.getTotalBytes() + part.getBytes())
                .setTotalFiles(response.getTotalFiles() + part.getFiles()));
    return response.build();
  }

  private void add(Key wanted, long bytes) {
    boolean full = parts.size() >= PARTS_MAX || valueBytes >= VALUE_BYTES_MAX;
    Key key =
        full && wanted.split() == Split.SPLIT_VALUE && !parts.containsKey(wanted)
            ? new Key(wanted.kind(), Split.SPLIT_MORE_VALUES, "")
            : wanted;
    Part.Builder part = parts.get(key);
    if (part == null) {
      part = Part.newBuilder().setKind(key.kind()).setSplit(key.split()).setLabelValue(key.value());
      parts.put(key, part);
      valueBytes += part.getLabelValueBytes().size();
    }
    part.setBytes(part.getBytes() + bytes).setFiles(part.getFiles() + 1);
  }

  private Key keyOf(String location) {
    return registry.readLocal(view -> keyOf(view, location));
  }

  private Key keyOf(RegistryView view, String name) {
    if (name.startsWith(".")) {
      return new Key(UploadPartStore.isOfUpload(name) ? Kind.KIND_UPLOADS : Kind.KIND_METADATA);
    }
    BlobRef blob = new BlobRef(backend, BlobSidecar.blobOf(name));
    BlobUsers all = new BlobUsers(view.context());
    Users users = all.first(blob).orElse(null);
    if (users == null) {
      return new Key(withoutAssets(view, blob.location()));
    }
    Kind kind =
        switch (users) {
          case IMAGES -> Kind.KIND_IMAGES;
          case SAVES -> Kind.KIND_SAVES;
          case DELETED -> Kind.KIND_DELETED;
        };
    if (label.isEmpty()) {
      return new Key(kind);
    }
    List<Optional<String>> values = all.labelValues(blob, users, label);
    return values.size() > 1
        ? new Key(kind, Split.SPLIT_SHARED, "")
        : values
            .getFirst()
            .map(value -> new Key(kind, Split.SPLIT_VALUE, value))
            .orElseGet(() -> new Key(kind, Split.SPLIT_UNLABELLED, ""));
  }

  private Kind withoutAssets(RegistryView view, String location) {
    Set<Holder> holders = view.blobs().holders().of(backend.getNumber(), location);
    if (holders.contains(Holder.UPLOAD)) {
      return Kind.KIND_UPLOADS;
    }
    if (holders.contains(Holder.BACKUP)) {
      return Kind.KIND_KEPT_FOR_BACKUPS;
    }
    if (view.blobs().isCondemned(backend, location)) {
      return Kind.KIND_BEING_DELETED;
    }
    if (Store.isMarker(location)) {
      return Kind.KIND_METADATA;
    }
    return Sha256.isLocationOfAny(location) ? Kind.KIND_ORPHANS : Kind.KIND_FOREIGN;
  }
}
