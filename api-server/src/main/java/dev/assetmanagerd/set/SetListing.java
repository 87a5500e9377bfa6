package dev.assetmanagerd.set;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.connect.limits.CallMemory;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import dev.assetmanagerd.set.v1.ListSetsRequest;
import dev.assetmanagerd.set.v1.ListSetsResponse;
import dev.assetmanagerd.set.v1.SetSummary;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Lists sets with their VMs and sizes. */
public final class SetListing {
  private SetListing() {}

  static ListSetsResponse list(RegistryView view, ListSetsRequest request) {
    ListSetsResponse.Builder response = ListSetsResponse.newBuilder();
    List<Asset> sets;
    if (request.getVm().isEmpty()) {
      AssetQuery query =
          AssetRequestChecks.list(
              AssetFilter.newBuilder().setType(AssetType.ASSET_TYPE_SET).build(),
              request.getPageSize(),
              request.getPageToken());
      AssetPage page = view.list(query);
      sets = page.assets();
      response.setNextPageToken(AssetReads.token(page, query));
    } else {
      sets =
          view.saves().of(FieldChecks.id("vm", request.getVm())).stream()
              .flatMap(id -> view.asset(id).stream())
              .peek(CallMemory::keep)
              .toList();
    }
    sets.stream()
        .filter(set -> set.getStatus() != AssetStatus.ASSET_STATUS_DELETING)
        .forEach(set -> response.addSets(summary(view, set)));
    return response.build();
  }

  public static SetSummary summary(RegistryView view, Asset set) {
    SaveRecord snapshot = view.saves().find(set.getId()).orElse(SaveRecord.getDefaultInstance());
    return SetSummary.newBuilder()
        .setAsset(set)
        .setVm(snapshot.getVm())
        .setParent(snapshot.getParent())
        .setNote(snapshot.getNote())
        .setState(state(view.saves(), set, snapshot.getVm()))
        .setFullBytes(
            SetWithManifest.of(set, view.metadata(set.getId()).orElse(ByteString.EMPTY), Map.of())
                .fullBytes())
        .setStoredBytes(view.sets().storedBytes(set, view.clusterTimeMillis()))
        .build();
  }

  private static String state(SaveRows snapshots, Asset set, String vm) {
    if (set.getStatus() == AssetStatus.ASSET_STATUS_ERROR) {
      return "error";
    }
    if (vm.isEmpty()) {
      return "available";
    }
    if (snapshots.keeper(set.getId()).isEmpty()) {
      return "expired";
    }
    return snapshots.newest(vm).equals(Optional.of(set.getId())) ? "newest" : "older";
  }
}
