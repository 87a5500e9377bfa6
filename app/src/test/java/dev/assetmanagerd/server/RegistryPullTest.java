package dev.assetmanagerd.server;

import static dev.assetmanagerd.server.TestWeb.answer;
import static dev.assetmanagerd.server.TestWeb.sha256;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpHandler;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.rootfs.TestLayer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Pulls from mocks of the registries that people have. skopeo shows that the mocks are right. */
class RegistryPullTest extends PullFixture {
  private static final String BASIC = "Basic bWU6czNjcmV0"; // me:s3cret

  private volatile String token = "first";

  @BeforeEach
  void logOut() throws IOException {
    Ext4Writer.problem().ifPresent(Assumptions::abort);
    logIn("{\"auths\": {}}");
    web.file("/v2/", new byte[0]);
    web.requests.clear();
    other.requests.clear();
  }

  private void logIn(String config) throws IOException {
    Files.writeString(
        directory.resolve("auth.json"), config.replace("HOST", web.host()).replace('\'', '"'));
  }

  private String pull(String rest) {
    return "asset pull oci://" + web.host() + "/" + rest;
  }

  private void skopeoPulls(String repository) throws Exception {
    shell(
        "PATH=$PWD:$PATH skopeo copy -q --insecure-policy --src-tls-verify=false --authfile auth.json docker://%s/%s dir:copy"
            .formatted(web.host(), repository));
  }

  /** Makes a repository challenge every request that lacks the present token. */
  private void protect(TestWeb server, String repository, Predicate<String> accepts) {
    protect(server, repository, accepts, "{'access_token': 'TOKEN'}");
  }

  private void protect(TestWeb server, String repository, Predicate<String> accepts, String json) {
    server.paths.put(
        "/token",
        call -> {
          String login =
              call.getRequestMethod().equals("POST")
                  ? new String(call.getRequestBody().readAllBytes(), UTF_8)
                  : String.valueOf(call.getRequestHeaders().getFirst("Authorization"));
          String body =
              accepts.test(login)
                  ? json.replace("TOKEN", token)
                  : "{'errors': [{'message': 'wrong: " + login + "'}]}";
          answer(call, accepts.test(login) ? 200 : 401, body.replace('\'', '"').getBytes(UTF_8));
        });
    server.paths.replaceAll((path, open) ->
        !path.matches("/v2/(" + repository + "/.*)?")
            ? open
            : call -> {
              if (("Bearer " + token).equals(call.getRequestHeaders().getFirst("Authorization"))) {
                open.handle(call);
              } else {
                answer(
                    call,
                    401,
                    new byte[0],
                    "WWW-Authenticate",
                    "Bearer realm=\"http://%s/token\",service=\"registry\""
                        .formatted(server.host()));
              }
            });
  }

  /** Runs a command of debugfs on an asset. */
  private String inspect(String id, String command) throws Exception {
    run(0, "asset prepare " + id + " --target " + directory.resolve("node/jails/" + id));
    return shell(
        "debugfs -R '%s' node/jails/%s/rootfs.ext4 2>&1 | tail -n +2".formatted(command, id));
  }

  @Test
  void imageWithANameOfItsOwnShowsItsTagAndIsPulledOnce() throws Exception {
    web.index("named", "amd64");

    String id = run(0, pull("named --name shop -o name")).strip();

    assertThat(run(0, "asset list --name shop")).containsPattern("(?m)shop .* latest$");
    assertThat(run(0, pull("named --name shop --channel shop/stable -o name"))).contains(id);
  }

  @Test
  void tagOfAnImageDisplacesNoLabelOfTheCaller() throws Exception {
    web.index("labelled", "amd64");
    List<String> most = IntStream.range(0, 64).mapToObj(i -> "--label k" + i + "=v").toList();

    String id = run(0, pull("labelled --name own --label image_tag=v1 -o name")).strip();

    assertThat(run(0, "asset get " + id)).contains("image_tag=v1");
    run(0, pull("labelled --name full " + String.join(" ", most)));
  }

