package dev.assetmanagerd.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AccessPolicyTest {
  private static final Optional<String> DOMAIN = Optional.of("spiffe://example");

  @ParameterizedTest
  @CsvSource({
    "/service/metald,              spiffe://example/service/metald,     true",
    "/service/metald,              spiffe://elsewhere/service/metald,   false",
    "/service/metald,              spiffe://example/service/metald/x,   false",
    "/service/metald,              spiffe://example.org/service/metald, false",
    "/service/*,                   spiffe://example/service/metald,     true",
    "/service/*,                   spiffe://example/service/,           false",
    "/service/*,                   spiffe://example/services/x,         false",
    "/*,                           spiffe://example/service/metald,     true",
    "/*,                           spiffe://elsewhere/service/metald,   false",
    "spiffe://other/service/x,     spiffe://other/service/x,            true",
    "spiffe://other/*,             spiffe://other/service/x,            true",
    "spiffe://other/*,             spiffe://others/service/x,           false",
    "Scanner.Example,              scanner.example,                     true",
    "*.example,                    scanner.example,                     true",
    "*.example,                    a.scanner.example,                   false",
    "*.example,                    example,                             false",
    "*.example,                    CN=scanner.example,                  false",
    "*.example,                    spiffe://scanner.example,            false",
    "CN=Backup job,                CN=Backup job,                       true",
    "CN=backup job,                CN=Backup job,                       false",
    "backup,                       CN=backup,                           false",
    "*,                            CN=anybody,                          true"
  })
  void patternMatchesNames(String pattern, String name, boolean matches) {
    CertificateNames names = new CertificateNames(List.of("n.n.n", name), "");

    assertThat(AccessPolicy.parse(pattern + "=reader").roles(names, DOMAIN).isEmpty())
        .isEqualTo(!matches);
  }

  @Test
  void callerHasTheRolesOfAllMatchingEntries() {
    AccessPolicy policy =
        AccessPolicy.parse(
            """
            # all who build
            *.build=producer  # with uploads
            a.build = reader+consumer, b.build=operator
            """);

    assertThat(policy.roles(new CertificateNames(List.of("a.build"), ""), DOMAIN))
        .containsExactly(Role.READER, Role.CONSUMER, Role.PRODUCER);
    assertThat(policy.roles(new CertificateNames(List.of("a.test"), ""), DOMAIN)).isEmpty();
    assertThat(policy)
        .hasToString("*.build=producer,a.build=reader+consumer,b.build=operator")
        .isEqualTo(AccessPolicy.parse(policy.toString()));
  }

  @Test
  void defaultPolicyLetsNoAnonymousCallerUpload() {
    assertThat(AccessPolicy.parse(AccessPolicy.DEFAULT).anonymousRoles())
        .containsExactly(Role.CONSUMER);
  }

  @Test
  void pathMatchesNobodyIfTheNodeHasNoTrustDomain() {
    AccessPolicy policy = AccessPolicy.parse(AccessPolicy.DEFAULT);
    CertificateNames metald = new CertificateNames(List.of("spiffe://example/service/metald"), "");

    assertThat(policy.needsTrustDomain()).isTrue();
    assertThat(policy.roles(metald, DOMAIN)).containsExactly(Role.CONSUMER);
    assertThat(policy.roles(metald, Optional.empty())).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "metald",
        "=reader",
        "metald=",
        "metald=root",
        "metald=node",
        "metald=reader+",
        "n*.x=reader",
        "/service/*/x=reader",
        "spiffe://*/x=reader",
        "CN==reader",
        "a b=reader"
      })
  void malformedEntryIsRefusedAndQuoted(String entry) {
    assertThatThrownBy(() -> AccessPolicy.parse("a.test=reader," + entry))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("\"" + entry + "\"");
  }

  @ParameterizedTest
  @CsvSource({
    "service/assetmanagerd-cli, reader+operator",
    "service/metald-cli, reader",
    "client/a, reader",
    "service/a/b-cli, ''",
    "service/-cli, ''",
    "service/a-client, ''"
  })
  void defaultPolicyKnowsTheToolsOfTheSingleNodeDaemon(String path, String roles) {
    CertificateNames names = new CertificateNames(List.of("spiffe://example/" + path), "");

    assertThat(AccessPolicy.text(AccessPolicy.parse(AccessPolicy.DEFAULT).roles(names, DOMAIN)))
        .isEqualTo(roles);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\n", " , ", "# Managed by Ansible\r\n\r\n"})
  void policyWithoutEntriesIsRefused(String text) {
    assertThatThrownBy(() -> AccessPolicy.parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("no NAME=ROLE entry");
  }
}
