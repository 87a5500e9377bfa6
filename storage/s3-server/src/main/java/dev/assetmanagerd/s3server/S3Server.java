package dev.assetmanagerd.s3server;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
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
  private static final Duration START_LIMIT = Duration.ofMinutes(2);
  private static final Pattern STARTED = Pattern.compile("Tomcat started on ports? (\\d+) ");

  private final ServerProcess process;
  private final URI endpoint;

  private S3Server(ServerProcess process, URI endpoint) {
    this.process = process;
    this.endpoint = endpoint;
  }

  /** Starts a separate server. */
  public static S3Server start() throws IOException {

    Path directory = Files.createTempDirectory("s3-server");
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
    ServerProcess process =
        ServerProcess.start(
            directory, "s3mock.classpath", "com.adobe.testing.s3mock.S3MockApplication", args);
    String port = process.awaitLine(STARTED, START_LIMIT);
    return new S3Server(process, URI.create("http://127.0.0.1:" + port));
  }

  static S3Server start(RealServer kind) throws IOException {
    if (!kind.isInstalled()) {
      throw new IOException(kind + " is not on the PATH; see storage/s3-server/install");
    }
    List<String> ports =
        Stream.generate(() -> Integer.toString(PORTS.next())).limit(RealServer.PORTS).toList();
    ServerProcess process =
        ServerProcess.script(
            Files.createTempDirectory("s3-server"),
            "KEY=%s SECRET=%s; mkdir data; %s".formatted(KEY, SECRET, kind.script),
            ports);
    S3Server server = new S3Server(process, URI.create("http://127.0.0.1:" + ports.get(0)));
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
    Path file = process.directory().resolve("data").resolve(bucket).resolve(key);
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

  /** Returns the server that all tests in this JVM share. It ends with the JVM; do not close it. */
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
    process.close();
  }

  private static final class Shared {
    static final S3Server SERVER = startShared();

    private static S3Server startShared() {
      try {
        S3Server server = start();
        Runtime.getRuntime().addShutdownHook(new Thread(server::close, "s3-server-stop"));
        return server;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
