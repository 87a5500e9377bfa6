package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.google.common.collect.Sets;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.tls.TestAuthority;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.reflection.v1.ServerReflectionResponse;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

/** Calls every method of a node in every role. */
@Tag("slow")
@Isolated
class AccessTest {

  private static final Logger LOGGER = (Logger) LoggerFactory.getLogger("audit");

  /**
   * Not a valid message of any type. Calls that pass the access control fail on it and do nothing.
   */
  private static final byte[] MALFORMED = {7};

  private static final Map<Role, String> IDS =
      Map.of(
          Role.READER,
          "spiffe://example/web/console",
          Role.CONSUMER,
          "spiffe://example/service/metald",
          Role.PRODUCER,
          "spiffe://example/service/builderd",
          Role.OPERATOR,
          "spiffe://example/operator/anna",
          Role.NODE,
          "spiffe://example/node/n2",
          Role.SNAPSHOTTER,
          "spiffe://example/snapshots/s1",
          Role.SCHEDULER,
          "spiffe://example/scheduler/s1",
          Role.HOST,
          "spiffe://example/host/h1");

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private final TestAuthority authority;
  private final ListAppender<ILoggingEvent> audit = new ListAppender<>();

  AccessTest() throws Exception {
    authority = new TestAuthority("one");
  }

  @BeforeEach
  void listen() {
    audit.start();
    LOGGER.addAppender(audit);
    LOGGER.setLevel(Level.INFO);
    LOGGER.setAdditive(false);
  }

  @AfterEach
  void stopListening() {
    LOGGER.detachAppender(audit);
    LOGGER.setAdditive(true);
    LOGGER.setLevel(null);
  }

  @Test
  void everyRoleMayCallExactlyTheDocumentedMethods() throws Exception {
    TestNode node = servers.node(directory);
    encrypted(node).start();
    Map<String, Set<Role>> table;
    Map<String, Set<Role>> seen = new TreeMap<>();
    Map<Role, ManagedChannel> callers = new EnumMap<>(Role.class);
    IDS.forEach((role, id) -> callers.put(role, channel(node, id)));
    ManagedChannel operator = channel(node, IDS.getOrDefault(Role.OPERATOR, ""));
    ManagedChannel stranger = channel(node, "spiffe://elsewhere/operator/anna");
    try {
      Set<String> served = methods(operator);
      table = AccessTable.read(served);
      assertThat(Sets.symmetricDifference(served, table.keySet()))
          .as("methods that are either served or in docs/operations/access.md, but not both")
          .isEmpty();
      for (String method : served) {
        Set<Role> roles = new TreeSet<>();
        callers.forEach((role, channel) -> {
          if (isLetThrough(channel, method)) {
            roles.add(role);
          }
        });
        seen.put(method, roles);
        assertThat(isLetThrough(stranger, method)).as("stranger: %s", method).isFalse();
      }
      // These come last, because the audit log takes only so many refusals a minute.
      for (String method : served) {
        Set<Role> roles = seen.getOrDefault(method, Set.of());

        // An agent cannot widen its rights by naming another caller, nor lend them to one.
        ManagedChannel agent = callers.get(Role.HOST);
        assertThat(isLetThrough(naming(agent, "operator anna"), method))
            .as("agent for an operator: %s", method)
            .isEqualTo(roles.containsAll(Set.of(Role.HOST, Role.OPERATOR)));
        assertThat(isLetThrough(naming(agent, "reader web"), method))
            .as("agent for a reader: %s", method)
            .isEqualTo(roles.contains(Role.READER));
      }
    } finally {
      callers.values().forEach(ManagedChannel::shutdownNow);
      operator.shutdownNow();
      stranger.shutdownNow();
    }
    assertThat(seen).isEqualTo(table);
    long refusals = table.values().stream().mapToLong(roles -> 1 + IDS.size() - roles.size()).sum();
    assertThat(
            audit.list.stream()
                .filter(event -> event.getMessage().equals("refused"))
                .filter(event -> !event.getKeyValuePairs().toString().contains(" via ")))
        // The log takes 600 refusals a minute.
        .hasSizeBetween((int) Math.min(refusals, 600), Math.toIntExact(refusals));
  }

