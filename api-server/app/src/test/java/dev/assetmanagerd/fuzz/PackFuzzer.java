package dev.assetmanagerd.fuzz;

import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Any bytes are a pack, or are refused as a damaged one. */
public final class PackFuzzer {
  private PackFuzzer() {}

  public static void fuzzerTestOneInput(byte[] input) throws IOException {
    Path pack = Files.write(Files.createTempFile("fuzz", ".pack"), input);
    Path target = Files.createTempFile("fuzz", ".plain");
    try {
      SetFile header = Packs.describe(pack);
      Packs.expand(
          header,
          pack,
          Optional.of(pack).filter(any -> !header.getPack().getBaseChecksum().isEmpty()),
          target);
    } catch (BadPackException expected) {
      // Any other exception is a finding.
    } finally {
      Files.delete(pack);
      Files.delete(target);
    }
  }
}
