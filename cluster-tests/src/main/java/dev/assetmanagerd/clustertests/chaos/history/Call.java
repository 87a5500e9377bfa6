package dev.assetmanagerd.clustertests.chaos.history;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * One call of one client, with all its attempts.
 *
 * @param process the client's thread of control, which has one call at a time
 * @param sequence the call's number, unique in the history
 * @param kind the kind of request
 * @param assets the assets that the client knew to be affected when it called; for a list, the
 *     assets that it must contain if they exist; for a {@link Topic} with a model of its own, the
 *     object of the history
 * @param input the rest of the request
 * @param key the idempotency key; empty without one
 * @param outcome how the call ended
 * @param invokeNanos start of the call, since the run began
 * @param returnNanos end of the call, since the run began
 * @param nodes the nodes that were asked, one per attempt, in order
 * @param doubtful how many attempts before the last may have taken effect, each on its own
 */
public record Call(
    int process,
    long sequence,
    Kind kind,
    List<String> assets,
    Input input,
    String key,
    Outcome outcome,
    long invokeNanos,
    long returnNanos,
    List<String> nodes,
    int doubtful)
    implements HistoryEvent {
  /** Copies the lists. */
  public Call {
    Objects.requireNonNull(kind); // Gson reads an unknown name as null
    assets = List.copyOf(assets);
    nodes = List.copyOf(nodes);
    if (returnNanos < invokeNanos) {
      throw new IllegalArgumentException(
          "call %d returns at %d before it is invoked at %d"
              .formatted(sequence, returnNanos, invokeNanos));
    }
  }

  /** Returns whether the call succeeded. */
  public boolean isOk() {
    return outcome instanceof Outcome.Ok;
  }

  /** Returns whether the outcome is unknown. */
  public boolean isUnknown() {
    return outcome instanceof Outcome.Unknown;
  }

  /** Returns whether the call was refused with this code. */
  public boolean failedWith(String code) {
    return outcome instanceof Outcome.Fail fail && fail.code().equals(code);
  }

  /**
   * Returns whether the call cannot succeed without a write to the log. A prepare can, unless it
   * keeps leases.
   */
  public boolean mustWrite() {
    return kind.isWrite() && (!kind.makesFiles() || input.asksForLeases());
  }

  /** Returns the answer of a successful call. */
  public Optional<Value> value() {
    return outcome instanceof Outcome.Ok ok ? Optional.of(ok.value()) : Optional.empty();
  }

  /** Returns the facts of the answer. Empty unless the call succeeded. */
  public Map<String, String> facts() {
    return value().map(Value::facts).orElse(Map.of());
  }

  /** Describes the call on one line. */
  public String inWords() {
    StringBuilder words = new StringBuilder("#%d process %d %s".formatted(sequence, process, kind));
    words.append(assets.isEmpty() ? "" : " " + shortened(assets));
    words.append(input.leases().isEmpty() ? "" : " leases " + shortened(input.leases()));
    words.append(input.ttlMillis() == 0 ? "" : " for " + input.ttlMillis() + " ms");
    words.append(input.session().isEmpty() ? "" : " session " + input.session());
    words.append(input.force() ? " by force" : "");
    words.append(input.relaxed() ? " relaxed" : "");
    words.append(input.terms().isEmpty() ? "" : " " + input.terms());
    words.append(key.isEmpty() ? "" : " key " + key);
    words.append(" at ").append(nodes).append(" -> ").append(ending());
    words.append(" [%.3f s, %.3f s]".formatted(invokeNanos / 1e9, returnNanos / 1e9));
    if (outcome instanceof Outcome.Fail fail && !fail.message().isEmpty()) {
      words.append(": ").append(fail.message().replace('\n', ' '));
    }
    return words.toString();
  }

  private String ending() {
    if (outcome instanceof Outcome.Ok ok) {
      Value value = ok.value();
      StringBuilder words = new StringBuilder("ok");
      words.append(kind == Kind.DELETE ? value.deleted() ? " deleted" : " still leased" : "");
      for (ObservedAsset seen : value.seen().subList(0, Math.min(3, value.seen().size()))) {
        words.append(" ").append(seen.asset()).append(" ").append(seen.status());
        if (seen.references() != ObservedAsset.NOT_SAID) {
          words.append(" ").append(seen.references()).append(" references");
        }
      }
      words.append(value.leases().isEmpty() ? "" : " leases " + value.leases().values());
      words.append(value.notFound().isEmpty() ? "" : " not found " + value.notFound());
      words.append(value.facts().isEmpty() ? "" : " " + value.facts());
      return words.toString();
    }
    return outcome instanceof Outcome.Fail fail
        ? "fail " + fail.code()
        : "unknown " + ((Outcome.Unknown) outcome).code();
  }

  private static String shortened(List<String> names) {
    return names.size() <= 4
        ? String.join(",", names)
        : String.join(",", names.subList(0, 4)) + ",… (" + names.size() + ")";
  }
}
