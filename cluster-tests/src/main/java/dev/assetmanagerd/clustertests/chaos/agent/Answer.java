package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.base.Ascii;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.function.Supplier;

/**
 * How a call has ended.
 *
 * @param texts its warnings or its error, only for the report
 */
record Answer(Code code, List<String> texts) {
  /** Makes a call that returns its warnings. */
  static Answer of(Supplier<List<String>> call) {
    try {
      return new Answer(Code.OK, call.get());
    } catch (StatusRuntimeException e) {
      return new Answer(
          e.getStatus().getCode(), List.of(String.valueOf(e.getStatus().getDescription())));
    }
  }

  boolean isAccepted() {
    return code == Code.OK;
  }

  /** Whether the call was accepted without a warning. */
  boolean isClean() {
    return isAccepted() && texts.isEmpty();
  }

  /** Fails the check if the call has an error other than these. */
  @CanIgnoreReturnValue
  Answer allow(String check, Code... errors) {
    if (!isAccepted() && !List.of(errors).contains(code)) {
      throw new BrokenPromise(check, code + " " + texts);
    }
    return this;
  }

  /** Drops the warning that the manual announces for a release during an outage. */
  Answer withoutDelayedRelease() {
    return without("does not know of the release yet");
  }

  /** Drops the warning that the manual announces for an update while the store is slow. */
  Answer withoutDelayedRecord() {
    return without("the store does not know that yet");
  }

  private Answer without(String warning) {
    return isAccepted()
        ? new Answer(code, texts.stream().filter(text -> !text.contains(warning)).toList())
        : this;
  }

  void assertClean(String check) {
    if (!isClean()) {
      throw new BrokenPromise(check, word() + " " + texts);
    }
  }

  /** The workload compares the bytes after each clean answer, so that one is called "exact". */
  String word() {
    return isClean() ? "exact" : isAccepted() ? "warned" : Ascii.toLowerCase(code.name());
  }
}
