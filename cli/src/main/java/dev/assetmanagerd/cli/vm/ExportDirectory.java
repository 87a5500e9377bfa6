package dev.assetmanagerd.cli.vm;

import com.google.common.base.Utf8;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.cli.asset.UploadSourceFile;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.set.ManifestFile;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.vm.v1.ExportedSave;
import dev.assetmanagerd.vm.v1.ExportedVm;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.TreeMap;

/** The files of an exported VM. Members stay as the store has them, so no manifest changes. */
record ExportDirectory(Path path) {
  private static final int MAX_RECORD_BYTES = 16 << 20;

  Path recordFile() {
    return path.resolve("vm.json");
  }

  Path blobs() {
    return path.resolve("blobs");
  }

  Path blob(String checksum) {
    if (!Sha256.isDigest(checksum)) {
      throw ApiErrors.invalid("checksum", checksum, "must be 64 hexadecimal digits in lower case");
    }
    return blobs().resolve(checksum);
  }

  /** Completes the export. */
  void write(ExportedVm vm) throws IOException {
    Path part = Files.createTempFile(blobs(), "vm", ".part");
    Files.writeString(
        part, JsonFormat.printer().sortingMapKeys().print(vm) + "\n", StandardOpenOption.SYNC);
    if (Files.size(part) > MAX_RECORD_BYTES) {
      throw ApiErrors.failedPrecondition(
          "vm.json would have more than 16 MiB; remove some checkpoints");
    }
    OutputFile.of(recordFile()).publish(part);
  }

  ExportedVm read() throws IOException {
    if (!Files.isRegularFile(recordFile()) || Files.size(recordFile()) > MAX_RECORD_BYTES) {
      throw CallFailedException.invalid(
          "DIR",
          path.toString(),
          "needs the vm.json of a complete \"vm export\", of at most 16 MiB");
    }
    ExportedVm.Builder vm = ExportedVm.newBuilder();
    try {
      byte[] bytes = Files.readAllBytes(recordFile());
      String json = FileText.decode(bytes);
      if (json.contains("\uFFFD") && !Utf8.isWellFormed(bytes)) {
        throw ApiErrors.invalid("its content", "must be text in UTF-8");
      }
      ManifestFile.merge(json, vm);
      VmRequestChecks.checked(vm.getOptions());
      if (vm.getSavesCount() == 0 || vm.getSavesCount() > SaveRequestChecks.MAX_SAVES) {
        throw ApiErrors.invalid(
            "saves", "must have 1 to " + SaveRequestChecks.MAX_SAVES + " entries");
      }
      for (int i = 0; i < vm.getSavesCount(); i++) {
        check("saves[" + i + "]", vm.getSaves(i));
      }
      return vm.build();
    } catch (StatusRuntimeException e) {
      throw e.getStatus()
          .withDescription(recordFile() + ": " + e.getStatus().getDescription())
          .asRuntimeException();
    }
  }

  static void check(String place, ExportedSave save) {
    if (!Manifests.checksum(Manifests.write(save.getManifest())).equals(save.getChecksum())) {
      throw ApiErrors.dataLoss(
          place
              + ": the manifest does not have its checksum; it is damaged, or needs a newer program");
    }
    Manifests.check(save.getManifest());
  }

  /** Reads all blobs, so that a bad copy is refused before anything is uploaded. */
  void verify(ExportedVm vm) throws IOException {
    Map<String, String> names = new TreeMap<>();
    vm.getSavesList().stream()
        .flatMap(save -> Manifests.files(save.getManifest()).stream())
        .forEach(file ->
            Manifests.checksums(file).forEach(checksum -> names.put(checksum, file.getName())));
    for (var member : names.entrySet()) {
      Path blob = blob(member.getKey());
      boolean exists = Files.isRegularFile(blob);
      if (!exists || !UploadSourceFile.sha256(blob).equals(member.getKey())) {
        throw ApiErrors.dataLoss(
            "the exported file %s, which \"%s\" needs, is %s"
                .formatted(blob, member.getValue(), exists ? "damaged" : "missing"));
      }
    }
  }
}