  @Test
  void unidentifiedCallersAreRefusedAndLogged() throws Exception {
    Instant now = Instant.now();
    TestAuthority sameName = new TestAuthority("one");
    UnaryOperator<CertificateBuilder> anna =
        certificate ->
            certificate.subject("CN=x").addSanUriName(URI.create("spiffe://example/operator/anna"));
    X509Bundle expired = authority.issue(c -> anna.apply(c).notAfter(now.minusSeconds(60)));
    X509Bundle early = authority.issue(c -> anna.apply(c).notBefore(now.plusSeconds(3600)));
    X509Bundle selfSigned =
        anna.apply(new CertificateBuilder().ecp256().setIsCertificateAuthority(true))
            .buildSelfSigned();
    List<String> created = cli("token", "create", "ci", "--role", "producer", "--days", "1");
    String token = created.getFirst();
    String late = AccessTokens.generate(new SecureRandom());
    Files.writeString(
        directory.resolve("tokens"),
        created.get(1) + "\n" + AccessTokens.line("late", late, "operator", Optional.of(now)));
    TestNode node = servers.node(directory);
    encrypted(node).set(withTokens()).start();
    for (X509Bundle refused : List.of(expired, early, sameName.issue(anna))) {
      assertThat(answer(node, ClientTls.of(authority.identity(refused)), ""))
          .isEqualTo(Status.Code.UNAVAILABLE);
      assertThat(lastAuditLine())
          .contains("refused", "certificate=\"spiffe://example/operator/anna\"");
    }
    // A client need not send a certificate that the node's authorities have not issued.
    assertThat(answer(node, ClientTls.of(authority.identity(selfSigned)), ""))
        .isIn(Status.Code.UNAVAILABLE, Status.Code.UNAUTHENTICATED);
    assertThat(lastAuditLine()).contains("refused");
    ConnectionSecurity nobody =
        ClientTls.trusting(authority.identity(authority.issue(anna)).authorities());
    assertThat(answer(node, nobody, "")).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(lastAuditLine()).contains("neither a certificate nor a token");
    assertThat(answer(node, nobody, "Bearer " + late)).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(lastAuditLine()).contains("the token of late has expired");
    assertThat(answer(node, nobody, "Bearer amd_x")).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(answer(node, nobody, "Bearer " + token)).isEqualTo(Status.Code.INVALID_ARGUMENT);
    assertThat(lastAuditLine())
        .contains("called", "caller=\"token:ci\"", "code=\"invalid_argument\"");
    ConnectionSecurity consumer =
        ClientTls.of(
            authority.identity(
                authority.issue(c ->
                    c.subject("CN=x")
                        .addSanUriName(URI.create("spiffe://example/service/metald")))));
    assertThat(answer(node, consumer, "")).isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(answer(node, consumer, "Bearer " + token))
        .as("a token counts more than a certificate")
        .isEqualTo(Status.Code.INVALID_ARGUMENT);
    assertThat(answer(node, consumer, "Bearer amd_x")).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(answer(node, consumer, "Bearer dev_user_1"))
        .as("a foreign token, beside a certificate")
        .isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(answer(node, consumer, "Basic YW5uYTpzZWNyZXQ="))
        .as("a password, beside a certificate")
        .isEqualTo(Status.Code.PERMISSION_DENIED);
    assertThat(audit.list)
        .noneMatch(event -> String.valueOf(event.getKeyValuePairs()).contains(token));
    String file = Files.writeString(directory.resolve("ci.token"), token + "\n").toString();
    assertThat(
            cli(
                "asset",
                "list",
                "--endpoint",
                "localhost:" + node.port,
                "--tls-ca",
                directory.resolve("tls").resolve("ca.pem").toString(),
                "--token-file",
                file,
                "-o",
                "json"))
        .first()
        .asString()
        .startsWith("{");
  }

  private static List<String> cli(String... arguments) {
    StringWriter text = new StringWriter();
    int exitCode =
        Main.commandLineFor(arguments)
            .setOut(new PrintWriter(text))
            .setErr(new PrintWriter(text))
            .execute(arguments);
    assertThat(exitCode).as(text.toString()).isZero();
    return text.toString().lines().toList();
  }

  private Map<String, String> withTokens() {
    return Map.of("ACCESS_TOKENS_FILE", directory.resolve("tokens").toString());
  }

  /** The last line of the audit, as text. */
  private String lastAuditLine() {
    ILoggingEvent event = audit.list.getLast();
    return event.getMessage() + " " + event.getKeyValuePairs();
  }