  @Test
  void harborsEmptyAccessTokenIsIgnored() throws Exception {
    web.index("harbor", "amd64");
    protect(
        web,
        "harbor",
        anybody -> true,
        "{'token': 'TOKEN', 'access_token': '', 'expires_in': 1800}");

    run(0, pull("harbor"));
    skopeoPulls("harbor");
  }

  @Test
  void ownLoginServesOnlyItsPullAndIsNeverStored() throws Exception {
    web.index("private", "amd64");
    protect(web, "private", BASIC::equals);
    String mine =
        pull("private")
            + " --idempotency-key k --username me --password-file "
            + Files.writeString(directory.resolve("password"), "s3cret\r\n");

    run(0, mine);

    run(6, pull("private"));
    run(0, "backup create --to " + directory.resolve("node/backup.tar.gz"));
    assertThat(
            shell(
                    "find node -type f -exec gzip -cdf {} + 2>/dev/null | grep -ac -e s3cret -e "
                        + BASIC.substring("Basic ".length())
                        + " || true")
                .strip())
        .isEqualTo("0");
    logIn("{'auths': {'HOST': {'auth': 'bWU6czNjcmV0'}}}");
    Files.writeString(directory.resolve("password"), "wrong");
    assertThat(run(6, mine.replace("--idempotency-key k", "")))
        .as("the cluster's login does not step in")
        .contains("your login");
  }

  @Test
  void identityTokenIsExchangedAndNeverShown() throws Exception {
    web.index("azure", "amd64");
    protect(
        web,
        "azure",
        form -> form.contains("grant_type=refresh_token") && form.contains("refresh_token=a%2Bb"));
    logIn("{'auths': {'HOST': {'auth': 'MDAwMDo=', 'identitytoken': 'wrong+one'}}}");
    assertThat(run(6, pull("azure"))).contains("REGISTRY_AUTH_FILE").doesNotContain("wrong%2B");

    logIn("{'auths': {'HOST': {'auth': 'MDAwMDo=', 'identitytoken': 'a+b'}}}");
    run(0, pull("azure"));
    skopeoPulls("azure");

    web.paths.put(
        "/token",
        call -> answer(call, 307, new byte[0], "Location", "http://" + other.host() + "/token"));
    assertThat(run(5, pull("azure"))).contains("redirects a login to another server");
    assertThat(other.requests).isEmpty();
  }

  @Test
  void configWithoutLoginsAllowsAnonymousPulls() throws Exception {
    web.index("public", "amd64");
    protect(web, "public", anybody -> true);

    for (String config :
        List.of("{'credsStore': 'desktop'}", "{}", "{'credHelpers': {'other.example': 'x'}}")) {
      logIn(config);
      run(0, pull("public"));
    }
    skopeoPulls("public");
  }

  @Test
  void onlyAllowedCredentialHelpersRun() throws Exception {
    web.index("helped", "amd64");
    protect(web, "helped", BASIC::equals);
    shell(
        """
        cat >docker-credential-allowed <<'END'
        #!/bin/sh
        [ "$1 $(cat)" = "get %s" ] && echo '{"Username": "me", "Secret": "s3cret"}'
        END
        chmod +x docker-credential-allowed && cp docker-credential-{allowed,other}
        """
            .formatted(web.host()));

    logIn("{'credsStore': 'other', 'credHelpers': {'HOST': 'allowed'}}");
    run(0, pull("helped"));
    skopeoPulls("helped");
    logIn("{'auths': {'HOST': {}}, 'credsStore': 'allowed'}");
    run(0, pull("helped"));
    logIn("{'credsStore': 'other'}");
    assertThat(run(6, pull("helped"))).contains("\"other\" is not in REGISTRY_CREDENTIAL_HELPERS");
  }

