package dev.assetmanagerd.agent.save.vmm;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.storage.file.UnixConnection;
import dev.assetmanagerd.storage.place.VmSocket;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Sends requests to a VMM, and limits the size and the time of each answer. For one thread. */
public final class VmmConnection implements AutoCloseable {
  private static final int MAX_ANSWER_BYTES = 256 << 10;

  /** A native wait does not notice an interrupt. */
  static final Duration SLICE = Duration.ofMillis(100);

  private final UnixConnection connection;
  private final byte[] buffer = new byte[8192];
  final Duration timeout;
  private int position;
  private int end;
  private boolean closed;

  // Of the current answer.
  private int answerBytes;
  private Duration allowed = Duration.ZERO;
  private long sentNanos;

  public VmmConnection(VmSocket socket, Duration timeout) throws IOException {
    this.connection = socket.connect();
    this.timeout = timeout;
  }

  public static StatusRuntimeException failed(String what) {
    return ErrorReason.VMM_FAILED.error("socket: the VMM " + what);
  }

  /** Its explanation is untrusted text, and may be long. */
  static StatusRuntimeException refused(String request, String explanation) {
    return failed(
        "has refused %s: %s"
            .formatted(request, Ascii.truncate(explanation, 400, "…").replaceAll("\\p{C}", "?")));
  }

  void send(String request, LibC.@Nullable Descriptor passed) {
    allow(timeout);
    try {
      connection.write(request.getBytes(UTF_8), passed);
    } catch (IOException e) {
      throw closed();
    }
  }

  VmmProcess process() {
    try {
      return new VmmProcess(connection.peerPid());
    } catch (IOException e) {
      throw closed();
    }
  }

  /** Sets the time limit of the next answer, which counts from now. */
  void allow(Duration time) {
    answerBytes = 0;
    allowed = time;
    sentNanos = System.nanoTime();
  }

  /** Returns the next line with its indentation. */
  String line() {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (int next = read(); next != '\n'; next = read()) {
      line.write(next);
    }
    return line.toString(UTF_8).stripTrailing();
  }

  String text(int bytes) {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    while (text.size() < bytes) {
      text.write(read());
    }
    return text.toString(UTF_8);
  }

  private int read() {
    if (++answerBytes > MAX_ANSWER_BYTES) {
      throw failed("has sent an answer of more than " + MAX_ANSWER_BYTES + " bytes");
    }
    while (position == end) {
      requireTime(sentNanos, allowed);
      try {
        int count = connection.read(buffer, SLICE);
        if (count < 0) {
          throw closed();
        }
        position = 0;
        end = count;
      } catch (IOException e) {
        throw closed();
      }
    }
    return buffer[position++] & 0xff;
  }

  static void requireTime(long startNanos, Duration allowed) {
    if (Thread.currentThread().isInterrupted()) {
      throw ApiErrors.unavailable("this agent is stopping");
    }
    if (System.nanoTime() - startNanos > allowed.toNanos()) {
      throw failed(
          "has not finished a request in %d s (VMM_TIMEOUT). It may hang, or another program may be connected to its QMP socket"
              .formatted(allowed.toSeconds()));
    }
  }

  private static StatusRuntimeException closed() {
    return failed("has closed its socket; it may have ended");
  }

  @Override
  public void close() {
    if (!closed) {
      closed = true;
      connection.close();
    }
  }
}
