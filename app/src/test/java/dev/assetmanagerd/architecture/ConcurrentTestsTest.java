package dev.assetmanagerd.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The slow test classes of this module run at the same time in one JVM, unless they opt out. */
class ConcurrentTestsTest {
  private static final Pattern CHANGES_THE_PROCESS =
      Pattern.compile("System\\.(set\\w+|clearProperty|gc)\\(|addAppender|parallelStream");
  private static final Pattern STATIC_LIMIT =
      Pattern.compile(
          "static final (Semaphore|Striped|Atomic|\\w*Executor|Parallel|PackThreads|PackResources)\\S* \\w+ =");
  private static final Pattern SLOW = Pattern.compile("@Tag\\(\"slow\"\\)|extends \\w+Fixture");

  @Test
  void slowTestsThatChangeTheWholeProcessAreIsolated() throws IOException {
    Map<String, String> helpers =
        sources("test", "app", "lib/client", "lib/daemon", "lib/host", "api-server");
    helpers.keySet().removeIf(name -> name.endsWith("Test"));
    Pattern changes = orUsesHelperThatMatches(CHANGES_THE_PROCESS, helpers);

    Map<String, String> tests = sources("test", "app");
    tests.keySet().removeIf(name -> !name.endsWith("Test"));
    tests.values().removeIf(source -> !SLOW.matcher(source).find());
    tests.values().removeIf(source -> !changes.matcher(source).find());
    assertThat(tests).containsKey("AccessTest");

    tests.values().removeIf(source -> source.contains("\n@Isolated\n"));
    assertThat(tests.keySet()).as("the tests that need @Isolated").isEmpty();
  }

  @Test
  void agentsAndNodesOfOneProcessShareNoLimits() throws IOException {
    Map<String, String> classes =
        sources("main", "agent", "lib/client", "lib/daemon", "lib/host", "api-server");
    assertThat(classes).containsKey("PackThreads");

    classes.values().removeIf(source -> !STATIC_LIMIT.matcher(source).find());
    assertThat(classes.keySet()).as("the classes with a static limit, lock or pool").isEmpty();
  }

  private static Pattern orUsesHelperThatMatches(Pattern pattern, Map<String, String> helpers) {
    List<String> matching =
        helpers.keySet().stream()
            .filter(name -> pattern.matcher(helpers.get(name)).find())
            .toList();
    if (matching.isEmpty()) {
      return pattern;
    }
    Map<String, String> others = new HashMap<>(helpers);
    matching.forEach(others::remove);
    return orUsesHelperThatMatches(
        Pattern.compile(pattern + "|\\b(" + String.join("|", matching) + ")\\b"), others);
  }

  /** Returns the main or test sources of these modules by their class names. */
  private static Map<String, String> sources(String kind, String... modules) throws IOException {
    Map<String, String> sources = new HashMap<>();
    for (String module : modules) {
      for (Path file :
          MoreFiles.fileTraverser().breadthFirst(Path.of("..", module, "src", kind, "java"))) {
        if (Files.isRegularFile(file)) {
          sources.merge(
              MoreFiles.getNameWithoutExtension(file), Files.readString(file), String::concat);
        }
      }
    }
    return sources;
  }
}
