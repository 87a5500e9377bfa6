package dev.assetmanagerd.cli.cluster;

import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.text.CheckResult;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Checks which versions of the program, and which format levels, may be in one cluster. */
final class VersionRules {
  /** The highest level that a program knows if it does not report one. */
  private static final int FIRST_LEVEL = 2;

  /** The first release that serves only from {@link #LOWEST_SERVED_LEVEL} on. */
  private static final ReleaseNumber MIGRATING = new ReleaseNumber(0, 6);

  private static final int LOWEST_SERVED_LEVEL = 12;

  private static final String ONE_MINOR =
      "the versions of one cluster may be one minor version apart";

  private VersionRules() {}

  /**
   * @param nodes that answered
   * @param to the version to install, if it is known
   */
  static List<CheckResult> apply(List<NodeStatus> nodes, Optional<String> to) {
    Map<String, List<String>> byVersion =
        nodes.stream()
            .collect(
                Collectors.groupingBy(
                    NodeStatus::getVersion,
                    TreeMap::new,
                    Collectors.mapping(NodeStatus::getNodeId, Collectors.toList())));
    List<CheckResult> all = new ArrayList<>();
    all.add(versions(byVersion));
    to.ifPresent(target -> all.add(step(byVersion, target)));
    all.add(formatLevel(nodes, to));
    return all;
  }

