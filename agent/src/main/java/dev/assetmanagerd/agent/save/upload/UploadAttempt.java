package dev.assetmanagerd.agent.save.upload;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.cluster.NodeSelector;
import dev.assetmanagerd.agent.lease.OfflineLeaseQueue;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.pack.PackFiles;
import dev.assetmanagerd.agent.save.pack.SaveFileEncoding;
import dev.assetmanagerd.agent.save.pack.SavePacker;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.agent.v1.KnownAsset;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.ResolveAssetsResponse;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.prepare.AssetResolver.Found;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.SparseCrc;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One attempt to make a pending save durable. For one thread. */
public final class UploadAttempt implements SavePacker.Target {
  private static final Logger log = LoggerFactory.getLogger(UploadAttempt.class);

  private final ClusterClient cluster;
  private final ClusterAssetResolver assets;
  private final SaveJournal journal;
  private final SaveEntry entry;
  private final PendingSaveFiles files;
  private final KnownSet parent;

  /** What the cluster has under the ids that the save or its parent name. */
  private final Map<String, Asset> existing = new HashMap<>();

  /** The digest that the node verified for each uploaded file, by file name. */
  private final Map<String, String> sparseDigests = new HashMap<>();

  /** Whether this attempt has packed the whole copies, which shows that they are intact. */
  private boolean hasReadCopies;

  private String node;

  public UploadAttempt(
      ClusterClient cluster,
      ClusterAssetResolver assets,
      SaveJournal journal,
      SaveEntry entry,
      PendingSaveFiles files) {
    this.cluster = cluster;
    this.assets = assets;
    this.journal = journal;
    this.entry = entry;
    this.files = files;
    this.parent = journal.current(entry.getParent());
    this.node = cluster.nodes().home();
  }

  public static CreateSetRequest request(
      SaveJournal journal, SaveEntryOrBuilder entry, Variant variant) {
    CreateSetRequest.Builder set =
        entry.getSet().toBuilder()
            .addAllAncestors(new SaveAncestry(journal).ancestry(entry.getParent()));
    if (set.hasVm() && set.getSeenRevision() == 0) {
      // Its parent may have become durable since, and so knows which VM of this name it is.
      set.setSeenRevision(
          SaveAncestry.seen(journal.current(entry.getParent()), set.getVm().getName()));
    }
    set.getManifestBuilder().addVariants(variant).addAllProofs(entry.getContent().getProofsList());
    return (entry.getLeaseReleased() ? set.clearLease() : set).build();
  }

  private PendingSaveFile file(String name) {
    return new PendingSaveFile(journal, entry, files, name);
  }

  /**
   * Like {@link #askCluster()}, but only a cluster that knows the save's claim may declare members
   * lost. Repacking cannot be undone, and an earlier attempt may have stored the old packs.
   */
  void askCluster(UploadClaimCheck claims) throws IOException {
    requireKnownClaim(claims);
    askCluster();
    if (!existing.keySet().containsAll(memberIds())) {
      requireKnownClaim(claims); // the cluster may have been replaced in between
    }
  }

  private void requireKnownClaim(UploadClaimCheck claims) throws IOException {
    try {
      if (entry.getSet().getClaim() != 0) {
        claims.requireKnown(entry.getSet());
      }
    } catch (StatusRuntimeException e) {
      throw UploadQueue.isRefusal(e) ? ErrorReason.CLAIM_REJECTED.addTo(e) : e;
    }
  }

  private List<String> memberIds() {
    return Stream.of(entry.getContent(), parent)
        .flatMap(set -> set.getMembersList().stream())
        .map(Asset::getId)
        .distinct()
        .toList();
  }

  /** Finds a node that answers, and learns which members still exist. Call it before planning. */
  public void askCluster() {
    existing.clear();
    List<String> ids = memberIds();
    for (List<String> some :
        ids.isEmpty() ? List.of(ids) : Lists.partition(ids, ClusterClient.DESCRIBED_MAX)) {
      var reply =
          ClusterClient.await(
              cluster.call(
                  AgentServiceGrpc.getDescribeAssetsMethod(),
                  DescribeAssetsRequest.newBuilder().addAllAssetIds(some).build(),
                  new Metadata()));
      node = reply.node();
      if (reply.message().hasSignsRequests()) {
        cluster.bucket().setOffered(reply.message().getSignsRequests());
      }
      reply
          .message()
          .getAssetsList()
          .forEach(known -> existing.put(known.getAsset().getId(), known.getAsset()));
    }
  }

