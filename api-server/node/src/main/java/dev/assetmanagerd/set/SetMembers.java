package dev.assetmanagerd.set;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetContent;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.ArrayList;
import java.util.List;

/** Looks up the existing assets that a manifest refers to, in one read of the registry. */
final class SetMembers {
  private final RegistryView view;
  private final boolean snapshot;
  private final long maxBytes;
  private final List<Asset> found = new ArrayList<>();

  /**
   * @param members one for each reference in the manifest, so an asset may occur twice
   */
  record Resolved(Manifest manifest, List<Asset> members) {}

  private SetMembers(RegistryView view, boolean snapshot, long maxBytes) {
    this.view = view;
    this.snapshot = snapshot;
    this.maxBytes = maxBytes;
  }

  /**
   * @param maxBytes the limit for each new file
   */
  static Resolved resolve(RegistryView view, Manifest manifest, boolean snapshot, long maxBytes) {
    SetMembers members = new SetMembers(view, snapshot, maxBytes);
    Manifest resolved =
        Manifests.map(manifest, file -> members.resolveBase(members.resolveFile(file)));
    return new Resolved(resolved, List.copyOf(members.found));
  }

  private SetFile resolveBase(SetFile file) {
    Pack pack = file.getPack();
    if (pack.getBaseChecksum().isEmpty()) {
      return file;
    }
    Asset base = member(field(file) + ".pack.base_id", pack.getBaseId());
    requireChecksum(field(file) + ".pack.base_checksum", pack.getBaseChecksum(), base);
    return file.toBuilder().setSecret(file.getSecret() || isSecret(base)).build();
  }

  private static boolean isSecret(Asset member) {
    return member.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  private SetFile resolveFile(SetFile file) {
    String field = field(file);
    if (file.getAssetId().isEmpty()) {
      Fields.size(
          field + ".size_bytes",
          Manifests.storedBytes(file),
          file.getEmpty() ? Long.MAX_VALUE : maxBytes);
      if (file.getSecret() && !snapshot) {
        throw ApiErrors.invalid(field, "is secret, so it must be uploaded as a snapshot");
      }
      return file.toBuilder().setSecret(snapshot && !file.getEmpty()).build();
    }
    return filled(file.toBuilder().clearSecret().build(), member(field, file.getAssetId()));
  }

  private Asset member(String field, String reference) {
    Asset member =
        AssetReads.found(
            view, field, AssetReads.resolved(view, field, Fields.idOrChannel(field, reference)));
    if (SetContent.isSet(member) || member.getChecksum().isEmpty()) {
      throw ApiErrors.invalid(
          field,
          member.getId(),
          SetContent.isSet(member)
              ? "is a set, and sets do not nest"
              : "has no checksum; upload it again");
    }
    found.add(member);
    return member;
  }

  static String field(SetFile file) {
    return "files[" + ApiErrors.quoted(file.getName()) + "]";
  }

  private static void requireChecksum(String field, String given, Asset member) {
    String expected = Fields.optionalChecksum(field, given);
    if (!expected.isEmpty() && !expected.equals(member.getChecksum())) {
      throw ApiErrors.invalid(
          field, "its checksum is " + member.getChecksum() + ", not " + expected);
    }
  }

  /** Completes a file of a manifest with the id, checksum and size of its asset. */
  static SetFile filled(SetFile file, Asset member) {
    requireChecksum(field(file), file.getChecksum(), member);
    return file.toBuilder()
        .setAssetId(member.getId())
        .setChecksum(member.getChecksum())
        .setSizeBytes(file.hasPack() ? file.getSizeBytes() : member.getSizeBytes())
        .setSecret(file.getSecret() || isSecret(member))
        .build();
  }
}
