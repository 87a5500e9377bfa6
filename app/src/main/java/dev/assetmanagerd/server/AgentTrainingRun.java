package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.ObjectArrays;
import com.google.common.io.ByteStreams;
import com.google.common.net.InetAddresses;
import com.sun.net.httpserver.HttpServer;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.config.TelemetryOptions;
import dev.assetmanagerd.process.Logging;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.server.agent.AgentWarmUp;
import dev.assetmanagerd.server.agent.WarmUpCalls;
import dev.assetmanagerd.server.daemon.DaemonCommand;
import dev.assetmanagerd.server.node.NodeServer;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocketFactory;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/**
 * Starts an agent with TLS and tracing, and makes the usual calls. The launcher archives the
 * classes of that process. The node and the callers are in this process, so their classes stay out.
 */
public record AgentTrainingRun(Path directory) {
  private static final int ROUNDS = 60;
  private static final String DOMAIN = "spiffe://rehearsal/";
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** Takes an empty directory, and the command of the agent's JVM. */
  public static void main(String[] arguments) {
    try {
      new AgentTrainingRun(Path.of(arguments[0]).toAbsolutePath())
          .run(List.of(arguments).subList(1, arguments.length));
    } catch (Exception | Error e) { // other threads would keep the process alive
      System.err.println("assetmanagerd: the agent's rehearsal has failed: " + e);
      System.exit(DaemonCommand.EXIT_FAILED);
    }
    System.exit(0);
  }

