package dev.assetmanagerd.tls;

import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;

/** An authority whose certificates become the product's identities and files. */
public final class TestAuthority extends TestCertificateAuthority {
  /** The names in the certificate of a node {@code n1.nodes} on this host. */
  public static final UnaryOperator<CertificateBuilder> NODE =
      certificate ->
          certificate
              .subject("CN=n1")
              .addSanDnsName("n1.nodes")
              .addSanDnsName("localhost")
              .addSanIpAddress("127.0.0.1");

  public TestAuthority(String name) {
    super(name);
  }

  /** An identity with this certificate that trusts only this authority. */
  public TlsIdentity identity(X509Bundle certificate) {
    return new TlsIdentity(
        certificate.getKeyPair().getPrivate(),
        certificate.getCertificatePathList(),
        List.of(certificate()));
  }

  /**
   * Writes {@code cert.pem}, {@code key.pem} and {@code ca.pem}, and replaces each file atomically.
   */
  public TlsFiles write(Path directory, X509Bundle certificate) throws IOException {
    Files.createDirectories(directory);
    replace(directory.resolve("ca.pem"), pem());
    replace(directory.resolve("cert.pem"), certificate.getCertificatePathPEM());
    replace(directory.resolve("key.pem"), certificate.getPrivateKeyPEM());
    return files(directory);
  }

  /** The three files that {@link #write} writes. */
  public static TlsFiles files(Path directory) {
    return new TlsFiles(
        new TlsFiles.Source("CERT", directory.resolve("cert.pem")),
        new TlsFiles.Source("KEY", directory.resolve("key.pem")),
        new TlsFiles.Source("CA", directory.resolve("ca.pem")));
  }
}
