package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import dev.assetmanagerd.storage.http.HttpSourceException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ReadableByteChannel;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.apache.hc.core5.http.HttpEntity;
import org.jspecify.annotations.Nullable;

/**
 * Reads an object from an offset to its end or to the end of a range. If the transfer breaks off,
 * it resumes where it stopped. The server is asked for the rest of the same version, and the
 * response is checked. For one reading thread; any thread may close it.
 */
final class HttpBody implements ReadableByteChannel {
  private static final int MAX_RESUMES = 16;
  private static final int MAX_FAILURES_IN_A_ROW = 4;
  private static final long FIRST_PAUSE_MILLIS = 100;
  private static final int BUFFER_BYTES = 64 * 1024;

  private final HttpExchanges exchanges;
  private final HttpLocation location;
  private final RandomGenerator jitter;
  private final byte[] buffer = new byte[BUFFER_BYTES];
  private final CountDownLatch closed = new CountDownLatch(1);
  private final long end;
  private long position;

  /** Where the current answer says that it ends; -1 if it has the whole object. */
  private long partEnd = -1;

  private int resumes;
  private int failures;
  private @Nullable HttpVersion version;
  private @Nullable InputStream in;
  private volatile @Nullable Answer answer;

  private HttpBody(
      HttpExchanges exchanges,
      HttpLocation location,
      long offset,
      long end,
      RandomGenerator jitter) {
    this.exchanges = exchanges;
    this.location = location;
    this.position = offset;
    this.end = end;
    this.jitter = jitter;
  }

  /**
   * @param end offset after the last byte to read
   */
  static HttpBody open(
      HttpExchanges exchanges, HttpLocation location, long offset, long end, RandomGenerator jitter)
      throws IOException {
    HttpBody body = new HttpBody(exchanges, location, offset, end, jitter);
    boolean connected = false;
    try {
      body.connectRepeatedly();
      connected = true;
      return body;
    } finally {
      if (!connected) {
        body.close();
      }
    }
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    while (true) {
      if (!isOpen()) {
        throw new ClosedChannelException();
      }
      HttpVersion known = version;
      if (known == null || left(known) <= 0) {
        return -1;
      }
      if (!target.hasRemaining()) {
        return 0;
      }
      try {
        int wanted = (int) Math.min(Math.min(buffer.length, target.remaining()), left(known));
        int count = in == null ? -1 : in.read(buffer, 0, wanted);
        if (count > 0) {
          target.put(buffer, 0, count);
          position += count;
          failures = 0;
          finishIfWhole(known);
          return count;
        }
        if (position == partEnd) {
          disconnect(); // servers may send less than was asked for
        } else {
          backOffOrThrow(HttpExchanges.unavailable(location, "broke off", null));
        }
      } catch (HttpSourceException e) {
        throw e;
      } catch (IOException e) {
        backOffOrThrow(HttpExchanges.unavailable(location, "broke off: " + e.getMessage(), e));
      }
      connectRepeatedly();
    }
  }

  /** Whether the server has answered with a range. */
  boolean isPart() {
    return partEnd >= 0;
  }

  private long left(HttpVersion known) {
    return Math.min(end, known.sizeBytes()) - position;
  }

  /**
   * Reads to the very end of the response, so that its connection can be reused. Failures do not
   * matter any more.
   */
  private void finishIfWhole(HttpVersion known) {
    InputStream body = in;
    Answer current = answer;
    if (left(known) > 0 || body == null || current == null || current.status() != 206) {
      return;
    }
    try {
      if (body.read(buffer, 0, 1) >= 0) {
        current.close(); // the server sends more than was requested
      }
    } catch (IOException e) {
      disconnect(); // all requested bytes have arrived
    }
  }

  private void connectRepeatedly() throws IOException {
    while (true) {
      try {
        connect();
        return;
      } catch (HttpSourceException e) {
        if (e.kind() != Kind.UNAVAILABLE) {
          throw e;
        }
        backOffOrThrow(e);
      }
    }
  }

