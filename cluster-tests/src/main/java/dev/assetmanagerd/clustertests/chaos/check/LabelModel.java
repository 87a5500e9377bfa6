package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.Call;
import dev.assetmanagerd.clustertests.chaos.history.Terms;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The labels of a pair of assets. A state has their values and revisions, by {@link Terms#of}. One
 * change edits both assets in one step, so no query may find a moved label on both or on neither.
 */
final class LabelModel implements CallModel<Map<String, String>> {
  @Override
  public Map<String, String> initial() {
    return Map.of();
  }

  @Override
  public @Nullable Map<String, String> step(Map<String, String> state, Call call) {
    boolean expected = call.assets().stream().allMatch(asset -> isExpected(state, asset, call));
    if (call.failedWith("aborted")) {
      return expected ? null : state;
    }
    if (!expected) {
      return null;
    }
    Map<String, String> after = new TreeMap<>(state);
    call.assets().forEach(asset -> edit(after, asset, call));
    return call.facts().entrySet().stream()
            .allMatch(fact -> fact.getValue().equals(value(after, fact.getKey())))
        ? after
        : null;
  }

  private static boolean isExpected(Map<String, String> state, String asset, Call call) {
    String expected = call.input().term(Terms.of(asset, Terms.EXPECTED));
    return expected.isEmpty() || expected.equals(value(state, Terms.of(asset, Terms.REVISION)));
  }

  /** An edit that changes nothing gets no revision. */
  private static void edit(Map<String, String> state, String asset, Call call) {
    boolean changed = false;
    for (String label : List.of(Terms.of(asset, Terms.LIVE), Terms.of(asset, Terms.NOTE))) {
      String wanted = call.input().terms().get(label);
      if (wanted != null && !wanted.equals(value(state, label))) {
        state.put(label, wanted);
        changed = true;
      }
    }
    if (changed) {
      String revision = Terms.of(asset, Terms.REVISION);
      state.put(revision, Long.toString(Long.parseLong(value(state, revision)) + 1));
    }
  }

  private static String value(Map<String, String> state, String name) {
    return state.getOrDefault(name, name.endsWith(Terms.REVISION) ? "0" : "");
  }
}
