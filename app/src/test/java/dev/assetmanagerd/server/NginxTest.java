package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.tls.TestAuthority;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A real nginx in front of a node, with the manual's configuration and with its own defaults. */
@Tag("slow")
@Tag("clients")
class NginxTest {
  /** Runs the console's upload without a browser, and prints how it ends. */
  private static final String CONSOLE =
      """
      import { readFileSync } from "node:fs";
      const kept = new Map([["token", readFileSync("token", "utf8")]]);
      globalThis.sessionStorage = {
        getItem: (key) => kept.get(key) ?? null,
        setItem: (key, value) => kept.set(key, value),
        removeItem: (key) => kept.delete(key),
      };
      const send = fetch;
      globalThis.fetch = (path, options) => send(new URL(path, process.argv[2]), options);
      const { upload } = await import("./upload.js");
      let retries = 0;
      const tell = (bytes, trouble) => trouble && retries++;
      const file = new File([readFileSync("image")], "image");
      const metadata = { name: "by-console", type: "ASSET_TYPE_DISK_IMAGE" };
      const end = await upload(file, metadata, tell, AbortSignal.timeout(60_000)).catch((error) => error);
      console.log(end.checksum ?? end.message, retries, "retries");
      """;

  @RegisterExtension final Servers servers = new Servers();
  @TempDir private Path directory;

  @Test
  void configurationOfTheManualCarriesEveryClientAndMistakesAreNamed() throws Exception {
    TestNode node = startNode();
    FreePorts ports = servers.add(new FreePorts());
    int good = ports.next();
    int limited = ports.next();
    int withoutHttp2 = ports.next();
    int plain = ports.next();
    int distrusting = ports.next();
    String manual =
        Files.readString(Path.of("../docs/operations/tls.md"))
            .replaceFirst("(?s).*```nginx\n(.*?)```.*", "$1")
            .replaceAll("10\\.0\\.0\\.\\d:8083", "127.0.0.1:" + node.port)
            .replace("/etc/nginx/assets", directory + "/tls")
            .replace("nodes.example", "n1.nodes");
    String server = manual.substring(manual.indexOf("server {"));
    startNginx(
        manual.replace("443", "127.0.0.1:" + good)
            + server.replace("443", "127.0.0.1:" + limited).replace("client_max_body_size 0;", "")
            + server.replace("443 ssl http2", "127.0.0.1:" + withoutHttp2 + " ssl")
            + server.replace("443", "127.0.0.1:" + distrusting).replace("n1.nodes", "other")
            + "server { listen 127.0.0.1:%d; location / { proxy_pass https://assetmanagerd; proxy_ssl_protocols TLSv1.3; } }"
                .formatted(plain));
    await().until(() -> node.accepts(plain));
    String checksum = shell("head -c 3M /dev/urandom | tee image | sha256sum").substring(0, 64);
    String upload = "asset upload " + directory + "/image --type disk-image --id ";

    // First, because a file that the cluster has is not sent again.
    assertThat(cli(limited, upload + "refused").text())
        .as(() -> contentOf(directory.resolve("error.log").toFile()))
        .contains("HTTP 413", "client_max_body_size")
        .doesNotContain("<html>");
    assertThat(console("http://127.0.0.1:" + plain)).contains("HTTP 413", " 0 retries");
    assertThat(cli(withoutHttp2, "asset list").text()).contains("does not speak HTTP/2");
    assertThat(ProgramRun.of("asset", "list", "--endpoint=127.0.0.1:" + plain).text())
        .contains("does not speak HTTP/2")
        .doesNotContain("Hex dump");

    assertThat(cli(good, upload + "image -o json").text()).contains(checksum);
    assertThat(cli(good, "asset download image --to " + directory + "/copy").exitCode()).isZero();
    assertThat(directory.resolve("copy")).hasSameBinaryContentAs(directory.resolve("image"));
    assertThat(cli(good, "asset get missing").text()).startsWith("error: not_found");
    String site = "https://127.0.0.1:" + good;
    assertThat(console(site)).contains(checksum + " 0 retries");
    String curl = "curl -sS --noproxy '*' --cacert tls/ca.pem ";
    String withToken = curl + "-f -H \"Authorization: Bearer $(<token)\" ";
    shell(withToken + "-T image '" + site + "/assets/put?type=disk-image'");
    shell(withToken + site + "/assets/put | cmp - image");
    assertThat(shell(curl + site + "/console/")).contains("main.js");
    assertThat(shell(curl + "-o /dev/null -w %{http_code} " + site + "/assets/put"))
        .isEqualTo("401");
    // Last, because nginx then avoids the nodes for a while.
    assertThat(cli(distrusting, "asset list").text()).contains("a proxy", "HTTP 502");
  }

  private TestNode startNode() throws Exception {
    TestAuthority authority = new TestAuthority("one");
    authority.write(directory.resolve("tls"), authority.issue(TestAuthority.NODE));
    String token = AccessTokens.generate(new SecureRandom());
    Files.writeString(directory.resolve("token"), token);
    Path tokens =
        Files.writeString(
            directory.resolve("tokens"),
            AccessTokens.line("ci", token, "operator", Optional.empty()));
    return servers
        .node(directory.resolve("node"))
        .useTls(directory.resolve("tls"))
        .set("TLS_PEER_NAMES", "n1.nodes")
        .set("ACCESS_TOKENS_FILE", tokens)
        .start();
  }

  private void startNginx(String sites) throws Exception {
    StringBuilder paths = new StringBuilder();
    for (String kind : List.of("client_body", "proxy", "fastcgi", "uwsgi", "scgi")) {
      paths.append("%s_temp_path %1$s;\n".formatted(kind));
    }
    Files.writeString(
        directory.resolve("nginx.conf"),
        "daemon off; master_process off; pid pid; events {} http { access_log off; %s %s }"
            .formatted(paths, sites));
    String nginx = "nginx -p %s -c nginx.conf -e error.log".formatted(directory);
    shell(nginx + " -t");
    Process process =
        new ProcessBuilder("bash", "-c", "PATH=$PATH:/usr/sbin; exec " + nginx).start();
    servers.add(() -> process.destroyForcibly().waitFor());
  }

  private ProgramRun cli(int port, String line) {
    return ProgramRun.of(
        (Object[])
            "%s --endpoint=127.0.0.1:%d --tls-ca=%s/tls/ca.pem --token-file=%3$s/token"
                .formatted(line, port, directory)
                .split(" ", -1));
  }

  private String console(String site) throws Exception {
    Path files = Path.of("../api-server/src/main/resources/console").toAbsolutePath();
    Files.writeString(directory.resolve("package.json"), "{\"type\": \"module\"}");
    Files.writeString(directory.resolve("page.js"), CONSOLE);
    return shell(
        "cp %s/{api,upload}.js . && NODE_EXTRA_CA_CERTS=tls/ca.pem node page.js %s/console/"
            .formatted(files, site));
  }

  @CanIgnoreReturnValue
  private String shell(String script) throws Exception {
    return TestShell.run(directory, script);
  }
}
