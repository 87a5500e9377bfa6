package dev.assetmanagerd.clustertests;

import com.google.common.io.MoreFiles;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the program under test with the Java and the class path of this JVM. */
public final class ProductProgram {
  /** The program's main class. */
  public static final String MAIN = "dev.assetmanagerd.server.Main";

  private ProductProgram() {}

  /** Returns the path of this JVM's {@code java}. */
  public static String java() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /** Returns this JVM's class path, which contains the program. */
  public static String classPath() {
    return System.getProperty("java.class.path");
  }

  /**
   * Returns the part of the class path that the program needs. These are only jars if the program
   * is in jars.
   */
  static String ownClassPath() {
    return isInJars()
        ? jars().stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator))
        : classPath();
  }

  /** Returns the class path of the program in another built source tree. */
  static String classPathOf(Path tree) {
    Path program = tree.resolve("app/target/program");
    Path target = Files.exists(program) ? program : tree.resolve("api-server/target"); // 0.4.0
    return Stream.of("*", "lib/*")
        .map(name -> target.resolve(name).toString())
        .collect(Collectors.joining(File.pathSeparator));
  }

  /**
   * Returns the program's jars as its module has them, or else those of the class path. Tests and
   * the chaos suite have different class paths, but share a {@link ClassArchive} this way.
   */
  static List<Path> jars() {
    List<Path> all = entries(Files::isRegularFile).toList();
    for (Path jar : all) {
      if (jar.getFileName().toString().startsWith("assetmanagerd-app-")
          && Files.isDirectory(jar.resolveSibling("lib"))) {
        Path lib = jar.resolveSibling("lib");
        return Stream.concat(Stream.of(jar), sorted(lib)).toList();
      }
    }
    return all;
  }

  private static Stream<Path> sorted(Path directory) {
    try {
      return MoreFiles.listFiles(directory).stream()
          .filter(file -> file.toString().endsWith(".jar"))
          .sorted();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns whether the program's classes are in jars, not in directories. */
  static boolean isInJars() {
    String main = MAIN.replace('.', '/') + ".class";
    return entries(Files::isDirectory).noneMatch(entry -> Files.exists(entry.resolve(main)));
  }

  private static Stream<Path> entries(Predicate<Path> kind) {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
        .map(entry -> Path.of(entry).normalize()) // archives are named after these paths
        .filter(kind);
  }

  /** Returns the arguments with which Java runs the program without warnings. */
  public static List<String> jvmArguments() {
    return List.of("--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow");
  }

  /** Returns the JVM arguments for another main class, which shares the program's class archive. */
  public static List<String> helperJvmArguments() {
    List<String> arguments = new ArrayList<>(jvmArguments());
    arguments.addAll(ClassArchive.jvmArguments(List.of()));
    // The class path must begin with that of the archive.
    Set<Path> own = jars().stream().map(Path::getFileName).collect(Collectors.toSet());
    Stream<String> others =
        entries(entry -> !own.contains(entry.getFileName())).map(Path::toString);
    arguments.add("-cp");
    arguments.add(
        Stream.concat(Stream.of(ownClassPath()), others)
            .collect(Collectors.joining(File.pathSeparator)));
    return arguments;
  }

  /** Returns the command line that runs the program with these arguments. */
  public static List<String> command(List<String> arguments) {
    return command(ClassArchive.jvmArguments(List.of()), arguments);
  }

  /** Returns the command line of an agent for small files. */
  public static List<String> agent() {
    List<String> jvm = new ArrayList<>(ClassArchive.jvmArguments(List.of()));
    jvm.add(TestJvm.QUICK);
    return command(jvm, List.of("agent"));
  }

  /** Returns the command line with these arguments of the JVM instead of a class archive. */
  public static List<String> command(List<String> jvmArguments, List<String> arguments) {
    List<String> jvm = new ArrayList<>(jvmArguments());
    jvm.addAll(jvmArguments);
    jvm.addAll(TestJvm.options());
    List<String> command = new ArrayList<>(List.of(java()));
    command.addAll(jvm);
    command.add("-Dassetmanagerd.node.jvm=" + String.join(" ", jvm)); // for the nodes of "dev"
    command.addAll(List.of("-cp", ownClassPath(), MAIN));
    command.addAll(arguments);
    return command;
  }
}
