package dev.assetmanagerd.host.prepare;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PrepareHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.settings.PrepareSettings;
import dev.assetmanagerd.storage.place.DirectoryUser;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.FileOwnerAndMode;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.PlacementException;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.text.FileText;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** The directory of one call's VM, and who gets the writable files in it. */
public final class VmDirectory {
  private final FilePlacer placement;
  private final Path path;
  private final FileOwnerAndMode access;

  /** Checks that the caller may have files placed there, without accessing the file system. */
  VmDirectory(FilePlacer placement, PrepareSettings options, CallScope scope, String target) {
    this.placement = placement;
    this.path = targetPath(target);
    checkTarget(placement, path);
    if (!options.remoteCallers() && !LocalCallerCheck.contains(scope.caller())) {
      throw ErrorReason.DIRECTORY_FORBIDDEN.error(
          "target_path: is a directory of this node's host, and the caller is on another; ask the"
              + " agent (port 8093) or node on the caller's own host. If a proxy sent the call here, that node may be down:"
              + " check \"systemctl status assetmanagerd\" there, and repeat the call when it is ready");
    }
    this.access = access(options, scope.prepare());
  }

  Optional<FileOwner> owner() {
    return access.owner();
  }

  Path path() {
    return path;
  }

  /** Whether the writable files stay this node's, so that a jailed VM cannot open them. */
  boolean locksOutGuest() {
    return access.owner().isEmpty()
        && !access.permissions().contains(PosixFilePermission.OTHERS_WRITE);
  }

  /**
   * See {@link FilePlacer#place(Path, List, FileOwnerAndMode, DirectoryUser, BooleanSupplier,
   * Consumer)}.
   */
  List<PlacedFile> place(
      List<PlacementItem> items,
      DirectoryUser user,
      BooleanSupplier awaited,
      Consumer<VmFiles> confirm)
      throws PlacementException {
    return placement.place(path, items, access, user, awaited, confirm);
  }

  /** Throws if this directory holds a VM, or lies in one that does. */
  void requireNoVm(PrepareGuard guard) {
    for (Path at = path; at != null && !placement.isRoot(at); at = at.getParent()) {
      if (holdsVm(guard, at)) {
        throw ErrorReason.DIRECTORY_FORBIDDEN.addTo(
            ApiErrors.permissionDenied(
                "target_path: the directory belongs to a VM, which the caller %s may not change; use a new directory"
                    .formatted(ApiErrors.quoted(Caller.current().name()))));
      }
    }
  }

  private boolean holdsVm(PrepareGuard guard, Path at) {
    try (VmFiles files = placement.open(at)) {
      return guard.holdsVm(at, files);
    } catch (IOException e) {
      if (e instanceof PlacementException refused
          && refused.reason() == PlacementException.Reason.IN_THE_WAY) {
        return false; // no VM can be owned in a directory that cannot be opened safely
      }
      throw ErrorReason.DIRECTORY_UNUSABLE.error(
          "target_path: cannot tell whether the directory belongs to a VM: "
              + FileText.describe(e));
    }
  }

  private static Path targetPath(String text) {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw ApiErrors.invalid("target_path", text, "is not a valid path");
    }
  }

  private static void checkTarget(FilePlacer placement, Path target) {
    if (placement.isRoot(target)) {
      throw ApiErrors.invalid(
          "target_path",
          target.toString(),
          "is a PREPARE_ROOTS directory; use a subdirectory for each VM");
    }
    try {
      placement.checkTarget(target);
    } catch (PlacementException e) {
      if (e.reason() == PlacementException.Reason.OUTSIDE_ROOTS) {
        throw ErrorReason.DIRECTORY_FORBIDDEN.error(
            "target_path: "
                + e.getMessage()
                + "; those are the PREPARE_ROOTS of the node or agent that got the call. Choose a directory below one of them, or call the agent that manages this directory (usually on port 8093)");
      }
      throw refused(e);
    }
  }

  /** Callers may choose root as the owner only if the operator has configured root. */
  private static FileOwnerAndMode access(PrepareSettings options, PrepareHeaders headers) {
    if (headers.owner().isEmpty()) {
      return options.access();
    }
    FileOwner owner = headers.owner().get();
    Optional<FileOwner> configured = options.access().owner();
    boolean rootUser = configured.isPresent() && configured.get().uid() == 0;
    boolean rootGroup = configured.isPresent() && configured.get().gid() == 0;
    if ((owner.uid() == 0 && !rootUser) || (owner.gid() == 0 && !rootGroup)) {
      throw ApiErrors.invalid(
          PrepareHeaders.OWNER_NAME,
          owner.toString(),
          "must not name user or group 0, unless PREPARE_OWNER of this node does");
    }
    return new FileOwnerAndMode(Optional.of(owner), options.access().permissions());
  }

  static StatusRuntimeException refused(PlacementException failure) {
    return refused("target_path", failure);
  }

  /** Returns the error for the caller. */
  public static StatusRuntimeException refused(String field, PlacementException failure) {
    String message = field + ": " + failure.getMessage();
    return switch (failure.reason()) {
      case INVALID_NAME -> ApiErrors.invalid(field, String.valueOf(failure.getMessage()));
      case OUTSIDE_ROOTS -> ErrorReason.DIRECTORY_FORBIDDEN.error(message);
      case PERMISSION -> ErrorReason.DIRECTORY_UNUSABLE.addTo(ApiErrors.permissionDenied(message));
      case OWNER_REFUSED ->
          ErrorReason.HOST_MISCONFIGURED.error(
              PrepareHeaders.OWNER_NAME + ", PREPARE_OWNER: " + failure.getMessage());
      case IN_THE_WAY, READ_ONLY -> ErrorReason.DIRECTORY_UNUSABLE.error(message);
      case NOT_PAUSED ->
          ErrorReason.SNAPSHOT_INCONSISTENT.error(message, Map.of("file", failure.fileName()));
      case LEASED, INEXACT_HOLES ->
          ErrorReason.FILE_UNREADABLE.error(message, Map.of("file", failure.fileName()));
      case SOURCE_MISSING, SOURCE_CHANGED ->
          ErrorReason.ASSET_UNUSABLE.addTo(ApiErrors.dataLoss(message));
      case NO_SPACE -> ErrorReason.HOST_FULL.error(message);
      case IO -> ApiErrors.unavailable(message);
    };
  }

  /** What a directory's manifest is labelled with. */
  public static String originOfManifest(String setId) {
    return "the manifest of set " + setId;
  }
}
