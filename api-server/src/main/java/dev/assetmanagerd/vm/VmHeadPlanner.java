package dev.assetmanagerd.vm;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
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

/**
 * Plans heads that consist of files which exist: for a new VM, a restore, another image, larger
 * disks or other requirements. Each is a set of its own, so a VM's head is always its newest
 * snapshot.
 */
public record VmHeadPlanner(VmDescriptions vms, SignaturePolicy policy) {
  public record Plan(CreateSetRequest set, NewHead head, List<Warning> warnings) {}

  /** The content of a set, with the ids of its members. */
  private record Source(String id, Manifest manifest, SnapshotNote note, String image) {
    boolean hasFilesOf(Source other) {
      return Manifests.files(manifest).equals(Manifests.files(other.manifest));
    }
  }

  /**
   * Plans the first head of a VM.
   *
   * @param ownerIsSilent whether the owner of a forked VM could not be asked for its latest save
   */
  public Plan create(CreateVmRequest request, boolean ownerIsSilent) {
    VmOptions.Builder options = VmOptions.newBuilder();
    VmOptions given = VmRequestChecks.options(request);
    String from = FieldChecks.idChannelOrVm("from", request.getFrom());
    if (vms.rows().live(request.getName()).isPresent()) {
      throw ErrorReason.VM_EXISTS.error(
          "name: the VM " + ApiErrors.quoted(request.getName()) + " exists");
    }
    List<Warning> warnings = new ArrayList<>();
    String other = FieldChecks.vmOf(from).orElse(null);
    if (other != null) {
      VmRecord record = vms.live("from", other);
      options
          .setMonitor(vms.options(other).getMonitor())
          .putAllRequires(vms.options(other).getRequiresMap());
      if (!request.getCheckpoint().isEmpty()) {
        from = vms.checkpoint("checkpoint", other, request.getCheckpoint(), warnings);
      } else if (VmRows.busy(other, record).isPresent()) {
        warnings.add(forkWarning(other, record, ownerIsSilent));
      }
    }
    Source source = trusted("from", from);
    if (!FieldChecks.isChannel(from)) { // a channel offers a save to others, like an image
      options.putAllLabels(inheritedLabels(source.id()));
    }
    options.mergeFrom(given);
    FieldChecks.labels("labels", options.getLabelsMap());
    CreateSetRequest.Builder set = set(request.getName(), options, source);
    // Saves record the architecture of their host, so the first host must already be the right one.
    String arch = given.getRequiresOrDefault(HostProperties.ARCH, "");
    set.getManifestBuilder().getVariantsBuilderList().stream()
        .filter(variant -> !arch.isEmpty() && !variant.containsRequires(HostProperties.ARCH))
        .forEach(variant -> variant.putRequires(HostProperties.ARCH, arch));
    return new Plan(
        set.addAncestors(source.id()).build(),
        NewHead.newBuilder()
            .setCreate(options)
            .setOriginChannel(originChannel(request))
            .setImage(source.image())
            .setEdit(EditVm.newBuilder().setHost(VmRequestChecks.host(request.getHost())))
            .build(),
        warnings);
  }

  /** They keep a fork under the quotas of its original. */
  private Map<String, String> inheritedLabels(String set) {
    SaveRecord save = vms.view().saves().find(set).orElse(null);
    if (save == null || save.getVm().isEmpty()) {
      return Map.of();
    }
    String vm = save.getVm();
    return vms.rows().live(vm).isPresent() && vms.view().saves().kept(vm).contains(set)
        ? vms.options(vm).getLabelsMap()
        : vms.view().asset(set).orElseThrow().getLabelsMap();
  }

  private static String originChannel(CreateVmRequest request) {
    String given = request.getOriginChannel();
    return FieldChecks.isChannel(request.getFrom())
        ? request.getFrom()
        : given.isEmpty() ? "" : FieldChecks.channel("origin_channel", given);
  }

