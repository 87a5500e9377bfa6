package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsRequest;

/**
 * Makes requests with a filter. A node of 0.5.0 would ignore it and return all assets, so the four
 * conditions that it knows are sent in the fields of the request.
 */
final class FilteredRequests {
  private FilteredRequests() {}

  static ListAssetsRequest.Builder list(AssetFilter filter) {
    return ListAssetsRequest.newBuilder()
        .setFilter(filter)
        .setType(filter.getType())
        .setStatus(filter.getStatus())
        .putAllLabelSelector(filter.getLabelSelectorMap())
        .setWithoutSaves(filter.getWithoutSaves());
  }

  static FindAssetsRequest.Builder find(AssetFilter filter) {
    AssetFilter rest =
        filter.toBuilder()
            .clearType()
            .clearStatus()
            .clearLabelSelector()
            .clearWithoutSaves()
            .build();
    var request =
        FindAssetsRequest.newBuilder()
            .setType(filter.getType())
            .setStatus(filter.getStatus())
            .putAllLabelSelector(filter.getLabelSelectorMap())
            .setWithoutSaves(filter.getWithoutSaves());
    // A page token covers the whole request, and must be valid at nodes of both versions.
    return rest.equals(AssetFilter.getDefaultInstance()) ? request : request.setFilter(rest);
  }
}
