package dev.assetmanagerd.cli.asset;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.io.ByteSource;
import com.google.common.io.ByteStreams;
import com.google.common.io.MoreFiles;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.archive.Archive;
import dev.assetmanagerd.archive.BadImageException;
import dev.assetmanagerd.archive.TarIndex;
import dev.assetmanagerd.archive.TarReader;
import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.image.PartitionTable;
import dev.assetmanagerd.oci.ContainerDisk;
import dev.assetmanagerd.oci.LocalContainerImage;
import dev.assetmanagerd.oci.OciImageLayout;
import dev.assetmanagerd.oci.Platform;
import dev.assetmanagerd.packing.Decompression;
import io.grpc.Status;
import java.io.Closeable;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;

/**
 * Unpacks and converts a file on this machine, until it is a raw disk or the archive of a container
 * image.
 */
final class ImportFileConverter implements Closeable {
  private static final int MAX_STEPS = 6;
  private static final String NO_END_MARKER = "the tar archive has no end marker";
  private static final Pattern SUFFIXES =
      Pattern.compile(
          "(?i)(?<=.)(\\.(gz|xz|zst|zstd|bz2|tar|tgz|zip|ova|qcow2?|vmdk|vhdx?|vdi))+$");

  private final Path directory;
  private final String platform;
  private final List<String> warnings = new ArrayList<>();

  // Each of these two becomes empty when the archive that it applies to has been unpacked.
  private String wantedImage;
  private String wantedDisk;

  private Path file;
  private String fileName = "";
  private boolean temporary;
  private boolean container;
  private boolean containerDisk;
  private boolean wantsBootFile;

  /**
   * The image, the disk and the platform pick one of several, and may be empty.
   *
   * @param directory for the temporary files
   */
  ImportFileConverter(Path directory, String image, String disk, String platform) {
    this.directory = directory;
    this.file = directory;
    this.wantedImage = image;
    this.wantedDisk = disk;
    this.platform = platform;
  }

  static CallFailedException refused(String why) {
    return new CallFailedException(Status.Code.INVALID_ARGUMENT, "source: " + why);
  }

  static CallFailedException damaged(String why) {
    return new CallFailedException(Status.Code.DATA_LOSS, "source: " + why);
  }

  static TimedProcess start(ProcessBuilder program, String debianPackage) {
    try {
      TimedProcess process =
          TimedProcess.start(program.command().getFirst(), program, Duration.ofDays(1));
      Runtime.getRuntime().addShutdownHook(new Thread(process::close));
      return process;
    } catch (IOException e) {
      throw new CallFailedException(
          Status.Code.FAILED_PRECONDITION,
          "this needs %s on the PATH; install the package %s"
              .formatted(program.command().getFirst(), debianPackage));
    }
  }

  static String nameOf(String source) {
    return SUFFIXES.matcher(fileNameOf(source)).replaceFirst("");
  }

  private static String fileNameOf(String source) {
    return source.replaceFirst("^(https?://[^?#]*).*", "$1").replaceFirst(".*/", "");
  }

  /**
   * @param source a path, a URL, or "-" for standard input
   */
  void fetch(String source) throws IOException {
    fileName = fileNameOf(source);
    if (CurlDownload.isUrl(source)) {
      var _ =
          CurlDownload.read(
              "source",
              source,
              bytes -> {
                replaceBy(TemporaryCopy.of(bytes, false, directory));
                return file;
              });
    } else if (source.equals("-")) {
      replaceBy(TemporaryCopy.of(System.in, false, directory));
    } else if (Files.isRegularFile(Path.of(source)) || Files.isDirectory(Path.of(source))) {
      file = Path.of(source);
    } else if (Files.isReadable(Path.of(source))) {
      replaceBy(TemporaryCopy.of(new FileInputStream(source), false, directory));
    } else {
      throw refused(
          TextTable.shown(source)
              + " is not a readable file; use \"asset pull\" for an image in a container registry");
    }
  }

