package dev.assetmanagerd.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.OutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Adds the end of what was printed during a test to its failure, because Maven writes the output of
 * tests only to files. JUnit finds this class by itself.
 */
public final class OutputOfFailures
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  private static final ExtensionContext.Namespace STARTS =
      ExtensionContext.Namespace.create(OutputOfFailures.class);
  private static final Tail TAIL = new Tail(16 << 10);

  static {
    System.setOut(TAIL.recording(System.out));
    System.setErr(TAIL.recording(System.err));
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    beforeEach(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    context.getStore(STARTS).put(context.getUniqueId(), TAIL.position());
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (context.getStore(STARTS).get(context.getUniqueId()) instanceof Long start) {
      context.getExecutionException().ifPresent(failure -> TAIL.addTo(failure, start));
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    afterEach(context);
  }

  /** The last bytes of some streams. */
  static final class Tail {
    private final byte[] ring;
    private long position;

    Tail(int size) {
      ring = new byte[size];
    }

    synchronized long position() {
      return position;
    }

    synchronized void addTo(Throwable failure, long start) {
      byte[] bytes = new byte[(int) Math.min(ring.length, position - start)];
      for (int i = 0; i < bytes.length; i++) {
        bytes[i] = ring[(int) ((position - bytes.length + i) % ring.length)];
      }
      if (bytes.length > 0) {
        failure.addSuppressed(new Printed(new String(bytes, UTF_8)));
      }
    }

    private synchronized void keep(byte[] bytes, int offset, int length) {
      for (int i = 0; i < length; i++) {
        ring[(int) (position++ % ring.length)] = bytes[offset + i];
      }
    }

    PrintStream recording(PrintStream original) {
      OutputStream both =
          new OutputStream() {
            @Override
            public void write(int value) {
              write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) {
              keep(bytes, offset, length);
              original.write(bytes, offset, length);
            }

            @Override
            public void flush() {
              original.flush();
            }
          };
      return new PrintStream(both, true, UTF_8);
    }
  }

  private static final class Printed extends Exception {
    Printed(String text) {
      super(
          "the end of the output; all is in target/surefire-reports/*-output.txt\n" + text,
          null,
          false,
          false);
    }
  }
}
