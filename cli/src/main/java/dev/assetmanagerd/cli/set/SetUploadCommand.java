package dev.assetmanagerd.cli.set;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.cli.asset.UploadSourceFile;
import dev.assetmanagerd.cli.base.TransferProgress;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.image.FileKind;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.SetUpload;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SnapshotNote;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.file.FileVersion;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.text.FileText;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code set upload}. */
@Command(
    name = "upload",
    description = {
      "Uploads the files of a directory as a set. If any file fails, nothing is stored.",
      "If the directory has a set.json, it defines shared files, disks and requirements; options override it. A disk declared as empty is uploaded if its file exists, because a VM may have written to it."
    })
final class SetUploadCommand extends NewSetCommand {
  private static final int MAX_MANIFEST_BYTES = 1 << 20;

  private final PackThreads packThreads = new PackThreads();

  @Parameters(paramLabel = "DIR", description = "A directory that has only regular files.")
  private Path directory = Path.of("");

  @Option(
      names = "--base",
      paramLabel = "ID|CHANNEL",
      description =
          "A similar set. Files are compared by name, and blocks that this set already has are not uploaded.")
  private String base = "";

  @Option(
      names = "--snapshot",
      description =
          "Stores the files as a snapshot, with restricted access. Its memory must be a full snapshot from the same moment as its disks.")
  private boolean snapshot;

  @Option(
      names = "--assume-consistent",
      description =
          "With --snapshot: accepts a memory file that has holes, as after \"set download\". You confirm that it is no diff, and that the guest has not run since.")
  private boolean assumeConsistent;

  @Option(
      names = "--packed",
      description =
          "Compresses the files, and leaves out pages that are zero or unchanged from --base.")
  private boolean packed;

  @Option(
      names = "--temp-dir",
      paramLabel = "DIR",
      defaultValue = "${env:TMPDIR:-/var/tmp}",
      description = "The directory for temporary files. Default: TMPDIR, else /var/tmp.")
  private Path temporary = Path.of("");

  private final PackDirectory packs = new PackDirectory(() -> temporary);

  /** What is sent instead of the files, by their names. */
  private final Map<String, Path> packFiles = new HashMap<>();

  @Mixin private TransferProgress.Options progress = new TransferProgress.Options();

  @Override
  public Duration defaultTimeout() {
    return Duration.ofHours(24);
  }

  @Override
  List<Variant> variants(NodeClient client) throws IOException {
    Map<String, SetFile.Builder> files = listed();
    require(
        snapshot || !files.containsKey(VmSettingsFile.NAME),
        "DIR: %s may hold secrets; remove it, or add --snapshot",
        VmSettingsFile.NAME);
    Variant described =
        files.remove(Manifests.FILE_NAME) == null ? Variant.getDefaultInstance() : described();
    if (snapshot) {
      requireOneMemory(files.keySet(), described);
    }
    for (SetFile was : described.getFilesList()) {
      String name = was.getName();
      require(snapshot || !was.getSecret(), "set.json: \"%s\" is secret; add --snapshot", name);
      SetFile.Builder file = files.get(name);
      if (file == null) {
        require(was.getEmpty(), "set.json: \"%s\" is missing in %s", name, directory);
        files.put(name, was.toBuilder());
      } else {
        // A kernel becomes secret here. Agents that know no packs refuse the mark, so a plain file
        // gets it only if its bytes do not tell a host what it is.
        file.setInherited(
            snapshot
                && Manifests.isInherited(was)
                && (packed || FileKind.of(directory.resolve(name)) != FileKind.DISK_OR_KERNEL));
        boolean grows = !snapshot && was.getExtendToBytes() >= file.getSizeBytes();
        file.setShared(was.getShared()).setExtendToBytes(grows ? was.getExtendToBytes() : 0);
      }
    }
    Variant.Builder variant = described.toBuilder().clearFiles();
    if (packed) {
      pack(client, described, files.values());
    }
    files.values().forEach(variant::addFiles);
    return List.of(variant.build());
  }

  /** Beside a new snapshot, the memory that the VM was resumed from would be restored instead. */
  private void requireOneMemory(Set<String> names, Variant described) {
    List<String> memory =
        names.stream().filter(name -> VmFileRole.of(name, false) == VmFileRole.MEMORY).toList();
    List<String> listed = described.getFilesList().stream().map(SetFile::getName).toList();
    require(
        memory.size() < 2 || listed.containsAll(memory),
        "DIR: has the memory files %s, but only one can match the disks. Keep the newest full snapshot under the name that the VM resumes from, or list them all in set.json",
        memory);
  }

  /**
   * A VMM writes every page of a full snapshot. Holes are the pages that a diff lacks, or the zeros
   * of a prepared file, which is older than the disks once its guest has run.
   */
  private void requireNoHolesInMemory(Variant variant) throws IOException {
    List<String> resumedFrom = VmFileRole.vmmFiles(variant, SnapshotNote.getDefaultInstance());
    for (SetFile file : variant.getFilesList()) {
      require(
          file.getEmpty()
              || !resumedFrom.contains(file.getName())
              || SparseFiles.dataBytes(directory.resolve(file.getName())) == file.getSizeBytes(),
          "DIR: \"%s\" has holes, so it may be a diff, or the memory from before the guest's last run. Take a full snapshot; if this is one, from the same moment as the disks, add --assume-consistent",
          file.getName());
    }
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    try (packs) {
      return super.run(client);
    }
  }