  private Warning forkWarning(String name, VmRecord vm, boolean ownerIsSilent) {
    String head = vms.view().saves().newest(name).orElse("");
    String host = vm.getOwner().getHost();
    if (ownerIsSilent) {
      return WarningReason.OWNER_UNREACHABLE.of(
          "host %s, which owns the VM %s, does not answer and may have a newer save; the fork has the save %s"
              .formatted(host, ApiErrors.quoted(name), head),
          Map.of("save_id", head, "owner_host", host));
    }
    String text =
        "the VM " + ApiErrors.quoted(name) + " is in use; the fork has its last durable save";
    return vm.hasOwner()
        ? WarningReason.SOURCE_IN_USE.of(text, Map.of("save_id", head))
        : WarningReason.SAVE_NOT_LATEST.of(text);
  }

  public Plan restore(RestoreVmRequest request) {
    String name = request.getName();
    var _ = vms.live("name", name);
    EditVm edit = EditVm.newBuilder().setUid(vms.checkedUid(name, request.getUid())).build();
    List<Warning> warnings = new ArrayList<>();
    Source source =
        source("checkpoint", vms.checkpoint("checkpoint", name, request.getCheckpoint(), warnings));

    return replacing(name, source, request.getNoUndo() ? "" : "restore", edit, warnings);
  }

  /** Whether an earlier restore or update has made this unnamed save of the same files. */
  private boolean isCopy(String id, Source original) {
    SaveRecord save = vms.view().saves().find(id).orElseThrow();
    return !id.equals(original.id())
        && save.getPublication().isEmpty()
        && save.getNote().getCheckpoint().isEmpty()
        && source("name", id).hasFilesOf(original);
  }

  /**
   * A head with other disks has no memory, because that fits only the disks that it was saved with.
   *
   * @param disks says which disks of that head a new image keeps
   */
  public Plan update(UpdateVmRequest request, EditVm edit, String headId, FileUses disks) {
    String name = request.getName();
    var _ = vms.live("name", name);
    Source head = source("name", "vm:" + name);
    if (!head.id().equals(headId)) {
      throw ErrorReason.CHANGED_MEANWHILE.addTo(
          ApiErrors.unavailable(
              "name: the VM " + ApiErrors.quoted(name) + " has just been saved; try again"));
    }
    List<String> memory = VmFileRole.vmmFiles(head.manifest().getVariants(0), head.note());
    if (request.getImage().isEmpty()
        && request.getDiskBytesCount() == 0
        && (memory.isEmpty() || !request.getDiscardMemory())) {
      return replacing(name, head, "", edit, List.of());
    }
    List<Warning> warnings =
        new ArrayList<>(memory.isEmpty() ? List.of() : List.of(VmErrors.memoryDropped()));
    Manifest manifest = VmFileRole.withoutMemory(head.manifest(), head.note());
    FileUses uses = head.note().getUses().toBuilder().clearMonitor().build();
    Manifest next =
        request.getImage().isEmpty()
            ? manifest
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
    Plan plan =
        replacing(
            name,
            new Source(
                head.id(),
                next,
                SnapshotNote.newBuilder().setUses(uses).build(),
                request.getImage().isEmpty()
                    ? head.image()
                    : source("image", request.getImage()).image()),
            "update",
            edit,
            warnings);
    return new Plan(
        plan.set(), plan.head().toBuilder().setClaim(request.getClaim()).build(), plan.warnings());
  }

