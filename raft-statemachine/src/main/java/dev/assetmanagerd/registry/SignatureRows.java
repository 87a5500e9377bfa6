package dev.assetmanagerd.registry;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SignatureAdded;
import java.util.List;

/** Keeps the signatures of assets, without interpreting them. */
final class SignatureRows {
  static final int SIGNATURES_MAX = 16;

  private static final String OF_ASSET =
      "SELECT signature FROM asset_signatures WHERE asset_id = ? ORDER BY number";
  private static final String INSERT =
      "INSERT INTO asset_signatures (asset_id, number, signature) VALUES (?, ?, ?)";

  private static final Outcome ADDED =
      Outcome.newBuilder().setSignatureAdded(SignatureAdded.getDefaultInstance()).build();

  private final Sql sql;

  SignatureRows(Sql sql) {
    this.sql = sql;
  }

  Outcome add(AddSignature command) {
    String id = command.getAssetId();
    if (command.getSignature().isEmpty()) {
      return Outcomes.invalid("signature", "must not be empty");
    }
    if (AssetRows.findUndeleted(sql, id).isEmpty()) {
      return Outcomes.assetNotFound("asset_id", id);
    }
    return add(id, command.getSignature())
        ? ADDED
        : Outcomes.rejected(
            Rule.RULE_TOO_MANY_SIGNATURES,
            "signature",
            "the asset \"" + id + "\" has " + SIGNATURES_MAX + " signatures already");
  }

  /** Returns whether the asset has the signature now. */
  @CanIgnoreReturnValue
  boolean add(String assetId, ByteString signature) {
    List<ByteString> present = of(assetId);
    if (present.contains(signature)) {
      return true;
    }
    if (present.size() >= SIGNATURES_MAX) {
      return false;
    }
    sql.updateOne(INSERT, assetId, present.size(), signature.toByteArray());
    return true;
  }

  List<ByteString> of(String assetId) {
    return sql.list(OF_ASSET, row -> ByteString.copyFrom(row.bytes(1)), assetId);
  }
}
