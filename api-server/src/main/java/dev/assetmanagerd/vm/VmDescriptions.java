package dev.assetmanagerd.vm;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.table.vm.VmUidRows;
import dev.assetmanagerd.set.SetListing;
import dev.assetmanagerd.set.v1.SetSummary;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ListVmsResponse;
import dev.assetmanagerd.vm.v1.Save;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import dev.assetmanagerd.vm.v1.VmResponse;
import java.util.List;
import java.util.Map;

/**
 * Describes VMs for callers.
 *
 * @param nowSeconds of the wall clock
 */
public record VmDescriptions(RegistryView view, long nowSeconds) {

  VmRows rows() {
    return view.saves().vms();
  }

  VmRecord live(String field, String name) {
    return rows().live(name).orElseThrow(() -> VmErrors.unknown(field, name));
  }

  /** Answers GetVm. */
  VmResponse.Builder get(String name) {
    boolean diverged = live("name", name).getDiverged();
    VmResponse.Builder response = VmResponse.newBuilder().setVm(describe(name));
    view.erasedVms()
        .survival(name)
        .ifPresent(text -> Warnings.add(response, WarningReason.ERASURE_INCOMPLETE.of(text)));
    return diverged
        ? Warnings.add(response, WarningReason.VM_DIVERGED.of(VmLocationText.diverged(name)))
        : response;
  }

  /** Describes a VM that has a record, with all its saves. */
  public Vm.Builder describe(String name) {
    Vm.Builder vm = describe(name, view.saves().kept(name));
    if (vm.hasHead()) {
      view.asset(vm.getHead().getImage()).map(Asset::getName).ifPresent(vm::setImageName);
      Asset head = view.asset(vm.getHead().getId()).orElseThrow();
      Map<String, String> ids = SetWithManifest.idsOf(view.sets().membersWithoutLabels(head));
      variant(head).getFilesList().stream()
          .filter(file -> Manifests.isInherited(file) && ids.containsKey(file.getChecksum()))
          .forEach(file -> vm.putSharedFiles(file.getName(), ids.get(file.getChecksum())));
    }
    return vm;
  }

  /** Describes the VM that a command has changed, even if another one has its name now. */
  Vm.Builder describeChanged(String name, Outcome outcome) {
    VmRecord changed = outcome.getVm();
    String uid = VmRows.uid(name, changed);
    if (!outcome.hasVm() || uid.equals(VmRows.uid(name, rows().get(name)))) {
      return describe(name).clearSaves();
    }
    return describeEarlier(name, uid, changed);
  }

  private static Vm.Builder describeEarlier(String name, String uid, VmRecord record) {
    return Vm.newBuilder()
        .setName(name)
        .setUid(uid)
        .setState("deleted")
        .setOptions(record.getOptions())
        .setOrigin(record.getOrigin())
        .setOriginChannel(record.getOriginChannel())
        .setCreatedAt(record.getCreatedAt());
  }

  /** Checks the uid that a caller expects, and returns it for the command to check again. */
  String checkedUid(String name, String uid) {
    if (!FieldChecks.optionalId("uid", uid).isEmpty()
        && rows().find(name).filter(vm -> !VmRows.uid(name, vm).equals(uid)).isPresent()) {
      throw ErrorReason.VM_REPLACED.error("uid: " + VmLocationText.replaced(name));
    }
    return uid;
  }