  /** Waits before the next attempt, or gives up. */
  private void backOffOrThrow(HttpSourceException failure) throws IOException {
    disconnect();
    if (!isOpen()) {
      throw new ClosedChannelException();
    }
    failures++;
    resumes++;
    if (failures >= MAX_FAILURES_IN_A_ROW || resumes > MAX_RESUMES) {
      throw failure;
    }
    long pause = FIRST_PAUSE_MILLIS << failures;
    try {
      if (closed.await(pause / 2 + jitter.nextLong(pause), TimeUnit.MILLISECONDS)) {
        throw new ClosedChannelException();
      }
    } catch (InterruptedException e) {
      throw Await.interrupted("to retry", e);
    }
  }

  private void connect() throws IOException {
    Map<String, String> headers = new LinkedHashMap<>();
    if (position > 0 || end != Long.MAX_VALUE) {
      // For an empty range, this requests one byte, to learn whether the object exists.
      String last = end == Long.MAX_VALUE ? "" : String.valueOf(Math.max(position, end - 1));
      headers.put("Range", "bytes=" + position + "-" + last);
      if (version != null && !version.etag().isEmpty()) {
        headers.put("If-Range", version.etag());
      }
    }
    Answer received = exchanges.send("GET", location, headers);
    answer = received;
    partEnd = -1;
    if (!isOpen()) {
      received.close(); // closed during the request
      throw new ClosedChannelException();
    }
    switch (received.status()) {
      case 200 -> takeWhole(received);
      case 206 -> takePart(received);
      case 416 -> takeNothing(received);
      default -> throw HttpExchanges.failure(received);
    }
  }

  /**
   * Takes a response with the whole object, also from servers that do not support ranges: skips the
   * bytes before the offset.
   */
  private void takeWhole(Answer received) throws IOException {
    HttpVersion found = HttpVersion.of(received, HttpVersion.length(received));
    take(received, found);
    long skipped = 0;
    InputStream body = in;
    while (body != null && skipped < Math.min(position, found.sizeBytes())) {
      int count =
          read(
              body, (int) Math.min(buffer.length, Math.min(position, found.sizeBytes()) - skipped));
      if (count < 0) {
        throw HttpExchanges.unavailable(location, "broke off", null);
      }
      skipped += count;
    }
  }

  private int read(InputStream body, int count) throws HttpSourceException {
    try {
      return body.read(buffer, 0, count);
    } catch (IOException e) {
      throw HttpExchanges.unavailable(location, "broke off: " + e.getMessage(), e);
    }
  }

  private void takePart(Answer received) throws IOException {
    partEnd = HttpVersion.to(received).orElse(-1) + 1;
    if (HttpVersion.from(received).orElse(-1) != position || partEnd <= position) {
      throw new HttpSourceException(
          Kind.REFUSED, location, "sends another range than requested", null);
    }
    take(received, HttpVersion.of(received, HttpVersion.total(received)));
  }

  private void takeNothing(Answer received) throws IOException {
    HttpVersion found = HttpVersion.of(received, HttpVersion.total(received));
    HttpVersion known = version;
    if (known != null && known.sizeBytes() != found.sizeBytes()) {
      throw HttpExchanges.changed(location);
    }
    if (position < found.sizeBytes()) {
      throw HttpExchanges.failure(received);
    }
    version = found;
    received.close();
  }

  private void take(Answer received, HttpVersion found) throws IOException {
    String encoding = received.header("Content-Encoding");
    if (!encoding.isEmpty() && !encoding.equalsIgnoreCase("identity")) {
      throw new HttpSourceException(
          Kind.REFUSED, location, "sends the bytes in another encoding", null);
    }
    HttpVersion known = version;
    if (known != null && !known.agreesWith(found)) {
      throw HttpExchanges.changed(location);
    }
    version = known == null ? found : known;
    HttpEntity entity = received.response().getEntity();
    in = entity == null ? null : entity.getContent();
  }

  private void disconnect() {
    in = null;
    Answer current = answer;
    if (current != null) {
      current.close();
    }
  }

  @Override
  public boolean isOpen() {
    return closed.getCount() > 0;
  }

  @Override
  public void close() {
    closed.countDown();
    Answer current = answer;
    if (current != null) {
      current.close();
    }
  }
}