  /** A user who asks for a kernel or an initrd gets it even if its archive also has an image. */
  void expect(AssetType type) {
    wantsBootFile = ArchiveContents.isBootFile(type);
  }

  Path path() {
    return file;
  }

  boolean isContainerImage() {
    return container;
  }

  /** Whether the disk was taken from a container image. */
  boolean isContainerDisk() {
    return containerDisk;
  }

  List<String> warnings() {
    return warnings;
  }

  /** Returns what the result is. */
  ImageContent convert() throws IOException {
    try {
      for (int step = 1; unpack(); step++) {
        if (step == MAX_STEPS) {
          throw refused("the file is compressed or archived more than " + MAX_STEPS + " times");
        }
      }
    } catch (BadImageException | ZipException | EOFException e) {
      throw damaged(
          "the archive is truncated or damaged: "
              + Objects.requireNonNullElse(e.getMessage(), "it ends too early"));
    }
    if (!wantedImage.isEmpty()) {
      throw CallFailedException.invalid(
          "--image", wantedImage, "is not in the source, which has no container images");
    }
    if (!wantedDisk.isEmpty()) {
      throw CallFailedException.invalid(
          "--disk",
          wantedDisk,
          "is not in the source, which has only one disk; leave the option out");
    }
    byte[] head = ImageContent.head(file);
    long expected = PartitionTable.of(ByteBuffer.wrap(head)).expectedBytes();
    if (expected > Files.size(file)) {
      warnings.add(
          "the disk may be truncated: it has %d bytes, but its partition table is for %d"
              .formatted(Files.size(file), expected));
    }
    return ImageContent.of(head);
  }

  /**
   * Removes one level of packing, and returns whether there may be another. A guest has written the
   * contents of a virtual disk, so those are never unpacked, whatever they look like.
   */
  private boolean unpack() throws IOException {
    if (Files.isDirectory(file)) {
      unpackDirectory();
      return !container;
    }
    OptionalLong vhdBytes = FixedVhd.diskBytes(file);
    long beforeFooter = Files.size(file) - FixedVhd.FOOTER_BYTES;
    if (vhdBytes.equals(OptionalLong.of(beforeFooter))) {
      extract(fileName, ByteStreams.limit(Files.newInputStream(file), beforeFooter));
      return false;
    }
    ImageContent content = ImageContent.of(ImageContent.head(file));
    if (content.isVirtualDisk()) {
      rewrite(new QemuImgConverter(file, content.format())::convertTo);
      return false;
    }
    switch (content.format()) {
      case GZIP, XZ, ZSTD, BZIP2 ->
          replaceBy(TemporaryCopy.of(Files.newInputStream(file), true, directory));
      case TAR -> unpackTar();
      case ZIP -> unpackZip();
      default -> {
        if (vhdBytes.isPresent() && vhdBytes.getAsLong() > beforeFooter) {
          throw damaged(
              "the VHD is truncated: its disk has %d of %d bytes"
                  .formatted(beforeFooter, vhdBytes.getAsLong()));
        }
        if (Decompression.nameWithoutSuffix(fileName).matches("(?i).*\\.vhd")) {
          warnings.add(
              "the disk may be truncated: it is named like a VHD, but has no matching footer");
        }
        return false;
      }
    }
    return !container;
  }

  private void unpackDirectory() throws IOException {
    if (Stream.of("index.json", "manifest.json").map(file::resolve).noneMatch(Files::exists)) {
      throw refused(
          "the directory has no index.json, so it is not an OCI layout; if it is a root file system, run "
              + ArchiveContents.packingCommand(file.toString()));
    }
    takeImage(new OciImageLayout(Archive.ofDirectory(file), ""), /* leaderReadsIt= */ false);
  }

