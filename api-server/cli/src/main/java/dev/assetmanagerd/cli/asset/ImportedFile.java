package dev.assetmanagerd.cli.asset;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.MoreFiles;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.image.ImageContent;
import io.grpc.Status;
import java.io.Closeable;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarFile;

/**
 * Unpacks and converts a file on this machine, until it is a raw disk or the archive of a container
 * image.
 */
final class ImportedFile implements Closeable {
  private static final int MAX_STEPS = 6;
  private static final int TAR_BLOCK = 512;
  private static final String CUT_TAR = "the tar archive is cut off or damaged";
  private static final Pattern DISK =
      Pattern.compile(
          "(?i)(.*/)?(?!\\._)[^/]*\\.(raw|img|ext4|qcow2?|vmdk|vhdx?|vdi)(\\.(gz|xz|zst|bz2))?");
  private static final Pattern SUFFIXES =
      Pattern.compile(
          "(?i)(?<=.)(\\.(gz|xz|zst|zstd|bz2|tar|tgz|zip|ova|qcow2?|vmdk|vhdx?|vdi))+$");

  private final Path directory;
  private Path file;
  private boolean temporary;
  private boolean container;

  /**
   * @param directory for the temporary files
   */
  ImportedFile(Path directory) {
    this.directory = directory;
    this.file = directory;
  }

  static CallFailedException refused(String why) {
    return new CallFailedException(Status.Code.INVALID_ARGUMENT, "source: " + why);
  }

  static CallFailedException damaged(String why) {
    return new CallFailedException(Status.Code.DATA_LOSS, "source: " + why);
  }

  static Process start(ProcessBuilder program, String debianPackage) {
    try {
      Process process = program.start();
      Runtime.getRuntime().addShutdownHook(new Thread(process::destroy));
      return process;
    } catch (IOException e) {
      throw new CallFailedException(
          Status.Code.FAILED_PRECONDITION,
          "this needs %s on the PATH; install the package %s"
              .formatted(program.command().get(0), debianPackage));
    }
  }

  static String nameOf(String source) {
    return SUFFIXES
        .matcher(source.replaceFirst("^(https?://[^?#]*).*", "$1").replaceFirst(".*/", ""))
        .replaceFirst("");
  }

  /**
   * @param source a path, a URL, or "-" for standard input
   */
  void fetch(String source) throws IOException {
    if (source.matches("(?i)https?://.*")) {
      // curl knows this machine's proxies, authorities and logins.
      Process curl =
          start(
              new ProcessBuilder(
                  "curl",
                  "--fail",
                  "--silent",
                  "--show-error",
                  "--location",
                  "--globoff",
                  "--proto-redir",
                  source.startsWith("https") ? "=https" : "=http,https",
                  source),
              "curl");
      replaceBy(TemporaryCopy.of(curl.getInputStream(), false, directory));
      if (curl.onExit().join().exitValue() != 0) {
        throw new CallFailedException(
            Status.Code.FAILED_PRECONDITION,
            "source: "
                + Table.shown(new String(curl.getErrorStream().readAllBytes(), UTF_8).strip()));
      }
    } else if (source.equals("-")) {
      replaceBy(TemporaryCopy.of(System.in, false, directory));
    } else if (Files.isRegularFile(Path.of(source))) {
      file = Path.of(source);
    } else if (Files.isReadable(Path.of(source)) && !Files.isDirectory(Path.of(source))) {
      replaceBy(TemporaryCopy.of(new FileInputStream(source), false, directory));
    } else {
      throw refused(
          Table.shown(source)
              + " is not a readable file; pack an OCI directory with tar, and use \"asset pull\" for an image in a registry");
    }
  }

  Path path() {
    return file;
  }

  boolean isContainerImage() {
    return container;
  }

