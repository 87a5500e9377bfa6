package dev.assetmanagerd.agent.snapshot.capture;

import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.quoting;

import dev.assetmanagerd.agent.snapshot.journal.ParentFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.validate.PlannedFile;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Hard-links what a save takes from earlier ones, so that it depends on neither the cache nor the
 * cluster.
 */
record ParentLinks(SnapshotJournal journal, VmFiles directory, PendingFiles files) {

  /**
   * Links the file that a diff applies to, in whichever form this host has it. The caller closes
   * the result.
   */
  ParentFile linkBase(KnownSet parent, PlannedFile diff, UnaryOperator<ParentFile> form)
      throws IOException {
    try {
      Optional<ParentFile> local = journal.saved().asParent(parent, diff.name(), true).map(form);
      if (local.isPresent() && linkOrClose(local.get(), diff)) {
        return local.get();
      }
      linkPlain(parent, diff);
      return ParentFile.of(
          new ParentFile.Link(
              files.held(files.path(diff.name(), Form.LINK)),
              Optional.empty(),
              /* trusted= */ false));
    } catch (StatusRuntimeException e) {
      if (CallFailure.of(e).isNodeFailure()
          || e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED) {
        throw e;
      }
      throw ErrorReason.DIFF_UNUSABLE.error(
          quoting(
                  "files: the diff %s needs the bytes of its parent %s; take a full snapshot: ",
                  diff.name(), parent.getId())
              + e.getStatus().getDescription(),
          Map.of("file", diff.name()));
    }
  }

  private boolean linkOrClose(ParentFile base, PlannedFile diff) throws IOException {
    boolean linked = false;
    try {
      if (PendingFiles.holds(() -> base.layers().sizeBytes() == diff.file().getSizeBytes())) {
        base.linkInto(files, diff.name());
        linked = true;
      }
      return linked;
    } finally {
      if (!linked) {
        base.close();
      }
    }
  }

  /**
   * Links the expanded bytes of a set's file: from the cache, the VM's directory or the cluster, in
   * that order.
   */
  void linkPlain(KnownSet set, PlannedFile file) throws IOException {
    String name = file.name();
    Path link = files.path(name, Form.LINK);
    try (ParentFile local = journal.saved().asParent(set, name, true).orElse(null)) {
      if (local != null && local.isPlain()) {
        local.linkInto(files, name);
        return;
      } else if (file.baseInDirectory()) {
        VmFile prepared = directory.file(name);
        if (!prepared.linkTo(link) && !prepared.cloneTo(link)) {
          files.room.freeDisk(prepared.dataBytes());
          prepared.copyTo(link);
        }
      } else {
        try (LocalBlob fetched = journal.saved().hold(set, name)) {
          Files.createLink(link, fetched.path());
        }
      }
    }
    journal
        .saved()
        .checksum(set, name)
        .ifPresent(checksum -> files.expect(name, Form.LINK, checksum));
  }
}
