package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Starts JVMs with the options of {@code test-jvm.options}, which Maven's own tests have too. */
public final class TestJvm {
  /**
   * For a JVM that hashes little. Without the optimising compiler, its code needs no counters, and
   * takes a tenth less time.
   */
  public static final String QUICK = "-XX:TieredStopAtLevel=1";

  private static final List<String> OPTIONS = read();

  private TestJvm() {}

  /** Returns the options, followed by more arguments. */
  public static List<String> options(String... more) {
    return Stream.concat(OPTIONS.stream(), Stream.of(more)).toList();
  }

  /** Returns this JVM's {@code java}, the options, and more arguments. */
  public static List<String> command(String... more) {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    return Stream.concat(Stream.of(java), options(more).stream()).toList();
  }

  private static List<String> read() {
    try (InputStream in =
        Objects.requireNonNull(TestJvm.class.getResourceAsStream("/test-jvm.options"))) {
      return new String(in.readAllBytes(), UTF_8)
          .lines()
          .filter(line -> line.startsWith("-"))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
