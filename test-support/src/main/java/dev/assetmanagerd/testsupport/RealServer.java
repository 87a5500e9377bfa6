package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Servers that people run in production. {@code test-support/install} installs them. */
public enum RealServer {
  MINIO(
      "MinIO",
      "minio",
      "--version",
      """
      export MINIO_ROOT_USER=$KEY MINIO_ROOT_PASSWORD=$SECRET MINIO_SITE_REGION=us-east-1
      MINIO_BROWSER=off MINIO_UPDATE=off minio server data --quiet --address 127.0.0.1:$1
      """),
  GARAGE(
      "Garage",
      "garage",
      "--version",
      """
      export GARAGE_CONFIG_FILE=garage.toml RUST_LOG=warn
      cat >garage.toml <<END
      metadata_dir = "meta"
      data_dir = "data"
      db_engine = "sqlite"
      replication_factor = 1
      rpc_bind_addr = "127.0.0.1:$2"
      rpc_public_addr = "127.0.0.1:$2"
      rpc_secret = "$SECRET"
      [s3_api]
      s3_region = "us-east-1"
      api_bind_addr = "127.0.0.1:$1"
      END
      garage server &
      until garage status; do sleep 0.1; done
      garage layout assign -z test -c 10G "$(garage node id -q | cut -d@ -f1)"
      garage layout apply --version 1
      garage key import --yes $KEY $SECRET
      garage key allow --create-bucket $KEY
      """),
  VERSITYGW(
      "versitygw",
      "versitygw",
      "--version",
      "versitygw --quiet --access $KEY --secret $SECRET --port 127.0.0.1:$1 posix \"$PWD/data\""),
  SEAWEEDFS(
      "SeaweedFS",
      "weed",
      "version",
      """
      export AWS_ACCESS_KEY_ID=$KEY AWS_SECRET_ACCESS_KEY=$SECRET
      weed server -dir=data -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
      -master.volumeSizeLimitMB=64 -volume.max=5000 -s3 -s3.port.iceberg=0 \
      -s3.port=$1 -s3.port.grpc=$2 -master.port=$3 -master.port.grpc=$4 \
      -volume.port=$5 -volume.port.grpc=$6 -filer.port=$7 -filer.port.grpc=$8
      """),
  RCLONE(
      "rclone",
      "rclone",
      "version",
      "rclone serve s3 data --config '' --auth-key $KEY,$SECRET --addr 127.0.0.1:$1");

  /** How many free ports a script gets as arguments. It serves S3 on the first. */
  static final int PORTS = 8;

  private static final Map<RealServer, S3Server> RUNNING = new EnumMap<>(RealServer.class);

  private final String title;
  private final String program;
  private final String versionArgument;
  final String script;

  RealServer(String title, String program, String versionArgument, String script) {
    this.title = title;
    this.program = program;
    this.versionArgument = versionArgument;
    this.script = script;
  }

  /** The servers that ASSETMANAGERD_TEST_S3 names, or else those on the PATH. */
  public static List<RealServer> chosen() {
    String named = System.getenv("ASSETMANAGERD_TEST_S3");
    return named == null
        ? Stream.of(values()).filter(RealServer::isInstalled).toList()
        : Stream.of(named.toUpperCase(Locale.ROOT).split("[ ,]+"))
            .map(RealServer::valueOf)
            .toList();
  }

  /** Whether its program is on the PATH. */
  public boolean isInstalled() {
    return Stream.of(System.getenv("PATH").split(":"))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  /** The version that the program reports. */
  public String version() throws IOException {
    try (InputStream out =
        new ProcessBuilder(program, versionArgument)
            .redirectErrorStream(true)
            .start()
            .getInputStream()) {
      Matcher version =
          Pattern.compile("git:\\w+|\\d{4}-\\d\\d-\\d\\d|\\d+(\\.\\d+)+")
              .matcher(new String(out.readAllBytes(), UTF_8));
      return version.find() ? version.group() : "unknown";
    }
  }

  /** The server that all tests in this JVM share. It ends with the JVM; do not close it. */
  public S3Server shared() throws IOException {
    synchronized (RUNNING) {
      S3Server server = RUNNING.get(this);
      if (server == null) {
        server = S3Server.start(this);
        RUNNING.put(this, server);
        Runtime.getRuntime().addShutdownHook(new Thread(server::close, "s3-server-stop"));
      }
      return server;
    }
  }

  @Override
  public String toString() {
    return title;
  }
}
