package dev.assetmanagerd.server;

import static dev.assetmanagerd.server.TestWeb.answer;
import static dev.assetmanagerd.server.TestWeb.sha256;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpHandler;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.rootfs.TestLayer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.commons.compress.compressors.CompressorStreamFactory;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Pulls from servers that behave as a test wants. VmsFromImagesTest has a real registry. */
class PullTest extends PullFixture {
  /** In two streams, as parallel compressors make them. */
  private static byte[] compressed(String algorithm, byte[] bytes) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] half :
        List.of(Arrays.copyOf(bytes, 999), Arrays.copyOfRange(bytes, 999, bytes.length))) {
      try (OutputStream out =
          new CompressorStreamFactory().createCompressorOutputStream(algorithm, all)) {
        out.write(half);
      }
    }
    return all.toByteArray();
  }

  @ParameterizedTest
  @CsvSource({"gz, gz", "xz, xz", "zstd, zst", "bzip2, bz2"})
  void compressedFileIsVerifiedUnpackedAndNamedButOneThatIsCutOffIsRefused(
      String algorithm, String suffix) throws IOException {
    byte[] kernel = kernel();
    byte[] file = compressed(algorithm, kernel);
    byte[] cut = Arrays.copyOf(file, file.length - 9);
    String url = web.file("/v1/vmlinux." + suffix, file);
    String sums =
        web.file("/v1/SHA256SUMS", (sha256(file) + "  vmlinux." + suffix + "\n").getBytes(UTF_8));

    String pull =
        "asset pull %s --checksums %s --id %s --channel kernel/%<s -o json"
            .formatted(url, sums, suffix);
    assertThat(run(0, pull))
        .contains(sha256(kernel), "\"vmlinux\"", "ASSET_TYPE_KERNEL", url)
        .doesNotContain("warning");
    assertThat(run(0, pull)).contains(sha256(kernel));
    assertThat(run(0, "asset get kernel/" + suffix))
        .contains("Content:   an ELF kernel for x86_64");
    assertThat(run(8, "asset pull " + web.file("/cut", cut))).contains("cannot be unpacked");

    String upload = "asset upload --decompress --type kernel -o json ";
    assertThat(run(0, upload + Files.write(directory.resolve("k." + suffix), file)))
        .contains(sha256(kernel), "\"k\"");
    assertThat(run(8, upload + Files.write(directory.resolve("cut"), cut)))
        .contains("cannot be unpacked");
  }

  @Test
  void badSourcesGetAClearErrorAndMakeNoAsset() throws IOException {
    String good = web.file("/good", kernel());
    web.paths.put(
        "/away", call -> answer(call, 302, new byte[0], "Location", "http://127.0.0.1:1/x"));
    run(0, "asset pull " + good + " --id taken --channel kernel/only");
    String before = run(0, "asset list -o name");

    assertThat(run(8, "asset pull " + good + " --checksum sha256:" + "AB".repeat(32)))
        .contains("should have the SHA-256 abab");
    assertThat(run(4, "asset pull http://" + web.host() + "/none")).contains("there is no file at");
    assertThat(run(5, "asset pull http://127.0.0.1:1/x")).contains("PULL_HOSTS");
    assertThat(run(5, "asset pull http://" + web.host() + "/away"))
        .contains("redirects to a forbidden location");
    assertThat(run(2, "asset pull ftp://a/b")).contains("must begin with https://");
    assertThat(run(2, "asset pull " + web.file("/page", "<html>".getBytes(UTF_8))))
        .contains("the file is an HTML page; check its address");
    String none = "http://" + web.host() + "/none";
    assertThat(run(4, "asset pull " + none + " --checksums " + none)).contains("checksums_url: ");

    assertThat(
            run(
                2,
                "asset pull --type rootfs "
                    + web.file("/bomb", compressed("zstd", new byte[MAX_ASSET_SIZE + 1]))))
        .contains("more than the " + MAX_ASSET_SIZE);
    assertThat(run(5, "asset pull " + good + " --id taken"))
        .contains("the same source and options");
    assertThat(run(5, "asset pull " + good + " --type initrd --channel kernel/only"))
        .contains("is for ASSET_TYPE_KERNEL");

    assertThat(run(0, "asset list -o name")).isEqualTo(before);
  }

  @Test
  void busyServerIsAskedAgainAndABrokenDownloadIsResumed() {
    byte[] kernel = kernel();
    AtomicInteger calls = new AtomicInteger();
    web.paths.put(
        "/shaky",
        call -> {
          if (calls.incrementAndGet() == 1) {
            answer(call, 429, new byte[0], "Retry-After", "0");
          } else if ("bytes=5000-".equals(call.getRequestHeaders().getFirst("Range"))) {
            answer(
                call,
                206,
                Arrays.copyOfRange(kernel, 5000, kernel.length),
                "Content-Range",
                "bytes 5000-99999/100000");
          } else {
            call.getResponseHeaders().set("ETag", "\"1\"");
            call.sendResponseHeaders(200, kernel.length);
            call.getResponseBody().write(kernel, 0, 5000);
            call.getResponseBody().flush();
            throw new IOException("the connection breaks");
          }
        });

    assertThat(run(0, "asset pull -o json http://" + web.host() + "/shaky"))
        .contains(sha256(kernel));
    assertThat(calls).hasValue(3);
  }

  @Test
  void imageComesByItsPlatformWithATokenThatTheServerOfBlobsNeverSees() throws Exception {
    Ext4Writer.problem().ifPresent(Assumptions::abort);
    byte[] layer = new TestLayer().files("app").bytes();
    byte[] arm = web.image("private", "arm64", layer);
    String entry = "{%s, \"platform\": {\"os\": \"linux\", \"architecture\": \"%s\"}}";
    String index =
        "{\"manifests\": [%s, %s]}"
            .formatted(
                entry.formatted(
                    web.content(
                        "private",
                        "manifests",
                        "manifest.v1+json",
                        web.image("private", "amd64", layer)),
                    "amd64"),
                entry.formatted(
                    web.content("private", "manifests", "manifest.v1+json", arm), "arm64"));
    web.file("/v2/private/manifests/latest", index.getBytes(UTF_8));
    List<String> seenByOther = new CopyOnWriteArrayList<>();
    other.paths.put(
        "/blob",
        call -> {
          seenByOther.addAll(call.getRequestHeaders().keySet());
          answer(call, 200, layer);
        });
    web.paths.put(
        "/v2/private/blobs/sha256:" + sha256(layer),
        call ->
            answer(call, 307, new byte[0], "Location", "http://" + other.host() + "/blob?sig=1"));
    web.paths.replaceAll((path, open) -> path.startsWith("/v2/private/") ? withToken(open) : open);
    web.paths.put(
        "/token",
        call -> {
          boolean right =
              "Basic bWU6cHc=".equals(call.getRequestHeaders().getFirst("Authorization"))
                  && call.getRequestURI()
                      .getQuery()
                      .equals("scope=repository:private:pull&service=a,b");
          answer(call, right ? 200 : 401, "{\"access_token\": \"t0ken\"}".getBytes(UTF_8));
        });
    String pull = "asset pull oci://" + web.host() + "/private -o json --platform ";

    assertThat(run(0, pull + "aarch64 --id arm"))
        .contains("/private@sha256:" + sha256(arm), "warning: the image has no init");
    assertThat(seenByOther).contains("Accept").doesNotContain("Authorization");
    assertThat(run(4, pull + "riscv64")).contains("only for linux/amd64, linux/arm64");

    run(0, "asset delete arm");
    run(0, "asset undelete arm");
    run(0, "asset prepare arm --target " + directory.resolve("node/jails/vm"));
    assertThat(directory.resolve("node/jails/vm/metadata.json"))
        .content()
        .contains("\"run-arm64\"", "\"A\": \"b=c\"");

    Files.writeString(directory.resolve("auth.json"), "{\"auths\": {}}");
    assertThat(run(6, pull + "arm64")).contains("REGISTRY_AUTH_FILE");
  }

  private HttpHandler withToken(HttpHandler open) {
    return call -> {
      if ("Bearer t0ken".equals(call.getRequestHeaders().getFirst("Authorization"))) {
        open.handle(call);
      } else {
        answer(
            call,
            401,
            new byte[0],
            "WWW-Authenticate",
            "Bearer realm=\"http://%s/token\",service=\"a,b\"".formatted(web.host()));
      }
    };
  }

  @Test
  void queryBuildsAMissingImageFromTheMirrorAndTheRegistryStandsInForAMirror() throws Exception {
    Ext4Writer.problem().ifPresent(Assumptions::abort);
    byte[] manifest =
        web.image("hub/library/nginx", "amd64", new TestLayer().files("sbin/init").bytes());
    other.image("app", "amd64", new TestLayer().files("a").bytes());

    assertThat(query("nginx:latest"))
        .contains(
            "\"completed\"",
            "\"team\":\"web\"",
            "\"sourceImage\":\"nginx:latest\"",
            sha256(manifest));
    assertThat(query(other.host() + "/app")).contains("\"completed\"");
    assertThat(query("none")).contains("\"failed\"", "status 404");
  }

  @Test
  void badImagesGetAClearError() throws IOException {
    Ext4Writer.problem().ifPresent(Assumptions::abort);
    byte[] layer = new TestLayer().files("a").bytes();
    web.image("lying", "amd64", layer);
    web.file("/v2/lying/blobs/sha256:" + sha256(layer), new TestLayer().files("b").bytes());
    web.image("impossible", "amd64", new TestLayer().files("a", "a/b").bytes());
    web.file(
        "/v2/odd/manifests/latest",
        "{\"layers\": [{\"mediaType\": \"x\", \"digest\": \"../x\"}]}".getBytes(UTF_8));
    web.paths.put(
        "/v2/limited/manifests/latest",
        call ->
            answer(
                call,
                429,
                "{\"errors\": [{\"message\": \"slow down\"}]}".getBytes(UTF_8),
                "Retry-After",
                "3600"));
    String pull = "asset pull oci://" + web.host();

    assertThat(run(8, pull + "/lying")).contains("should have the SHA-256");
    assertThat(run(5, pull + "/impossible")).contains("layer 1 of 1: \"a/b\" leads through a file");
    assertThat(run(5, pull + "/odd")).contains("invalid Manifest");
    assertThat(run(3, pull + "/limited")).contains("status 429", "slow down");
  }

  @Test
  void fileThatCannotBootGetsAWarningOrIsRefused() throws Exception {
    String upload =
        "asset upload --type rootfs " + Files.writeString(directory.resolve("page"), "Not found");
    Files.writeString(node.blobs().resolve("page"), "Not found");
    List<String> commands =
        List.of(
            upload + " --id page",
            upload + " --resumable",
            "asset register page --name page --type rootfs",
            "channel move root/page page");

    commands.forEach(command -> assertThat(run(0, command)).contains("warning: the file is text"));
    for (String mode : List.of("", "refuse")) { // the default, and the strictest
      startNode("IMAGE_CHECK=" + mode);
      commands.forEach(command -> assertThat(run(5, command)).contains("is text", "IMAGE_CHECK"));
    }
  }

  @ParameterizedTest
  @CsvSource({"'', false", "'\"1\"', false", "'', true", "'W/\"1\"', true"})
  void downloadGoesOnWithoutAVersionOrRanges(String etag, boolean ranges) {
    byte[] kernel = kernel();
    for (String checksum : List.of("", " --checksum " + sha256(kernel))) {
      web.paths.put("/breaks", TestWeb.breaking(etag, ranges, kernel, kernel, kernel));

      assertThat(run(0, "asset pull -o json http://" + web.host() + "/breaks" + checksum))
          .contains(sha256(kernel));
    }
  }

  @Test
  void twoVersionsOfAFileAreNeverJoined() {
    web.paths.put("/changes", TestWeb.breaking("", true, kernel(), kernel()));

    assertThat(run(5, "asset pull http://" + web.host() + "/changes")).contains("has changed");
  }

  @Test
  void sha512IsVerified() throws Exception {
    byte[] kernel = kernel();
    Files.write(directory.resolve("disk.raw"), kernel);
    String list = shell("sha512sum disk.raw");
    String pull = "asset pull " + web.file("/disk.raw", kernel);
    String withList = pull + " --checksums " + web.file("/SHA512SUMS", list.getBytes(UTF_8));

    run(0, withList);
    run(0, pull + " --checksum sha512:" + list.substring(0, 128));
    web.file("/disk.raw", kernel());
    assertThat(run(8, withList)).contains("should have the SHA-512");
  }

  @Test
  void fileThatNeedsTooMuchMemoryIsRefusedWithARemedyThatWorks() throws Exception {
    byte[] kernel = kernel();
    Files.write(directory.resolve("long"), kernel);
    shell("cat long | zstd --long=30 >long.zst; xz -k --lzma2=dict=96MiB long");

    assertThat(
            run(
                5,
                "asset pull "
                    + web.file("/long", Files.readAllBytes(directory.resolve("long.zst")))))
        .contains("128 MiB", "asset upload --decompress");
    assertThat(
            run(
                0,
                "asset upload --decompress --type kernel -o json " + directory.resolve("long.zst")))
        .contains(sha256(kernel));
    assertThat(
            run(
                5,
                "asset pull "
                    + web.file("/long", Files.readAllBytes(directory.resolve("long.xz")))))
        .contains("64 MiB", "unpack it with xz");
  }

  @Test
  void unchangedFileDoesNotMoveItsChannel() {
    String pull = "asset pull -o name --channel file/daily " + web.file("/daily", kernel());

    String first = run(0, pull);
    assertThat(run(0, pull)).isEqualTo(first);
    web.file("/daily", kernel());
    assertThat(run(0, pull)).isNotEqualTo(first);
    assertThat(run(0, "channel rollback file/daily -o json")).contains(first.strip());
  }

  @Test
  void pullDoesNotUndoARollback() {
    String pull = "asset pull -o name --channel file/nightly " + web.file("/nightly", kernel());
    String good = run(0, pull).strip();
    web.file("/nightly", kernel());
    String bad = run(0, pull).strip();
    run(0, "channel rollback file/nightly");

    assertThat(run(5, pull)).contains("failed_precondition", "revision 3", "channel move");
    run(5, pull + " --warm");
    run(0, "asset delete --force " + bad);
    run(5, pull);
    assertThat(run(0, "asset get file/nightly -o name").strip()).isEqualTo(good);

    run(0, "asset undelete " + bad);
    run(0, "channel move file/nightly " + bad);
    assertThat(run(0, pull).strip()).isEqualTo(bad);
    run(0, "channel rollback file/nightly");
    web.file("/nightly", kernel());
    assertThat(run(0, pull)).isEqualTo(run(0, "asset get file/nightly -o name"));
  }

  @Test
  void proxyCarriesPullsUnderTheRulesForHosts() throws Exception {
    assumeTrue(Path.of("/usr/bin/tinyproxy").toFile().exists(), "needs tinyproxy");
    int port = new TestNode(directory.resolve("proxy")).port;
    Path log = directory.resolve("proxy.log");
    Path config =
        Files.writeString(
            directory.resolve("proxy.conf"),
            "Listen 127.0.0.1\nBasicAuth me s3cret\nConnectPort 443\nPort " + port + "\n");
    Process proxy =
        new ProcessBuilder("tinyproxy", "-dc", config.toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      String url = web.file("/proxied", kernel());
      web.image("proxied", "amd64", new TestLayer().files("a").bytes());
      String option = "PULL_PROXY=http://me:s3cret@127.0.0.1:" + port;
      startNode(option, "PULL_NO_PROXY=.corp.test,10.0.0.0/8," + other.host());

      run(0, "asset pull " + url);
      run(0, "asset pull oci://" + web.host() + "/proxied");
      run(0, "asset pull " + other.file("/direct", kernel()));
      assertThat(log)
          .content()
          .contains("GET " + url, "CONNECT " + web.host())
          .doesNotContain("/direct");
      assertThat(run(5, "asset pull http://127.0.0.1:" + node.port + "/x")).contains("PULL_HOSTS");

      startNode(option, "HTTP_SOURCE_ALLOW_PRIVATE=false");
      assertThat(run(2, "asset pull " + url)).contains("an address of this host");
      startNode(option.replace("me:", "you:"));
      assertThat(run(5, "asset pull oci://" + web.host() + "/proxied"))
          .contains("through the proxy 127.0.0.1:" + port)
          .doesNotContain("s3cret");
    } finally {
      proxy.destroyForcibly();
    }
  }

  @Test
  void unreachableServerNamesPullProxyIfOtherProgramsHaveAProxy() throws Exception {
    node.otherVariables.put("HTTPS_PROXY", "http://me:s3cret@proxy.test:3128");
    startNode("PULL_NO_PROXY=.corp.test");
    node.otherVariables.clear();
    web.paths.put("/cut-off", call -> call.close());

    assertThat(run(3, "asset pull http://" + web.host() + "/cut-off"))
        .contains("https_proxy", "set PULL_PROXY")
        .doesNotContain("s3cret");
    assertThat(run(4, "asset pull http://" + web.host() + "/none")).doesNotContain("PULL_PROXY");
  }

  @Test
  void gzipMayBePaddedWithZerosButNotWithAnythingElse() throws Exception {
    byte[] kernel = kernel();
    Files.write(directory.resolve("k"), kernel);
    shell(
        "{ head -c 50 k | gzip; tail -c +51 k | gzip; head -c 70000 /dev/zero; } >padded; { cat padded; echo x; } >garbage");

    assertThat(
            run(
                0,
                "asset pull -o json "
                    + web.file("/padded", Files.readAllBytes(directory.resolve("padded")))))
        .contains(sha256(kernel));
    assertThat(
            run(
                8,
                "asset pull "
                    + web.file("/garbage", Files.readAllBytes(directory.resolve("garbage")))))
        .contains("cannot be unpacked");
  }

  @Test
  void retryAfterMayBeADate() {
    Instant ready = Instant.now().plusSeconds(3).truncatedTo(ChronoUnit.SECONDS);
    String date = DateTimeFormatter.RFC_1123_DATE_TIME.format(ready.atOffset(ZoneOffset.UTC));
    web.paths.put(
        "/later",
        call ->
            answer(call, Instant.now().isBefore(ready) ? 503 : 200, kernel(), "Retry-After", date));

    run(0, "asset pull http://" + web.host() + "/later");

    assertThat(web.requests)
        .filteredOn(line -> line.startsWith("/later"))
        .hasSizeLessThanOrEqualTo(2);
  }

  @Test
  void listMayHaveOneNameInSeveralDirectories() {
    byte[] outer = kernel();
    byte[] inner = kernel();
    byte[] list =
        (sha256(outer) + "  ./a.img\n" + sha256(inner) + "  ./gtk/a.img\n").getBytes(UTF_8);

    run(
        0,
        "asset pull "
            + web.file("/gtk/a.img", outer)
            + " --checksums "
            + web.file("/gtk/SUMS", list));
    run(
        0,
        "asset pull "
            + web.file("/gtk/gtk/a.img", inner)
            + " --checksums "
            + web.file("/elsewhere/SUMS", list));
  }

  @Test
  void configurationWithoutAPlatformIsAFilesOrAnImages() throws Exception {
    byte[] kernel = kernel();
    String manifest =
        "{\"schemaVersion\": 2, \"config\": {"
            + web.content("none", "blobs", "config.v1+json", "{}".getBytes(UTF_8))
            + "}, \"layers\": [{%s}]}";
    Map.of(
            "file",
            web.content("none", "blobs", "layer.v1.tar", kernel)
                + ", \"annotations\": {\"org.opencontainers.image.title\": \"vmlinux\"}",
            "image",
            web.content(
                "none", "blobs", "layer.v1.tar", new TestLayer().files("sbin/init").bytes()))
        .forEach((tag, layer) ->
            web.file("/v2/none/manifests/" + tag, manifest.formatted(layer).getBytes(UTF_8)));

    assertThat(run(0, "asset pull -o json oci://" + web.host() + "/none:file"))
        .contains(sha256(kernel));
    assertThat(run(0, "asset pull oci://" + web.host() + "/none:image"))
        .contains("names no platform");
  }
}