  private Vm.Builder describe(String name, List<String> saves) {
    VmRecord record = rows().get(name);
    long left = record.getEndsAt() - view.clusterTimeMillis();
    Vm.Builder vm =
        Vm.newBuilder()
            .setName(name)
            .setUid(VmRows.uid(name, record))
            .setState(left <= 0 ? "deleted" : state(record))
            .setOptions(options(name))
            .setOrigin(record.getOrigin())
            .setOriginChannel(record.getOriginChannel())
            .setHost(record.getHost())
            .setCreatedAt(record.getCreatedAt())
            .setExpiresAt(record.getEndsAt() == Long.MAX_VALUE ? 0 : nowSeconds + left / 1000)
            .addAllPending(VmRows.pending(record));
    if (record.hasOwner()) {
      vm.setOwner(record.getOwner())
          .setOwnershipToken(OwnershipTokens.ofRun(record.getClaim(), record.getOwner().getRun()));
    }
    saves.forEach(id -> vm.addSaves(save(id).toBuilder().setInitial(isInitial(record, id))));
    vm.getSavesList().stream().findFirst().ifPresent(vm::setHead);
    return vm.setStoredBytes(vm.getSavesList().stream().mapToLong(Save::getStoredBytes).sum());
  }

  /** The first save of an imported VM has no parent, and one from a host has a publication. */
  private boolean isInitial(VmRecord vm, String id) {
    var save = view.saves().find(id).orElseThrow();
    return vm.getManaged()
        && save.getNumber() == vm.getFirstNumber() + 1
        && !save.getParent().isEmpty()
        && save.getPublication().isEmpty();
  }

  private static String state(VmRecord record) {
    if (record.hasOwner()) {
      return record.getOwner().getReleasing() ? "releasing" : "owned";
    }
    return record.getManaged() ? "free" : "published";
  }

  /** Until a VM is managed, only the manifest of its head has its monitor and its requirements. */
  VmOptions options(String name) {
    VmRecord record = rows().get(name);
    return ofHead(name).toBuilder().mergeFrom(record.getOptions()).build();
  }

  /** The options that a VM takes from its head at its first claim. */
  public VmOptions ofHead(String name) {
    VmOptions.Builder options = VmOptions.newBuilder();
    view.saves()
        .newest(name)
        .filter(any -> !rows().get(name).getManaged())
        .ifPresent(head -> {
          Map<String, String> requires = variant(view.asset(head).orElseThrow()).getRequiresMap();
          options
              .setMonitor(requires.getOrDefault(HostProperties.MONITOR, ""))
              .putAllRequires(
                  Maps.filterKeys(requires, key -> key.startsWith(HostProperties.LABEL)));
          if (save(head).getResume()) {
            Sets.difference(HostProperties.machine().keySet(), requires.keySet())
                .forEach(removed -> options.putRequires(removed, ""));
          }
        });
    return options.build();
  }

  private Variant variant(Asset set) {
    return SetWithManifest.of(set, view.metadata(set.getId()).orElse(ByteString.EMPTY), Map.of())
        .manifest()
        .getVariants(0);
  }

  private Save save(String id) {
    Asset set = view.asset(id).orElseThrow();
    SetSummary summary = SetListing.summary(view, set);
    Variant variant = variant(set);
    boolean resume = !VmFileRole.vmmFiles(variant, summary.getNote()).isEmpty();
    var record = view.saves().find(id).orElseThrow();
    return Save.newBuilder()
        .setId(id)
        .setCreatedAt(set.getCreatedAt())
        .setResume(resume)
        .setImage(record.getImage())
        .setMemoryDropped(record.getMemoryDropped())
        .putAllRequires(variant.getRequiresMap())
        .setCheckpoint(summary.getNote().getCheckpoint())
        .setMonitor(resume ? variant.getRequiresOrDefault(HostProperties.MONITOR, "") : "")
        .setDamaged(set.getStatus() == AssetStatus.ASSET_STATUS_ERROR)
        .setFullBytes(summary.getFullBytes())
        .setStoredBytes(summary.getStoredBytes())
        .build();
  }

  /** Returns the id of the save that has this id, or of the newest with this text. */
  String checkpoint(String field, String name, String text, List<Warning> warnings) {
    List<String> ids = savesNamed(field, name, text);
    if (ids.size() > 1) {
      warnings.add(
          WarningReason.CHECKPOINT_AMBIGUOUS.of(
              "%d checkpoints are named %s; using the newest, %s"
                  .formatted(ids.size(), ApiErrors.quoted(text), ids.getFirst()),
              Map.of("save_id", ids.getFirst())));
    }
    return ids.getFirst();
  }

