package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;

class OutputOfFailuresTest {
  @Test
  void failureGetsTheEndOfItsOwnOutputAndTheFileGetsAll() {
    var file = new ByteArrayOutputStream();
    var tail = new OutputOfFailures.Tail(8);
    PrintStream out = tail.recording(new PrintStream(file, true, UTF_8));
    var failure = new AssertionError();
    out.print("before ");
    long start = tail.position();

    out.print("own");
    tail.addTo(failure, start);
    out.print(" 0123456789");
    tail.addTo(failure, start);

    assertThat(failure.getSuppressed()[0]).hasMessageEndingWith("\nown");
    assertThat(failure.getSuppressed()[1]).hasMessageEndingWith("\n23456789");
    assertThat(file.toString(UTF_8)).isEqualTo("before own 0123456789");
  }
}
