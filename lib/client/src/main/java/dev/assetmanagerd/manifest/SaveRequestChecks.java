package dev.assetmanagerd.manifest;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SnapshotNote;
import dev.assetmanagerd.set.v1.Vm;

/**
 * Checks the fields that only snapshots have. Agents do that too, because the cluster may be away.
 */
public final class SaveRequestChecks {
  public static final int MAX_ANCESTORS = 300;
  public static final int MAX_KEEP = 1000;

  /** Of one VM, with its checkpoints. */
  public static final int MAX_SAVES = 2000;

  private static final int MAX_NOTE_BYTES = 64 << 10;

  private SaveRequestChecks() {}

  public static void check(CreateSetRequest request) {
    FieldChecks.optionalId("publication", request.getPublication());
    if (request.getAncestorsCount() > MAX_ANCESTORS) {
      throw ApiErrors.invalid("ancestors", "may have at most " + MAX_ANCESTORS + " entries");
    }
    request.getAncestorsList().forEach(ancestor -> FieldChecks.id("ancestors", idOf(ancestor)));
    request
        .getManifest()
        .getProofsList()
        .forEach(proof -> Manifests.check(Manifests.read(proof.getManifest())));
    if (noteOf(request).getSerializedSize() > MAX_NOTE_BYTES) {
      throw ApiErrors.invalid("note", "may have at most " + MAX_NOTE_BYTES + " bytes");
    }
    FieldChecks.text("checkpoint", request.getNote().getCheckpoint(), FieldChecks.MAX_NAME_CHARS);
    if (request.hasVm()) {
      Vm vm = request.getVm();
      FieldChecks.id("vm.name", vm.getName());
      FieldChecks.seconds("vm.ttl_seconds", vm.getTtlSeconds());
      if (vm.getKeep() < 0 || vm.getKeep() > MAX_KEEP) {
        throw ApiErrors.invalid(
            "vm.keep", "is " + vm.getKeep() + "; must be from 1 to " + MAX_KEEP);
      }
    }
    if (request.hasLease()) {
      FieldChecks.requiredText(
          "lease.acquired_by", request.getLease().getAcquiredBy(), FieldChecks.MAX_NAME_CHARS);
      FieldChecks.seconds("lease.ttl_seconds", request.getLease().getTtlSeconds());
    }
  }

  /** Returns a request's note, with the fields that are sent beside it. */
  public static SnapshotNote noteOf(CreateSetRequest request) {
    SnapshotNote.Builder note = request.getNote().toBuilder();
    request.getImageRequiresList().forEach(key -> note.getUsesBuilder().addImageRequires(key));
    return note.build();
  }

  /** Returns an ancestor without its checksum. */
  public static String idOf(String ancestor) {
    return ancestor.replaceFirst("@[0-9a-f]{64}$", "");
  }

  /** Returns what stands for the checksum of an ancestor that is known only by its publication. */
  public static String markOf(String publication) {
    return publication.isEmpty() ? "" : Manifests.checksum(ByteString.copyFromUtf8(publication));
  }
}
