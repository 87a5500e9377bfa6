package dev.assetmanagerd.cli.set;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.cli.asset.Download;
import dev.assetmanagerd.cli.asset.UploadSourceFile;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.SparseDigest;
import dev.assetmanagerd.storage.stream.TreeDigest;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code set download}. */
@Command(
    name = "download",
    description = {
      "Downloads the files of a set to a directory, and writes set.json last. The exit code is 8 if a file does not match the manifest.",
      "Empty disks are not created, and files are not extended. Use \"asset prepare\" for that."
    })
final class SetDownloadCommand extends RemoteCommand {
  @Parameters(paramLabel = "ID|CHANNEL", description = "The set.")
  private String id = "";

  @Option(
      names = "--to",
      required = true,
      paramLabel = "DIR",
      description =
          "The target directory. The command fails if that holds a different set, or other bytes under the name of one of the files.")
  private Path directory = Path.of("");

  @Option(
      names = "--variant",
      paramLabel = "N",
      description = "The number of the variant in \"set get\". Needed if there are several.")
  private @Nullable Integer number;

  @Mixin private TransferProgress.Options progress = new TransferProgress.Options();

  @Override
  public Duration defaultTimeout() {
    return Duration.ofHours(24);
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    GetSetResponse set = SetCommands.get(client, id);
    Manifest chosen = Manifest.newBuilder().addVariants(verifiedVariant(set)).build();
    byte[] json = Manifests.write(chosen).toByteArray();
    require(
        Files.isDirectory(directory) || !Files.exists(directory),
        "--to: %s is not a directory",
        directory);
    Files.createDirectories(directory);
    OutputFile manifest = target(Manifests.FILE_NAME);
    Path before = directory.resolve(Manifests.FILE_NAME);
    if (Files.exists(before)
        && (Files.size(before) != json.length
            || !Arrays.equals(Files.readAllBytes(before), json))) {
      throw new CallFailedException(
          Status.Code.FAILED_PRECONDITION,
          "--to: " + directory + " has the set.json of another set or variant");
    }
    // In this order, the part of a file "x" cannot replace a file "x.part".
    List<SetFile> files =
        Manifests.files(chosen).stream()
            .filter(file -> !file.getEmpty())
            .sorted(Comparator.comparing(SetFile::getName))
            .toList();
    for (SetFile file : files) {
      requireSameOrAbsent(file);
    }
    TextTable table = new TextTable("PATH", "SIZE");
    for (SetFile file : files) {
      // A file that is there stays, because a VM may have it open.
      if (Files.notExists(directory.resolve(file.getName()))) {
        download(file, SetWithManifest.idsOf(set.getMembersList()), client);
      }
      table.add(directory.resolve(file.getName()), TextTable.size(file.getSizeBytes()));
    }
    Path part = directory.resolve(UUID.randomUUID() + ".part");
    try {
      manifest.publish(
          Files.write(part, json, StandardOpenOption.CREATE_NEW, StandardOpenOption.SYNC));
    } finally {
      Files.deleteIfExists(part);
    }
    return print(set, table);
  }

  private void requireSameOrAbsent(SetFile file) throws IOException {
    Path path = directory.resolve(file.getName());
    OutputFile.requireRegularOrAbsent(path);
    if (Files.exists(path) && !hasBytesOf(file, path)) {
      throw new CallFailedException(
          Status.Code.FAILED_PRECONDITION,
          "--to: %s differs from the file of the set, and may hold a VM's data, so it is not overwritten; delete it, or use a new directory"
              .formatted(path));
    }
  }

  private static boolean hasBytesOf(SetFile file, Path path) throws IOException {
    if (Files.size(path) != file.getSizeBytes()) {
      return false;
    }
    if (!file.hasPack()) {
      return UploadSourceFile.sha256(path).equals(file.getChecksum());
    }
    if (!Manifests.isLayered(file)) {
      return SparseDigest.of(path).equals(file.getPack().getSparseDigest());
    }
    TreeDigest digest = new TreeDigest();
    SparseReader.copy(path, 0, Long.MAX_VALUE, digest);
    return digest.finish().equals(file.getPack().getTreeDigest());
  }

  private void download(SetFile file, Map<String, String> ids, NodeClient client)
      throws IOException {
    OutputFile target = file.getSecret() ? target(file.getName()).secret() : target(file.getName());
    if (!file.hasPack()) {
      new Download(file.getAssetId(), 0, 0, file.getChecksum(), progress, err()).to(target, client);
      return;
    }
    try (PackDirectory packs = new PackDirectory(() -> directory)) {
      List<Path> members = new ArrayList<>();
      for (String checksum : Manifests.checksums(file)) {
        members.add(
            packs
                .download(ids.getOrDefault(checksum, ""), checksum, client, progress, err())
                .orElseThrow());
      }
      ExpandCommand.expand(file, members, target);
    } catch (BadPackException e) {
      throw new CallFailedException(Status.Code.DATA_LOSS, file.getName() + ": " + e.getMessage());
    }
  }

  private Variant verifiedVariant(GetSetResponse set) {
    Manifest manifest = set.getManifest();
    String checksum =
        Hashing.sha256().hashBytes(Manifests.write(manifest).toByteArray()).toString();
    if (!checksum.equals(set.getAsset().getChecksum())) {
      throw new CallFailedException(
          Status.Code.DATA_LOSS, "the manifest of " + id + " is damaged, or needs a newer program");
    }
    Manifests.check(manifest); // no name leads out of the directory
    int count = manifest.getVariantsCount();
    int chosen = number != null ? number : count == 1 ? 1 : 0;
    require(
        chosen >= 1 && chosen <= count,
        "--variant: must be from 1 to %d, as \"set get\" shows",
        count);
    return manifest.getVariants(chosen - 1);
  }

  /** Follows no link, because the set has chosen the name, and not the user. */
  private OutputFile target(String name) throws IOException {
    OutputFile.requireRegularOrAbsent(directory.resolve(name));
    return OutputFile.of(directory.resolve(name));
  }
}
