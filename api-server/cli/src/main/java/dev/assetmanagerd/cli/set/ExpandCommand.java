package dev.assetmanagerd.cli.set;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.PrintingCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code set expand}. */
@Command(
    name = "expand",
    description =
        "Unpacks and verifies a pack (the compressed form of a saved file). Needs no cluster. The exit code is 8 if the pack is damaged.")
final class ExpandCommand extends PrintingCommand {
  @Parameters(
      paramLabel = "FILE",
      description = "The pack, from the store or from \"asset download\".")
  private Path pack = Path.of("");

  @Option(
      names = "--base",
      paramLabel = "FILE",
      description = "The blob that the pack builds on, if it has one.")
  private @Nullable Path base;

  @Option(
      names = "--to",
      required = true,
      paramLabel = "FILE",
      description = "Where to write the unpacked file.")
  private Path to = Path.of("");

  @Override
  public Integer call() {
    try {
      require(Files.isRegularFile(pack), "FILE: %s is not a regular file", pack);
      SetFile file = Packs.describe(pack);
      String needed = file.getPack().getBaseChecksum();
      require(
          needed.isEmpty() || (base != null && Files.isRegularFile(base)),
          "--base: this pack needs the blob with the SHA-256 %s",
          needed);
      require(
          !to.toString().equals("-") && (Files.notExists(to) || Files.isRegularFile(to)),
          "--to: %s is not a regular file",
          to);
      expand(
          file,
          pack,
          Optional.ofNullable(base).filter(any -> !needed.isEmpty()),
          to,
          OutputFile.of(to).secret());
      return print(file, "expanded to " + Table.size(file.getSizeBytes()));
    } catch (BadPackException e) {
      err()
          .println(
              "error: data_loss: "
                  + e.getMessage()
                  + (base == null ? "" : "; or the base is another"));
      return ExitCodes.INTEGRITY;
    } catch (IOException e) {
      err().println("error: " + FileText.describe(e));
      return ExitCodes.INTERNAL;
    }
  }

  /** The target appears only when it is verified. */
  static void expand(SetFile file, Path pack, Optional<Path> base, Path path, OutputFile target)
      throws IOException {
    Path part = Files.createTempFile(DurableFiles.directoryOf(path), ".expanding", ".part");
    try {
      Packs.expand(file, pack, base, part);
      DurableFiles.syncFile(part);
      target.publish(part);
    } finally {
      Files.deleteIfExists(part);
    }
  }
}
