package dev.assetmanagerd.guard;

import com.google.common.collect.ImmutableSet;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.agent.v1.DescribeAssetsResponse;
import dev.assetmanagerd.agent.v1.FindPeersRequest;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows.Deletion;
import dev.assetmanagerd.registry.table.vm.HostVmPermissions;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.VmSummary;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * The rules of CONFINE_VMS for one caller, at one state of the registry.
 *
 * @param watchedLabels the selector of a watch; each change that it selects tells of these labels
 */
record VmConfinementRules(
    RegistryView view, Caller caller, HostVmPermissions rights, Map<String, String> watchedLabels) {
  /** Only a scheduler or an operator decides which VMs exist, and how long. */
  private static final ImmutableSet<String> OF_SCHEDULER =
      ImmutableSet.of("CreateVm", "RestoreVm", "UpdateVm", "DeleteVm", "UndeleteVm", "GetErasure");

  /** These describe the whole cluster. */
  private static final ImmutableSet<String> NOT_FOR_HOSTS =
      ImmutableSet.of("GetOverview", "GetUsage");

  /** They name assets that a host may have lost, and their answers leave those out. */
  private static final ImmutableSet<String> ONLY_FILTERED =
      ImmutableSet.of("DescribeAssets", "Report");

  private static final Pattern DIGEST = Pattern.compile("[0-9a-f]{64}");

  /**
   * A host is known by its certificate, because all else is its agent's word. That word is enough
   * to withhold its VMs from its own callers.
   */
  static String hostOf(Caller caller, boolean trusted) {
    return caller
        .agentName()
        .filter(any -> trusted && caller.handlesVms())
        .map(Caller::hostOf)
        .orElse("");
  }

  static VmConfinementRules of(
      RegistryView view, Caller caller, boolean trusted, Map<String, String> watchedLabels) {
    return new VmConfinementRules(
        view,
        caller,
        new HostVmPermissions(view.context(), hostOf(caller, trusted)),
        watchedLabels);
  }

  static StatusRuntimeException denied(String why) {
    return ApiErrors.permissionDenied(why + "; see CONFINE_VMS");
  }

  /** Whether a later state of the registry need not be asked. */
  boolean surelyAllows(String method, Message request) {
    return (ONLY_FILTERED.contains(method) && falseName(request).isEmpty())
        || (refusal(method, request).isEmpty()
            && checksums(request).stream().allMatch(view::hasContent)
            && RequestReferences.of(request).ids().stream()
                .allMatch(id -> FieldChecks.isChannel(id) || view.asset(id).isPresent()));
  }

  /** Whether a host speaks of a VM that it neither has nor owns. */
  boolean hasEnded(HostState state) {
    return !rights.host().isEmpty()
        && !rights.has(state.getName())
        && !isClaim(state)
        && (state.getClaim() == 0
            || view.saves().vms().get(state.getName()).getClaim() != state.getClaim());
  }

  private static boolean isClaim(HostState state) {
    return state.getStep() == HostState.Step.STEP_CLAIM
        || state.getStep() == HostState.Step.STEP_ADOPT;
  }

  /** A report in another's name could hide that host's pending saves, or confirm its erasures. */
  private Optional<StatusRuntimeException> falseName(Message request) {
    return request instanceof ReportRequest report
        ? caller
            .agentName()
            .map(Caller::hostOf)
            .filter(host -> !host.equals(report.getAgent().getId()))
            .map(host ->
                denied(
                    "HOST_ID is %s, but the certificate names the host %s"
                        .formatted(
                            ApiErrors.quoted(report.getAgent().getId()), ApiErrors.quoted(host))))
        : Optional.empty();
  }

  Optional<StatusRuntimeException> refusal(String method, Message request) {
    // The filter goes by names, and an earlier VM of a host's name may be another customer's.
    if (request instanceof ListVmsRequest list && list.getEarlier()) {
      return Optional.of(denied("earlier: this needs the role scheduler or operator"));
    }
    if (ONLY_FILTERED.contains(method)) {
      return falseName(request);
    }
    if (OF_SCHEDULER.contains(method)
        || (NOT_FOR_HOSTS.contains(method) && caller.agentName().isPresent())
        || (request instanceof ReleaseVmRequest release && release.getForce())
        || (request instanceof HostState state && state.getOptions().getSerializedSize() > 0)) {
      return Optional.of(
          denied("this call needs the role scheduler or operator, and must go straight to a node"));
    }
    if (method.endsWith("Snapshot")
        && setOf(request).filter(set -> !set.hasVm() || set.getClaim() == 0).isPresent()) {
      return Optional.of(denied("vm: a host may only save the VMs that it owns, with \"vm save\""));
    }
    // The filter would reveal where a VM came from, or where it went.
    if (request instanceof WatchAssetsRequest watch
        && !List.of("", rights.host()).contains(watch.getVmHost())) {
      return Optional.of(denied("vm_host: a host may only watch its own VMs"));
    }
    RequestReferences named = RequestReferences.of(request);
    return named.vms().stream()
        .filter(vm -> !rights.has(vm))
        .map(vm -> denied("the VM " + ApiErrors.quoted(vm) + " is not assigned to " + who()))
        .findFirst()
        .or(() ->
            named.ids().stream()
                .filter(rights::hides)
                .map(id ->
                    denied(
                        "asset "
                            + ApiErrors.quoted(id)
                            + " belongs to no VM that is assigned to "
                            + who()))
                .findFirst())
        .or(() ->
            checksums(request).stream()
                .flatMap(checksum -> refusalOfBytes(request, checksum).stream())
                .findFirst());
  }

  private String who() {
    return rights.host().isEmpty()
        ? "the caller " + ApiErrors.quoted(caller.name())
        : "the host " + ApiErrors.quoted(rights.host()) + ", as its certificate names it";
  }

  private static Optional<CreateSetRequest> setOf(Message request) {
    return switch (request) {
      case SignSnapshotRequest sign -> Optional.of(sign.getSet());
      case UploadSetRequest upload when upload.hasSet() -> Optional.of(upload.getSet());
      case CreateSetRequest set -> Optional.of(set);
      default -> Optional.empty();
    };
  }

  /** The bytes that a request gets by their checksum alone. */
  private static List<String> checksums(Message request) {
    return switch (request) {
      case ReadCachedBlobRequest read -> List.of(read.getChecksum());
      case FindPeersRequest peers -> List.of(peers.getChecksum());
      case SignSnapshotRequest sign -> sign.getChecksumsList();
      case UploadSetRequest upload -> upload.getStored().getChecksumsList();
      case RegisterAssetRequest register ->
          DIGEST.matcher(register.getLocation()).results().map(MatchResult::group).toList();
      default -> List.of();
    };
  }

  private Optional<StatusRuntimeException> refusalOfBytes(Message request, String checksum) {
    if (rights.hasBytes(checksum)) {
      return Optional.empty();
    }
    // A cache or the store may still have the bytes of a deleted save.
    if (view.hasContent(checksum)
        || (request instanceof RegisterAssetRequest && view.erasures().isFormer(checksum))) {
      return Optional.of(
          denied("the bytes " + checksum + " belong to no VM that is assigned to " + who()));
    }
    return request instanceof ReadCachedBlobRequest
        ? Optional.of(ApiErrors.notFound("checksum: no asset has this checksum"))
        : Optional.empty();
  }

  /**
   * Returns a message without the entries that are about other VMs; nothing if it is about one
   * itself.
   */
  Optional<Message> visiblePart(Message message) {
    if (message instanceof Asset asset) {
      return Optional.of(message).filter(any -> !hides(asset));
    }
    if (message instanceof Change change) {
      return change.hasVm() ? visiblePartOfVm(change) : visiblePart(change);
    }
    Message.Builder shown = message.toBuilder();
    if (message instanceof DescribeAssetsResponse described) {
      ((DescribeAssetsResponse.Builder) shown)
          .clearDeletedChecksums()
          .addAllDeletedChecksums(
              described.getDeletedChecksumsList().stream()
                  .filter(checksum -> !view.erasures().isFormer(checksum))
                  .toList());
    }
    for (var entry : shown.getAllFields().entrySet()) {
      FieldDescriptor field = entry.getKey();
      if (field.isRepeated() && !field.isMapField()) {
        shown.setField(
            field,
            ((List<?>) entry.getValue())
                .stream().flatMap(one -> visible(field, one).stream()).toList());
      } else if (!field.isRepeated()) {
        Optional<?> part = visible(field, entry.getValue());
        if (part.isEmpty()) {
          return Optional.empty();
        }
        shown.setField(field, part.get());
      }
    }
    return Optional.of(shown.build());
  }

  private Optional<?> visible(FieldDescriptor field, Object value) {
    if (value instanceof Message part) {
      return visiblePart(part);
    }
    boolean hidden =
        value instanceof String text
            && (RequestReferences.namesVm(field)
                ? !rights.has(text) && !isOfTemplate(field)
                : field.getName().matches("ids|asset_ids?") && rights.hides(text));
    return Optional.of(value).filter(any -> !hidden);
  }

  /** A snapshot that the caller may have names its VM, too. */
  private static boolean isOfTemplate(FieldDescriptor field) {
    return field.getFile().getPackage().equals("assetmanagerd.set.v1");
  }

  /**
   * A host must hear of the end of its own saves, which then belong to nobody. So it learns all
   * ids.
   */
  private Optional<Message> visiblePart(Change change) {
    Asset asset = change.getAsset();
    boolean gone =
        (SetWithManifest.isSet(asset) || SetRows.isFile(asset))
            && view.asset(
                    change.getKind() == Change.Kind.KIND_ASSET ? change.getId() : asset.getId())
                .isEmpty();
    boolean selected = watchedLabels.isEmpty();
    if (!selected && VmAccessGuard.isRemovalOfSet(change)) {
      selected = selectsRemoval(asset);
      if (!selected) {
        return Optional.empty();
      }
    }
    if (change.getKind() == Change.Kind.KIND_CHANNEL || !(gone || hides(asset))) {
      return Optional.of(change);
    }
    return change.getKind() != Change.Kind.KIND_ASSET || !selected
        ? Optional.empty()
        : Optional.of(
            change.toBuilder()
                .clearDetail()
                .setAsset(Asset.newBuilder().setId(change.getId()).setType(asset.getType()))
                .build());
  }

  /**
   * Once a set can no longer be undeleted, nothing says whether it was a save. Its removal is then
   * sent to every watcher, so that none misses an image or learns the labels of a VM.
   */
  private boolean selectsRemoval(Asset set) {
    return view.deleted()
        .deletion(set.getId(), 0)
        .map(Deletion::record)
        .filter(deleted -> deleted.getAsset().getChecksum().equals(set.getChecksum()))
        .map(deleted ->
            !deleted.hasSnapshot()
                && set.getLabelsMap().entrySet().containsAll(watchedLabels.entrySet()))
        .orElse(true);
  }

  /**
   * A host sees a VM only as it was while assigned to that host, and only while it still is. When
   * it loses the VM, it learns that fact alone, as it would from GetVm.
   */
  private Optional<Message> visiblePartOfVm(Change change) {
    String name = change.getId();
    VmSummary after = change.getVm().getAfter();
    boolean had = isAssigned(change.getVm().getBefore());
    Change.Builder shown = change.toBuilder();
    if (!isAssigned(after)) {
      return had
          ? Optional.of(shown.setAction(Change.Action.ACTION_REMOVED).clearVm().build())
          : Optional.empty();
    }
    if (!had) {
      shown.setAction(Change.Action.ACTION_ADDED).getVmBuilder().clearBefore();
    }
    return rights.has(name) && after.getUid().equals(VmRows.uid(name, view.saves().vms().get(name)))
        ? Optional.of(shown.build())
        : Optional.empty();
  }

  private boolean isAssigned(VmSummary vm) {
    return !rights.host().isEmpty() && rights.host().equals(vm.getHost());
  }

  private boolean hides(Asset asset) {
    return view.hides(asset, rights);
  }
}