  /** Returns the answer to an empty registration. */
  private static Status.Code answer(
      TestNode node, ConnectionSecurity security, String authorization) {
    ManagedChannel channel = security.secure(builder(node)).build();
    Metadata headers = new Metadata();
    if (!authorization.isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), authorization);
    }
    try {
      return code(
          ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers)),
          "asset.v1.AssetManagerService/RegisterAsset",
          new byte[0]);
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void withoutTlsAllCallersMayCallAllMethods() throws Exception {
    TestNode node = servers.node(directory);
    node.start();
    ManagedChannel channel = ConnectionSecurity.PLAIN.secure(builder(node)).build();
    try {
      assertThat(methods(channel)).isNotEmpty().allMatch(method -> isLetThrough(channel, method));
    } finally {
      channel.shutdownNow();
    }
    assertThat(audit.list).isEmpty();
  }

  private TestNode encrypted(TestNode node) throws Exception {
    Path files = directory.resolve("tls");
    authority.write(
        files,
        authority.issue(certificate ->
            TestAuthority.NODE
                .apply(certificate)
                .addSanUriName(URI.create("spiffe://example/node/n1"))));
    node.useTls(files);
    node.set("TLS_PEER_NAMES", "spiffe://example/node/*");
    node.set(
        "ACCESS_POLICY",
        "/service/metald=consumer,/service/builderd=producer,/operator/*=operator,"
            + "spiffe://example/web/*=reader,/host/*=host,/snapshots/*=snapshotter,/scheduler/*=scheduler");
    return node;
  }

  private ManagedChannel channel(TestNode node, String id) {
    try {
      return ClientTls.of(
              authority.identity(
                  authority.issue(certificate ->
                      certificate.subject("CN=client").addSanUriName(URI.create(id)))))
          .secure(builder(node))
          .build();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  private static Channel naming(Channel agent, String caller) {
    return NodeClient.withHeader(agent, "assetmanager-caller", caller);
  }

  private static NettyChannelBuilder builder(TestNode node) {
    return NettyChannelBuilder.forAddress("localhost", node.port);
  }

  private static boolean isLetThrough(Channel channel, String method) {
    Status.Code code = code(channel, method, MALFORMED);
    assertThat(code).as(method).isIn(Status.Code.INVALID_ARGUMENT, Status.Code.PERMISSION_DENIED);
    return code == Status.Code.INVALID_ARGUMENT;
  }

  private static Status.Code code(Channel channel, String method, byte[] request) {
    try {
      var _ =
          ClientCalls.blockingUnaryCall(
              channel,
              MethodDescriptor.newBuilder(new Bytes(), new Bytes())
                  .setType(MethodType.UNARY)
                  .setFullMethodName(method)
                  .build(),
              CallOptions.DEFAULT.withDeadlineAfter(20, TimeUnit.SECONDS),
              request);
      throw new AssertionError(method + " has made sense of nonsense");
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    }
  }

  /** All methods that the node reports as served. */
  private static Set<String> methods(Channel channel) {
    Set<String> methods = new TreeSet<>();
    for (var service :
        reflected(channel, ServerReflectionRequest.newBuilder().setListServices("").build())
            .getListServicesResponse()
            .getServiceList()) {
      String name = service.getName();
      reflected(channel, ServerReflectionRequest.newBuilder().setFileContainingSymbol(name).build())
          .getFileDescriptorResponse()
          .getFileDescriptorProtoList()
          .stream()
          .map(AccessTest::file)
          .flatMap(file ->
              file.getServiceList().stream()
                  .filter(one -> name.equals(file.getPackage() + "." + one.getName())))
          .flatMap(one -> one.getMethodList().stream())
          .forEach(method -> methods.add(name + "/" + method.getName()));
    }
    return methods;
  }

  private static FileDescriptorProto file(com.google.protobuf.ByteString bytes) {
    try {
      return FileDescriptorProto.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException(e);
    }
  }

  private static ServerReflectionResponse reflected(
      Channel channel, ServerReflectionRequest request) {
    return ClientCalls.blockingUnaryCall(
        channel,
        ServerReflectionGrpc.getServerReflectionInfoMethod().toBuilder()
            .setType(MethodType.UNARY)
            .build(),
        CallOptions.DEFAULT.withDeadlineAfter(20, TimeUnit.SECONDS),
        request);
  }

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] value) {
      return new ByteArrayInputStream(value);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
