package dev.assetmanagerd.asset;

import com.google.common.base.Splitter;
import com.google.common.collect.Iterables;
import com.google.common.primitives.Longs;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.table.search.AssetSearch;
import dev.assetmanagerd.registry.table.search.AssetSearch.Position;
import dev.assetmanagerd.registry.table.search.SearchFilter;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import dev.assetmanagerd.search.v1.SearchServiceGrpc;
import java.util.List;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;

/** Answers the searches of the command line and the console. */
public final class SearchService implements AutoCloseable {
  private static final int WORDS_MAX = 8;
  private static final int IDS_MAX = 1000;

  private final RegistryAccess registry;

  /** Limits concurrent searches, so that they leave registry connections free for VM calls. */
  private final ExecutorService threads = Threads.pool("search-%d", 1);

  public SearchService(RegistryAccess registry) {
    this.registry = registry;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(SearchServiceGrpc.getFindAssetsMethod(), threads, "text", this::find);
  }

  private FindAssetsResponse find(FindAssetsRequest given) {
    check(given);
    FindAssetsRequest request = given.toBuilder().setFilter(AssetFilters.read(given)).build();
    FindAssetsRequest filters =
        given.toBuilder().clearPageSize().clearPageToken().clearOffset().build();
    Position last = position(request.getPageToken(), filters);
    int size = PageLimits.size(request.getPageSize());
    UnaryResponses.checkAwaited();
    FindAssetsResponse.Builder response =
        registry.readLinearizableAndWait(
            registry.deadline(),
            view -> {
              var page =
                  new AssetSearch(view.context(), view.visibility(), request, last).find(size + 1);
              return request.getWithSetBytes() ? withSetBytes(view, page) : page;
            });
    List<Asset> found = List.copyOf(response.getAssetsList());
    response.clearAssets();
    long bytes = 0;
    for (Asset asset : found) {
      bytes += asset.getSerializedSize();
      int count = response.getAssetsCount();
      if (count == size || (bytes > PageBytes.MAX && count > 0)) {
        Position end = Position.of(found.get(count - 1), request.getSort());
        String cursor = end.createdAt() + " " + end.id() + " " + end.value();
        return response.setNextPageToken(PageToken.encode(cursor, filters)).build();
      }
      response.addAssets(asset);
    }
    return response.build();
  }

  private static FindAssetsResponse.Builder withSetBytes(
      RegistryView view, FindAssetsResponse.Builder page) {
    for (Asset set : Iterables.filter(page.getAssetsList(), SetWithManifest::isSet)) {
      view.metadata(set.getId())
          .ifPresent(
              manifest -> page.putSetBytes(set.getId(), SetWithManifest.fullBytes(set, manifest)));
    }
    return page;
  }

  private static @Nullable Position position(String token, FindAssetsRequest filters) {
    if (token.isEmpty()) {
      return null;
    }
    List<String> parts =
        Splitter.on(' ').limit(3).splitToList(PageToken.decode("page_token", token, filters));
    Long createdAt = Longs.tryParse(parts.getFirst());
    if (createdAt == null || parts.size() < 3) {
      throw PageToken.refused("page_token", token);
    }
    return new Position(parts.get(2), createdAt, parts.get(1));
  }

  private static void check(FindAssetsRequest request) {
    String text = FieldChecks.text("text", request.getText(), FieldChecks.MAX_NAME_CHARS);
    if (SearchFilter.words(text).size() > WORDS_MAX) {
      throw ApiErrors.invalid("text", text, "must have at most " + WORDS_MAX + " words");
    }
    FieldChecks.text("name", request.getName(), FieldChecks.MAX_NAME_CHARS);
    FieldChecks.text("name_from", request.getNameFrom(), FieldChecks.MAX_NAME_CHARS + 1);
    FieldChecks.optionalId("id_prefix", request.getIdPrefix());
    if (request.getIdsCount() > IDS_MAX) {
      throw ApiErrors.invalid(
          "ids", "has %d ids; at most %d are allowed".formatted(request.getIdsCount(), IDS_MAX));
    }
    request.getIdsList().forEach(id -> FieldChecks.id("ids", id));
    if (request.getSort() == FindAssetsRequest.Sort.UNRECOGNIZED) {
      throw ApiErrors.invalid("sort", "is " + request.getSortValue() + "; must be from 0 to 4");
    }
  }

  @Override
  public void close() {
    threads.shutdown();
  }
}
