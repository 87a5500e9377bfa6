package dev.assetmanagerd.host.prepare;

import com.google.common.cache.CacheBuilder;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMode;
import dev.assetmanagerd.storage.place.PlacementSource;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Formats one disk for each size, and keeps its few blocks in memory. Thread-safe. */
final class EmptyDisks {
  private static final int MAX_KEPT_BYTES = 32 << 20;

  private final Map<Long, PlacementSource.OfBlocks> formatted =
      CacheBuilder.newBuilder()
          .concurrencyLevel(1)
          .maximumWeight(MAX_KEPT_BYTES)
          .<Long, PlacementSource.OfBlocks>weigher((size, disk) -> disk.dataBytes())
          .build()
          .asMap();

  PlacementItem item(String name, long sizeBytes) {
    PlacementSource.OfBlocks disk = formatted.get(sizeBytes); // does not wait for another size
    return new PlacementItem(
        disk != null ? disk : formatted.computeIfAbsent(sizeBytes, EmptyDisks::format),
        name,
        PlacementMode.COPY,
        false,
        0,
        "an empty disk of " + sizeBytes + " bytes");
  }

  private static PlacementSource.OfBlocks format(long sizeBytes) {
    try {
      Path directory = Files.createTempDirectory("assetmanagerd-disk");
      try {
        return read(Ext4Writer.writeEmpty(directory, sizeBytes), sizeBytes);
      } finally {
        MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
      }
    } catch (IOException e) {
      throw ApiErrors.failedPrecondition(
          "this host cannot format an empty disk of " + sizeBytes + " bytes: " + e.getMessage());
    }
  }

  private static PlacementSource.OfBlocks read(Path file, long sizeBytes) throws IOException {
    List<SparseFiles.Data> parts = SparseFiles.findData(file);
    if (parts.stream().mapToLong(SparseFiles.Data::bytes).sum() > MAX_KEPT_BYTES) {
      throw new IOException("the temporary directory has no sparse files");
    }
    Map<Long, ByteBuffer> data = new TreeMap<>();
    try (RandomAccessFile in = new RandomAccessFile(file.toFile(), "r")) {
      for (SparseFiles.Data part : parts) {
        byte[] bytes = new byte[(int) part.bytes()];
        in.seek(part.start());
        in.readFully(bytes);
        data.put(part.start(), ByteBuffer.wrap(bytes));
      }
    }
    return new PlacementSource.OfBlocks(sizeBytes, data);
  }
}
