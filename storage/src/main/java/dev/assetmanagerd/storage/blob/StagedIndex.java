package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.IoSteps;
import dev.assetmanagerd.storage.index.IndexWriter;
import dev.assetmanagerd.storage.stream.SteppedFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The block index of a {@link Spool}, in a file beside it. Small blobs never create the file. */
final class StagedIndex {
  private final IoSteps steps;
  private final Path path;
  private final IndexWriter writer;
  private volatile @Nullable SteppedFile file;
  private volatile boolean deleted;

  StagedIndex(IoSteps steps, Path path) throws IOException {
    this.steps = steps;
    this.path = path;
    this.writer =
        new IndexWriter(
            new OutputStream() {
              @Override
              public void write(int value) throws IOException {
                write(new byte[] {(byte) value}, 0, 1);
              }

              @Override
              public void write(byte[] bytes, int offset, int length) throws IOException {
                // Copied, because a write that timed out may still read its buffer later.
                file().write(ByteBuffer.wrap(Arrays.copyOfRange(bytes, offset, offset + length)));
              }
            });
  }

  private SteppedFile file() throws IOException {
    SteppedFile created = file == null ? SteppedFile.create(steps, path) : file;
    file = created;
    if (deleted) {
      created.delete(); // the pipeline may still run after the spool was closed
    }
    return created;
  }

  ByteSink sink() {
    return writer;
  }

  Path finish() throws IOException {
    writer.finish();
    file().flush();
    var unused = file().finish();
    return path;
  }

  void delete() {
    deleted = true;
    SteppedFile created = file;
    if (created != null) {
      created.delete();
    }
  }
}
