package dev.assetmanagerd.storage.blob;

import static dev.assetmanagerd.storage.file.FileModes.lstat;

import dev.assetmanagerd.storage.file.StaleNfsHandleRetry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Lists the content-addressed files in a store's directory, one of its 256 subdirectories at a
 * time.
 */
final class BlobDirectoryListing {
  private static final Pattern SHARD = Pattern.compile("[0-9a-f]{2}");

  private BlobDirectoryListing() {}

  /** Lists the blobs lazily. Reading the stream may throw an {@link UncheckedIOException}. */
  @SuppressWarnings("StreamResourceLeak") // the caller closes it
  static Stream<BlobStat> of(Path root) throws IOException {
    return StaleNfsHandleRetry.retrying(() -> Files.list(root))
        .filter(shard -> SHARD.matcher(name(shard)).matches())
        .filter(shard -> Files.isDirectory(shard, LinkOption.NOFOLLOW_LINKS))
        .flatMap(BlobDirectoryListing::files)
        .flatMap(file -> stat(file, name(file).substring(0, 2) + "/" + name(file)).stream());
  }

  @SuppressWarnings("StreamResourceLeak") // flatMap closes it
  private static Stream<Path> files(Path shard) {
    try {
      return StaleNfsHandleRetry.retrying(() -> Files.list(shard))
          .filter(file -> Sha256.isFileName(name(file)))
          .filter(file -> name(file).startsWith(name(shard)));
    } catch (NoSuchFileException e) {
      return Stream.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Optional<BlobStat> stat(Path file, String location) {
    try {
      BasicFileAttributes attributes = StaleNfsHandleRetry.retrying(() -> lstat(file));
      return attributes.isRegularFile()
          ? Optional.of(
              new BlobStat(location, attributes.size(), attributes.lastModifiedTime().toInstant()))
          : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional.empty(); // deleted since it was listed
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String name(Path path) {
    return String.valueOf(path.getFileName());
  }
}