  /** Returns what the result is. */
  ImageContent convert() throws IOException {
    for (int step = 0; step < MAX_STEPS; step++) {
      ImageContent content = content();
      if (content.isVirtualDisk()) {
        convertDisk(content.format());
        return content(); // the guest has written these bytes, so they must not be converted again
      }
      switch (content.format()) {
        case GZIP, XZ, ZSTD, BZIP2 ->
            replaceBy(TemporaryCopy.of(Files.newInputStream(file), true, directory));
        case TAR -> unpackTar();
        case ZIP -> unpackZip();
        default -> {
          return content;
        }
      }
      if (container) {
        return content;
      }
    }
    throw refused("the file is packed more than " + MAX_STEPS + " times");
  }

  private ImageContent content() throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return ImageContent.of(in.readNBytes(ImageContent.HEAD_BYTES));
    }
  }

  private void convertDisk(ImageContent.Format format) throws IOException {
    Path raw = TemporaryCopy.of(InputStream.nullInputStream(), false, directory);
    try {
      new QemuImage(file, format).convertTo(raw);
    } finally {
      replaceBy(raw);
    }
  }

  private void unpackTar() throws IOException {
    try (TarFile tar = openTar()) {
      List<TarArchiveEntry> files =
          tar.getEntries().stream()
              .filter(
                  entry ->
                      entry.isCheckSumOK()
                          && !entry.isDirectory()
                          && !entry.isLink()
                          && !entry.isSymbolicLink())
              .toList();
      container =
          files.stream()
                  .anyMatch(entry -> entry.getName().matches("(\\./)?(oci-layout|manifest\\.json)"))
              && files.stream().noneMatch(entry -> DISK.matcher(entry.getName()).matches());
      if (!container) {
        // An archive that is cut between two files looks whole.
        if (files.stream().noneMatch(entry -> DISK.matcher(entry.getName()).matches())
            && !endsLikeATar()) {
          throw damaged(CUT_TAR);
        }
        replaceBy(
            TemporaryCopy.of(
                tar.getInputStream(diskAmong(files, TarArchiveEntry::getName)), false, directory));
      }
    }
  }

  private boolean endsLikeATar() throws IOException {
    long size = Files.size(file);
    return size % TAR_BLOCK == 0
        && Arrays.equals(
            MoreFiles.asByteSource(file).slice(size - TAR_BLOCK, TAR_BLOCK).read(),
            new byte[TAR_BLOCK]);
  }

  private TarFile openTar() {
    try {
      return new TarFile(file);
    } catch (IOException | IllegalArgumentException e) {
      throw damaged(CUT_TAR);
    }
  }

  private void unpackZip() throws IOException {
    try (ZipFile zip = new ZipFile(file.toFile(), ISO_8859_1)) {
      ZipEntry disk =
          diskAmong(zip.stream().filter(entry -> !entry.isDirectory()).toList(), ZipEntry::getName);
      CheckedInputStream in = new CheckedInputStream(zip.getInputStream(disk), new CRC32());
      replaceBy(TemporaryCopy.of(in, false, directory));
      if (in.getChecksum().getValue() != disk.getCrc()) {
        throw damaged("the disk in the zip archive has a wrong checksum");
      }
    } catch (ZipException | EOFException e) {
      throw damaged("the zip archive is cut off or damaged: " + e.getMessage());
    }
  }

  private static <T> T diskAmong(List<? extends T> files, Function<T, String> name) {
    List<? extends T> disks =
        files.size() == 1
            ? files
            : files.stream().filter(one -> DISK.matcher(name.apply(one)).matches()).toList();
    if (disks.size() != 1) {
      throw refused(
          "the archive has %d disks and no container image. It needs one file such as disk.raw, or must come whole from \"docker save\", not \"docker export\""
              .formatted(disks.size()));
    }
    return disks.get(0);
  }

  private void replaceBy(Path next) throws IOException {
    close();
    file = next;
    temporary = true;
  }

  @Override
  public void close() throws IOException {
    if (temporary) {
      Files.deleteIfExists(file);
    }
  }
}
