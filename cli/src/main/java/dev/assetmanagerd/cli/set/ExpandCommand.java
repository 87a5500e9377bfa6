package dev.assetmanagerd.cli.set;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.PrintingCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.LayeredPack;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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
      description = "The base file. Needed if the pack holds only the differences from a base.")
  private @Nullable Path base;

  @Option(
      names = "--layer",
      paramLabel = "FILE",
      description =
          "A layer (an earlier pack that this one builds on) that the set's manifest"
              + " lists for this pack. Give this option once per layer, in any order.")
  private List<Path> layers = new ArrayList<>();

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
      Optional<LayeredPack> layered = LayeredPack.read(pack);
      List<Path> members = layered.isPresent() ? withLayers(layered.get()) : withBase(file);
      require(!Files.isDirectory(to), "--to: %s is a directory", to);
      OutputFile target = OutputFile.of(to).secret();
      expand(file, members, target);
      return target.isStandardOutput()
          ? ExitCodes.OK
          : print(file, "expanded to " + TextTable.size(file.getSizeBytes()));
    } catch (BadPackException e) {
      err()
          .println(
              "error: data_loss: "
                  + e.getMessage()
                  + (base == null ? "" : "; or the base is another")
                  + (layers.isEmpty() ? "" : "; or a layer belongs to another file"));
      return ExitCodes.INTEGRITY;
    } catch (IOException e) {
      err().println("error: " + FileText.describe(e));
      return ExitCodes.INTERNAL;
    }
  }

  private List<Path> withBase(SetFile file) {
    String needed = file.getPack().getBaseChecksum();
    require(layers.isEmpty(), "--layer: %s has no layers", pack);
    require(
        needed.isEmpty() || (base != null && Files.isRegularFile(base)),
        "--base: this pack needs the blob with the SHA-256 %s",
        needed);
    return needed.isEmpty() || base == null ? List.of(pack) : List.of(pack, base);
  }

  /** Returns the members from the top down. */
  private List<Path> withLayers(LayeredPack top) throws IOException {
    require(
        !top.digest().isEmpty(),
        "FILE: %s is only a layer; give the pack that \"set get\" shows for the file",
        pack);
    Map<Path, Integer> depths = new LinkedHashMap<>();
    for (Path layer : layers) {
      require(Files.isRegularFile(layer), "--layer: %s is not a regular file", layer);
      // A pack of the first format can only lie below all layered ones.
      depths.put(layer, LayeredPack.read(layer).map(LayeredPack::depth).orElse(-1));
    }
    List<Path> members = new ArrayList<>(List.of(pack));
    depths.entrySet().stream()
        .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
        .forEach(layer -> members.add(layer.getKey()));
    if (base != null && top.depth() > 0) {
      require(Files.isRegularFile(base), "--base: %s is not a regular file", base);
      members.add(base);
    }
    require(
        members.size() - 1 == top.depth(),
        "--layer: the number of blobs below this pack is %d, not %d; the set's manifest lists them in \"layers\" and \"baseChecksum\"",
        top.depth(),
        members.size() - 1);
    return members;
  }

  /** The target appears only when it is verified. */
  static void expand(SetFile file, List<Path> members, OutputFile target) throws IOException {
    Path part = target.newPart();
    try {
      Packs.expand(file, members, part, new PackThreads());
      if (target.isRegular()) {
        DurableFiles.syncFile(part);
        target.publish(part);
      } else {
        target.stream(part);
      }
    } finally {
      Files.deleteIfExists(part);
    }
  }
}
