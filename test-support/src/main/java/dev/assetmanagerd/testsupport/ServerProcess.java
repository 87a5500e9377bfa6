package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A process with a server, and the directory that belongs to it. */
final class ServerProcess implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(5);

  private final Process process;
  private final Path directory;

  private ServerProcess(Process process, Path directory) {
    this.process = process;
    this.directory = directory;
  }

  /**
   * Starts it.
   *
   * @param directory working directory, deleted when this is closed
   * @param outlivesJvm whether it runs until its directory is deleted, or ends with this JVM
   * @param classPathResource resource with the server's class path, which the build creates
   */
  static ServerProcess start(
      Path directory,
      boolean outlivesJvm,
      String classPathResource,
      String mainClass,
      List<String> args)
      throws IOException {
    List<String> command = new ArrayList<>(TestJvm.command("-Xmx768m", "-XX:-UsePerfData"));
    command.add("-D" + ChildMain.OUTLIVES_PARENT + "=" + outlivesJvm);
    command.add("-Djava.io.tmpdir=" + directory);
    command.addAll(List.of("-cp", ownClasses() + ":" + resource(classPathResource)));
    command.addAll(List.of(ChildMain.class.getName(), mainClass));
    command.addAll(args);
    Process process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log(directory).toFile())
            .start();
    return new ServerProcess(process, directory);
  }

  /** Runs a shell script. All that it starts is killed when this JVM ends, for any reason. */
  static ServerProcess script(Path directory, String script, List<String> arguments)
      throws IOException {
    List<String> command =
        new ArrayList<>(
            List.of("setsid", "bash", "-c", "(" + script + "\n) & read; kill -9 0", "server"));
    command.addAll(arguments);
    return new ServerProcess(
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log(directory).toFile())
            .start(),
        directory);
  }

  Path directory() {
    return directory;
  }

  /** Waits for a matching line in the log, and returns its group 1. */
  String awaitLine(Pattern line, Duration timeout) throws IOException {
    return await(() -> find(line), timeout);
  }

  /** Looks for a sign that the server has started. */
  interface Sign {
    Optional<String> find() throws IOException;
  }

  /** Waits for a sign, and returns it. */
  String await(Sign sign, Duration timeout) throws IOException {
    long end = System.nanoTime() + timeout.toNanos();
    while (true) {
      Optional<String> found = sign.find();
      if (found.isPresent()) {
        return found.get();
      }
      if (exited(POLL) || System.nanoTime() - end > 0) {
        String log = Files.readString(log(directory), UTF_8);
        close();
        throw new IOException("the S3 server did not start; its log:\n" + log);
      }
    }
  }

  @Override
  public void close() {
    try {
      process.getOutputStream().close(); // the process waits for this
      if (!exited(STOP_LIMIT)) {
        process.destroyForcibly();
      }
      if (!exited(STOP_LIMIT)) {
        throw new IllegalStateException("process " + process.pid() + " cannot be killed");
      }
      deleteTree(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Optional<String> find(Pattern line) throws IOException {
    Matcher matcher = line.matcher(Files.readString(log(directory), UTF_8));
    return matcher.find() ? Optional.of(matcher.group(1)) : Optional.empty();
  }

  private boolean exited(Duration within) throws IOException {
    try {
      return process.waitFor(within.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while waiting for the S3 server", e);
    }
  }

  private static Path log(Path directory) {
    return directory.resolve("server.log");
  }

  private static Path ownClasses() throws IOException {
    try {
      return Path.of(
          ServerProcess.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    } catch (URISyntaxException e) {
      throw new IOException(e);
    }
  }

  private static String resource(String name) throws IOException {
    try (InputStream in = ServerProcess.class.getResourceAsStream(name)) {
      if (in == null) {
        throw new IOException(name + " is missing; the build makes it at generate-resources");
      }
      return new String(in.readAllBytes(), UTF_8).strip();
    }
  }

  private static void deleteTree(Path root) throws IOException {
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e)
              throws IOException {
            Files.delete(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }
}