  private void unpackTar() throws IOException {
    // A root file system may have too many files for an index.
    RootfsDetector finder = new RootfsDetector();
    boolean ended =
        TarIndex.scan(
            file,
            TarReader.Limits.COMMAND_LINE,
            (entry, content) -> finder.add(entry.name(), content));
    if (finder.root().equals(Optional.of("")) && wantedDisk.isEmpty() && !wantsBootFile) {
      if (!ended) {
        throw new BadImageException(NO_END_MARKER);
      }
      rewrite(
          LocalContainerImage.ofRoot("localhost/" + nameOf(fileName), MoreFiles.asByteSource(file))
              ::writeTo);
      container = true;
      return;
    }
    ArchiveContents contents =
        new ArchiveContents(TarIndex.of(file, TarReader.Limits.COMMAND_LINE));
    // Some programs write no marker, so its absence is an error only if something else is missing.
    if (!ended && contents.layout().isEmpty()) {
      if (contents.disks().isEmpty()) {
        throw new BadImageException(NO_END_MARKER);
      }
      warnings.add(NO_END_MARKER + ", so it may be truncated after this disk");
    }
    take(contents, /* isTar= */ true);
  }

  private void unpackZip() throws IOException {
    try (ZipFile zip = new ZipFile(file.toFile(), ISO_8859_1)) {
      take(new ArchiveContents(Archive.ofZip(zip)), /* isTar= */ false);
    }
  }

  private void take(ArchiveContents contents, boolean isTar) throws IOException {
    if (wantsBootFile && wantedDisk.isEmpty()) {
      wantedDisk = contents.onlyFileWithDiskSuffix().orElse("");
    }
    Archive archive = contents.archive();
    Optional<ByteSource> wanted = archive.find(wantedDisk);
    if (wanted.isPresent()) {
      extract(wantedDisk, wanted.get().openStream());
      wantedDisk = "";
      return;
    }
    Optional<OciImageLayout> layout = contents.layout();
    if (layout.isPresent()) {
      takeImage(layout.get(), isTar && layout.get().directory().isEmpty() && wantedImage.isEmpty());
    } else if (!wantedDisk.isEmpty() && archive.files().size() > 1) {
      throw CallFailedException.invalid(
          "--disk", wantedDisk, "is not in the archive" + contents.choices());
    } else {
      String disk = contents.onlyDisk(warnings::add);
      extract(disk, contents.file(disk).openStream());
    }
  }

  /**
   * @param leaderReadsIt whether the leader would find the same image in the file as it is
   */
  private void takeImage(OciImageLayout layout, boolean leaderReadsIt) throws IOException {
    LocalContainerImage image = layout.choose(wantedImage);
    Platform wanted = Platform.parse("--platform", platform);
    Optional<ContainerDisk> disk =
        wantedDisk.isEmpty()
            ? ContainerDisk.recognize(image, wanted)
            : Optional.of(ContainerDisk.at(wantedDisk, image, wanted));
    wantedImage = "";
    wantedDisk = "";
    containerDisk = disk.isPresent();
    container = disk.isEmpty();
    if (disk.isPresent()) {
      checkPlatform(image.platformOfChoice(wanted), wanted);
      extract(disk.get().name(), disk.get().open());
    } else if (!leaderReadsIt) {
      rewrite(image::writeTo);
    }
  }

  /** The leader checks this for other images, but it gets only the disk of a containerDisk. */
  private void checkPlatform(Platform offered, Platform wanted) {
    if (offered.isMissing() || wanted.runs(offered)) {
      return;
    }
    String problem =
        "the image is made for %s, not for %s; %s"
            .formatted(offered, wanted, wanted.adviceFor(offered));
    throw new CallFailedException(
        Status.Code.FAILED_PRECONDITION, "platform: " + TextTable.shown(problem));
  }

  private void extract(String name, InputStream bytes) throws IOException {
    replaceBy(TemporaryCopy.of(bytes, false, directory));
    fileName = name;
  }

  private interface Conversion {
    void writeTo(Path result) throws IOException;
  }

  private void rewrite(Conversion conversion) throws IOException {
    Path result = TemporaryCopy.of(InputStream.nullInputStream(), false, directory);
    try {
      conversion.writeTo(result);
    } finally {
      replaceBy(result);
    }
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
