package dev.assetmanagerd.cli.base;

/**
 * The result of one check.
 *
 * @param name of the check; scripts may rely on it
 * @param found the observation, with its figures
 * @param advice how to solve the problem; empty if there is none
 */
public record Finding(String name, Result result, String found, String advice) {
  /** Severity, from good to bad. */
  public enum Result {
    /** No action is needed. */
    ok,
    /** Worth a look, but nothing has to wait for it. */
    warning,
    /** Has to be solved first. */
    problem
  }

  /** A check that succeeded. */
  public static Finding ok(String name, String found) {
    return new Finding(name, Result.ok, found, "");
  }

  /** A check that found something worth a look. */
  public static Finding warning(String name, String found, String advice) {
    return new Finding(name, Result.warning, found, advice);
  }

  /** A check that failed. */
  public static Finding problem(String name, String found, String advice) {
    return new Finding(name, Result.problem, found, advice);
  }
}