  /** Names the agents of an older release than all nodes, if the format level can be raised. */
  static Optional<String> olderAgents(List<NodeStatus> nodes, Supplier<List<Agent>> agents) {
    List<ReleaseNumber> releases =
        nodes.stream().flatMap(node -> ReleaseNumber.of(node.getVersion()).stream()).toList();
    if (releases.isEmpty()
        || nodes.stream()
            .anyMatch(node ->
                node.getFormatLevel() >= node.getFormatLevelMax()
                    && !node.getVersion().isEmpty())) {
      return Optional.empty();
    }
    Map<String, List<String>> older = new TreeMap<>();
    for (Agent agent : agents.get()) {
      if (ReleaseNumber.of(agent.getVersion())
          .filter(its -> releases.stream().allMatch(its::isBefore))
          .isPresent()) {
        older.computeIfAbsent(agent.getVersion(), version -> new ArrayList<>()).add(agent.getId());
      }
    }
    return older.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "agents of an older release may be unable to resume VMs at the new level; upgrade these: "
                + listed(older));
  }

  private static CheckResult versions(Map<String, List<String>> byVersion) {
    String found = listed(byVersion);
    if (byVersion.size() <= 1 || allWorkWithEachOther(byVersion.keySet())) {
      return CheckResult.ok("versions", found);
    }
    return CheckResult.problem(
        "versions",
        found,
        ONE_MINOR + "; install the same version on all nodes before the next step");
  }

  private static boolean allWorkWithEachOther(Set<String> versions) {
    List<Optional<ReleaseNumber>> numbers = versions.stream().map(ReleaseNumber::of).toList();
    return numbers.stream().allMatch(Optional::isPresent)
        && numbers.stream()
            .allMatch(one ->
                numbers.stream()
                    .allMatch(other -> one.orElseThrow().worksWith(other.orElseThrow())));
  }

  private static CheckResult step(Map<String, List<String>> byVersion, String to) {
    String found = "from %s to %s".formatted(String.join(" and ", byVersion.keySet()), to);
    if (byVersion.keySet().equals(Set.of(to))) {
      return CheckResult.ok("step", "all run " + to + " already");
    }
    Optional<ReleaseNumber> target = ReleaseNumber.of(to);
    List<Optional<ReleaseNumber>> from =
        byVersion.keySet().stream().map(ReleaseNumber::of).toList();
    if (target.isEmpty() || from.stream().anyMatch(Optional::isEmpty)) {
      return CheckResult.problem(
          "step", found, "only steps between versions such as 0.2.1 can be checked");
    }
    List<ReleaseNumber> numbers = from.stream().map(Optional::orElseThrow).toList();
    if (!numbers.stream().allMatch(target.get()::worksWith)) {
      return CheckResult.problem(
          "step",
          found,
          ONE_MINOR
              + "; install each intermediate version on all nodes, one after the other. For another major version, follow its release notes");
    }
    // A node that runs the older version proves that it knows the cluster's format level.
    return numbers.stream().allMatch(target.get()::isBefore)
        ? CheckResult.warning(
            "step",
            found + ", an older version",
            "the older version starts only if it supports the cluster's format level; try it on one node")
        : CheckResult.ok("step", found);
  }

  private static CheckResult formatLevel(Collection<NodeStatus> nodes, Optional<String> to) {
    Set<Integer> levels =
        nodes.stream().map(NodeStatus::getFormatLevel).collect(Collectors.toSet());
    int highest = nodes.stream().mapToInt(NodeStatus::getFormatLevel).max().orElse(0);
    int known = nodes.stream().mapToInt(VersionRules::highestKnown).min().orElse(0);
    if (levels.size() != 1) {
      return CheckResult.problem(
          "format-level",
          nodes.stream()
              .map(node -> node.getNodeId() + " is at " + node.getFormatLevel())
              .collect(Collectors.joining(", ", "", nodes.isEmpty() ? "no node reports it" : "")),
          "wait until all nodes have applied the new level (--wait)");
    }
    if (highest < LOWEST_SERVED_LEVEL
        && to.flatMap(ReleaseNumber::of).filter(target -> target.isBefore(MIGRATING)).isEmpty()) {
      return CheckResult.problem(
          "format-level",
          "%d, and a rolling upgrade to 0.6 or later needs %d"
              .formatted(highest, LOWEST_SERVED_LEVEL),
          "first run `cluster upgrade` with 0.5.0 on all nodes; install it again where you have replaced it. Or stop all nodes, and upgrade them and the agents together. Neither can be undone");
    }
    return formatLevel(highest, known);
  }

  /**
   * @param known the highest level that all nodes know
   */
  private static CheckResult formatLevel(int highest, int known) {
    if (highest > known) {
      return CheckResult.problem(
          "format-level",
          "%d, and a node's program knows %d at most".formatted(highest, known),
          "first install a newer program on that node");
    }
    return highest < known
        ? CheckResult.warning(
            "format-level",
            "%d, and all nodes know %d".formatted(highest, known),
            "raise it when no node has to return to the older program: cluster upgrade")
        : CheckResult.ok("format-level", Integer.toString(highest));
  }

  private static int highestKnown(NodeStatus node) {
    return Math.max(FIRST_LEVEL, node.getFormatLevelMax());
  }

  private static String listed(Map<String, List<String>> byVersion) {
    return byVersion.entrySet().stream()
        .map(entry -> "%s (%s)".formatted(entry.getKey(), String.join(", ", entry.getValue())))
        .collect(Collectors.joining(", "));
  }

  /** The part of a version that decides about compatibility: {@code 0.2} of {@code 0.2.1}. */
  private record ReleaseNumber(int major, int minor) {
    private static final Pattern SYNTAX = Pattern.compile("v?(\\d{1,6})\\.(\\d{1,6})([.+~-].*)?");

    /** Empty if the text is not a version, as in a program that runs from class files. */
    static Optional<ReleaseNumber> of(String version) {
      Matcher matcher = SYNTAX.matcher(version);
      return matcher.matches()
          ? Optional.of(
              new ReleaseNumber(
                  Integer.parseInt(matcher.group(1)), Integer.parseInt(matcher.group(2))))
          : Optional.empty();
    }

    /** Whether nodes of both versions may be in one cluster during an upgrade. */
    boolean worksWith(ReleaseNumber other) {
      return major == other.major && Math.abs(minor - other.minor) <= 1;
    }

    boolean isBefore(ReleaseNumber other) {
      return major < other.major || (major == other.major && minor < other.minor);
    }
  }
}