  /** The VM keeps its volumes, and its other own files for which the image has no replacement. */
  private Manifest withImage(String reference, Variant old, FileUses uses, List<Warning> warnings) {
    Source image = trusted("image", FieldChecks.idOrChannel("image", reference));
    if (!VmFileRole.vmmFiles(image.manifest().getVariants(0), image.note()).isEmpty()) {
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
          || name.equals(VmSettingsFile.NAME)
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

  /**
   * @param verb names the checkpoint that the former head becomes; empty for no checkpoint
   */
  private Plan replacing(
      String name, Source source, String verb, EditVm edit, List<Warning> earlier) {
    SaveRows snapshots = vms.view().saves();
    String former = snapshots.newest(name).orElseThrow();
    NewHead.Builder head = NewHead.newBuilder().setEdit(edit).setImage(source.image());
    List<Warning> warnings = new ArrayList<>(earlier);
    if (verb.isEmpty()) {
      // Only a save applies the retention policy, so copies would pile up until then.
      snapshots.kept(name).stream()
          .skip(1)
          .filter(id -> isCopy(id, source))
          .forEach(head.getEditBuilder()::addRemoveCheckpoints);
    } else {
      String text = "before " + verb + " " + Instant.ofEpochSecond(vms.nowSeconds());
      head.setCheckpoint(keep("the former head", former, text, warnings));
      boolean damaged =
          vms.live("name", name).getDiverged()
              ? !snapshots.kept(name).stream().allMatch(this::isIntact)
              : !isIntact(former);
      if (damaged) {
        keepFallbacks(name, source, "fallback " + text, head, warnings);
      }
    }
    CreateSetRequest.Builder set =
        set(name, vms.options(name).toBuilder().putAllRequires(edit.getRequiresMap()), source);
    boolean resumes =
        !VmFileRole.vmmFiles(source.manifest().getVariants(0), source.note()).isEmpty();
    require(
        set.getManifestBuilder(),
        Maps.filterKeys(
            edit.getRequiresMap(), key -> resumes || !HostProperties.OF_MEMORY.contains(key)));
    return new Plan(
        set.addAncestors(snapshots.names(former).get(1)).build(), head.build(), warnings);
  }

  /**
   * Nobody can go back to a damaged save, and retention would soon delete those before it. They all
   * stay, because a recovery may have mixed two histories, and missing blobs may still arrive.
   */
  private void keepFallbacks(
      String name, Source chosen, String checkpoint, NewHead.Builder head, List<Warning> warnings) {
    List<String> saves =
        vms.view().saves().kept(name).stream()
            .skip(1)
            .filter(id -> checkpointOf(id).isEmpty() && !id.equals(chosen.id()))
            .toList();
    if (!saves.isEmpty()) {
      String what =
          saves.size() == 1 ? "an earlier save" : "each of " + saves.size() + " earlier saves";
      head.setIntactSave(saves.getFirst())
          .addAllMoreFallbacks(saves.subList(1, saves.size()))
          .setIntactCheckpoint(keep(what, saves.getFirst(), checkpoint, warnings));
    }
  }

  private boolean isIntact(String save) {
    return vms.view().asset(save).orElseThrow().getStatus() != AssetStatus.ASSET_STATUS_ERROR;
  }

  private String checkpointOf(String save) {
    return vms.view().saves().find(save).orElseThrow().getNote().getCheckpoint();
  }

  /** Returns the checkpoint name under which a save stays, and adds the warning that says so. */
  private String keep(String what, String save, String newName, List<Warning> warnings) {
    String own = checkpointOf(save);
    String name = own.isEmpty() ? newName : own;
    warnings.add(
        WarningReason.CHECKPOINT_KEPT.of(
            what + " stays as the checkpoint " + ApiErrors.quoted(name),
            Map.of("checkpoint", name, "save_id", save)));
    return name;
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
    require(
        set.getManifestBuilder(),
        Maps.filterKeys(options.getRequiresMap(), key -> key.startsWith(HostProperties.LABEL)));
    return set;
  }

  /** An empty value removes a requirement, unless that is what chooses between the variants. */
  private static void require(Manifest.Builder manifest, Map<String, String> requires) {
    List<Variant.Builder> variants = manifest.getVariantsBuilderList();
    requires.forEach((key, value) -> {
      if (!value.isEmpty()) {
        variants.forEach(variant -> variant.putRequires(key, value));
      } else if (variants.stream()
              .map(variant -> variant.getRequiresOrDefault(key, ""))
              .distinct()
              .count()
          == 1) {
        variants.forEach(variant -> variant.removeRequires(key));
      }
    });
  }

  /** The head gets other labels, so the policy must see the set that it is made of. */
  private Source trusted(String field, String reference) {
    Source source = source(field, reference);
    String refusal =
        RegistryAssetResolver.found(vms.view(), vms.view().asset(source.id()).orElseThrow())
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
    String image =
        view.saves()
            .find(id)
            .filter(save -> !save.getVm().isEmpty())
            .map(SaveRecord::getImage)
            .orElse(id);
    return new Source(id, manifest.build(), set.getSnapshot().getNote(), image);
  }
}
