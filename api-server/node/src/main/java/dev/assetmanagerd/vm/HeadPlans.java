package dev.assetmanagerd.vm;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SettingsFile;
import dev.assetmanagerd.manifest.VmRequests;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.prepare.RegistryAssets;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.SnapshotRows;
import dev.assetmanagerd.registry.table.VmRows;
import dev.assetmanagerd.set.SetService;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotNote;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.signature.SignaturePolicy;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.RestoreVmRequest;
import dev.assetmanagerd.vm.v1.UpdateVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;
import dev.assetmanagerd.vm.v1.VmOptionsOrBuilder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Plans heads that consist of files which exist: for a new VM, a restore, another image, or larger
 * disks. Each is a set of its own, so a VM's head is always its newest snapshot.
 */
public record HeadPlans(VmViews vms, SignaturePolicy policy) {
  public record Plan(CreateSetRequest set, NewHead head, List<Warning> warnings) {}

  /** The content of a set, with the ids of its members. */
  private record Source(String id, Manifest manifest, SnapshotNote note) {}

  public Plan create(CreateVmRequest request) {
    VmOptions.Builder options = VmOptions.newBuilder();
    VmOptions given = VmRequests.options(request);
    String from = Fields.idChannelOrVm("from", request.getFrom());
    if (vms.rows().live(request.getName()).isPresent()) {
      throw ErrorReason.VM_EXISTS.error(
          "name: the VM " + ApiErrors.quoted(request.getName()) + " exists");
    }
    List<Warning> warnings = new ArrayList<>();
    String other = Fields.vmOf(from).orElse(null);
    if (other != null) {
      VmRecord record = vms.live("from", other);
      options
          .setMonitor(vms.options(other).getMonitor())
          .putAllRequires(vms.options(other).getRequiresMap());
      if (!request.getCheckpoint().isEmpty()) {
        from = vms.checkpoint("checkpoint", other, request.getCheckpoint());
      } else if (VmRows.busy(other, record).isPresent()) {
        warnings.add(
            WarningReason.SOURCE_IN_USE.of(
                "the VM "
                    + ApiErrors.quoted(other)
                    + " is in use; the fork has its last durable save"));
      }
    }
    Source source = trusted("from", from);
    options.mergeFrom(given);
    return new Plan(
        set(request.getName(), options, source).addAncestors(source.id()).build(),
        NewHead.newBuilder()
            .setCreate(options)
            .setEdit(EditVm.newBuilder().setHost(VmRequests.host(request.getHost())))
            .build(),
        warnings);
  }

  public Plan restore(RestoreVmRequest request) {
    String name = request.getName();
    var unused = vms.live("name", name);
    return replacing(
        name,
        source("checkpoint", vms.checkpoint("checkpoint", name, request.getCheckpoint())),
        "restore",
        EditVm.getDefaultInstance(),
        List.of());
  }

  /**
   * The new head has no memory, because that fits only the disks that it was saved with.
   *
   * @param disks says which disks of that head a new image keeps
   */
  public Plan update(UpdateVmRequest request, EditVm edit, String headId, FileUses disks) {
    String name = request.getName();
    var unused = vms.live("name", name);
    Source head = source("name", "vm:" + name);
    if (!head.id().equals(headId)) {
      throw ErrorReason.CHANGED_MEANWHILE.addTo(
          ApiErrors.unavailable(
              "name: the VM " + ApiErrors.quoted(name) + " has just been saved; try again"));
    }
    List<String> memory = FileRole.monitorFiles(head.manifest().getVariants(0), head.note());
    List<Warning> warnings =
        new ArrayList<>(
            memory.isEmpty()
                ? List.of()
                : List.of(
                    WarningReason.MEMORY_DROPPED.of(
                        "the VM loses its memory, and will boot as if after a power cut")));
    Manifest.Builder manifest = head.manifest().toBuilder();
    for (Variant.Builder variant : manifest.getVariantsBuilderList()) {
      List<SetFile> files =
          variant.getFilesList().stream().filter(file -> !memory.contains(file.getName())).toList();
      variant.clearFiles().addAllFiles(files);
      if (!memory.isEmpty()) {
        HostFacts.OF_MEMORY.stream()
            .filter(key -> !head.note().getUses().getImageRequiresList().contains(key))
            .forEach(variant::removeRequires);
      }
    }
    FileUses uses = head.note().getUses().toBuilder().clearMonitor().build();
    Manifest next =
        request.getImage().isEmpty()
            ? manifest.build()
            : withImage(request.getImage(), manifest.getVariants(0), disks, warnings);
    for (String disk : request.getDiskBytesMap().keySet()) {
      if (Manifests.files(next).stream().noneMatch(file -> file.getName().equals(disk))) {
        throw ApiErrors.invalid("disk_bytes", disk, "is not one of the VM's saved files");
      }
    }
    next =
        Manifests.map(
            next,
            file ->
                request.containsDiskBytes(file.getName())
                    ? enlarged(file, request.getDiskBytesOrThrow(file.getName()))
                    : file);
    return replacing(
        name,
        new Source(head.id(), next, SnapshotNote.newBuilder().setUses(uses).build()),
        "update",
        edit,
        warnings);
  }

