package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;
import static dev.assetmanagerd.registry.table.TableDefinition.table;

import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.AddSignature;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveSignatures;
import dev.assetmanagerd.log.v1.SignatureAdded;
import dev.assetmanagerd.log.v1.SignaturesRemoved;
import dev.assetmanagerd.model.AssetLimits;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Keeps the signatures of assets, without interpreting them. */
public record SignatureHandler(Transaction tx) {

  private static final int ID_CHARS = 16;

  private static final String OF_ASSET =
      "SELECT signature FROM asset_signatures WHERE asset_id = ? ORDER BY number";
  private static final String INSERT =
      "INSERT INTO asset_signatures (asset_id, number, signature) VALUES (?, ?, ?)";

  private static final String DELETE = "DELETE FROM asset_signatures WHERE asset_id = ?";
  private static final Outcome REMOVED =
      Outcome.newBuilder().setSignaturesRemoved(SignaturesRemoved.getDefaultInstance()).build();
  private static final Outcome ADDED =
      Outcome.newBuilder().setSignatureAdded(SignatureAdded.getDefaultInstance()).build();

  private static final List<TableDefinition> TABLES =
      List.of(
          table(
              FormatFeature.SIGNATURES,
              "asset_signatures",
              "SELECT asset_id, signature FROM asset_signatures ORDER BY asset_id, number",
              "TB",
              """
              CREATE TABLE asset_signatures (
                asset_id TEXT NOT NULL REFERENCES assets (id) ON DELETE CASCADE,
                number INTEGER NOT NULL,
                signature BLOB NOT NULL,
                PRIMARY KEY (asset_id, number)
              ) STRICT
              """));

  static final RegistryFeature<SignatureHandler> FEATURE =
      new RegistryFeature<>(
          SignatureHandler::new,
          List.of(
              command(
                  AddSignature.class,
                  FormatFeature.SIGNATURES,
                  AuditEventDefinition.id(AddSignature::getAssetId),
                  SignatureHandler::addOne),
              command(
                  RemoveSignatures.class,
                  FormatFeature.SIGNATURE_LISTS,
                  AuditEventDefinition.ids(command ->
                      AuditEventDefinition.idAnd(
                          command.getAssetId(), command.getSignatureIdsList())),
                  SignatureHandler::remove)),
          TABLES);

  /** The id by which a signature is removed. */
  public static String id(ByteString signature) {
    return Hashing.sha256().hashBytes(signature.toByteArray()).toString().substring(0, ID_CHARS);
  }

  Outcome addOne(AddSignature command) {
    String id = command.getAssetId();
    if (command.getSignature().isEmpty()) {
      return Rejections.invalid("signature", "must not be empty");
    }
    if (AssetRows.findUnlessDeleting(tx.sql, id).isEmpty()) {
      return Rejections.assetNotFound("asset_id", id);
    }
    if (!add(id, command.getSignature())) {
      return tooMany(id);
    }
    tx.changes().detailsChanged(id);
    return ADDED;
  }

  private static Outcome tooMany(String assetId) {
    return Rejections.rejected(
        Rule.RULE_TOO_MANY_SIGNATURES,
        "signature",
        "the asset \"%s\" would have more than %d signatures; an operator can remove some with `asset remove-signature`"
            .formatted(assetId, AssetLimits.MAX_SIGNATURES));
  }

  /** Returns a rejection if a registration would give the asset too many signatures; else null. */
  @Nullable Outcome refusal(RegisterAsset command) {
    Set<ByteString> all = carriedBy(command);
    if (all.isEmpty() || !tx.has(FormatFeature.SIGNATURE_LISTS)) {
      return null;
    }
    all.addAll(of(tx.sql, command.getAsset().getId()));
    return all.size() > AssetLimits.MAX_SIGNATURES ? tooMany(command.getAsset().getId()) : null;
  }

  /** Adds the signatures of a registration. Returns whether one of them is new to the asset. */
  boolean addAll(RegisterAsset command) {
    Set<ByteString> carried = carriedBy(command);
    if (carried.isEmpty()) {
      return false;
    }
    String assetId = command.getAsset().getId();
    of(tx.sql, assetId).forEach(carried::remove);
    carried.forEach(signature -> add(assetId, signature));
    return !carried.isEmpty();
  }

  private static Set<ByteString> carriedBy(RegisterAsset command) {
    Set<ByteString> carried = new LinkedHashSet<>(List.of(command.getSignature()));
    carried.addAll(command.getMoreSignaturesList());
    carried.remove(ByteString.EMPTY);
    return carried;
  }

  Outcome remove(RemoveSignatures command) {
    String assetId = command.getAssetId();
    if (command.getSignatureIdsCount() == 0) {
      return Rejections.invalid("signature_ids", "must not be empty");
    }
    if (AssetRows.findUnlessDeleting(tx.sql, assetId).isEmpty()) {
      return Rejections.assetNotFound("asset_id", assetId);
    }
    List<ByteString> present = of(tx.sql, assetId);
    List<String> ids = present.stream().map(SignatureHandler::id).toList();
    if (!ids.containsAll(command.getSignatureIdsList())
        || !ids.containsAll(command.getRequiredIdsList())) {
      return Rejections.rejected(
          Rule.RULE_CHANGED,
          "signature_ids",
          "the signatures of the asset \"" + assetId + "\" have changed; list them again");
    }
    // Renumber the remaining signatures, because the next one uses their count as its number.
    tx.sql.update(DELETE, assetId);
    present.stream()
        .filter(signature -> !command.getSignatureIdsList().contains(id(signature)))
        .forEach(signature -> add(assetId, signature));
    tx.changes().detailsChanged(assetId);
    return REMOVED;
  }

  /** Adds a signature if it is new. Returns false if the asset already has too many. */
  @CanIgnoreReturnValue
  boolean add(String assetId, ByteString signature) {
    List<ByteString> present = of(tx.sql, assetId);
    if (present.contains(signature)) {
      return true;
    }
    if (present.size() >= AssetLimits.MAX_SIGNATURES) {
      return false;
    }
    tx.sql.updateOne(INSERT, assetId, present.size(), signature.toByteArray());
    return true;
  }

  public static List<ByteString> of(Sql sql, String assetId) {
    return sql.list(OF_ASSET, row -> ByteString.copyFrom(row.bytes(1)), assetId);
  }
}
