package dev.assetmanagerd.clustertests.bench;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/** Makes images with mke2fs. */
record Ext4Images(Path directory) {
  private static final int FILE_BYTES = 256 << 10;

  /** Returns an image whose files have random bytes, which do not shrink. */
  Path random(int seed, long imageBytes, long dataBytes) throws Exception {
    Path tree = Files.createDirectories(directory.resolve("tree"));
    for (int i = 0; i < dataBytes / FILE_BYTES; i++) {
      Files.copy(
          new RandomContent(seed * 100_000L + i, FILE_BYTES).open(), tree.resolve("file-" + i));
    }
    Path image = image(tree, "random-" + seed, imageBytes);
    MoreFiles.deleteRecursively(tree, RecursiveDeleteOption.ALLOW_INSECURE);
    return image;
  }

  /**
   * Returns two images of files from this machine's /usr. In the second, every fiftieth file has
   * other bytes and has grown, so that the files after it move.
   */
  List<Path> versions(long dataBytes) throws Exception {
    Path tree = directory.resolve("usr");
    List<Path> files = copyOfUsr(tree, dataBytes);
    Path first = image(tree, "first", 4 * dataBytes);
    Collections.shuffle(files, new Random(1));
    for (int i = 0; i < files.size() / 50; i++) {
      Path file = files.get(i);
      Files.copy(
          new RandomContent(i, Files.size(file) + 5000).open(),
          file,
          StandardCopyOption.REPLACE_EXISTING);
    }
    return List.of(first, image(tree, "second", 4 * dataBytes));
  }

  private static List<Path> copyOfUsr(Path tree, long dataBytes) throws IOException {
    Path usr = Path.of("/usr");
    List<Path> copies = new ArrayList<>();
    Files.walkFileTree(
        usr,
        new SimpleFileVisitor<>() {
          private long bytes;

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            if (attributes.isRegularFile()
                && attributes.size() < dataBytes / 100
                && Files.isReadable(file)) {
              Path copy = tree.resolve(usr.relativize(file));
              MoreFiles.createParentDirectories(copy);
              copies.add(Files.copy(file, copy));
              bytes += attributes.size();
            }
            return bytes < dataBytes ? FileVisitResult.CONTINUE : FileVisitResult.TERMINATE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException e) {
            return FileVisitResult.CONTINUE;
          }
        });
    return copies;
  }

  private Path image(Path tree, String name, long bytes) throws Exception {
    Path image = directory.resolve(name + ".ext4");
    PrepareBench.command(
        "/sbin/mke2fs",
        "-q",
        "-t",
        "ext4",
        "-b",
        "4096",
        "-d",
        tree.toString(),
        image.toString(),
        (bytes >> 20) + "M");
    return image;
  }

  /** Returns the bytes of the blocks that are not zeros. */
  static long dataBytes(Path image) throws IOException {
    long data = 0;
    try (InputStream in = Files.newInputStream(image)) {
      byte[] block = new byte[SparseFiles.BLOCK_BYTES];
      while (in.readNBytes(block, 0, block.length) > 0) {
        data += SparseFiles.isZero(ByteBuffer.wrap(block)) ? 0 : block.length;
      }
    }
    return data;
  }
}
