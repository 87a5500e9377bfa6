package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.security.MessageDigest;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A response, which reads as its body. If the body breaks off, it requests the rest. It never joins
 * two versions of a file unnoticed: either the server vouches for the version, or the caller
 * verifies a checksum, or the file is read again from its start and compared. For one thread.
 */
public final class WebResponse extends InputStream {
  private static final int MAX_RESUMES_WITHOUT_PROGRESS = 3;
  private static final Pattern RANGE = Pattern.compile("bytes (\\d{1,18})-.*");

  interface Request {
    Answer send(Map<String, String> moreHeaders) throws IOException;
  }

  private final Request request;
  private final Answer first;
  private Answer current;
  private @Nullable InputStream body;
  private long sizeBytes;
  private long position;

  /** The ETag or time of the file that the bytes so far are from; may be empty. */
  private String version = "";

  /** Of the bytes so far; null if the caller verifies them. */
  private @Nullable MessageDigest digest = Hashing.newSha256();

  WebResponse(Request request) throws IOException {
    this.request = request;
    this.first = request.send(Map.of());
    this.current = first;
    this.sizeBytes = length();
  }

  /**
   * Promises that the caller verifies a checksum of the body, which makes resuming cheaper.
   *
   * @param expectedBytes negative if that is unknown
   */
  public void markVerified(long expectedBytes) {
    digest = null;
    sizeBytes = length() < 0 ? expectedBytes : length();
  }

  public int status() {
    return first.status();
  }

  /** Returns host and port of the server that has answered, after redirects. */
  public String server() {
    return first.location().uri().getAuthority();
  }

  /** Returns the announced length of the body, or -1. */
  public long length() {
    return HttpVersion.length(first).orElse(-1);
  }

  /** Describes a status other than 200. */
  public IOException failure() {
    return HttpExchanges.failure(first);
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    for (int resumes = 0; ; resumes++) {
      try {
        if (body == null) {
          body = openAtPosition();
          version = current.status() == 200 ? version(current) : version;
        }
        int bytes = body.read(target, offset, length);
        if (bytes < 0 && position < sizeBytes) {
          throw new EOFException("it should have " + sizeBytes);
        }
        position += Math.max(0, bytes);
        if (digest != null && bytes > 0) {
          digest.update(target, offset, bytes);
        }
        return bytes;
      } catch (HttpSourceException e) {
        throw e;
      } catch (IOException e) {
        if (status() != 200
            || resumes == MAX_RESUMES_WITHOUT_PROGRESS
            || Thread.currentThread().isInterrupted()) {
          throw HttpExchanges.unavailable(
              first.location(), "broke off after " + position + " bytes: " + e.getMessage(), e);
        }
        resume();
      }
    }
  }

  private void resume() throws IOException {

    String range = "bytes=" + position + "-";
    close();
    body = null;
    current =
        request.send(
            digest == null
                ? Map.of("Range", range)
                : version.isEmpty() ? Map.of() : Map.of("Range", range, "If-Range", version));
    // Some servers refuse ranges, ignore If-Range, or send another range.
    boolean usable =
        current.status() == 206
            && start(current) == position
            && (digest == null || version(current).isEmpty() || version(current).equals(version));
    if (current.status() != 200 && !usable) {
      close();
      current = request.send(Map.of());
      if (current.status() != 200) {
        throw HttpExchanges.failure(current);
      }
    }
    if (current.status() == 200) {
      sizeBytes = HttpVersion.length(current).orElse(sizeBytes);
    }
  }

  private static String version(Answer answer) {
    return answer.header(answer.header("ETag").startsWith("\"") ? "ETag" : "Last-Modified");
  }

  private static long start(Answer answer) {
    Matcher range = RANGE.matcher(answer.header("Content-Range"));
    return range.matches() ? Long.parseLong(range.group(1)) : -1;
  }

  private InputStream openAtPosition() throws IOException {
    var entity = current.response().getEntity();
    InputStream in = entity == null ? InputStream.nullInputStream() : entity.getContent();
    if (current.status() == 206 || position == 0) {
      return in;
    }
    MessageDigest again = Hashing.newSha256();
    byte[] buffer = new byte[64 << 10];
    for (long left = position; left > 0; ) {
      int bytes = in.read(buffer, 0, (int) Math.min(left, buffer.length));
      if (bytes < 0) {
        throw new EOFException("the file is shorter now");
      }
      again.update(buffer, 0, bytes);
      left -= bytes;
    }
    if (digest != null && !MessageDigest.isEqual(again.digest(), copy(digest).digest())) {
      throw HttpExchanges.changed(first.location());
    }
    return in;
  }

  private static MessageDigest copy(MessageDigest digest) {
    try {
      return (MessageDigest) digest.clone();
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException("the JDK's SHA-256 can be cloned", e);
    }
  }

  @Override
  public void close() {
    current.close();
  }
}
