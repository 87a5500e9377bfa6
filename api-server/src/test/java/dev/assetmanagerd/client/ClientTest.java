package dev.assetmanagerd.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.assetmanagerd.tls.ChannelSecurity;
import dev.assetmanagerd.tls.TlsFiles;
import io.grpc.Status;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The rules of the client that hold without a command line. No test here opens a connection. */
class ClientTest {
  private static final List<Endpoint> NODES = Endpoint.parseList("a.invalid,b.invalid");
  private static final Set<Status.Code> RETRIED = Set.of(Status.Code.UNAVAILABLE);

  @Test
  void aTokenForOtherHostsNeedsTls() {
    var token = new TlsFiles.Source("token", Path.of("unread"));
    assertThatThrownBy(() -> Credentials.withToken(ChannelSecurity.PLAIN, NODES, token))
        .hasMessage("tokens are not sent unencrypted");
  }

  @Test
  void retriesTakeTurnsAmongTheNodesAndEndAtAnotherFailure() {
    List<String> asked = new ArrayList<>();
    try (NodeClient client = new NodeClient(NODES, Duration.ofHours(1), ChannelSecurity.PLAIN)) {
      assertThatThrownBy(
              () ->
                  client.retry(
                      RETRIED,
                      Duration.ofHours(1),
                      Duration.ZERO,
                      () -> {
                        asked.add(client.lastEndpoint().host());
                        var code =
                            asked.size() < 3 ? Status.Code.UNAVAILABLE : Status.Code.NOT_FOUND;
                        throw new CallFailedException(code, code.name());
                      }))
          .hasMessage("NOT_FOUND");
    }
    assertThat(asked).containsExactly("a.invalid", "b.invalid", "a.invalid");
  }

  @Test
  void retriesEndAtTheDeadlineOfTheClient() {
    try (NodeClient client = new NodeClient(NODES, Duration.ZERO, ChannelSecurity.PLAIN)) {
      assertThatThrownBy(
              () ->
                  client.retry(
                      RETRIED,
                      Duration.ofHours(1),
                      Duration.ZERO,
                      () -> {
                        throw new CallFailedException(Status.Code.UNAVAILABLE, "no leader");
                      }))
          .hasMessage("no leader");
    }
  }
}
