package dev.assetmanagerd.cli.base;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A new file that only its owner may read, or a stream such as a FIFO. It gets its content when
 * that is complete.
 *
 * @param partial the file until then; it is deleted when the process ends
 */
public record SecretFile(Path named, OutputFile target, Path partial, FileChannel channel)
    implements AutoCloseable {
  /** Only a stream, or a link to one, may have the name already. */
  public static SecretFile create(Path named) throws IOException {
    OutputFile target = OutputFile.of(named);
    if (target.isRegular()
        ? Files.exists(named, LinkOption.NOFOLLOW_LINKS)
        : !target.isStandardOutput() && Files.isDirectory(named)) {
      throw new FileAlreadyExistsException(named.toString(), null, "already exists");
    }
    Path partial = target.newPart();
    return new SecretFile(
        named, target, partial, FileChannel.open(partial, StandardOpenOption.WRITE));
  }

  /** Flushes the file and gives it its name. Fails if the name was taken meanwhile. */
  public void publish() throws IOException {
    if (target.isRegular()) {
      channel.force(true);
      Files.move(partial, named);
      OutputFile.syncName(named.toAbsolutePath());
    } else {
      target.stream(partial);
    }
  }

  @Override
  public void close() throws IOException {
    try (channel) {
      Files.deleteIfExists(partial);
    }
  }
}
