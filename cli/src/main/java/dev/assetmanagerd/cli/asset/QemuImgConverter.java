package dev.assetmanagerd.cli.asset;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.MoreFiles;
import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.image.ImageContent.Format;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Converts a virtual disk with qemu-img. Such a file can name others, whose bytes must not end up
 * in an asset.
 */
record QemuImgConverter(Path file, Format format) {
  private static final Pattern DATA =
      Pattern.compile("\"length\": (\\d+),.*\"data\": true.*\"offset\": (\\d+)");
  private static final int CORRUPT = 2;
  private static final int VHD_CREATOR = 28;

  /** Writes the disk sparsely. */
  void convertTo(Path raw) throws IOException {
    checkHeader();
    String info = run("info", "--output=json").checked();
    if (info.contains("\"backing-filename\"")
        || info.contains("\"data-file\"")
        || (format == Format.VMDK
            && !info.matches("(?s).*\"create-type\": \"(monolithicSparse|streamOptimized)\".*"))) {
      throw needsOtherFiles();
    }
    // qemu-img takes what is beyond the end of a file for zeros.
    long size = Files.size(file);
    if (run("check").exitCode() == CORRUPT
        || (format == Format.QCOW2
            && Qcow2TruncationCheck.isTruncated(MoreFiles.asByteSource(file)))
        || DATA.matcher(run("map", "--output=json").checked())
            .results()
            .anyMatch(
                part -> Long.parseLong(part.group(1)) + Long.parseLong(part.group(2)) > size)) {
      throw ImportFileConverter.damaged("the disk is truncated or damaged");
    }
    var _ = run("convert", "-O", "raw", source(), raw.toAbsolutePath().toString()).checked();
  }

  /** Even "qemu-img info" opens some of the files that a header names. */
  private void checkHeader() throws IOException {
    ByteBuffer head = ByteBuffer.allocate(512);
    try (InputStream in = Files.newInputStream(file)) {
      head.put(in.readNBytes(head.capacity()));
    }
    boolean whole =
        switch (format) {
          case QCOW2 -> head.getLong(8) == 0 && (head.getInt(4) < 3 || (head.getLong(72) & 4) == 0);
          case VMDK -> head.get(0) == 'K' && head.getLong(12) != 0;
          case VHD -> head.getInt(60) != 4; // a differencing disk
          default -> true;
        };
    if (!whole) {
      throw needsOtherFiles();
    }
  }

  private static CallFailedException needsOtherFiles() {
    return ImportFileConverter.refused(
        "the disk has a backing file or a data file; if you trust it, convert it to a"
            + " single file with: qemu-img convert -O raw");
  }

  private record Result(int exitCode, String output) {
    String checked() {
      if (exitCode != 0) {
        throw ImportFileConverter.damaged(
            TextTable.shown(
                output.strip().lines().reduce("qemu-img has failed", (earlier, last) -> last)));
      }
      return output;
    }
  }

  /**
   * Many versions of qemu-img round a VHD down to whole cylinders, which drops the end of the disk.
   * That is right only for the files of Virtual PC and of QEMU itself.
   */
  private String source() throws IOException {
    String options = "file.filename=" + file.toAbsolutePath().toString().replace(",", ",,");
    if (format != Format.VHD) {
      return options + ",driver=" + format.id();
    }
    String creator = MoreFiles.asByteSource(file).slice(VHD_CREATOR, 4).asCharSource(UTF_8).read();
    return options
        + ",driver=vpc"
        + (creator.matches("vpc |qemu") ? "" : ",force_size_calc=current_size");
  }

  private Result run(String verb, String... arguments) throws IOException {
    List<String> words = new ArrayList<>(List.of("qemu-img", verb, "--image-opts"));
    words.addAll(List.of(arguments));
    if (!verb.equals("convert")) {
      words.add(source());
    }
    try (TimedProcess program =
        ImportFileConverter.start(
            new ProcessBuilder(words).redirectErrorStream(true), "qemu-utils")) {
      String output = program.readOutput();
      return new Result(program.awaitExit(), output);
    }
  }
}
