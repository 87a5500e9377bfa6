package dev.assetmanagerd.asset;

import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.label.v1.ChangeLabelsRequest;
import dev.assetmanagerd.label.v1.ChangeLabelsResponse;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.label.v1.GetLabelsRequest;
import dev.assetmanagerd.label.v1.GetLabelsResponse;
import dev.assetmanagerd.label.v1.LabelServiceGrpc;
import dev.assetmanagerd.log.v1.ChangeLabels;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.LabelHandler;
import io.grpc.Deadline;
import java.util.List;
import java.util.stream.IntStream;

/** Reads and changes the labels of assets. */
public final class LabelService {
  private static final int MAX_EDITS = 16;

  /** A command must fit into a batch that a follower sends to the leader. */
  private static final int MAX_REQUEST_BYTES = 512 << 10;

  private final RegistryAccess registry;
  private final SignatureCheck signatures;

  public LabelService(RegistryAccess registry, SignatureCheck signatures) {
    this.registry = registry;
    this.signatures = signatures;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(LabelServiceGrpc.getGetLabelsMethod(), this::get);
    rpcs.blocking(LabelServiceGrpc.getChangeLabelsMethod(), this::change);
  }

  private GetLabelsResponse get(CallScope scope, GetLabelsRequest request) {
    String id = FieldChecks.id("asset_id", request.getAssetId());
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view ->
            GetLabelsResponse.newBuilder()
                .putAllLabels(AssetReads.found(view, "asset_id", id).getLabelsMap())
                .setRevision(view.labelRevision(id))
                .build());
  }

  private ChangeLabelsResponse change(CallScope scope, ChangeLabelsRequest request) {
    Command.Builder command = Command.newBuilder();
    List<Edit> edits = edits(request, command);
    Deadline deadline = registry.deadline();
    if (!signatures.policy().isEmpty() && registry.replayed(scope, deadline).isEmpty()) {
      var _ = registry.readLinearizableAndWait(deadline, view -> checkSigned(view, edits));
    }
    command.setChangeLabels(ChangeLabels.newBuilder().addAllEdits(edits));
    return ChangeLabelsResponse.newBuilder()
        .addAllRevisions(
            registry
                .proposeAndWait(scope, scope.keyed(command), deadline)
                .getLabelsChanged()
                .getRevisionsList())
        .build();
  }

  /** A new label, such as default=true, must not send VMs to an asset that no host prepares. */
  private List<Edit> checkSigned(RegistryView view, List<Edit> edits) {
    for (Edit edit : edits) {
      view.asset(edit.getAssetId())
          .filter(asset -> edit.getSetCount() > 0)
          .ifPresent(asset ->
              signatures.requireSigned(
                  "edits", LabelHandler.edited(asset, edit), view.signatures(asset.getId())));
    }
    return edits;
  }

  /** Returns the checked edits, and adds the assets that they expect to the command. */
  private static List<Edit> edits(ChangeLabelsRequest request, Command.Builder command) {
    if (request.getEditsCount() < 1 || request.getEditsCount() > MAX_EDITS) {
      throw ApiErrors.invalid(
          "edits",
          "has " + request.getEditsCount() + " entries; 1 to " + MAX_EDITS + " are allowed");
    }
    if (request.getSerializedSize() > MAX_REQUEST_BYTES) {
      throw ApiErrors.invalid(
          "edits",
          "have "
              + request.getSerializedSize()
              + " bytes; at most "
              + MAX_REQUEST_BYTES
              + " are allowed");
    }
    return IntStream.range(0, request.getEditsCount())
        .mapToObj(i -> edit("edits[" + i + "].", request.getEdits(i), command))
        .toList();
  }

  /** Copies the known fields, because the log refuses others. */
  private static Edit edit(String field, Edit edit, Command.Builder command) {
    String id = edit.getAssetId();
    if (edit.hasExact()) {
      command.addExpectedAssets(ExactFields.asset(field + "exact", edit.getExact(), id));
      id = edit.getExact().getId();
    }
    Edit.Builder valid =
        Edit.newBuilder()
            .setAssetId(FieldChecks.id(field + "asset_id", id))
            .putAllSet(FieldChecks.labels(field + "set", edit.getSetMap()))
            .putAllExpectedLabels(
                FieldChecks.labels(field + "expected_labels", edit.getExpectedLabelsMap()));
    for (String key : edit.getRemoveList()) {
      if (edit.containsSet(key)) {
        throw ApiErrors.invalid(field + "remove", key, "is also set");
      }
      valid.addRemove(
          FieldChecks.requiredText(field + "remove", key, FieldChecks.MAX_LABEL_KEY_CHARS));
    }
    if (edit.hasExpectedRevision()) {
      valid.setExpectedRevision(edit.getExpectedRevision());
    }
    return valid.build();
  }
}