  private void pack(NodeClient client, Variant own, Collection<SetFile.Builder> files)
      throws IOException {
    Map<String, SetFile> bases = bases(client, own);
    for (SetFile.Builder file : Iterables.filter(files, one -> !one.getEmpty())) {
      Path source = directory.resolve(file.getName());
      require(
          file.getSizeBytes() <= Packs.MAX_FILE_BYTES, "--packed: %s is larger than 1 TiB", source);
      if (!snapshot) { // a node checks only files that are not packed
        ImageContent.of(ImageContent.head(source))
            .problemInSet(file.getName(), file.getSizeBytes())
            .ifPresent(problem -> {
              throw new CallFailedException(
                  Status.Code.FAILED_PRECONDITION, source + ": " + problem);
            });
      }
      SetFile similar = bases.getOrDefault(file.getName(), SetFile.getDefaultInstance());
      require(
          snapshot || !similar.getSecret(),
          "--base: its file \"%s\" is secret; add --snapshot",
          file.getName());
      Pack below = Manifests.nextBase(similar);
      Optional<Packs.Base> bytes =
          packs
              .download(below.getBaseId(), below.getBaseChecksum(), client, progress, err())
              .map(path -> new Packs.Base(path, below.getBaseChecksum(), below.getBasePacked()));
      Path target = packs.newFile();
      FileVersion before = FileVersion.of(source);
      file.mergeFrom(Packs.write(LayeredFile.of(source), bytes, target, packThreads));
      require(
          before.equals(FileVersion.of(source)),
          "%s has changed while it was read; upload it when it is complete",
          source);
      if (!file.getPack().getBaseChecksum().isEmpty()) {
        file.getPackBuilder().setBaseId(below.getBaseId());
      }
      packFiles.put(file.getName(), target);
    }
  }

  private Path sent(String name) {
    return packFiles.getOrDefault(name, directory.resolve(name));
  }

  private Map<String, SetFile.Builder> listed() throws IOException {
    require(Files.isDirectory(directory), "DIR: %s is not a directory", directory);
    Map<String, SetFile.Builder> files = new TreeMap<>();
    try (var paths = Files.newDirectoryStream(directory)) {
      for (Path path : paths) {
        require(
            Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS),
            "DIR: %s is not a regular file",
            path);
        require(Files.isReadable(path), "DIR: %s is not readable", path);
        String name = String.valueOf(path.getFileName());
        files.put(
            name,
            SetFile.newBuilder().setName(name).setSizeBytes(Files.size(path)).setSecret(snapshot));
      }
    }
    return files;
  }

  private Variant described() throws IOException {
    Path path = directory.resolve(Manifests.FILE_NAME);
    require(Files.size(path) <= MAX_MANIFEST_BYTES, "%s: is larger than 1 MiB", path);
    try {
      Manifest manifest = ManifestFile.read(FileText.decode(Files.readAllBytes(path)));
      int count = manifest.getVariantsCount();
      require(count == 1, "%s: has %d variants; a directory holds one", path, count);
      if (manifest.getVariants(0).getFilesCount() > 0) { // it may have only requirements
        Manifests.check(manifest);
      }
      return manifest.getVariants(0);
    } catch (StatusRuntimeException e) {
      throw usage(path + ": " + e.getStatus().getDescription());
    }
  }

  @Override
  void complete(NodeClient client, SetFile.Builder file) throws IOException {
    file.setChecksum(UploadSourceFile.sha256(sent(file.getName())));
  }

  @Override
  Asset store(NodeClient client, CreateSetRequest request) throws IOException {
    Variant variant = request.getManifest().getVariants(0);
    if (snapshot && !assumeConsistent) {
      requireNoHolesInMemory(variant);
    }
    Map<String, SetFile> bases = packed ? Map.of() : bases(client, variant);
    long zeros = 0;
    List<SetUpload.NewFile> files = new ArrayList<>();
    long bytes = 0;
    for (SetFile file : variant.getFilesList()) {
      if (Manifests.isNew(file)) {
        String name = file.getName();
        files.add(
            new SetUpload.NewFile(
                sent(name), bases.getOrDefault(name, SetFile.getDefaultInstance()).getAssetId()));
        bytes += Manifests.storedBytes(file);
        zeros += packed ? 0 : file.getSizeBytes() - SparseFiles.dataBytes(sent(name));
      }
    }
    Packs.warningOfZeros(zeros).ifPresent(text -> err().println("warning: " + text));
    var method =
        snapshot ? SetServiceGrpc.getUploadSnapshotMethod() : SetServiceGrpc.getUploadSetMethod();
    try (TransferProgress shown = progress.start(directory.toString(), bytes, err())) {
      return changeOnce(
          client,
          channel ->
              shown.follow(counts -> new SetUpload(method, request, files, counts), channel));
    }
  }

  /** By file name. A variant with the same requirements is likely the most similar. */
  private Map<String, SetFile> bases(NodeClient client, Variant own) {
    return base.isEmpty()
        ? Map.of()
        : SetCommands.get(client, base).getManifest().getVariantsList().stream()
            .sorted(
                Comparator.comparing(each -> !each.getRequiresMap().equals(own.getRequiresMap())))
            .flatMap(each -> each.getFilesList().stream())
            .collect(Collectors.toMap(SetFile::getName, file -> file, (first, later) -> first));
  }
}