  /**
   * Returns the earlier plan if its packs are intact, and the cluster still has all that it builds
   * on. An earlier attempt may have succeeded unnoticed, and only the same request finds its set.
   */
  Optional<Variant> validPlan() throws IOException {
    for (SetFile file : entry.getPlan().getFilesList()) {
      if (Manifests.isNew(file)
          && file.hasPack()
          && !new PackFiles(file(file.getName())).isIntact(file)) {
        return Optional.empty();
      }
    }
    return Optional.of(entry.getPlan())
        .filter(plan -> entry.hasPlan() && plan.getFilesList().stream().allMatch(this::hasMembers));
  }

  @Override
  public boolean hasMembers(SetFile file) {
    return Manifests.hasMembers(
        file,
        id ->
            Optional.ofNullable(existing.get(id))
                .filter(any -> !entry.getLostIdsList().contains(id)));
  }

  @Override
  public Optional<CheckSnapshotResponse> checkQuotas(Variant plan) {
    try {
      return Optional.of(
          ClusterClient.await(check(cluster, entry, request(journal, entry, plan))).message());
    } catch (StatusRuntimeException e) {
      // The upload itself reports any other obstacle.
      return Optional.of(CheckSnapshotResponse.getDefaultInstance())
          .filter(any -> ErrorReason.of(e) != ErrorReason.QUOTA_EXCEEDED);
    }
  }

  /** Asks, in the name of its caller, whether the cluster would accept a save. */
  public static CompletableFuture<NodeSelector.Reply<CheckSnapshotResponse>> check(
      ClusterClient cluster, SaveEntryOrBuilder entry, CreateSetRequest request) {
    return cluster.call(
        SetServiceGrpc.getCheckSnapshotMethod(),
        request,
        OfflineLeaseQueue.headers(entry.getHeadersMap(), UUID.randomUUID().toString()));
  }

  /** Whether a plan replaces layers of the parent, so that another plan may be smaller. */
  boolean merges(Variant plan) {
    return plan.getFilesList().stream()
        .filter(file -> Manifests.isNew(file) && Manifests.isLayered(file))
        .anyMatch(file ->
            JournalMessages.file(parent, file.getName())
                .filter(old -> !Manifests.ids(file).contains(old.getAssetId()))
                .isPresent());
  }

  /** Writes the packs. */
  public Variant newPlan() throws IOException {
    Variant plan = new SavePacker(journal, entry, files, this).pack();
    hasReadCopies = SaveFileEncoding.isPacked(entry);
    return plan;
  }

  /** Blocks until the set is durable. */
  Asset send(Variant plan, UploadClaimCheck claims) throws IOException {
    try (SaveSender sender = new SaveSender(cluster, node, journal, entry, files, plan)) {
      Asset set = sender.send();
      sparseDigests.putAll(sender.sparseDigests());
      return set;
    } catch (StatusRuntimeException e) {
      if (CallFailure.of(e).isNodeFailure()
          || CallFailure.of(e).isOverload()
          || ErrorReason.of(e) == ErrorReason.TOO_MANY_STREAMS) {
        cluster.nodes().avoid(node);
        throw e;
      }
      requireKnownClaim(claims); // what follows cannot be undone
      if (e.getStatus().getCode() == Status.Code.ALREADY_EXISTS) {
        return storedEarlier().orElseThrow(() -> e);
      }
      if (ErrorReason.of(e) == ErrorReason.BASE_UNREADABLE) {
        Optional<String> lost = ErrorReason.subjectOf(e).filter(existing::containsKey);
        if (lost.isPresent()) {
          journal.markMemberLost(entry, lost.get());
        }
        throw ApiErrors.unavailable(String.valueOf(e.getStatus().getDescription()));
      }
      if (e.getStatus().getCode() == Status.Code.ABORTED) {
        learnUid(plan);
        journal.markLost(entry, String.valueOf(e.getStatus().getDescription()));
      }
      askCluster();
      throw plan.getFilesList().stream().allMatch(this::hasMembers)
          ? e
          : ApiErrors.unavailable("a file of the snapshot's parent has just been deleted");
    }
  }

