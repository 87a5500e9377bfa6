package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.base.Splitter;
import com.google.common.collect.ObjectArrays;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.tls.TestAuthority;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** curl at one node and one agent, with mutual TLS. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("slow")
class PlainHttpTest {
  private static final String NODE = "/service/assetmanagerd";
  private static final String AGENT = "/service/assetmanagerd-agent";
  private static final String OPERATOR = "/service/assetmanagerd-cli";
  private static final String METALD = "/service/metald";
  private static final ByteString DIGITS = ByteString.copyFromUtf8("0123456789");
  private static final ByteString DISK =
      random(300_001).concat(ByteString.copyFrom(new byte[3 << 20])).concat(random(7));

  /** The ways to reach an asset. */
  enum Way {
    NODE_HTTP1,
    NODE_HTTP2,
    AGENT_HTTP1,
    AGENT_HTTP2
  }

  private Path directory;
  @RegisterExtension final Servers servers = new Servers();
  private TestNode node;
  private TestAgent agent;
  private TcpRelay toNode;
  private KeyPair signer;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    assumeTrue(Curl.isInstalled(), "curl is not installed");
    directory = temporary;
    TestAuthority authority = new TestAuthority("one");
    for (String name : List.of(NODE, AGENT, OPERATOR, METALD)) {
      authority.write(
          directory.resolve("tls" + name),
          authority.issue(certificate ->
              TestAuthority.NODE
                  .apply(certificate)
                  .addSanIpAddress("127.0.0.2")
                  .addSanUriName(URI.create("spiffe://example" + name))));
    }
    node = servers.node(directory.resolve("node"));
    toNode = servers.add(TcpRelay.recording(2, node.port));
    signer = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
    startNode();
    agent = servers.agent(directory, "agent", node).set("AGENT_NODES", toNode.address());
    agent.set(tls(AGENT)).start();
    store("disk", DISK);
    store("digits", DIGITS);
    store("empty", ByteString.EMPTY);
  }

  private void startNode() throws Exception {
    Files.writeString(
        directory.resolve("key.pub"),
        "-----BEGIN PUBLIC KEY-----\n"
            + Base64.getEncoder().encodeToString(signer.getPublic().getEncoded())
            + "\n-----END PUBLIC KEY-----\n");
    Path policy =
        Files.writeString(directory.resolve("policy"), "rule signed\n type initrd\n key key.pub\n");
    node.set(tls(NODE))
        .set("SIGNATURE_POLICY_FILE", policy)
        .set(
            "ACCESS_POLICY",
            AGENT + "=host+producer," + OPERATOR + "=operator," + METALD + "=consumer")
        .advertise(toNode.address())
        .start();
  }

  @ParameterizedTest
  @EnumSource
  void filesAndPipesAreStoredAndFetched(Way way) throws Exception {
    curl(way, "file-" + way + "?type=rootfs&label=a=b", "-T", "disk")
        .hasStatus(201)
        .hasHeaders("etag: " + etag(DISK), "location: /assets/file-" + way)
        .says("\"a\":\"b\"");
    curl(way, "?type=rootfs&name=pipe", "-T", "-").hasStatus(201).says(etag(DISK));

    curl(way, "file-" + way)
        .hasStatus(200)
        .hasHeaders("content-length: " + DISK.size())
        .hasBody(DISK);
    curl(way, "disk", "-I")
        .hasStatus(200)
        .hasHeaders("content-length: " + DISK.size(), "etag: " + etag(DISK));
    curl(way, "empty").hasStatus(200).hasBody(ByteString.EMPTY);
  }

  @ParameterizedTest
  @EnumSource
  void downloadIsResumed(Way way) throws Exception {
    Path part = write("part", DISK.substring(0, 1001));

    curl(way, "disk", "-C", "-", "-o", "part").hasStatus(206);

    assertThat(Files.mismatch(part, directory.resolve("disk"))).isEqualTo(-1);
  }

  @Test
  void zerosDoNotTravelBetweenAgentAndNode() throws Exception {
    toNode.sent.reset();
    toNode.received.reset();

    curl(Way.AGENT_HTTP1, "sparse?type=rootfs", "-T", "disk").hasStatus(201);
    curl(Way.AGENT_HTTP1, "sparse").hasBody(DISK);

    assertThat(toNode.sent.size()).isBetween(300_000, 1 << 20);
    assertThat(toNode.received.size()).isBetween(300_000, 1 << 20);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          digits | bytes=2-4                    | 206 | bytes 2-4/10 | 234
          digits | bytes=0-0                    | 206 | bytes 0-0/10 | 0
          digits | BYTES=8-                     | 206 | bytes 8-9/10 | 89
          digits | bytes=-3                     | 206 | bytes 7-9/10 | 789
          digits | bytes=-11                    | 206 | bytes 0-9/10 | 0123456789
          digits | bytes=9-99999999999999999999 | 206 | bytes 9-9/10 | 9
          digits | bytes=0-1,4-5                | 200 | ''           | 0123456789
          digits | lines=1-2                    | 200 | ''           | 0123456789
          digits | bytes=10-                    | 416 | bytes */10   | out_of_range
          digits | bytes=-0                     | 416 | bytes */10   | out_of_range
          digits | bytes=4-2                    | 400 | ''           | must not end before
          digits | bytes=x                      | 400 | ''           | must be bytes=FIRST-LAST
          empty  | bytes=0-                     | 416 | bytes */0    | out_of_range
          empty  | bytes=-1                     | 200 | ''           | ''
          """)
  void rangeSelectsBytes(String id, String range, int status, String contentRange, String body)
      throws Exception {
    Curl answer = curl(id, "-H", "Range: " + range).hasStatus(status);

    assertThat(answer.headers()).contains(contentRange);
    if (status < 400) {
      answer.hasBody(ByteString.copyFromUtf8(body));
    } else {
      answer.says("header Range", range, body);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          If-Match: "other", ETAG                 | 206
          If-Match: *                             | 206
          If-Match: W/ETAG                        | 412
          If-None-Match: "other", W/ETAG          | 304
          If-None-Match: *                        | 304
          If-None-Match: "other"                  | 206
          If-Range: ETAG                          | 206
          If-Range: W/ETAG                        | 200
          If-Range: Fri, 01 Jan 2100 00:00:00 GMT | 200
          """)
  void conditionComparesTheChecksum(String header, int status) throws Exception {
    curl("digits", "-r", "5-", "-H", header.replace("ETAG", etag(DIGITS))).hasStatus(status);
  }

  @ParameterizedTest
  @EnumSource(names = {"NODE_HTTP1", "AGENT_HTTP2"})
  void resumedDownloadOfAMovedChannelNeverMixesTwoAssets(Way way) throws Exception {
    String channel = "stable/" + way;
    run("channel", "move", channel, "disk");
    curl(way, channel, "-C", "5", "-H", "If-Match: " + etag(DISK))
        .hasHeaders("content-location: /assets/disk")
        .hasBody(DISK.substring(5));

    run("channel", "move", channel, "digits");

    curl(way, channel).hasBody(DIGITS);
    curl(way, channel, "-r", "5-").hasStatus(428).says("may have moved", "/assets/digits");
    curl(way, channel, "-C", "5", "-H", "If-Match: *").hasStatus(428);
    assertThat(curl(way, channel, "-C", "500").hasStatus(428).exitCode()).isNotZero();
    curl(way, channel, "-C", "5", "-H", "If-Match: " + etag(DISK)).hasStatus(412);
    curl(way, channel, "-r", "5-", "-H", "If-Range: " + etag(DISK)).hasStatus(200).hasBody(DIGITS);
    curl(way, channel, "-C", "5", "-H", "If-Match: " + etag(DIGITS)).hasBody(DIGITS.substring(5));

    run("channel", "delete", channel);
    run("channel", "move", channel, "disk");

    curl(way, channel, "-C", "5").hasStatus(428);
  }

  @ParameterizedTest
  @EnumSource
  void downloadOfWrongBytesNeverLooksComplete(Way way) throws Exception {
    int size = (2 << 20) + way.name().chars().sum();
    store("damaged-" + way, random(size));
    damageBlob(size);

    Curl answer = curl(way, "damaged-" + way, "--fail");

    assertThat(answer.exitCode()).as("an HTTP error, or a body that was cut").isIn(18, 22, 56, 92);
    assertThat(answer.body().size()).isLessThan(size);
  }

  @Test
  void damageThatIsKnownBeforeTheFirstByteIsDataLoss() throws Exception {
    store("small", random(777));
    damageBlob(777);

    curl("small").hasStatus(500).says("data_loss");
    curl("small", "-r", "5-").hasStatus(500).says("data_loss");
  }

  @Test
  void browserSavesTheBytesUnderTheId() throws Exception {
    write("page", ByteString.copyFromUtf8("<script>1</script>"));
    curl("page.html?type=rootfs&name=%22%C3%A4%3B", "-T", "page", "-H", "Content-Type: text/html")
        .hasStatus(201)
        .says("ä;");

    curl("page.html")
        .hasHeaders(
            "content-type: application/octet-stream",
            "content-disposition: attachment; filename=\"page.html\"",
            "x-content-type-options: nosniff",
            "content-security-policy: default-src 'none'; sandbox");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          missing                   | -XGET                            | 404 | not_found
          no/channel                | -XGET                            | 404 | not_found
          digits?colour=red         | -XGET                            | 400 | "colour" is not known
          digits                    | -XDELETE                         | 405 | GET, HEAD, PUT
          x                         | -Tdigits                         | 400 | type: must be given
          x?type=iso                | -Tdigits                         | 400 | "iso" must be kernel
          x?tpye=kernel             | -Tdigits                         | 400 | "tpye" must be type
          x?name=a&name=b           | -Tdigits                         | 400 | only once
          x?label=a                 | -Tdigits                         | 400 | KEY=VALUE
          x?type=kernel&name=a%0Ab  | -Tdigits                         | 400 | control characters
          a/b?type=kernel           | -Tdigits                         | 400 | names a channel
          x?type=kernel             | -Tdigits -C5                     | 400 | Content-Range
          x?type=kernel             | -Tdigits -HContent-Encoding:gzip | 400 | Content-Encoding
          x?type=disk-image         | -XPUT -Ffile=@digits             | 400 | curl -T FILE URL
          x?type=disk-image         | -XPUT -d@digits                  | 400 | curl -T FILE URL
          x?type=kernel             | -T- -HTransfer-Encoding:gzip,chunked | 501 | Transfer-Encoding
              empty?type=rootfs         | -Tdigits                         | 409 | already_exists
          empty?type=rootfs         | -Tdigits -HIf-None-Match:*       | 412 | already_exists
          """)
  void mistakeIsNamed(String target, String options, int status, String message) throws Exception {
    curl(target, Splitter.on(' ').splitToStream(options).toArray(String[]::new))
        .hasStatus(status)
        .says(message);
  }

  @ParameterizedTest
  @EnumSource
  void consumerMayFetchButNotStore(Way way) throws Exception {
    curlAs(METALD, way, "digits").hasBody(DIGITS);
    curlAs(METALD, way, "x?type=rootfs", "-T", "disk").hasStatus(403).says("permission_denied");
  }

  @Test
  void uploadWithAKeyHappensOnceAndIsAudited() throws Exception {
    String[] options = {"-T", "digits", "-H", "Idempotency-Key: once"};
    curl(Way.AGENT_HTTP1, "audited?type=rootfs", options).hasStatus(201);

    curl(Way.AGENT_HTTP2, "audited?type=rootfs", options).hasHeaders("assetmanager-replayed: true");
    assertThat(run("audit", "list", "-o", "json"))
        .contains("audited", OPERATOR + " via spiffe://example" + AGENT);
  }

  @Test
  void uploadMustMeetChecksumQuotaAndSignaturePolicy() throws Exception {
    curl("x?type=rootfs", "-T", "digits", "-H", "Assetmanager-Checksum: " + "0".repeat(64))
        .hasStatus(400)
        .says("Assetmanager-Checksum");

    run("quota", "set", "--label=team=small", "--max-assets=1");
    curl("one?type=rootfs&label=team=small", "-T", "digits").hasStatus(201);
    curl("two?type=rootfs&label=team=small", "-T", "digits").hasStatus(429).says("quota");

    Signature signature = Signature.getInstance("Ed25519");
    signature.initSign(signer.getPrivate());
    signature.update(Hashing.sha256().hashBytes(DIGITS.toByteArray()).asBytes());
    String header =
        "Assetmanager-Signature: " + Base64.getEncoder().encodeToString(signature.sign());
    curl("signed?type=initrd", "-T", "digits").hasStatus(400).says("failed_precondition");
    curl(Way.AGENT_HTTP2, "signed?type=initrd", "-T", "digits", "-H", header).hasStatus(201);
  }

  @Test
  void uploadWithoutTlsIgnoresTheOfferOfHttp2() throws Exception {
    TestNode plain = servers.node(directory.resolve("plain"));
    plain.start();
    String url = "http://127.0.0.1:" + plain.port + "/assets/digits?type=rootfs";

    Curl.run(directory, directory.resolve("disk"), List.of("--http2", "-T", "digits", url))
        .hasStatus(201)
        .says(etag(DIGITS));
  }

  private void damageBlob(int size) throws IOException {
    Path blob = TestNode.filesOfSize(node.blobs(), size).getFirst();
    byte[] bytes = Files.readAllBytes(blob);
    bytes[size - 1] ^= 1;
    Files.delete(blob);
    Files.write(blob, bytes);
  }

  private void store(String id, ByteString bytes) throws Exception {
    curl(id + "?type=rootfs", "-T", write(id, bytes).toString()).hasStatus(201);
  }

  @CanIgnoreReturnValue
  private Path write(String name, ByteString bytes) throws IOException {
    return Files.write(directory.resolve(name), bytes.toByteArray());
  }

  private Curl curl(String target, String... options) throws Exception {
    return curl(Way.NODE_HTTP1, target, options);
  }

  private Curl curl(Way way, String target, String... options) throws Exception {
    return curlAs(OPERATOR, way, target, options);
  }

  private Curl curlAs(String caller, Way way, String target, String... options) throws Exception {
    List<String> arguments = new ArrayList<>(List.of(options));
    arguments.addAll(List.of("--cert", pem(caller, "cert"), "--key", pem(caller, "key")));
    arguments.addAll(List.of("--cacert", pem(caller, "ca")));
    arguments.add(way.name().endsWith("HTTP1") ? "--http1.1" : "--http2");
    int port = way.name().startsWith("NODE") ? node.port : agent.port;
    arguments.add("https://127.0.0.1:" + port + "/assets/" + target);
    return Curl.run(directory, directory.resolve("disk"), arguments);
  }

  @CanIgnoreReturnValue
  private String run(String... words) {
    String[] options = {
      "--tls-cert=" + pem(OPERATOR, "cert"),
      "--tls-key=" + pem(OPERATOR, "key"),
      "--tls-ca=" + pem(OPERATOR, "ca")
    };
    return node.run(ObjectArrays.concat(words, options, String.class));
  }

  private Map<String, String> tls(String name) {
    return Map.of(
        "TLS_MODE", "file",
        "TLS_CERT_FILE", pem(name, "cert"),
        "TLS_KEY_FILE", pem(name, "key"),
        "TLS_CA_FILE", pem(name, "ca"),
        "TLS_PEER_NAMES", "spiffe://example" + NODE);
  }

  private String pem(String name, String file) {
    return directory + "/tls" + name + "/" + file + ".pem";
  }

  private static String etag(ByteString bytes) {
    return "\"" + Hashing.sha256().hashBytes(bytes.toByteArray()) + "\"";
  }

  private static ByteString random(int size) {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    return ByteString.copyFrom(bytes);
  }
}
