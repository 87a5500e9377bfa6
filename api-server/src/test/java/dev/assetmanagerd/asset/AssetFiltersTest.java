package dev.assetmanagerd.asset;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AssetFiltersTest {
  private static final String A = " label_selector {key: 'a' value: '1'}";
  private static final String B = " label_selector {key: 'b' value: '2'}";
  private static final String ALL = "type: 1 status: 2 without_saves: true" + A + B;

  @ParameterizedTest
  @ValueSource(
      strings = {
        ALL,
        "filter {" + ALL + "}",
        ALL + " filter {" + ALL + "}",
        "type: 1 without_saves: true" + A + " filter {status: 2" + B + "}"
      })
  void conditionsCountInTheRequestAndInItsFilter(String request) throws Exception {
    AssetFilter all = TextFormat.parse(ALL, AssetFilter.class);

    assertThat(AssetFilters.read(TextFormat.parse(request, ListAssetsRequest.class)))
        .isEqualTo(all);
    assertThat(AssetFilters.read(TextFormat.parse(request, FindAssetsRequest.class)))
        .isEqualTo(all);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "type: 1 filter {type: 2} | type: contradicts filter.type",
        "status: 1 filter {status: 2} | status: contradicts filter.status",
        A + " filter {label_selector {key: 'a' value: '2'}} | label_selector: contradicts",
        "type: 99 | INVALID_ARGUMENT: type",
        "filter {type: 99} | INVALID_ARGUMENT: filter.type",
        "filter {status: 99} | INVALID_ARGUMENT: filter.status",
        "filter {label_selector {value: 'x'}} | INVALID_ARGUMENT: filter.label_selector"
      })
  void invalidConditionIsRefusedByTheNameOfItsField(String text, String error) throws Exception {
    ListAssetsRequest request = TextFormat.parse(text, ListAssetsRequest.class);

    assertThatThrownBy(() -> AssetFilters.read(request)).hasMessageContaining(error);
  }

  @Test
  void conditionOfANewerProgramIsRefused() {
    var request = ListAssetsRequest.newBuilder();
    request
        .getFilterBuilder()
        .setUnknownFields(UnknownFieldSet.newBuilder().mergeVarintField(999, 1).build());

    assertThatThrownBy(() -> AssetFilters.read(request.build()))
        .hasMessageContaining("filter: has the field 999");
  }
}
