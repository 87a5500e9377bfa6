package dev.assetmanagerd.text;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Writes shell code in which a user's text stays text. */
public final class ShellText {
  private ShellText() {}

  public static String quoted(String word) {
    return "'" + word.replace("'", "'\\''") + "'";
  }

  /**
   * Defines a function that runs its arguments with these words after them. The shell has no
   * arrays.
   */
  public static String appending(String function, List<String> words) {
    return words.stream()
        .map(ShellText::quoted)
        .collect(Collectors.joining(" ", function + "() { \"$@\" ", "; }\n"));
  }

  /**
   * Defines a function that calls the next one with NAME=VALUE for each variable, and then its own
   * arguments.
   */
  public static String prepending(String function, String next, Map<String, String> variables) {
    return new TreeMap<>(variables)
        .entrySet().stream()
            .map(variable -> quoted(variable.getKey() + "=" + variable.getValue()))
            .collect(Collectors.joining(" ", function + "() { " + next + " ", " \"$@\"; }\n"));
  }
}
