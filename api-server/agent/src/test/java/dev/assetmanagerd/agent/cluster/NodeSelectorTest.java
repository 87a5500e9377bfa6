package dev.assetmanagerd.agent.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import org.junit.jupiter.api.Test;

class NodeSelectorTest {
  @Test
  void reasonOfAFailureFitsOnOneLineOfTheLog() {
    Status starting =
        Status.UNAVAILABLE.withDescription(
            "HTTP status code 503\ninvalid content-type: text/plain\nDATA-----\n");

    assertThat(NodeSelector.reason(starting.asException())).isEqualTo("HTTP status code 503");
  }
}