  private void run(List<String> jvm) throws Exception {
    Logging.configure("WARN");
    List<Integer> ports = NodeTrainingRun.freePorts();
    Map<String, String> node =
        secured(NodeTrainingRun.ofNode(directory, 0, 1, ports), "node", "RSA");
    Map<String, String> agent =
        with(
            secured(NodeTrainingRun.ofAgent(directory, ports), "agent", "EC"),
            Map.of("OTEL_ENABLED", "true", "OTEL_ENDPOINT", "127.0.0.1:" + startCollector()));
    NodeServer.start(NodeConfig.read(node)).firstReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);

    ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(jvm)).redirectErrorStream(true);
    builder
        .command()
        .addAll(
            List.of(
                AgentMain.class.getName(),
                "agent",
                "--exit-with-parent=" + ProcessHandle.current().pid()));
    builder.environment().putAll(agent);
    Process process = builder.start();
    CompletableFuture<Boolean> warm = new CompletableFuture<>();
    Threads.start(
        "agent-log",
        () -> {
          process
              .inputReader(UTF_8)
              .lines()
              .forEach(line -> {
                System.err.println(line);
                if (line.contains(AgentWarmUp.class.getSimpleName())) {
                  warm.complete(true);
                }
              });
          warm.completeExceptionally(
              new IOException("the warm-up agent exited before it was ready"));
        });
    warm.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    call(AgentConfig.read(agent).common());
    process.toHandle().destroy();
    if (!process.waitFor(TIMEOUT)) {
      throw new IOException("the warm-up agent has not stopped");
    }
    if (process.exitValue() != 0) {
      throw new IOException("the warm-up agent exited with code " + process.exitValue());
    }
  }

  private void call(NodeConfig agent) throws IOException {
    int port = agent.api().port();
    Path jails = agent.get(PrepareOptions.PREPARE_ROOTS).getFirst();
    String small = Files.writeString(directory.resolve("small"), "an image").toString();
    String large = Files.write(directory.resolve("large"), NodeTrainingRun.largeImage()).toString();
    command(port, "asset", "upload", small, "--id=k", "--type=kernel");
    command(port, "asset", "upload", small, "--id=a", "--type=rootfs", "--label=docker_image=a");
    command(port, "asset", "upload", large, "--id=large", "--type=rootfs");
    command(
        port,
        "set",
        "create",
        "k=k",
        "root=a",
        "--shared=k",
        "--id=set",
        Ext4Writer.canWriteEmpty() ? "--empty=disk=1GiB" : "--shared=root");
    SSLSocketFactory tls =
        ((JdkSslContext)
                SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .keyManager(pem("agent").toFile(), pem("agent-key").toFile())
                    .trustManager(pem("trusted").toFile())
                    .build())
            .context()
            .getSocketFactory();
    for (int round = 0; round < ROUNDS; round++) {
      WarmUpCalls calls = new WarmUpCalls(port, round % 5 == 0, tls);
      calls.startPath(round < 2 ? "large" : "a", jails.resolve("vm"));
      calls.prepare(jails.resolve("vm"), "set");
      calls.frequentCalls();
    }
    for (String page : List.of("/readyz", "/metrics")) {
      WarmUpCalls.read(
          new WarmUpCalls(TelemetryOptions.metrics(agent).orElseThrow().port(), false, null)
              .open(page));
    }
  }

  private void command(int port, String... words) throws IOException {
    String[] options = {
      "--tls-ca=" + pem("trusted"), "--tls-cert=" + pem("agent"), "--tls-key=" + pem("agent-key")
    };
    NodeTrainingRun.command(List.of(port), ObjectArrays.concat(words, options, String.class));
  }

  private static int startCollector() throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddresses.forString("127.0.0.1"), 0), 0);
    server.createContext(
        "/",
        call -> {
          try (call) {
            ByteStreams.exhaust(call.getRequestBody());
            call.sendResponseHeaders(200, -1);
          }
        });
    server.start();
    return server.getAddress().getPort();
  }

  /** Makes a certificate that signs itself, and adds the options for it. */
  private Map<String, String> secured(
      Map<String, String> environment, String name, String algorithm) throws Exception {
    KeyPair key = KeyPairGenerator.getInstance(algorithm).generateKeyPair();
    X500Name subject = new X500Name("CN=" + name);
    Instant now = Clock.systemUTC().instant();
    GeneralName[] names = {
      new GeneralName(GeneralName.iPAddress, "127.0.0.1"),
      new GeneralName(GeneralName.uniformResourceIdentifier, DOMAIN + name)
    };
    byte[] certificate =
        new JcaX509v3CertificateBuilder(
                subject,
                BigInteger.ONE,
                Date.from(now.minus(TIMEOUT)),
                Date.from(now.plus(Duration.ofDays(1))),
                subject,
                key.getPublic())
            .addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names))
            .build(
                new JcaContentSignerBuilder(
                        algorithm.equals("EC") ? "SHA256withECDSA" : "SHA256withRSA")
                    .build(key.getPrivate()))
            .getEncoded();
    return with(
        environment,
        Map.of(
            "TLS_MODE",
            "file",
            "TLS_CERT_FILE",
            append(name, "CERTIFICATE", certificate),
            "TLS_KEY_FILE",
            append(name + "-key", "PRIVATE KEY", key.getPrivate().getEncoded()),
            "TLS_CA_FILE",
            append("trusted", "CERTIFICATE", certificate),
            "TLS_PEER_NAMES",
            DOMAIN + "node",
            "ACCESS_POLICY",
            DOMAIN + "agent=operator+host"));
  }

  private static Map<String, String> with(
      Map<String, String> environment, Map<String, String> options) {
    options.forEach((name, value) -> environment.put(ConfigPrinter.variable(name), value));
    return environment;
  }

  private String append(String name, String kind, byte[] bytes) throws IOException {
    String text =
        "-----BEGIN %s-----\n%s\n-----END %s-----\n"
            .formatted(kind, Base64.getMimeEncoder().encodeToString(bytes), kind);
    Files.writeString(pem(name), text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    return Files.setPosixFilePermissions(pem(name), PosixFilePermissions.fromString("rw-------"))
        .toString();
  }

  private Path pem(String name) {
    return directory.resolve(name + ".pem");
  }
}
