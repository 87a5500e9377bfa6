package dev.assetmanagerd.agent.save.upload;

import dev.assetmanagerd.agent.cluster.PresignedBucketClient;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.journal.SaveLimits;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.StoredPacks;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.StreamDigester;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Puts the packs of a save straight into the bucket, several at a time. For one caller. */
final class BucketUpload implements AutoCloseable {
  /** Every upload gets these, so that a small save never waits for large ones. */
  private static final int OWN_CONNECTIONS = 4;

  private static final int MAX_CONNECTIONS = 16;

  /** Registers the save whose packs are in the bucket. */
  interface Registration {
    Asset register(StoredPacks packs) throws IOException;
  }

  private final PresignedBucketClient bucket;
  private final Channel node;
  private final PendingSaveFiles files;
  private final List<String> names;
  private final SaveLimits limits;
  private final int extraConnections;
  private final ExecutorService threads;
  private final Context.CancellableContext transfers = Context.current().withCancellation();
  private volatile SignSnapshotResponse signed = SignSnapshotResponse.getDefaultInstance();

  /**
   * @param node passes on who has made the save
   * @param names of the new packs, in the order of the manifest
   */
  BucketUpload(
      PresignedBucketClient bucket,
      Channel node,
      PendingSaveFiles files,
      List<String> names,
      SaveLimits limits) {
    this.bucket = bucket;
    this.node = node;
    this.files = files;
    this.names = names;
    this.limits = limits;
    int extra = 0;
    while (OWN_CONNECTIONS + extra < Math.min(MAX_CONNECTIONS, names.size())
        && limits.extraConnections.tryAcquire()) {
      extra++;
    }
    this.extraConnections = extra;
    this.threads = Threads.pool("pack-upload-%d", OWN_CONNECTIONS + extra);
  }

  /**
   * Blocks until the set is durable.
   *
   * @param resuming whether an earlier attempt may have stored some of the packs
   * @throws Bucket.UnusableException if the packs must go through a node
   */
  Asset send(CreateSetRequest set, boolean resuming, Registration registration) throws IOException {
    bucket.requireUsable();
    SignSnapshotRequest.Builder request = SignSnapshotRequest.newBuilder().setSet(set);
    request.addAllChecksums(limits.hashing.map(names, this::sha256).values());
    // Packs are missing after the first round if their reservations have lapsed meanwhile.
    for (int round = 0; round < 2; round++) {
      try {
        return registration.register(store(request.setResuming(resuming || round > 0).build()));
      } catch (StatusRuntimeException e) {
        if (ErrorReason.of(e) != ErrorReason.CHECKSUM_MISMATCH) {
          throw e;
        }
      }
    }
    throw new PresignedBucketClient.UnusableException(
        "the node does not find the packs that were put there");
  }

  private StoredPacks store(SignSnapshotRequest request) throws IOException {
    try {
      sign(request);
      putMissing(request.toBuilder().clearResuming().build());
      return signed.getStored();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.ALREADY_EXISTS) {
        // An earlier attempt may have succeeded unnoticed. The same registration finds its set.
        return StoredPacks.newBuilder().addAllChecksums(request.getChecksumsList()).build();
      }
      if (CallFailure.of(e).isNodeFailure() || CallFailure.of(e).isOverload()) {
        throw e; // the next attempt resumes at another node
      }
      throw new PresignedBucketClient.UnusableException(
          "the node has refused to sign the requests (" + e.getStatus().getCode() + ")", e);
    }
  }

  private void sign(SignSnapshotRequest request) throws IOException {
    SignSnapshotResponse response = SetServiceGrpc.newBlockingStub(node).signSnapshot(request);
    if (response.getPutsCount() != names.size()) {
      throw new PresignedBucketClient.UnusableException(
          "the node signs no upload; that needs format level 8, a store that checks SHA-256, and packs of at most 5 GiB");
    }
    signed = response;
  }

  /** Signatures and reservations last minutes, so a long upload renews them. */
  private void putMissing(SignSnapshotRequest renewal) throws IOException {
    CompletionService<Integer> puts = new ExecutorCompletionService<>(threads);
    int left = 0;
    for (int i = 0; i < names.size(); i++) {
      int index = i;
      if (!signed.getPresentList().contains(index)) {
        var _ =
            puts.submit(
                transfers.wrap(() -> {
                  bucket.put(() -> signed.getPuts(index), files.path(names.get(index), Form.PACK));
                  return index;
                }));
        left++;
      }
    }
    try {
      Deadline renew = nextRenewal();
      while (left > 0) {
        Future<Integer> done = puts.poll(Deadlines.left(renew).toNanos(), TimeUnit.NANOSECONDS);
        if (done == null) {
          sign(renewal);
          renew = nextRenewal();
        } else {
          var _ = Await.result(done, Duration.ZERO, Await::asIoOrThrow);
          left--;
        }
      }
    } catch (InterruptedException e) {
      throw Await.interrupted("for the bucket", e);
    }
  }

  private Deadline nextRenewal() {
    Duration after = Duration.ofMillis(signed.getRenewMillis());
    for (SignedRequest put : signed.getPutsList()) {
      after = bucket.renewalAfter(put, after);
    }
    return Deadlines.after(after);
  }

  /**
   * The store checks the bytes against this, so they only have to be right while they are hashed.
   */
  private String sha256(String name) throws IOException {
    StreamDigester digests = StreamDigester.sha256();
    SparseCrc crc = new SparseCrc();
    SparseReader.copy(files.path(name, Form.PACK), 0, Long.MAX_VALUE, digests.andThen(crc));
    if (!files
        .checksum(name, Form.PACK)
        .equals(Optional.of(PendingSaveFiles.checksumOf(crc.finish())))) {
      throw damaged(name);
    }
    return digests.finish().sha256();
  }

  static IOException damaged(String name) {
    return new IOException(
        "the pack (compressed copy) of the file "
            + name
            + " is damaged; the agent will write it again");
  }

  /** Ends the transfers that a failure has left running. */
  @Override
  public void close() {
    transfers.close();
    threads.shutdownNow();
    limits.extraConnections.release(extraConnections);
  }
}