  /** The VM keeps its volumes, and its other own files for which the image has no replacement. */
  private Manifest withImage(String reference, Variant old, FileUses uses, List<Warning> warnings) {
    Source image = trusted("image", Fields.idOrChannel("image", reference));
    if (!FileRole.monitorFiles(image.manifest().getVariants(0), image.note()).isEmpty()) {
      throw ApiErrors.invalid(
          "image",
          reference,
          "has memory from a running guest, which would not match the VM's volumes");
    }
    Set<String> ofImage =
        Manifests.files(image.manifest()).stream()
            .map(SetFile::getName)
            .collect(Collectors.toSet());
    Map<String, SetFile> kept = new LinkedHashMap<>();
    for (SetFile file :
        Iterables.filter(
            old.getFilesList(),
            file -> file.getEmpty() || (file.getSecret() && !file.getShared()))) {
      String name = file.getName();
      if (uses.getVolumesList().contains(name)
          || name.equals(SettingsFile.NAME)
          || !(ofImage.contains(name) || uses.getOverlaysList().contains(name))) {
        kept.put(name, file);
        continue;
      }
      if (!file.getEmpty()) {
        warnings.add(
            WarningReason.DISK_REPLACED.of(
                ApiErrors.quoted(name)
                    + " belongs to the old image, so the VM loses what it has written there",
                Map.of("file", name)));
      }
      // An empty disk of the image does not undo a growth.
      long bytes = Math.max(file.getSizeBytes(), file.getExtendToBytes());
      if (Manifests.files(image.manifest()).stream()
          .filter(other -> other.getName().equals(name))
          .allMatch(other -> other.getEmpty() && other.getSizeBytes() < bytes)) {
        kept.put(
            name, SetFile.newBuilder().setName(name).setEmpty(true).setSizeBytes(bytes).build());
      }
    }
    Manifest.Builder manifest = image.manifest().toBuilder();
    for (Variant.Builder variant : manifest.getVariantsBuilderList()) {
      List<SetFile> files =
          variant.getFilesList().stream()
              .filter(file -> !kept.containsKey(file.getName()))
              .toList();
      variant.clearFiles().addAllFiles(files).addAllFiles(kept.values());
    }
    return manifest.build();
  }

  private static SetFile enlarged(SetFile file, long bytes) {
    long now = Math.max(file.getSizeBytes(), file.getExtendToBytes());
    if (bytes <= now) {
      throw ApiErrors.invalid(
          "disk_bytes", file.getName(), "has " + now + " bytes, and can only grow");
    }
    SetFile larger =
        (file.getEmpty()
                ? file.toBuilder().setSizeBytes(bytes)
                : file.toBuilder().setExtendToBytes(bytes))
            .build();
    Manifests.check("disk_bytes", larger);
    return larger;
  }

  private Plan replacing(
      String name, Source source, String verb, EditVm edit, List<Warning> warnings) {
    SnapshotRows snapshots = vms.view().snapshots();
    String former = snapshots.newest(name).orElseThrow();
    String text = snapshots.find(former).orElseThrow().getNote().getCheckpoint();
    if (text.isEmpty()) {
      text = "before " + verb + " " + Instant.ofEpochSecond(vms.nowSeconds());
    }
    return new Plan(
        set(name, vms.options(name), source).addAncestors(snapshots.names(former).get(1)).build(),
        NewHead.newBuilder().setCheckpoint(text).setEdit(edit).build(),
        Stream.concat(
                warnings.stream(),
                Stream.of(
                    WarningReason.CHECKPOINT_KEPT.of(
                        "the former head stays as the checkpoint " + ApiErrors.quoted(text),
                        Map.of("checkpoint", text, "save_id", former))))
            .toList());
  }

  private static CreateSetRequest.Builder set(
      String name, VmOptionsOrBuilder options, Source source) {
    CreateSetRequest.Builder set =
        CreateSetRequest.newBuilder()
            .putAllLabels(options.getLabelsMap())
            .setManifest(source.manifest())
            .setNote(source.note().toBuilder().clearCheckpoint())
            .setKeepProofs(true);
    set.getVmBuilder().setName(name).setTtlSeconds(options.getTtlSeconds());
    set.getManifestBuilder()
        .getVariantsBuilderList()
        .forEach(
            variant ->
                variant.putAllRequires(
                    Maps.filterEntries(
                        options.getRequiresMap(),
                        one ->
                            one.getKey().startsWith(HostFacts.LABEL)
                                && !one.getValue().isEmpty())));
    return set;
  }

  /** The head gets other labels, so the policy must see the set that it is made of. */
  private Source trusted(String field, String reference) {
    Source source = source(field, reference);
    String refusal =
        RegistryAssets.found(vms.view(), vms.view().asset(source.id()).orElseThrow())
            .refusalBy(policy);
    if (!refusal.isEmpty()) {
      throw ErrorReason.ASSET_UNTRUSTED.error(
          field + ": set " + ApiErrors.quoted(source.id()) + ": " + refusal);
    }
    return source;
  }

  /** A set's signatures go on as a proof, as they do in a snapshot. */
  private Source source(String field, String reference) {
    RegistryView view = vms.view();
    GetSetResponse set = SetService.describe(view, field, reference);
    String id = set.getAsset().getId();

    Manifest.Builder manifest = set.getManifest().toBuilder();
    if (!view.signatures(id).isEmpty()) {
      manifest
          .addProofsBuilder()
          .setManifestBytes(view.metadata(id).orElseThrow())
          .addAllSignatures(view.signatures(id));
    }
    return new Source(id, manifest.build(), set.getSnapshot().getNote());
  }
}
