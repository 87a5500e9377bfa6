package dev.assetmanagerd.host.prepare;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.signature.SignaturePolicy;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * All that preparing needs from the cluster. Methods block, run on the thread of the call, and
 * throw errors for its caller. Thread-safe.
 */
public interface AssetResolver {
  /**
   * An available asset with all its labels, and its signatures.
   *
   * @param metadata the file beside a root file system, if the cluster has sent it along; for a
   *     set, its manifest
   * @param refusal why the signature policy of the nodes refuses it; empty if it does not
   * @param members of a set. Offline, those of other variants may be missing
   * @param saveDetails empty if the asset is not a save
   * @param standing of a kernel or a root file system
   * @param pending the files of a save that only this host has
   */
  record Found(
      Asset asset,
      List<ByteString> signatures,
      Optional<PlacementSource> metadata,
      String refusal,
      List<Found> members,
      SnapshotDetails saveDetails,
      Optional<Standing> standing,
      Optional<Unstored> pending) {

    /** Only for a set. */
    public SetWithManifest content() {
      return SetWithManifest.of(
          asset,
          metadata.orElse(null) instanceof PlacementSource.OfBytes json
              ? UnsafeByteOperations.unsafeWrap(json.bytes())
              : ByteString.EMPTY,
          memberIds());
    }

    /**
     * The variant of a set that a host gets. Throws if none fits.
     *
     * @param disksOnly as in {@link PrepareSpec}
     */
    public Variant variant(HostProperties host, String vmm, boolean disksOnly) {
      Manifest all = content().manifest();
      Manifest wanted = disksOnly ? VmFileRole.withoutMemory(all, saveDetails.getNote()) : all;
      return host.withVmm(vmm).fitting(asset.getId(), wanted).getFirst();
    }

    /** Whether it has the memory or the disks of a VM. */
    public boolean isSecret() {
      return pending.isPresent()
          || Stream.concat(Stream.of(this), members.stream())
              .anyMatch(part -> part.asset().getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE);
    }

    /** The ids of the members, by their checksums. */
    public Map<String, String> memberIds() {
      return SetWithManifest.idsOf(members.stream().map(Found::asset).toList());
    }

    /**
     * The asset with the plain bytes of a file of this set. For a pack or a pending file, it is
     * made up.
     */
    Asset assetOf(SetFile file) {
      if (pending.isEmpty() && !file.hasPack()) {
        return member(file, file.getChecksum());
      }
      Sha256 name =
          pending
              .map(save -> Unstored.nameOf(save.token(), file))
              .orElseGet(() -> SetFiles.nameOf(file));
      return asset.toBuilder().setChecksum(name.hex()).setSizeBytes(file.getSizeBytes()).build();
    }

    /** One of the members that a file of this set is made of. */
    Asset member(SetFile file, String checksum) {
      return members.stream()
          .map(Found::asset)
          .filter(member -> member.getChecksum().equals(checksum))
          .findFirst()
          .orElseThrow(() ->
              ApiErrors.unavailable(
                  "set "
                      + asset.getId()
                      + ": this host lacks its file "
                      + ApiErrors.quoted(file.getName())
                      + ", and the cluster has not said which asset holds that file"));
    }

    /** Why a policy refuses it or one of its members; empty if it does not. */
    public String refusalBy(SignaturePolicy policy) {
      return policy.isEmpty()
          ? ""
          : policy
              .refusal(
                  asset,
                  signatures,
                  members.stream().collect(Collectors.toMap(Found::asset, Found::signatures)),
                  member -> Manifests.proofsOf(content().manifest(), member))
              .orElse("");
    }
  }

  /** The files of a pending save. They stay until the {@link Leases} are closed. */
  interface Unstored {
    static Sha256 nameOf(String token, SetFile file) {
      return Sha256.madeUp(token + file.getName());
    }

    String token();

    LocalBlob hold(String name) throws IOException;

    /** Compares one of the files with another of its size. */
    boolean hasBytes(String name, LayeredFile other) throws IOException;
  }

  /**
   * A set in a VM's directory.
   *
   * @param items the files of the VM, without metadata
   */
  record PlacedSet(
      PrepareSpec spec,
      Optional<FileOwner> owner,
      Found set,
      Variant variant,
      List<PlacementItem> items) {}

  /**
   * The token and the files of the pending save that was placed in a directory, if it has become
   * this set.
   */
  default Optional<Map.Entry<String, Variant>> placedWhilePending(Path directory, Asset set) {
    return Optional.empty();
  }

  /** Sees the files of a set before they get their names. The result runs once they have them. */
  default Runnable placing(PlacedSet placed, VmFiles files) {
    return () -> {};
  }

  /** Learns how a placement has ended. The sources of its files still exist. */
  interface Placement {
    void ended(boolean placed);
  }

  /** Learns that a user is about to get these files. */
  default Placement placingFor(FileOwner owner, List<PlacementItem> items) {
    return placed -> {};
  }

  /** A save, and the source that resolves its id. A pending one may have the id of a stored one. */
  record Newest(String id, AssetResolver source) {}

  /** Returns the save that vm:NAME stands for. */
  default Newest newest(CallScope scope, String reference) {
    return new Newest(resolve(scope, List.of(reference)).getFirst().asset().getId(), this);
  }

  /** Whether a file may lie beside the asset's blob in this host's store. */
  default boolean mayHaveMetadata(Asset asset) {
    return false;
  }

  /** Reads that file. May block for I/O, on any thread. */
  default Optional<PlacementSource> metadata(Asset asset) throws IOException {
    return Optional.empty();
  }

  /**
   * Returns the assets of ids and channels, in their order, as they were at one moment of this
   * call. That counts as a use of the assets, so garbage collection leaves them alone for a while.
   */
  List<Found> resolve(CallScope scope, List<String> references);

  /** Begins the same, but the moment may be as long ago as this host allows. */
  default Reading beginToResolve(CallScope scope, List<String> references) {
    return new Reading(Optional.empty(), () -> resolve(scope, references), () -> false);
  }

  /**
   * A read that may be on its way.
   *
   * @param guess what this host expects
   * @param answer waits for the answer
   * @param wasGuessed waits for it too, and says whether the guess was right
   */
  record Reading(
      Optional<List<Found>> guess, Supplier<List<Found>> answer, BooleanSupplier wasGuessed) {}

  /**
   * Resolves ids and channels by taking leases on their assets. Checks the leases that the caller
   * {@linkplain CallScope#wantsLeases wants to keep}.
   *
   * @param holder who keeps those leases
   * @param purpose shown in lists of leases
   */
  Leases lease(CallScope scope, List<String> references, String holder, String purpose);

  /** Leases that keep assets from being deleted until they are closed. */
  interface Leases extends AutoCloseable {
    /** Returns the assets in the order of the references. */
    List<Found> assets();

    /** Throws if somebody has deleted one of the assets by force. */
    void checkHeld();

    /** Takes the leases that the caller wants to keep, if any, and adds them to the response. */
    void keep();

    @Override
    void close();
  }
}