  /** skopeo answers only the challenge of the first host. containerd answers that of each. */
  @Test
  void registryBehindARedirectGetsItsOwnTokenAndNoPassword() throws Exception {
    other.index("moved", "amd64");
    protect(other, "moved", anybody -> true);
    other.paths.keySet().stream()
        .filter(path -> path.startsWith("/v2/moved"))
        .forEach(path ->
            web.paths.put(
                path,
                call -> {
                  boolean known = BASIC.equals(call.getRequestHeaders().getFirst("Authorization"));
                  answer(
                      call,
                      known ? 307 : 401,
                      new byte[0],
                      "Location",
                      "http://" + other.host() + path,
                      "WWW-Authenticate",
                      "Basic realm=\"front\"");
                }));
    logIn("{'auths': {'HOST': {'username': 'me', 'password': 's3cret'}}}");

    run(0, pull("moved"));

    assertThat(other.requests).isNotEmpty().noneMatch(request -> request.contains("Basic"));
    assertThat(web.requests).noneMatch(request -> request.contains("Bearer"));
  }

  /** skopeo 1.9 does not resume, so it pulls when the server has stopped breaking. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void layerThatBreaksOffIsResumedWithANewToken(boolean ranges) throws Exception {
    byte[] layer = new TestLayer().files("a", "b").bytes();
    String name = "slow-" + ranges;
    web.image(name, "amd64", layer);
    HttpHandler breaking = TestWeb.breaking("", ranges, layer, layer, layer);
    AtomicInteger calls = new AtomicInteger();
    web.paths.put(
        "/v2/" + name + "/blobs/sha256:" + sha256(layer),
        call -> {
          token = "token-" + Math.min(2, calls.incrementAndGet());
          breaking.handle(call);
        });
    protect(web, name, anybody -> true);

    run(0, pull(name));

    assertThat(calls).hasValue(3);
    skopeoPulls(name);
  }

  @Test
  void variantIsTheExactOneOrALowerOne() throws Exception {
    Map<String, String> digests =
        web.index("variants", "amd64/v3", "386", "amd64", "arm/v6", "arm/v7", "arm64/v8");

    Map.of(
            "linux/amd64",
            "amd64",
            "amd64/v2",
            "amd64",
            "amd64/v4",
            "amd64/v3",
            "arm",
            "arm/v7",
            "arm64",
            "arm64/v8")
        .forEach((asked, given) ->
            assertThat(run(0, pull("variants -o json --platform " + asked)))
                .contains(digests.get(given)));
    assertThat(run(4, pull("variants --platform arm/v5"))).contains("not made for linux/arm/v5");
    skopeoPulls("variants");
  }

  @Test
  void imageOfAnotherArchitectureIsRefusedUnlessItsPlatformIsNamed() throws Exception {
    web.image("foreign", "s390x", new TestLayer().files("sbin/init").bytes());

    assertThat(run(5, pull("foreign --channel foreign/stable")))
        .contains("made for linux/s390x", "--platform linux/s390x");
    run(4, "channel get foreign/stable");
    assertThat(run(0, pull("foreign --platform s390x"))).doesNotContain("warning");
    assertThat(query(web.host() + "/foreign")).contains("\"failed\"", "made for linux/s390x");
    assertThat(run(5, pull("foreign --platform amd64"))).contains("made for linux/s390x");
    assertThat(run(5, pull("foreign --platform s390x --init")))
        .contains("static busybox for linux/s390x");
    run(0, "asset upload /bin/ls --type disk-image --id ls");
    assertThat(run(5, pull("foreign --platform s390x --init --busybox ls")))
        .contains("\"ls\" is not busybox");
    skopeoPulls("foreign");
  }

  @Test
  void imagesHaveTheNamesThatDockerAndSkopeoUse() throws Exception {
    web.index("named", "amd64");

    assertThat(run(0, "asset pull -o name docker://" + web.host() + "/named"))
        .isEqualTo(run(0, "asset pull -o name " + web.host() + "/named:latest"));
    skopeoPulls("named");
  }

  @Test
  void unchangedTagTakesThreeRequestsAndMovesNoChannel() throws Exception {
    web.index("daily", "amd64");
    protect(web, "daily", anybody -> true);
    String daily = pull("daily -o name --channel app/daily");
    String first = run(0, daily);
    run(0, "asset label " + first.strip() + " tested=yes");
    String history = run(0, "channel history app/daily -o json");
    web.requests.clear();

    assertThat(run(0, daily)).isEqualTo(first);
    assertThat(web.requests).hasSize(3);
    assertThat(run(0, "channel history app/daily -o json")).isEqualTo(history);

    assertThat(run(0, pull("daily -o name --label other=labels"))).isNotEqualTo(first);
    assertThat(web.requests).noneMatch(request -> request.contains("/blobs/"));
    assertThat(run(0, daily + " --free-space 2MiB")).isNotEqualTo(first);
    skopeoPulls("daily");
    web.image("daily", "amd64", new TestLayer().files("sbin/init", "new").bytes());
    assertThat(run(0, daily)).isNotEqualTo(first);
  }

  @Test
  void knownImageNeedsNoRequestThatDockerHubCounts() throws Exception {
    String digest = "sha256:" + web.index("counted", "amd64", "arm64").get("amd64");
    String first = run(0, pull("counted -o name"));
    web.paths.replaceAll((path, open) ->
        !path.startsWith("/v2/counted/")
            ? open
            : call -> {
              if (call.getRequestMethod().equals("HEAD")) {
                open.handle(call);
              } else {
                answer(call, 429, new byte[0], "Retry-After", "3600");
              }
            });

    assertThat(run(0, pull("counted -o name"))).isEqualTo(first);
    web.requests.clear();
    run(0, pull("counted@" + digest));
    assertThat(web.requests).isEmpty();
  }

  @Test
  void digestThatNeededAnOwnLoginStillNeedsIt() throws Exception {
    String digest = "sha256:" + web.index("mine", "amd64").get("amd64");
    protect(web, "mine", BASIC::equals);
    Path password = Files.writeString(directory.resolve("password"), "s3cret");
    String mine = pull("mine@" + digest + " --username me --password-file " + password);
    run(0, mine);

    run(6, pull("mine@" + digest));
    Files.writeString(password, "wrong");
    run(6, mine);
  }

  @Test
  void warmPullMovesItsChannelWhenTheHostsHaveTheImage() throws Exception {
    web.index("warm", "amd64");

    assertThat(run(2, pull("warm --warm"))).contains("needs a channel");
    for (String channel : List.of("app/built", "app/reused")) {
      run(0, pull("warm --warm --channel " + channel));
      run(0, pull("warm --channel " + channel));
      assertThat(run(0, "channel get -o json " + channel))
          .containsPattern("\"revision\": ?\"1\"")
          .contains("warmHosts");
    }
  }

  @Test
  void tagInUseIsBuiltAgainInTheBackground() throws Exception {
    startNode("BUILDER_REFRESH=1s");
    String first = web.index("used", "amd64").get("amd64");
    String pinned = web.index("pinned", "amd64").get("amd64");
    String image = web.host() + "/used:latest";
    assertThat(query(web.host() + "/pinned@" + pinned.replaceFirst("^(sha256:)?", "sha256:")))
        .contains("completed");
    assertThat(query(image)).contains("completed");
    web.requests.clear();

    String second = sha256(web.image("used", "amd64", new TestLayer().files("new").bytes()));
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> {
          String answer = query(image);
          assertThat(answer).as("no query waits").doesNotContain("completed");
          return answer.contains(second);
        });

    web.index("used", "amd64");
    await("the tag has moved back")
        .atMost(Duration.ofSeconds(30))
        .until(() -> query(image).contains(first));
    assertThat(web.requests).noneMatch(request -> request.contains("/pinned/"));
  }

  @Test
  void operatorRebuildsATagThatHasMovedAndAFailedRebuildLeavesTheImage() throws Exception {
    web.index("moving", "amd64");
    String image = web.host() + "/moving:latest";
    assertThat(query(image)).contains("completed");
    String moved = sha256(web.image("moving", "amd64", new TestLayer().files("new").bytes()));

    assertThat(run(0, "image rebuild -o json " + image))
        .contains(moved, "\"team\"", "\"image_repository\"", web.host() + "/moving\"");

    web.image("moving", "s390x", new TestLayer().files("foreign").bytes());
    assertThat(run(5, "image rebuild " + image)).contains("made for linux/s390x");
    assertThat(query(image)).contains(moved).doesNotContain("failed");
  }

  @Test
  void imageHasWhatMetaldsInitReads() throws Exception {
    web.image("guest", "amd64", new TestLayer().files("a").bytes());

    run(0, pull("guest --id guest"));

    assertThat(inspect("guest", "cat container.env")).isEqualTo("{\"env\":{\"A\":\"b=c\"}}");
    assertThat(inspect("guest", "cat container.cmd")).isEqualTo("[\"run-amd64\"]");
    assertThat(inspect("guest", "ls")).contains("proc", "sys", "dev");
    assertThat(directory.resolve("node/jails/guest/metadata.json"))
        .content()
        .contains("\"stop_signal\": \"SIGQUIT\"", "\"e2fsprogs\": \"1.", "\"version\": ");
  }

  @Test
  void pathsLeadThroughTheLinksOfTheImage() throws Exception {
    web.image(
        "links",
        "amd64",
        new TestLayer().files("lib/libc.so").bytes(),
        new TestLayer()
            .files("usr/lib/libc.so", "usr/lib/gone")
            .symlink("lib", "usr/lib")
            .files("lib/.wh.libc.so")
            .bytes(),
        new TestLayer()
            .files("lib/first", "lib/.wh.gone", "a/../lib/second")
            .hardLink("lib/third", "lib/first")
            .bytes());

    run(0, pull("links --id links"));

    assertThat(inspect("links", "ls usr/lib"))
        .contains("libc.so", "first", "second", "third")
        .doesNotContain("gone");
    assertThat(inspect("links", "stat lib")).contains("Type: symlink");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"format=gnu", "sparse-version=0.0", "sparse-version=0.1", "sparse-version=1.0"})
  void sparseFilesKeepTheirBytesAndTheirHoles(String format) throws Exception {
    String id = format.replaceAll("\\W", "");
    shell(
        """
        for i in {1..30}; do echo $i | dd of=holes bs=20001 seek=$i status=none; done
        truncate -s 1M holes; truncate -s 9G lastlog; echo end >>lastlog
        tar --sparse --format=pax --%s -cf sparse.tar lastlog holes
        """
            .formatted(format));
    web.image(id, "amd64", Files.readAllBytes(directory.resolve("sparse.tar")));

    run(0, pull(id + " --id " + id));

    assertThat(inspect(id, "dump holes found")).isEmpty();
    assertThat(inspect(id, "stat lastlog")).contains("Size: " + ((9L << 30) + 4), "(2359296)");
    shell("cmp holes found; e2fsck -fn node/jails/" + id + "/rootfs.ext4");
  }

  @Test
  void nameWithALineBreakIsLeftOutWithAWarning() throws Exception {
    web.image(
        "mac",
        "amd64",
        new TestLayer()
            .files("Icon\r", "a\nmkdir made/b")
            .symlink("link", "b\nmkdir made")
            .hardLink("kept", "Icon\r")
            .bytes());

    assertThat(run(0, pull("mac --id mac"))).contains("line break are left out", "/Icon");

    assertThat(inspect("mac", "ls")).contains("kept").doesNotContain("Icon", "made");
    assertThat(run(0, "channel move app/mac mac")).contains("line break are left out");
  }

  @Test
  void onlyTheFilesOfTheTreeCountForTheLimit() throws Exception {
    byte[] once = new TestLayer().files("a", "a/", "a/".repeat(900)).bytes();
    ByteArrayOutputStream layer = new ByteArrayOutputStream();
    IntStream.range(1, 340)
        .forEach(i -> layer.write(once, 0, once.length - 1024)); // without its end mark
    layer.writeBytes(once);
    web.image("replaced", "amd64", layer.toByteArray());

    run(0, pull("replaced"));

    startNode("BUILDER_MAX_FILES=800");
    assertThat(run(5, pull("replaced --free-space 0")))
        .contains("more than 800 files", "BUILDER_MAX_FILES");
  }
}
