package dev.assetmanagerd.testsupport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An S3 server on a loopback port: a {@link RealServer}, or Adobe's S3Mock, which accepts any
 * credentials. It uses no TLS and needs path-style addresses. Starting takes some seconds, so tests
 * share one and use a bucket each. Thread-safe.
 */
public final class S3Server implements AutoCloseable {
  /** The access key of all servers, in the form that Garage demands. */
  public static final String KEY = "GK" + "0123".repeat(6);

  /** Its secret. */
  public static final String SECRET = "5ec4e7".repeat(10) + "0000";

  private static final FreePorts PORTS = new FreePorts();
  private static final Duration START_LIMIT = Duration.ofMinutes(5);
  private static final Pattern STARTED = Pattern.compile("Tomcat started on ports? (\\d+) ");

  private final Path directory;
  private final Runnable stop;
  private final URI endpoint;

  private S3Server(Path directory, Runnable stop, URI endpoint) {
    this.directory = directory;
    this.stop = stop;
    this.endpoint = endpoint;
  }

  /** Starts a separate server. */
  public static S3Server start() throws IOException {

    Path directory = Files.createTempDirectory("s3-server");
    ServerProcess process = startMock(directory, false);
    return new S3Server(directory, process::close, endpointOf(process));
  }

  /** Uses the server in a directory, and starts it if no other JVM has. */
  private static S3Server join(Path directory) throws IOException {
    Path address = Files.createDirectories(directory).resolve("endpoint");
    try (FileChannel lock =
        FileChannel.open(
            directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      lock.lock();
      if (Files.exists(address)) {
        S3Server running = new S3Server(directory, () -> {}, URI.create(Files.readString(address)));
        if (running.tryToStore().isPresent()) {
          return running;
        }
      }
      URI endpoint = endpointOf(startMock(Files.createTempDirectory(directory, "server"), true));
      Files.writeString(address, endpoint.toString());
      return new S3Server(directory, () -> {}, endpoint);
    }
  }

  private static URI endpointOf(ServerProcess mock) throws IOException {
    return URI.create("http://127.0.0.1:" + mock.awaitLine(STARTED, START_LIMIT));
  }

  private static ServerProcess startMock(Path directory, boolean outlivesJvm) throws IOException {
    List<String> args =
        List.of(
            "--server.address=127.0.0.1",
            "--server.port=0",
            "--server.ssl.enabled=false",
            "--http.port=0", // a second port that cannot be turned off; nobody uses it
            "--spring.main.banner-mode=off",
            "--logging.level.root=WARN",
            "--logging.level.org.springframework.boot.tomcat.TomcatWebServer=INFO",
            "--com.adobe.testing.s3mock.store.root=" + directory.resolve("data"));
    return ServerProcess.start(
        directory,
        outlivesJvm,
        "s3mock.classpath",
        "com.adobe.testing.s3mock.S3MockApplication",
        args);
  }

  static S3Server start(RealServer kind) throws IOException {
    if (!kind.isInstalled()) {
      throw new IOException(kind + " is not on the PATH; see test-support/install");
    }
    List<String> ports =
        Stream.generate(() -> Integer.toString(PORTS.next())).limit(RealServer.PORTS).toList();
    ServerProcess process =
        ServerProcess.script(
            Files.createTempDirectory("s3-server"),
            "KEY=%s SECRET=%s; mkdir data; %s".formatted(KEY, SECRET, kind.script),
            ports);
    S3Server server =
        new S3Server(
            process.directory(),
            process::close,
            URI.create("http://127.0.0.1:" + ports.getFirst()));
    var unused = process.await(server::tryToStore, START_LIMIT);
    // A new SeaweedFS can take 20 s for the first object of its second bucket.
    unused = process.await(server::tryToStore, START_LIMIT);
    return server;
  }

  private Optional<String> tryToStore() {
    try {
      String bucket = newBucket();
      SigV4Request.put(endpoint.resolve("/" + bucket + "/first"), new byte[1]);
      return Optional.of(bucket);
    } catch (IOException notYet) {
      return Optional.empty();
    }
  }

  /**
   * Replaces the bytes of an object. If the server keeps it as a plain file, the server does not
   * learn of that.
   */
  public void damage(String bucket, String key, byte[] bytes) throws IOException {
    Path file = directory.resolve("data").resolve(bucket).resolve(key);
    if (Files.isRegularFile(file)) {
      Files.write(file, bytes);
    } else {
      SigV4Request.put(endpoint.resolve("/" + bucket + "/" + key), bytes);
    }
  }

  /** Returns the bytes of an object. */
  public byte[] read(String bucket, String key) throws IOException {
    return SigV4Request.get(endpoint.resolve("/" + bucket + "/" + key));
  }

  /**
   * Returns the server that all tests in this JVM share. Do not close it; it ends with the JVM. If
   * ASSETMANAGERD_TEST_S3MOCK_DIR names a directory, all JVMs share one server, which ends when
   * that directory is deleted.
   */
  public static S3Server shared() {
    return Shared.SERVER;
  }

  /** Returns the server's address, without a path. */
  public URI endpoint() {
    return endpoint;
  }

  /** Creates a bucket with a unique name. */
  public String newBucket() throws IOException {
    String name = "b-" + UUID.randomUUID();
    createBucket(name);
    return name;
  }

  /**
   * Creates a bucket.
   *
   * @throws IOException if it exists, or the name is not valid
   */
  public void createBucket(String name) throws IOException {
    SigV4Request.put(endpoint.resolve("/" + name), new byte[0]);
  }

  /** Kills the server and deletes its data. */
  @Override
  public void close() {
    stop.run();
  }

  private static final class Shared {
    static final S3Server SERVER = startShared();

    private static S3Server startShared() {
      try {
        String directory = System.getenv("ASSETMANAGERD_TEST_S3MOCK_DIR");
        S3Server server = directory == null ? start() : join(Path.of(directory).toAbsolutePath());
        Runtime.getRuntime().addShutdownHook(new Thread(server::close, "s3-server-stop"));
        return server;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
