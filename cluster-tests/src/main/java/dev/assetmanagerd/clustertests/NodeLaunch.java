package dev.assetmanagerd.clustertests;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds the command line and the environment of each node. Thread-safe. */
final class NodeLaunch {
  static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  private final ClusterOptions options;
  private final List<Node> founders;
  private final List<Node> joiners = new CopyOnWriteArrayList<>();
  private final Map<String, String> joinAs = new ConcurrentHashMap<>();
  private final Map<Node, Path> otherTrees = new ConcurrentHashMap<>();
  private final Map<Node, Map<String, String>> ownSettings = new ConcurrentHashMap<>();
  private volatile Optional<Path> launcher = Optional.empty();

  NodeLaunch(ClusterOptions options, List<Node> founders) {
    this.options = options;
    this.founders = List.copyOf(founders);
  }

  /** Makes a node ask to join the cluster when it starts. */
  void joins(Node node, String as) {
    joinAs.put(node.id(), as);
    joiners.add(node);
  }

  /** Removes a node from the addresses that joining nodes ask. */
  void forget(Node node) {
    joiners.remove(node);
  }

  /** Sets the built source tree whose program a node runs; empty for the program under test. */
  void runs(Node node, Optional<Path> tree) {
    tree.ifPresentOrElse(other -> otherTrees.put(node, other), () -> otherTrees.remove(node));
  }

  /** Lets a launcher start all nodes, with its own program and JVM arguments. */
  void startsWith(Path script) {
    launcher = Optional.of(script);
  }

  /** Gives one node another setting than the others. */
  void set(Node node, String setting, String value) {
    ownSettings.computeIfAbsent(node, any -> new ConcurrentHashMap<>()).put(setting, value);
  }

  /** Returns the command that runs a node. */
  List<String> serve(Node node) {
    if (launcher.isPresent()) {
      return List.of(launcher.get().toString(), "serve");
    }
    List<String> before = new ArrayList<>(options.jvmArguments());
    if (options.failPoints()) {
      before.add("-Dassetmanagerd.failpoints=" + node.failPoints().create());
    }
    if (options.fakeTime().isPresent()) {
      before.add("-XX:-UsePerfData"); // it would create files with future timestamps
    }
    return program(node, before, List.of("serve"));
  }

  /** Returns a command line that runs another command of the program on a node's host. */
  List<String> command(Node node, List<String> arguments) {
    return program(node, options.jvmArguments(), arguments);
  }

  private List<String> program(Node node, List<String> jvm, List<String> arguments) {
    List<String> command = new ArrayList<>(node.host().enter());
    Path tree = otherTrees.get(node);
    command.add(ProductProgram.java());
    command.addAll(ProductProgram.jvmArguments());
    command.addAll(jvm);
    if (options.planted().isEmpty() && tree == null) {
      command.addAll(ClassArchive.jvmArguments(jvm)); // not with other classes
    }
    String planted = options.planted().map(classes -> classes + File.pathSeparator).orElse("");
    String classPath =
        tree == null ? ProductProgram.ownClassPath() : ProductProgram.classPathOf(tree);
    command.addAll(List.of("-cp", planted + classPath, ProductProgram.MAIN));
    command.addAll(arguments);
    return command;
  }

  /** Returns a node's environment variables. */
  Map<String, String> environment(Node node) {
    Map<String, String> settings = new TreeMap<>();
    settings.put("PORT", Integer.toString(node.apiPort()));
    settings.put("ADDRESS", node.host().address());
    settings.put("RAFT_ADDRESS", node.host().address());
    settings.put("NODE_ID", node.id());
    settings.put("CLUSTER_ID", "cluster-tests");
    settings.putAll(membership(node));
    settings.put("DATA_DIR", node.dataDirectory().toString());
    settings.put("DATABASE_PATH", node.directory().resolve("assets.db").toString());
    settings.put("CACHE_DIR", node.directory().resolve("cache").toString());
    settings.put("STORAGE_BACKEND", "local");
    settings.put("LOCAL_STORAGE_PATH", options.blobDirectory().toString());
    settings.put("PREPARE_ROOTS", options.jailerDirectory().toString());
    settings.putAll(options.encryption().settings(node.id()));
    settings.put("LOG_FORMAT", "text");
    settings.put("OTEL_ENABLED", "false");
    settings.put("OTEL_PROMETHEUS_PORT", Integer.toString(node.metricsPort()));
    settings.put("BUILDERD_ENABLED", "false");
    settings.put("IMAGE_CHECK", "warn"); // many tests use text in the place of images
    settings.put("UNDELETE_WINDOW", "0s"); // many tests wait for deleted blobs to go
    settings.putAll(options.settings());
    settings.putAll(ownSettings.getOrDefault(node, Map.of()));
    if (otherTrees.containsKey(node)) {
      settings.remove("UNDELETE_WINDOW"); // an older program refuses what it does not know
    }
    Map<String, String> environment = new TreeMap<>();
    environment.put("MALLOC_ARENA_MAX", "2"); // as the launcher does
    settings.forEach((name, value) ->
        environment.put(PREFIX + name, value.replace(ClusterOptions.NODE, node.id())));
    options
        .fakeTime()
        .ifPresent(library -> environment.putAll(node.wallClock().environment(library)));
    return environment;
  }

  private Map<String, String> membership(Node node) {
    String as = joinAs.get(node.id());
    if (as == null) {
      return Map.of(
          "CLUSTER_PEERS", founders.stream().map(Node::peerEntry).collect(Collectors.joining(",")));
    }
    return Map.of(
        "CLUSTER_PEERS",
        node.peerEntry(),
        "CLUSTER_JOIN_AS",
        as,
        "CLUSTER_JOIN",
        Stream.concat(founders.stream(), joiners.stream())
            .filter(other -> !other.equals(node))
            .map(Node::apiAddress)
            .collect(Collectors.joining(",")));
  }
}
