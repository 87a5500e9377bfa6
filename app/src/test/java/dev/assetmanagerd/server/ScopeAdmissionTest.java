package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.console.v1.ConsoleServiceGrpc;
import dev.assetmanagerd.console.v1.GetOverviewRequest;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.TestAuthority;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.SecureRandom;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Where a node admits a caller with a scope, and where it fails closed. */
@Tag("slow")
class ScopeAdmissionTest {
  private static final String GRANT = "producer[label:team=web]";

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  private final String token = AccessTokens.generate(new SecureRandom());

  private Path tokens(String grant) throws Exception {
    return Files.writeString(
        directory.resolve("tokens"), AccessTokens.line("web", token, grant, Optional.empty()));
  }

  @Test
  void scopeHoldsOnDataFromBeforeScopes() throws Exception {
    ReleasedData.unzip("level-11.zip", directory);
    TestNode node =
        servers
            .node(directory)
            .with("CLUSTER_ID=fixture", "BUILDERD_ENABLED=false", "GC_ENABLED=false")
            .set("PULL_HOSTS", "127.0.0.1:27955")
            .set("ACCESS_TOKENS_FILE", tokens(GRANT));
    node.launch().awaitReady();
    String list = "asset.v1.AssetManagerService/ListAssets";
    Map<String, String> scoped = Map.of("authorization", "Bearer " + token);

    assertThat(node.call(list, "{}", scoped).body()).isEqualTo("{}");
    assertThat(node.call(list, "{\"filter\": {\"type\": 1}}", scoped).body()).isEqualTo("{}");
    assertThat(
            node.call(list, "{\"filter\": {\"labelSelector\": {\"team\": \"api\"}}}", scoped)
                .body())
        .contains("permission_denied");
  }

  @Test
  void scopeHoldsForCertificatesForwardedCallsPagesAndOpenStreams() throws Exception {
    TestAuthority authority = new TestAuthority("one");
    Path tls = directory.resolve("tls");
    authority.write(
        tls,
        authority.issue(certificate ->
            TestAuthority.NODE
                .apply(certificate)
                .addSanUriName(URI.create("spiffe://example/node/n1"))));
    TestNode node =
        servers
            .node(directory)
            .useTls(tls)
            .set("TLS_PEER_NAMES", "spiffe://example/node/*")
            .set("ACCESS_POLICY", "*=reader,/host/*=host,/ci/web=" + GRANT)
            .set("ACCESS_TOKENS_FILE", tokens(GRANT))
            .start();
    var overview = GetOverviewRequest.getDefaultInstance();

    Channel certified = channel(authority, node, "/ci/web");
    Channel forwarded = naming(channel(authority, node, "/node/n2"));
    for (Channel scoped : new Channel[] {certified, forwarded}) {
      var answer = ConsoleServiceGrpc.newBlockingStub(scoped).getOverview(overview);
      assertThat(answer.getRolesList()).containsExactly("producer");
      assertThat(answer.getScope().getLabelsMap()).isEqualTo(Map.of("team", "web"));
    }
    assertThatThrownBy(() ->
            AssetManagerServiceGrpc.newBlockingStub(naming(channel(authority, node, "/host/h1")))
                .listAssets(ListAssetsRequest.getDefaultInstance()))
        .hasMessageContaining("at an agent");
    assertThat(
            TestShell.run(
                directory,
                "curl -s --noproxy '*' --cacert tls/ca.pem -H 'Authorization: Bearer %s' https://localhost:%d/health"
                    .formatted(token, node.port)))
        .contains("without a scope");

    var changes =
        WatchServiceGrpc.newBlockingStub(
                NodeClient.withHeader(certified, "authorization", "Bearer " + token))
            .withDeadlineAfter(2, TimeUnit.MINUTES)
            .watchAssets(WatchAssetsRequest.getDefaultInstance());
    assertThat(changes.hasNext()).isTrue();
    Path next =
        Files.writeString(
            directory.resolve("next"),
            AccessTokens.line("web", token, "producer[label:team=api]", Optional.empty()));
    Files.move(next, directory.resolve("tokens"), StandardCopyOption.ATOMIC_MOVE);
    assertThatThrownBy(() -> changes.forEachRemaining(_ -> {}))
        .hasMessageContaining("has another scope");
  }

  private static Channel naming(Channel channel) {
    return NodeClient.withHeader(channel, "assetmanager-caller", GRANT + " token%3Aweb");
  }

  private Channel channel(TestAuthority authority, TestNode node, String path) throws Exception {
    ManagedChannel channel =
        ClientTls.of(
                authority.identity(
                    authority.issue(certificate ->
                        certificate
                            .subject("CN=client")
                            .addSanUriName(URI.create("spiffe://example" + path)))))
            .secure(NettyChannelBuilder.forAddress("localhost", node.port))
            .build();
    servers.add(channel::shutdownNow);
    return channel;
  }
}
