package dev.assetmanagerd.clustertests.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Metadata;
import io.grpc.Status;
import java.net.ConnectException;
import java.nio.channels.ClosedChannelException;
import org.junit.jupiter.api.Test;

class GrpcCallerTest {
  @Test
  void connectionErrorsAreNotTreatedAsAnswers() {
    assertThat(code(Status.UNKNOWN.withCause(new ClosedChannelException()), new Metadata()))
        .isEqualTo(CallFailedException.CONNECTION_LOST);
    assertThat(code(Status.UNAVAILABLE, new Metadata()))
        .isEqualTo(CallFailedException.CONNECTION_LOST);
    assertThat(code(Status.UNAVAILABLE.withCause(new ConnectException()), new Metadata()))
        .isEqualTo(CallFailedException.NOT_CONNECTED);
  }

  @Test
  void answersOfANodeKeepTheirCode() {
    var sent = new Metadata();
    sent.put(Metadata.Key.of("date", Metadata.ASCII_STRING_MARSHALLER), "today");
    assertThat(code(Status.UNAVAILABLE, sent)).isEqualTo("unavailable");
    assertThat(code(Status.UNKNOWN, sent)).isEqualTo("unknown");
    assertThat(code(Status.UNKNOWN, new Metadata())).isEqualTo("unknown");
  }

  private static String code(Status status, Metadata trailers) {
    return GrpcCaller.failure(status.asRuntimeException(trailers)).code();
  }
}
