package dev.assetmanagerd.agent.save;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.catalog.HostVmConfinement;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.host.prepare.AssetResolver.Found;
import dev.assetmanagerd.host.prepare.AssetResolver.Newest;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Adds this host's pending saves to the assets of the cluster, and records where sets are placed.
 *
 * @param seesPending false if a pending save must not hide a stored one with its id
 */
public record PendingSaveAssetResolver(
    ClusterAssetResolver durable,
    SaveJournal journal,
    UploadQueue uploads,
    VmDirectoryRecords directories,
    HostVmConfinement secrets,
    boolean seesPending)
    implements AssetResolver {
  /** VMs get copies of these files. A VMM that runs as root could write through a link. */
  private record Pending(SaveJournal journal, SaveEntry entry, PendingSaveFiles files)
      implements Unstored {
    @Override
    public String token() {
      return entry.getToken();
    }

    @Override
    public LocalBlob hold(String name) throws IOException {
      retain();
      try {
        return new PendingSaveFile(journal, entry, files, name).holdForVm();
      } finally {
        files.release();
      }
    }

    @Override
    public boolean hasBytes(String name, LayeredFile other) throws IOException {
      retain();
      try {
        return new PendingSaveFile(journal, entry, files, name).hasBytes(other);
      } finally {
        files.release();
      }
    }

    private void retain() {
      if (!files.retain()) {
        throw ApiErrors.unavailable(
            "the snapshot's local files were released because its upload has just ended;"
                + " call again");
      }
    }

    Found found() {
      ByteString json =
          Manifests.write(
              Manifest.newBuilder().addVariants(entry.getContent().getVariant()).build());
      Asset set =
          Asset.newBuilder()
              .setId(entry.getSet().getId())
              .setName(entry.getSet().getName())
              .setType(AssetType.ASSET_TYPE_SET)
              .putAllLabels(entry.getSet().getLabelsMap())
              .setChecksum(Manifests.checksum(json))
              .build();
      return new Found(
          set,
          List.of(),
          Optional.of(new PlacementSource.OfBytes(Manifests.FILE_NAME, json.toByteArray())),
          "",
          List.of(),
          entry.getContent().getInfo(),
          Optional.empty(),
          Optional.of(this));
    }
  }

  private Optional<Pending> pendingAmong(List<String> references) {
    return references.stream()
        .filter(any -> seesPending)
        .flatMap(id -> journal.pending(id).stream())
        .flatMap(
            entry -> journal.files(entry).map(files -> new Pending(journal, entry, files)).stream())
        .findAny();
  }

  @Override
  public List<Found> resolve(CallScope scope, List<String> references) {
    return secrets.permitted(
        Caller.current(),
        references,
        pendingAmong(references)
            .map(pending -> resolve(scope, references, pending))
            .orElseGet(() -> durable.resolve(scope, references)));
  }

  @Override
  public Reading beginToResolve(CallScope scope, List<String> references) {
    if (pendingAmong(references).isPresent()) {
      return AssetResolver.super.beginToResolve(scope, references);
    }
    Caller caller = Caller.current();
    Reading reading = durable.beginToResolve(scope, references);
    return new Reading(
        reading.guess(),
        () -> secrets.permitted(caller, references, reading.answer().get()),
        reading.wasGuessed());
  }

  private List<Found> resolve(CallScope scope, List<String> references, Pending pending) {
    String id = pending.entry().getSet().getId();
    if (scope.maxOfflineAge().isZero()) {
      var _ = stored(scope, id); // this caller wants no answer without the cluster
    } else if (!durable.cluster().isConnected()) {
      var _ = durable.offline().reply(scope, id);
    }
    List<String> others = new ArrayList<>(references);
    others.remove(id);
    List<Found> found =
        new ArrayList<>(others.isEmpty() ? List.of() : durable.resolve(scope, others));
    found.add(references.indexOf(id), pending.found());
    return found;
  }

  @Override
  public Leases lease(CallScope scope, List<String> references, String holder, String purpose) {
    Pending pending = pendingAmong(references).orElse(null);
    if (pending != null && scope.wantsLeases()) {
      scope.doing("the snapshot is being uploaded, and only a durable one can be leased");
      var _ = ClusterClient.await(uploads.outcome(pending.entry()));
    } else if (pending != null) {
      List<Found> found =
          secrets.permitted(Caller.current(), references, resolve(scope, references, pending));
      if (pending.files().retain()) {
        return new Leases() {
          @Override
          public List<Found> assets() {
            return found;
          }

          @Override
          public void checkHeld() {}

          @Override
          public void keep() {}

          @Override
          public void close() {
            pending.files().release();
          }
        };
      }
    }
    Leases leases = durable.lease(scope, references, holder, purpose);
    try {
      var _ = secrets.permitted(Caller.current(), references, leases.assets());
    } catch (RuntimeException e) {
      leases.close();
      throw e;
    }
    return leases;
  }

  /** A pending save is the newest, unless the cluster has one that it does not come from. */
  @Override
  public Newest newest(CallScope scope, String reference) {
    String vm = FieldChecks.vmOf(reference).orElseThrow();
    secrets.requireVisibleVm(Caller.current(), vm);
    List<SaveEntry> own = journal.pendingOf(vm);
    return (own.isEmpty()
            ? Optional.<SaveEntry>empty()
            : new SaveAncestry(journal).newest(own, stored(scope, reference)))
        .map(entry -> new Newest(entry.getSet().getId(), this))
        .orElseGet(() ->
            new Newest(
                durable.newest(scope, reference).id(),
                new PendingSaveAssetResolver(
                    durable, journal, uploads, directories, secrets, false)));
  }

  /** Empty if the cluster has no such set, or is away and the caller allows that. */
  private GetSetResponse stored(CallScope scope, String reference) {
    GetSetRequest request = GetSetRequest.newBuilder().setId(reference).build();
    try {
      return ClusterClient.await(
              durable
                  .offline()
                  .either(
                      scope,
                      () ->
                          durable
                              .cluster()
                              .call(SetServiceGrpc.getGetSetMethod(), request, new Metadata()),
                      GetSetResponse::getDefaultInstance))
          .message();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
        throw e;
      }
      return GetSetResponse.getDefaultInstance();
    }
  }

  @Override
  public Runnable placing(PlacedSet placed, VmFiles files) {
    KnownSet set =
        placed.set().pending().orElse(null) instanceof Pending pending
            ? pending.entry().getContent()
            : JournalMessages.of(placed.set(), placed.variant());
    if (CallScope.current().isOfVmService() && files.isNew(FilePlacer.MANIFEST)) {
      journal.references().prepared(set, placed.items());
    }
    return directories.preparing(placed, files, set);
  }

  @Override
  public Placement placingFor(FileOwner owner, List<PlacementItem> items) {
    return directories.granting(items, owner.uid());
  }

  @Override
  public Optional<Map.Entry<String, Variant>> placedWhilePending(Path directory, Asset set) {
    return directories.all().stream()
        .filter(record ->
            !record.getPrepared().getPublication().isEmpty()
                && record.getPrepared().getId().equals(set.getId())
                && Path.of(record.getPath()).equals(directory)
                && !directories.isGone(record))
        .map(DirectoryRecord::getPrepared)
        .filter(prepared ->
            journal
                    .find(prepared.getPublication())
                    .filter(entry -> entry.getDurable().getChecksum().equals(set.getChecksum()))
                    .isPresent()
                && Files.exists(directory.resolve(Manifests.FILE_NAME)))
        .findAny()
        .map(prepared -> Map.entry(prepared.getPublication(), prepared.getVariant()));
  }
}
