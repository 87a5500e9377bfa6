package dev.assetmanagerd.server.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.stream.ClosedStreamException;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.LimitKind;
import dev.assetmanagerd.access.LimitRejectionCounters;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.LimitOptions;
import dev.assetmanagerd.config.NodeConfig;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

class HttpServersTest {
  private static final int CLIENT_CONNECTIONS = 3;
  private static final String HEAD = "GET /%s HTTP/1.1\r\nhost: test\r\n";

  private final LimitRejectionCounters refusals = new LimitRejectionCounters();
  private final CompletableFuture<HttpResponse> slowAnswer = new CompletableFuture<>();
  private final CountDownLatch slowAsked = new CountDownLatch(1);
  private final Server server = start(Duration.ofMillis(1200));
  private final List<Socket> sockets = new ArrayList<>();

  HttpServersTest() throws ConfigurationException {}

  private Server start(Duration idleTimeout) throws ConfigurationException {
    NodeConfig config =
        NodeConfig.read(
            Map.of(
                LimitOptions.MAX_CLIENT_CONNECTIONS.variable(),
                "" + CLIENT_CONNECTIONS,
                AccessOptions.CORS_ORIGINS.variable(),
                "http://allowed.test:81",
                LimitOptions.IDLE_TIMEOUT.variable(),
                idleTimeout.toMillis() + "ms"));
    ServerBuilder builder =
        HttpServers.plain(new HostPort("127.0.0.1", 0)).decorator(new RebindingGuard(config));
    HttpServers.limit(builder, config, refusals);
    Server started =
        builder
            .service("/quick", (context, request) -> HttpResponse.of("quick"))
            .service(
                "/slow",
                (context, request) -> {
                  slowAsked.countDown();
                  return HttpResponse.of(slowAnswer);
                })
            .service(
                "/given-up",
                (context, request) -> HttpResponse.ofFailure(ClosedStreamException.get()))
            .service(
                "/defect",
                (context, request) -> HttpResponse.ofFailure(new IllegalStateException("defect")))
            .build();
    started.start().join();
    return started;
  }

  @AfterEach
  void stop() throws IOException {
    for (Socket socket : sockets) {
      socket.close();
    }
    var _ = server.closeAsync();
  }