  /** A first save that was accepted in an outage belongs to the VM with which it conflicts. */
  private void learnUid(Variant plan) throws IOException {
    if (entry.getSet().getClaim() == 0
        && entry.getSet().getSeenRevision() == 0
        && entry.getContent().getInfo().getUid().isEmpty()) {
      journal.setUid(entry, checkQuotas(plan).map(CheckSnapshotResponse::getUid).orElse(""));
    }
  }

  /** Finds this very save, if an earlier attempt has stored it with other packs. */
  private Optional<Asset> storedEarlier() {
    return cluster
        .ask(
            AgentServiceGrpc.getDescribeAssetsMethod(),
            DescribeAssetsRequest.newBuilder().addAssetIds(entry.getSet().getId()).build())
        .getAssetsList()
        .stream()
        .filter(known ->
            known.getSnapshot().getPublication().equals(SaveRequestChecks.markOf(entry.getToken())))
        .map(KnownAsset::getAsset)
        .filter(set -> set.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .findAny();
  }

  /**
   * Leaves the files of the durable set in the cache, and returns it with the checksums that the
   * node has computed.
   */
  KnownSet keep(Asset set, UploadClaimCheck claims) throws IOException {
    ResolveAssetsResponse reply;
    try {
      reply = ClusterClient.await(assets.online(List.of(set.getId()))).message();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
        throw ApiErrors.unavailable(
            "cannot look up the uploaded snapshot in the cluster: "
                + e.getStatus().getDescription());
      }
      requireKnownClaim(claims);
      return entry.getContent(); // somebody has deleted it already
    }
    Found found = ClusterAssetResolver.found(reply.getAssets(0), reply.getMembersList());
    if (!found.asset().getChecksum().equals(set.getChecksum())) {
      return entry.getContent();
    }
    KnownSet stored = JournalMessages.of(found, found.content().manifest().getVariants(0));
    try {
      for (SetFile file : stored.getVariant().getFilesList()) {
        adopt(file);
        journal.assetFiles().lastVersions().remember(set, found.saveDetails(), file);
      }
    } catch (IOException e) {
      log.warn("save {} is durable, but does not stay in the cache: {}", set.getId(), e.toString());
    }
    files.reservations.saveIndex();
    assets.offline().save();
    SnapshotDetails info = entry.getContent().getInfo();
    return entry.getContent().toBuilder()
        .clearPublication()
        .setInfo(
            info.toBuilder()
                .setUid(stored.getInfo().getUid())
                .setRevision(Math.max(info.getRevision(), stored.getInfo().getRevision())))
        .setVariant(stored.getVariant())
        .clearMembers()
        .addAllMembers(stored.getMembersList())
        .build();
  }

  private SetFile planned(String name) {
    return journal.find(entry.getToken()).orElseThrow().getPlan().getFilesList().stream()
        .filter(file -> file.getName().equals(name))
        .findAny()
        .orElseThrow();
  }

  private void adopt(SetFile file) throws IOException {
    String name = file.getName();
    String digest = sparseDigests.get(name);
    if (digest == null) {
      return;
    }
    Sha256 member = new Sha256(file.getChecksum());
    if (file.hasPack()) {
      List<String> pieces = Lists.reverse(PackFiles.names(planned(name)));
      List<String> checksums = Manifests.checksums(file);
      for (int i = 0; i < pieces.size(); i++) {
        adopt(
            pieces.get(i),
            Form.PACK,
            new Sha256(checksums.get(i)),
            sparseDigests.getOrDefault(pieces.get(i), ""));
      }
      new PackFiles(file(name)).keepShortcuts(file);
    }
    // An inherited file has no plain copy here. VMs have links to it, so its mode must stay.
    if ((hasReadCopies
            && !file(name).isDiff()
            && files.trusted.contains(files.path(name, Form.PLAIN)))
        || file(name).hasPlain()) {
      adopt(
          name,
          Form.PLAIN,
          file.hasPack() ? SetFiles.nameOf(file) : member,
          file.hasPack() ? SetFiles.digestOf(file) : digest);
    }
  }

  private void adopt(String name, Form form, Sha256 cacheName, String sparseDigest)
      throws IOException {
    Path file = files.path(name, form);
    Optional<Checksum> known = files.checksum(name, form);
    files
        .reservations
        .adopt(
            file,
            cacheName,
            sparseDigest,
            known.isPresent() ? known.get().getSparseCrc() : SparseCrc.of(file),
            true)
        .close();
  }
}
