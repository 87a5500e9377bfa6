package dev.assetmanagerd.clustertests.chaos.workload;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.signature.v1.AddSignatureRequest;
import dev.assetmanagerd.signature.v1.GetSignaturesRequest;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The calls with which one client adds and reads the signatures of an asset. */
final class SignatureSteps {
  /** Two clients have more than an asset may have, so that some are refused in the end. */
  private static final int SIGNATURES = 10;

  private static final int ED25519_BYTES = 64;
  private static final int NAME_CHARS = 8;

  private final Caller caller;
  private final String asset;
  private final List<ByteString> signatures = new ArrayList<>();
  private int added;

  SignatureSteps(Caller caller, String asset) {
    this.caller = caller;
    this.asset = asset;
    for (int i = 0; i < SIGNATURES; i++) {
      byte[] bytes = new byte[ED25519_BYTES];
      caller.random().nextBytes(bytes);
      signatures.add(ByteString.copyFrom(bytes));
    }
  }

  /** Adds the next signature, and after the last one the first again. Then reads all. */
  void add() {
    ByteString signature = signatures.get(added++ % SIGNATURES);
    caller
        .call(Kind.ADD_SIGNATURE, List.of(asset), Input.of(names(List.of(signature))))
        .once()
        .unary(
            SignatureServiceGrpc.getAddSignatureMethod(),
            AddSignatureRequest.newBuilder().setAssetId(asset).setSignature(signature).build(),
            answer -> Value.DONE);
    get();
  }

  void get() {
    caller
        .call(Kind.GET_SIGNATURES, List.of(asset), Input.NONE)
        .unary(
            SignatureServiceGrpc.getGetSignaturesMethod(),
            GetSignaturesRequest.newBuilder().setAssetId(asset).build(),
            answer -> Value.saying(names(answer.message().getSignaturesList())));
  }

  private static Map<String, String> names(List<ByteString> signatures) {
    return Map.of(
        Terms.SIGNATURES,
        signatures.stream()
            .map(bytes -> Hashing.sha256().hashBytes(bytes.toByteArray()).toString())
            .map(hash -> hash.substring(0, NAME_CHARS))
            .sorted()
            .collect(Collectors.joining(",")));
  }
}
