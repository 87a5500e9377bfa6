package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.observe.Findings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The result of a check.
 *
 * @param check name of the check
 * @param result the result in one word
 * @param findings what is wrong or could not be decided; only a part if there are many
 * @param figures what was examined and measured, by name, in this order
 */
public record Verdict(
    String check, Result result, List<Finding> findings, Map<String, String> figures) {
  /** The result in one word. */
  public enum Result {
    /** Nothing contradicts the promise. */
    KEPT,
    /** The promise was broken. */
    BROKEN,
    /** The check could not decide. This is not a success. */
    UNDECIDED
  }

  /**
   * Something that is wrong.
   *
   * @param what description, perhaps of several lines
   * @param calls numbers of the calls that prove it
   */
  public record Finding(String what, List<Long> calls) {
    /** Copies the list. */
    public Finding {
      calls = List.copyOf(calls);
    }
  }

  /** Copies the collections. */
  public Verdict {
    findings = List.copyOf(findings);
    figures = java.util.Collections.unmodifiableMap(new LinkedHashMap<>(figures));
  }

  /** Creates a verdict: kept if there are no findings, otherwise broken. */
  public static Verdict of(String check, List<Finding> findings, Map<String, String> figures) {
    return new Verdict(check, findings.isEmpty() ? Result.KEPT : Result.BROKEN, findings, figures);
  }

  /** Creates the verdict on what an observer or a client has found. */
  public static Verdict of(String check, Findings observed) {
    return of(
        check,
        observed.violations().stream().map(what -> new Finding(what, List.of())).toList(),
        Map.of("observed", observed.toString()));
  }

  /** Returns whether the promise was kept, as far as the check can tell. */
  public boolean isKept() {
    return result == Result.KEPT;
  }
}
