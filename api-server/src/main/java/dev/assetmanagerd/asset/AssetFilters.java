package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.registry.table.search.AssetConditions;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import java.util.Map;

/**
 * Reads the filter of a request, together with the four fields that requests had before they had a
 * filter. Throws {@code INVALID_ARGUMENT} for an invalid one.
 */
public final class AssetFilters {
  private AssetFilters() {}

  public static AssetFilter read(ListAssetsRequest request) {
    return merge(
        request.getFilter(),
        request.getTypeValue(),
        request.getStatusValue(),
        request.getLabelSelectorMap(),
        request.getWithoutSaves());
  }

  public static AssetFilter read(FindAssetsRequest request) {
    return merge(
        request.getFilter(),
        request.getTypeValue(),
        request.getStatusValue(),
        request.getLabelSelectorMap(),
        request.getWithoutSaves());
  }

  private static AssetFilter merge(
      AssetFilter given, int type, int status, Map<String, String> labels, boolean withoutSaves) {
    AssetConditions.check(given)
        .ifPresent(violation -> {
          throw ApiErrors.invalid(violation.field(), violation.rule());
        });
    FieldChecks.anyType("filter.type", given.getTypeValue());
    FieldChecks.anyStatus("filter.status", given.getStatusValue());
    AssetFilter merged =
        AssetFilter.newBuilder()
            .setType(FieldChecks.anyType("type", type))
            .setStatus(FieldChecks.anyStatus("status", status))
            .putAllLabelSelector(FieldChecks.labels("label_selector", labels))
            .setWithoutSaves(withoutSaves)
            .mergeFrom(given)
            .build();
    Map<String, String> all =
        FieldChecks.labels("filter.label_selector", merged.getLabelSelectorMap());
    requireAgreement("type", type == 0 || type == merged.getTypeValue());
    requireAgreement("status", status == 0 || status == merged.getStatusValue());
    requireAgreement("label_selector", all.entrySet().containsAll(labels.entrySet()));
    return merged;
  }

  private static void requireAgreement(String field, boolean agrees) {
    if (!agrees) {
      throw ApiErrors.invalid(field, "contradicts filter." + field + "; set only one of them");
    }
  }
}
