package dev.assetmanagerd.prepare;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.ChannelRows;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * A prepare whose idempotency key has taken leases before. Those leases are its answer, so its
 * files must be of the same assets, even if a channel has moved since.
 */
public record RepeatedPrepare(List<String> assetIds) {
  /** Whether a repeat of this call could find other assets than the first call. */
  public static boolean matters(CallScope scope, List<String> references) {
    return scope.wantsLeases()
        && scope.idempotencyKey().isPresent()
        && references.stream().anyMatch(ChannelRows::isName);
  }

  /** Looks up the key of a call to this node. Blocks. */
  static Optional<RepeatedPrepare> atNode(
      RegistryAccess registry, CallScope scope, Deadline deadline) {
    return registry.replayed(scope, deadline).map(RepeatedPrepare::of);
  }

  /**
   * Looks up the key of a call to an agent. An agent takes the leases by their assets' ids, so the
   * key is not tied to the channels. Their history shows whether they stood for those assets.
   */
  public static Optional<RepeatedPrepare> atAgent(
      RegistryView view, String key, List<String> references) {
    Optional<RepeatedPrepare> first = view.outcomeOfKey(key).map(RepeatedPrepare::of);
    if (first.isPresent() && !first.get().fits(view.channels(), references)) {
      throw ApiErrors.invalid(
          "header Idempotency-Key",
          key,
          "was used for another request, or for a channel that has been deleted since");
    }
    return first;
  }

  private static RepeatedPrepare of(Outcome first) {
    return new RepeatedPrepare(
        first.getLeasesGranted().getAssetsList().stream().map(Asset::getId).toList());
  }

  private boolean fits(ChannelRows channels, List<String> references) {
    return assetIds.size() == references.size()
        && IntStream.range(0, assetIds.size())
            .allMatch(i -> stoodFor(channels, references.get(i), assetIds.get(i)));
  }

  private static boolean stoodFor(ChannelRows channels, String reference, String id) {
    return reference.equals(id)
        || channels.history(reference).stream().anyMatch(move -> move.getAssetId().equals(id));
  }

  /** Finds the assets. If one is gone, tells the caller why an id appears that it did not send. */
  public <T> T find(Function<List<String>, T> byIds) {
    try {
      return byIds.apply(assetIds);
    } catch (StatusRuntimeException e) {
      String message =
          e.getStatus().getDescription()
              + "; the first call with this idempotency key got that asset, so send a new key";
      throw switch (e.getStatus().getCode()) {
        case NOT_FOUND -> ApiErrors.notFound(message);
        case FAILED_PRECONDITION -> ApiErrors.failedPrecondition(message);
        default -> e;
      };
    }
  }

  /**
   * The error for the second of two calls with one key that read a channel before and after its
   * move.
   */
  public static StatusRuntimeException overtaken() {
    return ApiErrors.unavailable(
        "asset_ids: a channel has moved since a call with the same idempotency key began; repeat the call");
  }
}
