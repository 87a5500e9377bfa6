package dev.assetmanagerd.agent.save.upload;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.PresignedBucketClient;
import dev.assetmanagerd.agent.lease.OfflineLeaseQueue;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.pack.PackFiles;
import dev.assetmanagerd.agent.save.pack.SaveFileEncoding;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.SetUpload;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.index.TransferByteCounts;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Sends the new files of a planned save to the bucket, or else through a node. For one thread. */
final class SaveSender implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofHours(24);
  private static final Duration SIGN_TIMEOUT = Duration.ofSeconds(15);

  /** When an upload resumes, the node looks for each pack in the bucket. */
  private static final Duration SIGN_TIMEOUT_PER_PACK = Duration.ofMillis(100);

  private final ClusterClient cluster;
  private final String node;
  private final SaveJournal journal;
  private final SaveEntry entry;
  private final PendingSaveFiles files;
  private final Variant plan;
  private final CreateSetRequest request;
  private final List<LocalBlob> held = new ArrayList<>();
  private final Map<String, String> sparseDigests = new HashMap<>();

  /**
   * @param entry as it was when this attempt began
   */
  SaveSender(
      ClusterClient cluster,
      String node,
      SaveJournal journal,
      SaveEntry entry,
      PendingSaveFiles files,
      Variant plan) {
    this.cluster = cluster;
    this.node = node;
    this.journal = journal;
    this.entry = entry;
    this.files = files;
    this.plan = plan;
    this.request = UploadAttempt.request(journal, entry, plan);
  }

  /** Blocks until the set is durable. */
  Asset send() throws IOException {
    Map<String, SetUpload.NewFile> sent = newFiles();
    SetUpload upload =
        new SetUpload(
            SetServiceGrpc.getUploadSnapshotMethod(),
            request,
            List.copyOf(sent.values()),
            new TransferByteCounts());
    Asset set =
        SaveFileEncoding.isPacked(entry) && !sent.isEmpty() && cluster.bucket().isOffered()
            ? preferringBucket(upload, List.copyOf(sent.keySet()))
            : throughNode(upload);
    sent.forEach((name, file) -> sparseDigests.put(name, upload.sparseDigest(file.path())));
    return set;
  }

  /** Has an entry for each file that was sent: the digest that the node verified, if any. */
  Map<String, String> sparseDigests() {
    return sparseDigests;
  }

  /** In the order of the upload, by their names among the pending files. */
  private Map<String, SetUpload.NewFile> newFiles() throws IOException {
    Map<String, SetUpload.NewFile> sent = new LinkedHashMap<>();
    for (SetFile file : Iterables.filter(plan.getFilesList(), Manifests::isNew)) {
      String name = file.getName();
      if (file.hasPack()) {
        PackFiles.names(file).forEach(piece -> sent.put(piece, pack(piece)));
      } else {
        sent.put(name, plain(name));
      }
    }
    return sent;
  }

  private SetUpload.NewFile pack(String name) {
    return new SetUpload.NewFile(
        files.path(name, Form.PACK),
        "",
        path -> {
          if (!files.isIntact(name, Form.PACK)) {
            throw BucketUpload.damaged(name);
          }
        });
  }

  private SetUpload.NewFile plain(String name) throws IOException {
    PendingSaveFile file = new PendingSaveFile(journal, entry, files, name);
    LocalBlob plain = file.hold();
    held.add(plain);
    String similar =
        JournalMessages.file(journal.current(entry.getParent()), name)
            .filter(old -> !old.hasPack())
            .map(SetFile::getAssetId)
            .orElse("");
    return new SetUpload.NewFile(plain.path(), similar, file::recheck);
  }

  private Asset preferringBucket(SetUpload upload, List<String> names) throws IOException {
    PresignedBucketClient bucket = cluster.bucket();
    Metadata withoutKey = headers();
    withoutKey.discardAll(CallHeaders.IDEMPOTENCY_KEY);
    Channel signer =
        channel(withoutKey, SIGN_TIMEOUT.plus(SIGN_TIMEOUT_PER_PACK.multipliedBy(names.size())));
    try (BucketUpload direct = new BucketUpload(bucket, signer, files, names, journal.limits())) {
      Asset set =
          direct.send(
              request,
              entry.hasPlan(),
              stored -> upload.register(channel(headers(), TIMEOUT), stored));
      bucket.uploads.succeeded();
      return set;
    } catch (PresignedBucketClient.UnusableException e) {
      Asset set = throughNode(upload);
      // Only now is it clear that the bucket was the obstacle, and not the save.
      bucket.uploads.fellBack(String.valueOf(e.getMessage()));
      return set;
    }
  }

  private Asset throughNode(SetUpload upload) throws IOException {
    return upload.send(channel(headers(), TIMEOUT), ByteSink.NONE);
  }

  private Metadata headers() {
    return OfflineLeaseQueue.headers(
        entry.getHeadersMap(), Manifests.checksum(request.toByteString()));
  }

  private Channel channel(Metadata headers, Duration timeout) {
    Channel plain =
        new Channel() {
          @Override
          public <Q, S> ClientCall<Q, S> newCall(
              MethodDescriptor<Q, S> method, CallOptions options) {
            return cluster
                .nodes()
                .newCall(node, method, options.withDeadline(Deadlines.after(timeout)));
          }

          @Override
          public String authority() {
            return node;
          }
        };
    return ClientInterceptors.intercept(plain, MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  @Override
  public void close() {
    held.forEach(LocalBlob::close);
  }
}
