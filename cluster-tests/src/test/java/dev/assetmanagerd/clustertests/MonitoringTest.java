package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Alerts, dashboards and runbooks use only metrics that exist. */
@Tag("slow")
@Tag("operations")
@Timeout(400)
final class MonitoringTest {
  private static final Path PROJECT = Path.of("..").toAbsolutePath().normalize();
  private static final int SNAPSHOT_ENTRIES = 10;
  private static final Duration EXPORTED_MAX = Duration.ofSeconds(60);
  private static final Duration SCRAPE_MAX = Duration.ofSeconds(10);

  /** A metric with its optional labels in braces. Names with colons belong to recording rules. */
  private static final Pattern METRIC =
      Pattern.compile(
          "(?<![\\w:])((?:assetmanager|ratis|jvm|process|system)_\\w+)(?![\\w:])(?:\\{([^}]*)})?");

  private static final Pattern LABEL = Pattern.compile("(\\w+) ?(?:=~|!~|!=|=) ?\"");

  /** Labels that Prometheus adds to everything it scrapes. */
  private static final Set<String> LABELS_OF_TARGETS = Set.of("cluster", "job", "instance");

  @RegisterExtension final Clusters clusters = new Clusters();
  @TempDir Path directory;

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  @Test
  void metricsInAlertsDashboardsAndRunbooksAreExportedWithTheirLabels() throws Exception {
    Map<String, Set<String>> used = new TreeMap<>();
    addAll(used, "deploy/prometheus", "*.rules.yml");
    addAll(used, "deploy/grafana", "*.json");
    addAll(used, "docs/runbooks", "*.md");
    assertThat(used).hasSizeGreaterThan(50);
    // MetricsPageTest has an agent, and checks these.
    used.keySet().removeIf(metric -> metric.startsWith("assetmanager_agent_"));
    // These exist only while a save is pending; see LeavingHostTest.
    used.keySet()
        .removeAll(Set.of("assetmanager_vms_pending", "assetmanager_vm_pending_age_seconds"));

    // Certificates, a cache and snapshots are needed for some metrics.
    TestCertificateAuthority authority = new TestCertificateAuthority("one");
    // Nodes export a client's expiry only if its certificate is long-lived.
    Instant expiry = Instant.now().plus(Duration.ofDays(90));
    var certificate =
        authority.issue(one -> one.subject("CN=client").addSanDnsName("client").notAfter(expiry));
    TlsClient client = TlsClient.with(certificate, authority);
    TestCluster cluster =
        clusters.start(
            3,
            options ->
                CacheProbe.onNfs(options)
                    .withEncryption(new TlsFiles(directory, authority, client))
                    .with("SNAPSHOT_THRESHOLD", Integer.toString(SNAPSHOT_ENTRIES)));
    for (int i = 0; i < SNAPSHOT_ENTRIES; i++) {
      SampleAssets.uploadSmall(cluster.follower(), "seen-" + i);
    }
    String target =
        CacheProbe.upload(cluster.leader(), "target", new RandomContent(1, 4096)).getId();
    Awaitility.await("the format level has channels")
        .atMost(EXPORTED_MAX)
        .ignoreExceptions()
        .until(() ->
            ChannelServiceGrpc.newBlockingStub(cluster.leader().channel())
                .moveChannel(
                    MoveChannelRequest.newBuilder()
                        .setName("seen/stable")
                        .setAssetId(target)
                        .build())
                .hasChannel());

    Awaitility.await()
        .atMost(EXPORTED_MAX)
        .pollInterval(Duration.ofSeconds(1))
        .untilAsserted(() -> assertThat(missing(used, exported(cluster))).isEmpty());
  }

  private static void addAll(Map<String, Set<String>> metrics, String folder, String names)
      throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(PROJECT.resolve(folder), names)) {
      for (Path file : files) {
        add(metrics, Files.readString(file).replace("\\\"", "\""));
      }
    }
  }

  private Map<String, Set<String>> exported(TestCluster cluster) throws Exception {
    Map<String, Set<String>> metrics = new TreeMap<>();
    for (Node node : cluster.nodes()) {
      URI page = URI.create("http://127.0.0.1:" + node.metricsPort() + "/metrics");
      HttpRequest request = HttpRequest.newBuilder(page).timeout(SCRAPE_MAX).build();
      http.send(request, BodyHandlers.ofString())
          .body()
          .lines()
          .filter(line -> !line.startsWith("#"))
          .forEach(line -> add(metrics, line));
    }
    return metrics;
  }

  /** Adds the names of metrics, each with the names of its labels. */
  private static void add(Map<String, Set<String>> metrics, String text) {
    Matcher metric = METRIC.matcher(text);
    while (metric.find()) {
      Set<String> labels = metrics.computeIfAbsent(metric.group(1), name -> new TreeSet<>());
      if (metric.group(2) != null) {
        Matcher label = LABEL.matcher(metric.group(2));
        while (label.find()) {
          labels.add(label.group(1));
        }
      }
    }
  }

  private static Set<String> missing(
      Map<String, Set<String>> used, Map<String, Set<String>> exported) {
    Set<String> missing = new TreeSet<>();
    used.forEach((metric, labels) -> {
      Set<String> there = exported.get(metric);
      if (there == null) {
        missing.add(metric);
        return;
      }
      for (String label : labels) {
        if (!there.contains(label) && !LABELS_OF_TARGETS.contains(label)) {
          missing.add(metric + "{" + label + "}");
        }
      }
    });
    return missing;
  }
}