  @Test
  void connectionWithEndlessHeadersIsClosed() throws Exception {
    Socket trickling = connect();
    send(trickling, HEAD.formatted("quick"));

    Awaitility.await()
        .atMost(Duration.ofSeconds(20))
        .pollInterval(Duration.ofMillis(200))
        .until(() -> refuses(trickling, "x: y\r\n"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          403 | shop.test:80        | origin: http://shop.test:80
          403 | shop.test           | origin: null
          403 | shop.test           | user-agent: Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko)
          403 | 127.0.0.1.shop.test | sec-fetch-site: same-origin
          403 | shop.test           | user-agent: curl/8 + accept-language: en-US
          403 | shop.test           | user-agent: curl/8 + accept-language:
          200 | shop.test           | user-agent: curl/8
          200 | shop.test           | user-agent: Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5
          200 | shop.test           | sec-fetch-mode: cors + accept-language: *
          200 | proxy.test          | origin: https://proxy.test
          200 | node.test           | origin: http://allowed.test:81
          200 | Allowed.test:81     | sec-fetch-site: none
          200 | localhost:80        | origin: http://localhost:80
          200 | 10.0.0.1:80         | origin: http://10.0.0.1:80
          200 | [::1]:80            | origin: http://[::1]:80
          200 | [::1]               | origin: http://[::1]
          """)
  void onlyBrowsersMustUseANameOfTheServer(int status, String host, String headers)
      throws Exception {
    Socket socket = connect();
    send(
        socket,
        "GET /quick HTTP/1.1\r\nconnection: close\r\nhost: %s\r\n%s\r\n\r\n"
            .formatted(host, headers.replace(" + ", "\r\n")));

    assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .startsWith("HTTP/1.1 " + status)
        .contains(
            status == 200
                ? "quick"
                : "add http://" + host + " to UNKEY_ASSETMANAGERD_CORS_ORIGINS");
  }

  @Test
  void idleConnectionIsClosed() throws Exception {
    assertThat(connect().getInputStream().read()).isEqualTo(-1);
  }

  @Test
  void connectionStaysOpenDuringALongCall() throws Exception {
    Socket waiting = connect();
    send(waiting, HEAD.formatted("slow") + "\r\n");
    assertThat(connect().getInputStream().read()).as("the idle one beside it").isEqualTo(-1);

    slowAnswer.complete(HttpResponse.of("at last"));

    assertThat(waiting.getInputStream().read()).isEqualTo('H');
  }

  @Test
  void connectionsOfAnAddressAreLimited() throws Exception {
    Server patient = start(Duration.ofMinutes(5)); // so that only this test closes connections
    try {
      for (int i = 0; i < CLIENT_CONNECTIONS; i++) {
        assertThat(answers(connect(patient))).isTrue();
      }

      assertThat(answers(connect(patient))).isFalse();
      assertThat(refusals.of(LimitKind.CLIENT_CONNECTIONS)).isPositive();

      sockets.getFirst().close();
      Awaitility.await().atMost(Duration.ofSeconds(20)).until(() -> answers(connect(patient)));
    } finally {
      var _ = patient.closeAsync();
    }
  }

  @Test
  void defectsAreLoggedButCancelledCallsAreNot() throws Exception {
    Logger logger = (Logger) LoggerFactory.getLogger(HttpServers.class);
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger.addAppender(log);
    try {
      for (String path : List.of("given-up", "defect")) {
        Socket socket = connect();
        send(socket, HEAD.formatted(path) + "\r\n");
        assertThat(socket.getInputStream().read()).as(path).isEqualTo('H');
      }
      send(connect(), HEAD.formatted("slow") + "\r\n");
      assertThat(slowAsked.await(20, TimeUnit.SECONDS)).isTrue();
      server.closeAsync().join();

      assertThat(log.list)
          .extracting(ILoggingEvent::getFormattedMessage)
          .containsExactly("a request for /defect failed");
    } finally {
      logger.detachAppender(log);
    }
  }

  @Test
  void connectionSurvivesAThousandCancelledCalls() throws Exception {
    Socket socket = connect();
    send(socket, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    sendFrame(socket, Http2FrameTypes.SETTINGS, 0, 0, "");
    for (int stream = 1; stream < 2000; stream += 2) {
      sendFrame(
          socket, Http2FrameTypes.HEADERS, 5, stream, "828604052f736c6f77010178"); // GET /slow
      sendFrame(socket, Http2FrameTypes.RST_STREAM, 0, stream, "00000008"); // CANCEL
    }
    sendFrame(socket, Http2FrameTypes.PING, 0, 0, "00".repeat(8));

    DataInputStream frames = new DataInputStream(socket.getInputStream());
    for (int head = frames.readInt();
        (byte) head != Http2FrameTypes.PING;
        head = frames.readInt()) {
      assertThat((byte) head).isNotEqualTo(Http2FrameTypes.GO_AWAY);
      frames.skipNBytes(5L + (head >>> 8));
    }
  }

  private static void sendFrame(Socket socket, byte type, int flags, int stream, String hex)
      throws IOException {
    byte[] payload = HexFormat.of().parseHex(hex);
    socket
        .getOutputStream()
        .write(
            ByteBuffer.allocate(9 + payload.length)
                .putInt(payload.length * 256 + type)
                .put((byte) flags)
                .putInt(stream)
                .put(payload)
                .array());
  }

  private Socket connect() throws IOException {
    return connect(server);
  }

  private Socket connect(Server to) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), to.activeLocalPort());
    socket.setSoTimeout(20_000);
    sockets.add(socket);
    return socket;
  }

  private static boolean answers(Socket socket) throws IOException {
    try {
      send(socket, HEAD.formatted("quick") + "\r\n");
      return socket.getInputStream().read() == 'H';
    } catch (SocketException reset) {
      return false;
    }
  }

  private static boolean refuses(Socket socket, String more) throws IOException {
    try {
      send(socket, more);
      return false;
    } catch (SocketException closed) {
      return true;
    }
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    socket.getOutputStream().flush();
  }
}
