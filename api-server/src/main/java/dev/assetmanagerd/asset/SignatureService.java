package dev.assetmanagerd.asset;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.signature.SignaturePolicy;
import dev.assetmanagerd.signature.v1.AddSignatureRequest;
import dev.assetmanagerd.signature.v1.AddSignatureResponse;
import dev.assetmanagerd.signature.v1.GetSignaturesRequest;
import dev.assetmanagerd.signature.v1.GetSignaturesResponse;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Adds signatures to registered assets, and tells what the policy of this node makes of them. */
public final class SignatureService implements SignatureServiceGrpc.AsyncService {
  private final RegistryAccess registry;
  private final SignatureCheck check;

  public SignatureService(RegistryAccess registry, SignatureCheck check) {
    this.registry = registry;
    this.check = check;
  }

  @Override
  public void addSignature(
      AddSignatureRequest request, StreamObserver<AddSignatureResponse> response) {
    Answers.answer(request, response, this::add);
  }

  private CompletableFuture<AddSignatureResponse> add(
      CallScope scope, AddSignatureRequest request) {
    String id = Fields.id("asset_id", request.getAssetId());
    Command.Builder command =
        Command.newBuilder()
            .setAddSignature(
                AddSignature.newBuilder()
                    .setAssetId(id)
                    .setSignature(SignatureCheck.wellFormed(request.getSignature())));
    return registry
        .propose(scope, scope.keyed(command), registry.deadline())
        .thenCompose(
            added ->
                registry.readApplied(scope.writeIndex().orElseThrow(), view -> verdict(view, id)))
        .thenApply(
            verdict -> AddSignatureResponse.newBuilder().setRefusal(verdict.getRefusal()).build());
  }

  @Override
  public void getSignatures(
      GetSignaturesRequest request, StreamObserver<GetSignaturesResponse> response) {
    Answers.answer(request, response, this::get);
  }

  private CompletableFuture<GetSignaturesResponse> get(
      CallScope scope, GetSignaturesRequest request) {
    String id = Fields.idOrChannel("asset_id", request.getAssetId());
    return registry.read(scope, registry.deadline(), view -> verdict(view, id));
  }

  private GetSignaturesResponse verdict(RegistryView view, String id) {
    Asset asset = AssetReads.found(view, "asset_id", id);
    List<ByteString> signatures = view.signatures(asset.getId());
    SignaturePolicy policy = check.policy();
    return GetSignaturesResponse.newBuilder()
        .setAssetId(asset.getId())
        .addAllSignatures(signatures)
        .setRule(policy.ruleFor(asset).orElse(""))
        .setRefusal(policy.refusal(asset, signatures).orElse(""))
        .build();
  }
}
