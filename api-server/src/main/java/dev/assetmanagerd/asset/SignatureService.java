package dev.assetmanagerd.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.RemoveSignatures;
import dev.assetmanagerd.model.AssetLimits;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.SignatureHandler;
import dev.assetmanagerd.signature.SignatureFormat;
import dev.assetmanagerd.signature.SignaturePolicy;
import dev.assetmanagerd.signature.v1.AddSignatureRequest;
import dev.assetmanagerd.signature.v1.AddSignatureResponse;
import dev.assetmanagerd.signature.v1.GetSignaturesRequest;
import dev.assetmanagerd.signature.v1.GetSignaturesResponse;
import dev.assetmanagerd.signature.v1.RemoveSignaturesRequest;
import dev.assetmanagerd.signature.v1.RemoveSignaturesResponse;
import dev.assetmanagerd.signature.v1.SignatureDetails;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import io.grpc.Deadline;
import java.util.List;
import java.util.Optional;

/**
 * Adds and removes signatures of registered assets, and tells what the policy of this node makes of
 * them.
 */
public final class SignatureService {
  private final RegistryAccess registry;
  private final SignatureCheck check;
  private final SignatureSelection slots;

  public SignatureService(RegistryAccess registry, SignatureCheck check) {
    this.registry = registry;
    this.check = check;
    this.slots = new SignatureSelection(registry, check);
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(SignatureServiceGrpc.getAddSignatureMethod(), this::add);
    rpcs.blocking(SignatureServiceGrpc.getRemoveSignaturesMethod(), this::remove);
    rpcs.blocking(SignatureServiceGrpc.getGetSignaturesMethod(), this::get);
  }

  private AddSignatureResponse add(CallScope scope, AddSignatureRequest request) {
    String id = FieldChecks.id("asset_id", request.getAssetId());
    ByteString signature = SignatureCheck.wellFormed(request.getSignature());
    Deadline deadline = registry.deadline();
    Command.Builder command =
        Command.newBuilder()
            .setAddSignature(
                AddSignature.newBuilder()
                    .setAssetId(id)
                    .setSignature(slots.toAdd(id, signature, deadline)));
    registry.proposeAndWait(scope, scope.keyed(command), deadline);
    return AddSignatureResponse.newBuilder().setRefusal(refusalAfter(scope, id, deadline)).build();
  }

  private RemoveSignaturesResponse remove(CallScope scope, RemoveSignaturesRequest request) {
    String id = FieldChecks.id("asset_id", request.getAssetId());
    int count = request.getSignatureIdsCount();
    if (count == 0 || count > AssetLimits.MAX_SIGNATURES) {
      throw ApiErrors.invalid(
          "signature_ids",
          "has %d ids; must have 1 to %d".formatted(count, AssetLimits.MAX_SIGNATURES));
    }
    Deadline deadline = registry.deadline();
    if (registry.replayed(scope, deadline).isEmpty()) {
      RemoveSignatures removal =
          registry.readLinearizableAndWait(deadline, view -> removal(view, request));
      registry.proposeAndWait(
          scope, scope.keyed(Command.newBuilder().setRemoveSignatures(removal)), deadline);
    }
    return RemoveSignaturesResponse.newBuilder()
        .setRefusal(refusalAfter(scope, id, deadline))
        .build();
  }

  /** Refuses a removal after which VMs would no longer get the asset, unless it is forced. */
  private RemoveSignatures removal(RegistryView view, RemoveSignaturesRequest request) {
    Asset asset = AssetReads.found(view, "asset_id", request.getAssetId());
    List<ByteString> present = view.signatures(asset.getId());
    List<String> named = request.getSignatureIdsList();
    for (String id : named) {
      if (!ids(present).contains(id)) {
        throw ApiErrors.notFound(
            "signature_ids: the asset %s has no signature %s"
                .formatted(ApiErrors.quoted(asset.getId()), ApiErrors.quoted(id)));
      }
    }
    RemoveSignatures.Builder removal =
        RemoveSignatures.newBuilder().setAssetId(asset.getId()).addAllSignatureIds(named);
    SignaturePolicy policy = check.policy();
    if (request.getForce() || policy.refusal(asset, present).isPresent()) {
      return removal.build();
    }
    List<ByteString> rest =
        present.stream()
            .filter(signature -> !named.contains(SignatureHandler.id(signature)))
            .toList();
    Optional<String> refusal = policy.refusal(asset, rest);
    if (refusal.isPresent()) {
      throw ApiErrors.failedPrecondition(
          "signature_ids: without these signatures, %s; add another signature first, or use --force"
              .formatted(refusal.get()));
    }
    return removal.addAllRequiredIds(ids(rest)).build();
  }

  private static List<String> ids(List<ByteString> signatures) {
    return signatures.stream().map(SignatureHandler::id).toList();
  }

  /** The verdict after this call's change. A replayed call has made none, and has just read. */
  private String refusalAfter(CallScope scope, String id, Deadline deadline) {
    return RegistryAccess.await(
            registry.readApplied(scope.writeIndex().orElse(0), view -> verdict(view, id, false)),
            deadline)
        .getRefusal();
  }

  private GetSignaturesResponse get(CallScope scope, GetSignaturesRequest request) {
    String id = FieldChecks.idOrChannel("asset_id", request.getAssetId());
    return registry.readAndWait(
        scope, registry.deadline(), view -> verdict(view, id, request.getWithDetails()));
  }

  private GetSignaturesResponse verdict(RegistryView view, String id, boolean withDetails) {
    Asset asset = AssetReads.found(view, "asset_id", id);
    List<ByteString> signatures = view.signatures(asset.getId());
    SignaturePolicy policy = check.policy();
    return GetSignaturesResponse.newBuilder()
        .setAssetId(asset.getId())
        .addAllSignatures(signatures)
        .addAllDetails(
            withDetails
                ? signatures.stream().map(each -> details(policy, asset, each)).toList()
                : List.of())
        .setRule(policy.ruleFor(asset).orElse(""))
        .setRefusal(policy.refusal(asset, signatures).orElse(""))
        .build();
  }

  private static SignatureDetails details(
      SignaturePolicy policy, Asset asset, ByteString signature) {
    return SignatureDetails.newBuilder()
        .setId(SignatureHandler.id(signature))
        .setForm(SignatureFormat.formOf(signature))
        .addAllSigners(policy.signersOf(asset.getChecksum(), signature))
        .build();
  }
}
