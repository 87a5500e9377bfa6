package dev.assetmanagerd.testsupport;

import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.function.UnaryOperator;

/** A certificate authority for one test. Thread-safe. */
public class TestCertificateAuthority {
  private static final Duration DAY = Duration.ofDays(1);

  private final X509Bundle bundle;

  public TestCertificateAuthority(String name) {
    bundle =
        built(
            () -> valid().subject("CN=" + name).setIsCertificateAuthority(true).buildSelfSigned());
  }

  /** Issues a certificate for a node on loopback. */
  public X509Bundle node(String id) {
    return issue(certificate ->
        certificate
            .subject("CN=" + id)
            .addSanDnsName(id + ".nodes.test")
            .addSanIpAddress("127.0.0.1"));
  }

  /** Issues a certificate for a client that is not a node. */
  public X509Bundle client(String name) {
    return issue(certificate -> certificate.subject("CN=" + name).addSanDnsName(name));
  }

  public X509Bundle issue(UnaryOperator<CertificateBuilder> change) {
    return built(() -> change.apply(valid()).buildIssuedBy(bundle));
  }

  public X509Certificate certificate() {
    return bundle.getCertificate();
  }

  public String pem() {
    return bundle.getCertificatePEM();
  }

  /** Returns the template of a certificate that is valid from yesterday until tomorrow. */
  public static CertificateBuilder valid() {
    Instant now = Instant.now();
    return new CertificateBuilder().ecp256().notBefore(now.minus(DAY)).notAfter(now.plus(DAY));
  }

  public interface Built {
    X509Bundle build() throws Exception;
  }

  public static X509Bundle built(Built builder) {
    try {
      return builder.build();
    } catch (Exception e) {
      throw new IllegalStateException("no certificate", e);
    }
  }

  /** Replaces a file atomically. Only its owner can read the new one. */
  public static void replace(Path file, String content) throws IOException {
    Path next = file.resolveSibling(file.getFileName() + ".next");
    Files.deleteIfExists(next);
    Files.createFile(
        next, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    Files.writeString(next, content);
    Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
  }
}
