package dev.assetmanagerd.agent.snapshot.upload;

import dev.assetmanagerd.agent.cluster.Bucket;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.StoredPacks;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.Digests;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Puts the packs of a snapshot straight into the bucket. For one thread.
 *
 * @param node passes on who has published the snapshot
 */
record BucketUpload(Bucket bucket, Channel node, PendingFiles files) {
  private static final Logger log = LoggerFactory.getLogger(BucketUpload.class);

  /**
   * Returns nothing if the packs must go through a node. That upload reports what is wrong, if
   * anything is.
   *
   * @param names of the new files, in the order of the manifest
   */
  Optional<StoredPacks> send(CreateSetRequest set, List<String> names) {
    try {
      SignSnapshotRequest.Builder request = SignSnapshotRequest.newBuilder().setSet(set);
      for (String name : names) {
        request.addChecksums(sha256(name));
      }
      SignSnapshotResponse signed =
          SetServiceGrpc.newBlockingStub(node).signSnapshot(request.build());
      if (signed.getPutsCount() != names.size()) {
        return Optional.empty();
      }
      for (int i = 0; i < names.size(); i++) {
        bucket.put(signed.getPuts(i), files.path(names.get(i), Form.PACK));
      }
      return Optional.of(signed.getStored());
    } catch (IOException | StatusRuntimeException e) {
      log.debug("snapshot {} goes through a node: {}", set.getId(), e.toString());
      return Optional.empty();
    }
  }

  /**
   * The store checks the bytes against this, so they only have to be right while they are hashed.
   */
  private String sha256(String name) throws IOException {
    Digests digests = Digests.sha256();
    SparseCrc crc = new SparseCrc();
    SparseReader.copy(files.path(name, Form.PACK), 0, Long.MAX_VALUE, digests.andThen(crc));
    if (!files
        .checksum(name, Form.PACK)
        .equals(Optional.of(PendingFiles.checksumOf(crc.finish())))) {
      throw new IOException("the pack of " + name + " is damaged");
    }
    return digests.finish().sha256();
  }
}
