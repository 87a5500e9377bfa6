package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.Multiset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Measures what each operation on a VM costs a single node, with the work that it leaves to the
 * leader.
 */
final class OperationCosts {
  enum Operation {
    CREATE,
    CLAIM,
    SAVE,
    RELEASE,
    FORK,
    DELETE,
    ERASE,
    /** Checks the directories and the retention rules. */
    DELETE_IMAGE
  }

  /**
   * The mean cost of one operation.
   *
   * @param applyMillis CPU time of the apply thread
   */
  record Cost(double applyMillis, RequestCounts requests) {}

  private final LargeFleet fleet;
  private final int count;
  private final Map<Operation, Cost> costs = new EnumMap<>(Operation.class);

  private OperationCosts(LargeFleet fleet, int count) {
    this.fleet = fleet;
    this.count = count;
  }

  /**
   * Runs each operation {@code count} times to warm up, and as often to measure. The calls are made
   * one at a time, so that no two share a transaction.
   */
  static Map<Operation, Cost> measure(LargeFleet fleet, int count) throws Exception {
    OperationCosts costs = new OperationCosts(fleet, count);
    costs.round(false);
    fleet.settle();
    costs.round(true);
    return costs.costs;
  }

  /** Uses the oldest VMs, which share the most with others. */
  private void round(boolean measured) throws Exception {
    VmCalls calls = fleet.calls;
    List<String> saved = Stream.generate(fleet.paused::remove).limit(count).toList();
    List<VmCalls.Claim> claims = new ArrayList<>();
    String images = fleet.newName() + "-";
    // The rule keeps the last one.
    for (int i = 0; i <= count; i++) {
      fleet.upload(
          images + (1000 + i),
          AssetType.ASSET_TYPE_ROOTFS,
          Map.of("team", "0", "service", images),
          100);
    }
    Map<Operation, IntConsumer> steps = new EnumMap<>(Operation.class);
    steps.put(Operation.CREATE, i -> create(VmCalls.TEMPLATE));
    steps.put(Operation.CLAIM, i -> claims.add(calls.claim(saved.get(i))));
    steps.put(Operation.SAVE, i -> calls.save(claims.get(i)));
    steps.put(Operation.RELEASE, i -> calls.release(claims.get(i)));
    steps.put(Operation.FORK, i -> create("vm:" + fleet.paused.remove()));
    steps.put(Operation.DELETE, i -> calls.delete(fleet.paused.remove(), false));
    steps.put(Operation.ERASE, i -> calls.delete(saved.get(i), true));
    steps.put(Operation.DELETE_IMAGE, i -> deleteImage(images + (1000 + i)));
    for (Map.Entry<Operation, IntConsumer> step : steps.entrySet()) {
      long nanos = NodeMeters.applyNanos(fleet.first());
      Multiset<CountingS3.Request> before = fleet.bucket.requests();
      IntStream.range(0, count).forEach(step.getValue());
      if (measured) {
        fleet.settle();
        costs.put(
            step.getKey(),
            new Cost(
                (double) (NodeMeters.applyNanos(fleet.first()) - nanos) / 1e6 / count,
                RequestCounts.of(fleet.bucket.requestsSince(before), CountingS3.Purpose.OTHER)
                    .times(1.0 / count)));
      }
    }
  }

  private void deleteImage(String id) {
    var _ =
        AssetManagerServiceGrpc.newBlockingStub(fleet.first().channel())
            .deleteAsset(DeleteAssetRequest.newBuilder().setId(id).setUnlessKept(true).build());
  }

  private void create(String from) {
    String name = fleet.newName();
    fleet.calls.create(name, from);
    fleet.paused.add(name);
  }
}
