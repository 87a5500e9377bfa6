package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.Call;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The signatures of one asset. A state has their short names, sorted. */
final class SignatureModel implements CallModel<List<String>> {
  private static final int SIGNATURES_MAX = 16;

  @Override
  public List<String> initial() {
    return List.of();
  }

  @Override
  public @Nullable List<String> step(List<String> state, Call call) {
    if (call.kind() == Kind.GET_SIGNATURES) {
      return String.join(",", state).equals(call.facts().get(Terms.SIGNATURES)) ? state : null;
    }
    String signature = call.input().term(Terms.SIGNATURES);
    boolean fits = state.contains(signature) || state.size() < SIGNATURES_MAX;
    if (call.failedWith("failed_precondition")) {
      return fits ? null : state;
    }
    return fits
        ? Stream.concat(state.stream(), Stream.of(signature)).distinct().sorted().toList()
        : null;
  }
}
