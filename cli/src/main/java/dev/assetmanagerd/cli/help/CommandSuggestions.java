package dev.assetmanagerd.cli.help;

import com.google.common.collect.ImmutableList;
import com.google.common.collect.ImmutableListMultimap;
import com.google.common.collect.Iterables;
import dev.assetmanagerd.cli.base.EnteredCommandLine;
import dev.assetmanagerd.text.EditDistance;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine;

/** Guesses what the user meant by a misspelled command, or by one that other tools have. */
public final class CommandSuggestions {
  private static final ImmutableListMultimap<String, String> SYNONYMS =
      ImmutableListMultimap.<String, String>builder()
          .putAll("asset", "images", "kernel")
          .putAll("list", "ls", "ps")
          .putAll("delete", "rm", "del", "remove", "destroy")
          .putAll("get", "show", "inspect", "info", "describe")
          .putAll("create", "new", "fork", "clone")
          .putAll("prepare", "start", "run", "boot", "resume")
          .putAll("watch", "events")
          .putAll("save", "snapshot", "checkpoint", "pause", "suspend")
          .putAll("upload", "push")
          .putAll("import", "load")
          .build()
          .inverse();

  /** The groups in which a verb is looked up if it was typed without one. */
  private static final List<String> USUAL_GROUPS = List.of("vm", "asset", "cluster");

  private CommandSuggestions() {}

  /**
   * Returns complete command lines, the most likely one first.
   *
   * @param group the last command that was recognized
   * @param words the unknown word, and all that follow it
   */
  public static List<String> suggestions(CommandLine group, List<String> words) {
    String word = words.getFirst();
    List<CommandLine> meant = named(group, word).stream().toList();
    if (meant.isEmpty()) {
      meant =
          USUAL_GROUPS.stream()
              .flatMap(name -> Stream.ofNullable(group.getSubcommands().get(name)))
              .flatMap(usual -> named(usual, word).stream())
              .toList();
    }
    if (meant.isEmpty()) {
      meant = similar(group, word).stream().toList();
    }
    return meant.stream()
        .flatMap(command -> completed(command, word, words.subList(1, words.size())).stream())
        .toList();
  }

  /**
   * Explains an option that belongs to another command. The option's value is left out, because it
   * may be a guest's secret.
   */
  public static Optional<String> misplacedOption(String word, CommandLine other) {
    String option = word.matches("(?s)-[^-].*") ? word.substring(0, 2) : word.split("=", 2)[0];
    return other.getCommandSpec().optionsMap().containsKey(option)
        ? Optional.of(
            "Unknown option: '%s' (give it to \"assetmanagerd %s\" instead)"
                .formatted(option, other.getCommandSpec().qualifiedName()))
        : Optional.empty();
  }

  private static Optional<CommandLine> named(CommandLine group, String word) {
    return Stream.concat(Stream.of(word), SYNONYMS.get(word).stream())
        .flatMap(name -> Stream.ofNullable(group.getSubcommands().get(name)))
        .findFirst();
  }

  private static Optional<CommandLine> similar(CommandLine group, String word) {
    return group.getSubcommands().keySet().stream()
        .filter(name -> EditDistance.between(word, name) <= (word.length() > 3 ? 2 : 1))
        .min(Comparator.comparingInt(name -> EditDistance.between(word, name)))
        .map(group.getSubcommands()::get);
  }

  private static List<String> completed(CommandLine command, String typed, List<String> following) {
    List<String> rest = new ArrayList<>(following);
    long parameters = rest.stream().takeWhile(word -> !word.startsWith("-")).count();
    if (!command.getSubcommands().isEmpty() && parameters > 0) {
      return suggestions(command, rest);
    }
    String path = command.getCommandSpec().qualifiedName().replaceFirst("^\\S+ ", "");
    if (command.getSubcommands().containsKey("list")) {
      rest.add(0, "list");
    } else if (path.equals("vm create") && typed.matches("fork|clone")) {
      String source = parameters > 0 ? rest.remove(0) : "VM";
      String name = parameters > 1 ? rest.remove(0) : source + "-fork";
      rest.addAll(0, List.of(name, "--from", "vm:" + source));
    } else if (path.equals("vm save") && typed.matches("snapshot|checkpoint") && parameters == 2) {
      rest.add(1, "--checkpoint");
    } else if (path.endsWith(" prepare")
        && rest.stream().noneMatch(word -> word.startsWith("--target"))) {
      rest.addAll((int) parameters, List.of("--target", "DIR"));
    }
    if (EnteredCommandLine.mayHoldSecrets(rest)) {
      return List.of(EnteredCommandLine.format(List.of(path.split(" "))));
    }
    return List.of(
        EnteredCommandLine.format(
            ImmutableList.copyOf(Iterables.concat(List.of(path.split(" ")), rest))));
  }
}