  /** Rejects an ambiguous name, because each repetition of a removal would take another save. */
  String onlyCheckpoint(String field, String name, String text) {
    List<String> ids = savesNamed(field, name, text);
    if (ids.size() > 1) {
      String rule =
          "is the name of %d checkpoints; give an id, such as %s for the newest"
              .formatted(ids.size(), ids.getFirst());
      throw ErrorReason.CHECKPOINT_AMBIGUOUS.addTo(
          ApiErrors.invalid(field, text, rule), Map.of("save_id", ids.getFirst()));
    }
    return ids.getFirst();
  }

  private List<String> savesNamed(String field, String name, String text) {
    FieldChecks.requiredText(field, text, FieldChecks.MAX_NAME_CHARS);
    List<String> kept = view.saves().kept(name);
    List<String> ids =
        kept.contains(text)
            ? List.of(text)
            : kept.stream()
                .filter(id ->
                    view.saves().find(id).orElseThrow().getNote().getCheckpoint().equals(text))
                .toList();
    if (ids.isEmpty()) {
      throw ErrorReason.CHECKPOINT_NOT_FOUND.error(
          "%s: the VM %s has no checkpoint or save %s"
              .formatted(field, ApiErrors.quoted(name), ApiErrors.quoted(text)));
    }
    return ids;
  }

  /** Answers a host. */
  public SyncVmResponse forHost(HostState state) {
    String name = state.getName();
    SyncVmResponse.Builder response = SyncVmResponse.newBuilder().setHistory(rows().history(state));
    // A VM may have thousands of checkpoints, and only an adoption shows their size to a caller.
    List<String> saves =
        state.getStep() == HostState.Step.STEP_ADOPT
            ? view.saves().kept(name)
            : view.saves().newest(name).stream().toList();
    rows()
        .live(name)
        .ifPresent(vm ->
            response
                .setOwns(vm.hasOwner() && vm.getClaim() == state.getClaim())
                .setVm(describe(name, saves).clearSaves()));
    return response.build();
  }

  ListVmsResponse list(ListVmsRequest request) {
    FieldChecks.labels("labels", request.getLabelsMap());
    FieldChecks.text("search", request.getSearch(), FieldChecks.MAX_NAME_CHARS);
    FieldChecks.optionalId("owner", request.getOwner());
    FieldChecks.optionalId("page_token", request.getPageToken());
    int size = PageLimits.size(request.getPageSize());
    if (request.getEarlier()) {
      return listEarlier(request, size);
    }
    List<String> names = rows().names(request, view.visibility(), size + 1);
    ListVmsResponse.Builder page = ListVmsResponse.newBuilder();
    PageBytes bytes = new PageBytes();
    for (int i = 0; i < names.size(); i++) {
      Vm vm = describe(names.get(i)).clearSaves().build();
      if (i == size || !bytes.fits(vm)) {
        return page.setNextPageToken(names.get(i - 1)).build();
      }
      // Deleting an unknown name leaves a record, too.
      if (vm.hasHead() || vm.getCreatedAt() != 0) {
        page.addVms(vm);
      }
    }
    return page.build();
  }

  private ListVmsResponse listEarlier(ListVmsRequest request, int size) {
    List<VmUidRows.Known> read = rows().uids().list(request, size + 1);
    PageBytes bytes = new PageBytes();
    List<VmUidRows.Known> vms =
        read.stream().limit(size).takeWhile(vm -> bytes.fits(vm.record())).toList();
    return ListVmsResponse.newBuilder()
        .addAllVms(
            vms.stream()
                .filter(vm -> vm.record().getCreatedAt() != 0)
                .map(vm -> describeEarlier(vm.name(), vm.uid(), vm.record()).build())
                .toList())
        .setNextPageToken(vms.size() < read.size() ? vms.getLast().uid() : "")
        .build();
  }
}
