package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;

/** Reads the archive that {@code cluster sysdump} collects from a cluster with TLS. */
final class Sysdump {
  private Sysdump() {}

  /**
   * Creates a dump as an operator would.
   *
   * @param directory directory for the archive and the operator's certificate
   * @return contents of the archive's files, by name
   */
  static Map<String, String> of(
      TestCluster cluster, Node node, TestCertificateAuthority authority, Path directory)
      throws IOException {
    TlsFiles files =
        new TlsFiles(directory, authority, TlsClient.with(authority.client("client"), authority));
    files.issue("operator", authority.client("client"));
    files.trust("operator", authority);
    Path own = directory.resolve("operator");
    Path archive = directory.resolve("sysdump.tgz");
    CommandResult ran =
        cluster.run(
            node,
            "cluster",
            "sysdump",
            "--file=" + archive,
            "--endpoint=127.0.0.1:" + node.apiPort(),
            "--tls-cert=" + own.resolve("cert.pem"),
            "--tls-key=" + own.resolve("key.pem"),
            "--tls-ca=" + own.resolve("ca.pem"));
    assertThat(ran.exitCode()).as(ran.output()).isZero();
    return read(archive);
  }

  private static Map<String, String> read(Path archive) throws IOException {
    Map<String, String> texts = new TreeMap<>();
    try (TarArchiveInputStream tar =
        new TarArchiveInputStream(new GzipCompressorInputStream(Files.newInputStream(archive)))) {
      for (TarArchiveEntry entry = tar.getNextEntry(); entry != null; entry = tar.getNextEntry()) {
        texts.put(entry.getName(), new String(tar.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    return texts;
  }
}
