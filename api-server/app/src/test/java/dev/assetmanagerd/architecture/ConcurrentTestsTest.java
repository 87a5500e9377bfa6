package dev.assetmanagerd.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The slow test classes of this module run at the same time in one JVM, unless they opt out. */
class ConcurrentTestsTest {
  private static final Pattern CHANGES_THE_PROCESS =
      Pattern.compile(
          "System\\.(set\\w+|clearProperty|gc)\\(|addAppender|parallelStream"
              + "|TinyFilesAreLarge|GuestFixture|new VmLife");
  private static final Pattern SLOW = Pattern.compile("@Tag\\(\"slow\"\\)|extends \\w+Fixture");

  @Test
  void slowTestsThatChangeTheWholeProcessAreTagged() throws IOException {
    try (Stream<Path> files = Files.walk(Path.of("src/test/java"))) {
      assertThat(files.filter(file -> file.toString().endsWith("Test.java")))
          .isNotEmpty()
          .allSatisfy(
              file -> {
                String source = Files.readString(file);
                if (SLOW.matcher(source).find() && CHANGES_THE_PROCESS.matcher(source).find()) {
                  assertThat(source.contains("@Tag(\"process-state\")"))
                      .as("%s has the tag process-state", file)
                      .isTrue();
                }
              });
    }
  }
}
