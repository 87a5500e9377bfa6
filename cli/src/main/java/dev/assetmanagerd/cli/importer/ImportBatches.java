package dev.assetmanagerd.cli.importer;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.importer.olddaemon.OldDatabaseException;
import dev.assetmanagerd.importer.v1.ImportAssetsRequest;
import dev.assetmanagerd.importer.v1.ImportLeasesRequest;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Reason;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc.ImportServiceBlockingStub;
import dev.assetmanagerd.importer.v1.OldAsset;
import dev.assetmanagerd.importer.v1.OldLease;
import io.grpc.Channel;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Sends rows to the cluster in batches, one after the other, and reports the result of each row.
 *
 * <p>Each batch has its own idempotency key. So it may be sent again, to any node, until a node
 * answers. The node reads the bytes of each asset, so the row of a large one is sent alone.
 */
final class ImportBatches {
  private static final int ASSETS = 250;
  private static final int LEASES = 1000;
  private static final int BYTES = 256 << 10;

  /** How much a node reads for one batch, well within the call's timeout. */
  private static final long BLOB_BYTES = 64 << 20;

  /** Largest row that fits into a call, with room for the rest of the message. */
  private static final int ROW_BYTES = 500 << 10;

  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(60);

  /** Longer than an election, or the restart of a node. */
  private static final Duration RETRY_TIMEOUT = Duration.ofMinutes(3);

  private static final Duration PAUSE = Duration.ofMillis(500);
  private static final Set<Status.Code> RETRIED =
      Set.of(
          Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED, Status.Code.RESOURCE_EXHAUSTED);

  private final NodeClient client;
  private final ImportReport report;
  private final boolean allowMissingBlobs;
  private final boolean dryRun;
  private final Planned planned;
  private final String run = UUID.randomUUID().toString();
  private final ImportAssetsRequest.Builder assets = ImportAssetsRequest.newBuilder();
  private final ImportLeasesRequest.Builder leases = ImportLeasesRequest.newBuilder();
  private final List<Answered> answers = new ArrayList<>();
  private int bytes;
  private long blobBytes;
  private int sent;

  /** Receives, during a dry run, the assets that an import would leave in the cluster. */
  interface Planned {
    void plan(String assetId) throws OldDatabaseException;
  }

  /** Receives the result of a row, when its batch has been sent. It must not add rows. */
  interface Answered {
    void with(ImportResult result) throws OldDatabaseException;
  }

  ImportBatches(
      NodeClient client,
      ImportReport report,
      boolean allowMissingBlobs,
      boolean dryRun,
      Planned planned) {
    this.client = client;
    this.report = report;
    this.dryRun = dryRun;
    this.planned = planned;
    this.allowMissingBlobs = allowMissingBlobs;
    assets.setDryRun(dryRun);
    leases.setDryRun(dryRun);
  }

  /** Imports a row, and reports the result. */
  void add(OldAsset row) throws OldDatabaseException {
    add(row, _ -> {});
  }

  void add(OldAsset row, Answered then) throws OldDatabaseException {
    queue(
        row,
        allowMissingBlobs,
        result -> {
          report(row, result);
          then.with(result);
        });
  }

  /** Imports a row only if its file is there, and leaves the report to the caller. */
  void attempt(OldAsset row, Answered then) throws OldDatabaseException {
    queue(row, false, then);
  }

  void report(OldAsset row, ImportResult result) throws OldDatabaseException {
    String id = row.getAsset().getId();
    report.add("asset", id, result);
    boolean there =
        result.getVerdict() == Verdict.VERDICT_IMPORTED
            || result.getVerdict() == Verdict.VERDICT_UNCHANGED;
    if (dryRun && there) {
      planned.plan(id);
    }
  }

  private void queue(OldAsset row, boolean allowMissing, Answered then)
      throws OldDatabaseException {
    int size = row.getSerializedSize();
    if (size > ROW_BYTES) {
      then.with(tooLarge(size));
      return;
    }
    long blob = row.getAsset().getSizeBytes();
    long toRead = blob <= 0 ? BLOB_BYTES : Math.min(blob, BLOB_BYTES); // 0 is an unknown size
    if (assets.getAssetsCount() == ASSETS
        || bytes + size > BYTES
        || blobBytes + toRead > BLOB_BYTES
        || allowMissing != assets.getAllowMissingBlobs()) {
      flush();
    }
    assets.setAllowMissingBlobs(allowMissing).addAssets(distrusted(row));
    answers.add(then);
    bytes += size;
    blobBytes += toRead;
  }

  /** Nodes of every release accept a row with the status ERROR only if its bytes match. */
  private static OldAsset distrusted(OldAsset row) {
    return row.getAsset().getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE
        ? row
        : row.toBuilder()
            .setAsset(row.getAsset().toBuilder().setStatus(AssetStatus.ASSET_STATUS_ERROR))
            .build();
  }

  private static ImportResult tooLarge(int size) {
    return ImportResult.newBuilder()
        .setVerdict(Verdict.VERDICT_SKIPPED)
        .setReason(Reason.REASON_MALFORMED)
        .setMessage("the row has " + size + " bytes, more than any asset may have")
        .build();
  }

  void add(OldLease lease) throws OldDatabaseException {
    int size = lease.getSerializedSize();
    if (leases.getLeasesCount() == LEASES || bytes + size > BYTES) {
      flush();
    }
    leases.addLeases(lease);
    bytes += size;
  }

  /** Sends the rows that were added since the last batch. */
  void flush() throws OldDatabaseException {
    if (assets.getAssetsCount() > 0) {
      send(assets.build(), blobBytes == BLOB_BYTES);
      assets.clearAssets();
      answers.clear();
      blobBytes = 0;
    }
    if (leases.getLeasesCount() > 0) {
      send(leases.build());
      leases.clearLeases();
    }
    bytes = 0;
  }

  private void send(ImportAssetsRequest request, boolean mayTakeLong) throws OldDatabaseException {
    List<ImportResult> results =
        callWithRetries(channel -> stub(channel, mayTakeLong).importAssets(request))
            .getResultsList();
    require(results, request.getAssetsCount());
    for (int i = 0; i < results.size(); i++) {
      answers.get(i).with(results.get(i));
    }
  }

  private void send(ImportLeasesRequest request) {
    List<ImportResult> results =
        callWithRetries(channel -> stub(channel, false).importLeases(request)).getResultsList();
    require(results, request.getLeasesCount());
    for (int i = 0; i < results.size(); i++) {
      report.add("lease", request.getLeases(i).getId(), results.get(i));
    }
  }

  private static void require(List<ImportResult> results, int rows) {
    if (results.size() != rows) {
      throw new CallFailedException(
          Status.Code.INTERNAL,
          "the node sent %d results for %d rows".formatted(results.size(), rows));
    }
  }

  /**
   * @param mayTakeLong whether the node reads many bytes: then only the client's deadline limits
   *     the call
   */
  private static ImportServiceBlockingStub stub(Channel channel, boolean mayTakeLong) {
    ImportServiceBlockingStub stub = ImportServiceGrpc.newBlockingStub(channel);
    return mayTakeLong ? stub : stub.withDeadlineAfter(CALL_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  /** Repeats a call until a node answers, or until no node has answered for too long. */
  private <T> T callWithRetries(Function<Channel, T> call) {
    String key = "import-" + run + "-" + sent++;
    return client.retry(RETRIED, RETRY_TIMEOUT, PAUSE, () -> client.changeOnce(key, call));
  }
}
