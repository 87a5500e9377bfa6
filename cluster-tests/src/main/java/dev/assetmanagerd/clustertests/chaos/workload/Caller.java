package dev.assetmanagerd.clustertests.chaos.workload;

import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.chaos.history.Input;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Value;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.Ended;
import dev.assetmanagerd.clustertests.chaos.workload.RecordedCalls.Plan;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.UnaryCaller.Answer;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Function;

/** Builds the calls of one client, and gives most changes an idempotency key. For one thread. */
final class Caller {
  private static final double KEY_SHARE = 0.9;

  private final RecordedCalls calls;
  private final SplittableRandom random;
  private final Duration patience;
  private final String keyPrefix;
  private long keys;

  /**
   * @param keyPrefix start of all keys; no other caller may have it
   */
  Caller(RecordedCalls calls, SplittableRandom random, Duration patience, String keyPrefix) {
    this.calls = calls;
    this.random = random;
    this.patience = patience;
    this.keyPrefix = keyPrefix;
  }

  SplittableRandom random() {
    return random;
  }

  /** Starts a call. Most calls that may have a key get one. */
  Wording call(Kind kind, List<String> assets, Input input) {
    boolean keyed = kind.isWrite() && kind != Kind.KEEP_SESSION && random.nextDouble() < KEY_SHARE;
    return new Wording(kind, assets, input, keyed ? newKey() : "", patience);
  }

  private String newKey() {
    return keyPrefix + "-" + keys++;
  }

  void repeat() {
    calls.repeat(patience);
  }

  void turnAway() {
    calls.turnAway();
  }

  /** Returns the id of the node that gets the next call. */
  String node() {
    return calls.node().id();
  }

  /** A call that still needs its request. */
  final class Wording {
    private final Kind kind;
    private final List<String> assets;
    private final Input input;
    private final Map<String, String> headers = new HashMap<>();
    private String key;
    private Duration within;
    private Runnable first = () -> {};

    private Wording(Kind kind, List<String> assets, Input input, String key, Duration within) {
      this.kind = kind;
      this.assets = assets;
      this.input = input;
      this.key = key;
      this.within = within;
    }

    /** Adds headers. */
    Wording with(Map<String, String> more) {
      headers.putAll(more);
      return this;
    }

    /** Makes sure that the call has a key. */
    Wording once() {
      key = key.isEmpty() ? newKey() : key;
      return this;
    }

    /** Uses the key of an earlier call. */
    Wording with(String earlierKey) {
      key = earlierKey;
      return this;
    }

    /** Limits the time for all attempts. */
    Wording within(Duration most) {
      within = most;
      return this;
    }

    /** Runs an action before each attempt. */
    Wording first(Runnable doing) {
      first = doing;
      return this;
    }

    /** Returns the key, or an empty string if there is none. */
    String key() {
      return key;
    }

    <Q extends Message, S extends Message> Ended<Answer<S>> unary(
        MethodDescriptor<Q, S> method, Q request, Function<Answer<S>, Value> value) {
      return attempts(
          (caller, node, all, timeout) -> {
            first.run();
            return caller.call(node, method, request, all, timeout);
          },
          value);
    }

    /** For a stream, or a request that depends on the node. */
    <T> Ended<T> attempts(RecordedCalls.Attempt<T> attempt, Function<T, Value> value) {
      return calls.make(new Plan<>(kind, assets, input, headers, key, attempt, value), within);
    }

    /** Runs an action instead of a request, and records it like a call. */
    void locally(Runnable action, Value value) {
      calls.locally(kind, assets, input, action, value);
    }

    Ended<Asset> upload(
        UploadAssetMetadata metadata, RandomContent content, Function<Asset, Value> value) {
      return attempts(
          (caller, node, all, timeout) -> caller.upload(node, metadata, content, all, timeout),
          value);
    }
  }
}
