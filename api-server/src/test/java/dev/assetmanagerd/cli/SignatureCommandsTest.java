package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.host.Closing;
import dev.assetmanagerd.host.SignaturePolicies;
import dev.assetmanagerd.server.ServiceFixture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.util.Base64;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Signed images, through the command line and the real services. */
class SignatureCommandsTest {
  @TempDir Path directory;
  private KeyPair trusted;
  private KeyPair other;
  private Path policy;
  private RolloutNode cli;

  @BeforeEach
  void start() throws Exception {
    trusted = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
    other = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
    Files.writeString(
        directory.resolve("release.pub"),
        "-----BEGIN PUBLIC KEY-----\n"
            + Base64.getEncoder().encodeToString(trusted.getPublic().getEncoded())
            + "\n-----END PUBLIC KEY-----\n");
    policy =
        Files.writeString(
            directory.resolve("policy"), "rule production\nlabel env=prod\nkey release.pub\n");
    cli = new RolloutNode(directory, Map.of("SIGNATURE_POLICY_FILE", policy.toString()));
  }

  @AfterEach
  void stop() {
    cli.close();
  }

  private Path signature(String id, KeyPair key) throws Exception {
    Signature signer = Signature.getInstance("Ed25519");
    signer.initSign(key.getPrivate());
    signer.update(Hashing.sha256().hashBytes(Files.readAllBytes(cli.image(id))).asBytes());
    return Files.write(Files.createTempFile(directory, id, ".sig"), signer.sign());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " --resumable"})
  void uploadNeedsTheSignatureOfATrustedKeyOverItsOwnBytes(String way) throws Exception {
    String upload =
        "asset upload " + cli.image("a") + " --type rootfs --id a --label env=prod" + way;
    cli.refuses(upload, ExitCodes.CONFLICT, "rule \"production\"");
    cli.refuses(
        upload + " --signature " + signature("a", other),
        ExitCodes.CONFLICT,
        "rule \"production\"");
    cli.refuses(
        upload + " --signature " + signature("b", trusted),
        ExitCodes.CONFLICT,
        "rule \"production\"");
    cli.refuses(upload + " --signature " + cli.image("b"), ExitCodes.USAGE, "signature");
    try (Stream<Path> files = Files.walk(cli.node.blobDirectory())) {
      assertThat(files.filter(Files::isRegularFile)).isEmpty();
    }
    cli.ok(upload + " --signature " + signature("a", trusted));
    cli.ok("asset delete a");
    cli.ok("asset undelete a");
    assertThat(cli.prepared("a", "")).isEqualTo("bytes of a");
    assertThat(cli.ok("asset verify a")).contains("signed as all rules require");
  }

  @Test
  void registeringNeedsItToo() throws Exception {
    Files.copy(cli.image("a"), cli.node.blobDirectory().resolve("a.img"));
    String register = "asset register a.img --name a --type rootfs --label env=prod";
    cli.refuses(register, ExitCodes.CONFLICT, "rule \"production\"");
    cli.refuses(
        register + " --signature " + signature("b", trusted),
        ExitCodes.CONFLICT,
        "rule \"production\"");
    cli.ok(register + " --signature " + signature("a", trusted));
  }

  @Test
  void newRuleStopsOlderAssetsUntilTheyAreSigned() throws Exception {
    cli.upload("a", "b");
    cli.ok("channel move os/stable a");
    cli.ok("channel move os/stable b");
    cli.refuses("asset label a env=prod", ExitCodes.CONFLICT, "rule \"production\"");
    Files.writeString(policy, "rule disks\ntype rootfs\nkey release.pub\n");
    await()
        .untilAsserted(() -> cli.refuses("asset verify a", ExitCodes.CONFLICT, "rule \"disks\""));
    Path vm = cli.node.vmRoot().resolve("vm");
    cli.refuses(
        "asset prepare os/stable --target " + vm,
        ExitCodes.CONFLICT,
        "asset \"b\"",
        "rule \"disks\"");
    assertThat(vm).doesNotExist();
    assertThat(cli.ok("lease list -o name")).isEmpty();
    cli.refuses("channel move os/canary a", ExitCodes.CONFLICT, "rule \"disks\"");
    cli.refuses("channel rollback os/stable", ExitCodes.CONFLICT, "rule \"disks\"");
    assertThat(cli.ok("asset add-signature a " + signature("a", other))).startsWith("added, but");
    assertThat(cli.ok("asset add-signature a " + signature("a", trusted))).isEqualTo("added");
    cli.ok("channel rollback os/stable");
    assertThat(cli.prepared("os/stable", "")).isEqualTo("bytes of a");
  }

  @Test
  void signedAssetWhoseFileWasReplacedIsNotPrepared() throws Exception {
    cli.ok(
        "asset upload "
            + cli.image("a")
            + " --type rootfs --id a --label env=prod --signature "
            + signature("a", trusted));
    Files.move(cli.image("b"), cli.blob("a"), StandardCopyOption.REPLACE_EXISTING);
    cli.refuses(
        "asset prepare a --target " + cli.node.vmRoot().resolve("vm"),
        ExitCodes.INTEGRITY,
        "checksum");
  }

  @Test
  void policyWithoutRulesIsRefused() throws IOException {
    Path empty = Files.writeString(directory.resolve("empty"), "# nothing\n");
    NodeConfig config = ServiceFixture.config(Map.of("SIGNATURE_POLICY_FILE", empty.toString()));
    assertThatThrownBy(() -> SignaturePolicies.open(config, new Closing()))
        .hasMessageContaining("it has no rule");
  }
}
