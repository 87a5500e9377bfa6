package dev.assetmanagerd.clustertests.chaos.history;

import com.google.common.collect.ImmutableSortedMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The answer to a successful call. Values that the kind of call does not have are empty or false.
 *
 * @param seen assets in the answer; for {@link Kind#COLLECT}, the deleted ones
 * @param leases granted leases by asset
 * @param notFound leases that could not be renewed because they are gone
 * @param deleted for {@link Kind#DELETE}, whether the asset was deleted; otherwise its leases
 *     prevented that
 * @param complete for a list, whether every requested asset that it lacks did not exist
 * @param facts the answer to a call whose {@link Topic} has a model of its own, by {@link Terms}
 */
public record Value(
    List<ObservedAsset> seen,
    Map<String, String> leases,
    List<String> notFound,
    boolean deleted,
    boolean complete,
    Map<String, String> facts) {
  /** An answer that only confirms success. */
  public static final Value DONE =
      new Value(List.of(), Map.of(), List.of(), false, false, Map.of());

  /** Copies the collections. */
  public Value {
    seen = List.copyOf(seen);
    leases = java.util.Collections.unmodifiableMap(new TreeMap<>(leases));
    notFound = List.copyOf(notFound);
    facts = ImmutableSortedMap.copyOf(facts);
  }

  /** Creates an answer that has only these facts. */
  public static Value saying(Map<String, String> facts) {
    return new Value(List.of(), Map.of(), List.of(), false, false, facts);
  }

  /** Creates an answer with one asset. */
  public static Value of(ObservedAsset asset) {
    return new Value(List.of(asset), Map.of(), List.of(), false, false, Map.of());
  }

  /** Creates the answer to acquiring one asset. */
  public static Value granted(ObservedAsset asset, String lease) {
    return granted(List.of(asset), Map.of(asset.asset(), lease));
  }

  /** Creates the answer to acquiring several assets. */
  public static Value granted(List<ObservedAsset> assets, Map<String, String> leases) {
    return new Value(assets, leases, List.of(), false, false, Map.of());
  }

  /** Creates the answer to a renewal. */
  public static Value renewed(List<String> notFound) {
    return new Value(List.of(), Map.of(), notFound, false, false, Map.of());
  }

  /** Creates the answer to a successful deletion. */
  public static Value wasDeleted() {
    return new Value(List.of(), Map.of(), List.of(), true, false, Map.of());
  }

  /**
   * Creates the answer to a deletion that leases prevented.
   *
   * @param references number of leases according to the answer
   */
  public static Value stillLeased(String asset, int references) {
    return of(ObservedAsset.available(asset, references, ""));
  }

  /** Creates the answer to a list. */
  public static Value listed(List<ObservedAsset> assets, boolean complete) {
    return new Value(assets, Map.of(), List.of(), false, complete, Map.of());
  }
}
