package dev.assetmanagerd.packaging;

import dev.assetmanagerd.cli.help.CommandHelp;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * The manual page of a command, in the language of man(7), from what the command says of itself.
 * Picocli's own generator writes AsciiDoc, which would take another program to read.
 */
record ManPage(CommandSpec command, String version) {
  String name() {
    return command.qualifiedName("-");
  }

  /** Those of its sub-commands. */
  List<ManPage> below() {
    return command.subcommands().values().stream()
        .map(below -> new ManPage(below.getCommandSpec(), version))
        .filter(page -> !page.command.usageMessage().hidden())
        .distinct()
        .toList();
  }

  String text() {
    return ".TH \"%s\" 1 \"\" \"assetmanagerd %s\" \"assetmanagerd\"\n.nh\n.ad l\n"
            .formatted(escaped(name().toUpperCase(Locale.ROOT)), escaped(version))
        + section("NAME", escaped(name()) + " \\- " + summary() + "\n")
        + section("SYNOPSIS", ".nf\n" + lines(synopsis()) + ".fi\n")
        + section("DESCRIPTION", lines(plain(command.usageMessage().description())))
        + section("EXAMPLES", lines(String.join("\n\n", CommandHelp.examples(command))))
        + section("ARGUMENTS", entries(command.positionalParameters().stream()))
        + section(
            "OPTIONS",
            entries(command.options().stream().sorted(Comparator.comparing(CommandHelp::isCommon))))
        + section("COMMANDS", commands())
        + section("MORE", lines(plain(command.usageMessage().footer())))
        + section("SEE ALSO", "/usr/share/doc/assetmanagerd/api/cli.md\n");
  }

  private static String section(String title, String text) {
    return text.isBlank() ? "" : ".SH " + title + "\n" + text;
  }

  /** The first sentence of the description. */
  private String summary() {
    String description = plain(command.usageMessage().description()).replace('\n', ' ');
    return escaped(description.split("[.;:] |\\.$", 2)[0]);
  }

  private String synopsis() {
    return command.commandLine().getHelp().synopsis(0);
  }

  private String commands() {
    return below().stream()
        .map(page -> ".TP\n\\fB%s\\fR(1)\n%s\n".formatted(escaped(page.name()), page.summary()))
        .collect(Collectors.joining());
  }

  private static String entries(Stream<? extends ArgSpec> arguments) {
    return arguments
        .filter(argument -> !argument.hidden())
        .map(argument -> ".TP\n" + title(argument) + "\n" + lines(plain(argument.description())))
        .collect(Collectors.joining());
  }

  private static String title(ArgSpec argument) {
    String value = "\\fI" + escaped(argument.paramLabel()) + "\\fR";
    if (!(argument instanceof OptionSpec option)) {
      return value;
    }
    String names =
        Arrays.stream(option.names())
            .map(name -> "\\fB" + escaped(name) + "\\fR")
            .collect(Collectors.joining(", "));
    return option.arity().max() == 0 ? names : names + "=" + value;
  }

  private static String plain(String[] markup) {
    return Arrays.stream(markup)
        .map(line -> Ansi.OFF.string(line.replace("%n", "\n").replace("%%", "%")))
        .collect(Collectors.joining("\n"));
  }

  private static String lines(String text) {
    return text.lines().map(line -> escaped(line) + "\n").collect(Collectors.joining());
  }

  /** A line that begins with a dot or an apostrophe would be a request. */
  private static String escaped(String text) {
    String escaped = text.replace("\\", "\\e").replace("-", "\\-");
    return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
  }
}
