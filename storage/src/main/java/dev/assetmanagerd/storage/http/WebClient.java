package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import dev.assetmanagerd.storage.http.HttpSourceException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;

/**
 * Reads whole responses under the address rules of {@link HttpSource}. It repeats requests that a
 * server was too busy for, and resumes bodies that break off. Thread-safe; blocks for I/O.
 */
public final class WebClient implements AutoCloseable {
  private static final Set<Integer> BUSY = Set.of(408, 425, 429, 500, 502, 503, 504);
  private static final int RETRIES_MAX = 3;
  private static final Backoff PAUSES = Backoff.ofMillis(500, 4000);

  /** No request is repeated later than this after the first. */
  private static final Duration RETRY_TIME = Duration.ofMinutes(1);

  private final HttpExchanges exchanges;

  /**
   * @param anyHost whether all hosts and ports are allowed, whatever the options list
   */
  public WebClient(HttpSourceOptions options, boolean anyHost) {
    this.exchanges =
        new HttpExchanges(
            options,
            anyHost ? HostList.EVERY : HostList.parse(options.hosts()),
            new CheckedResolver(
                InetAddress::getAllByName, new AddressRules(options.allowPrivate())::objection),
            HttpSource.systemTls());
  }

  /** Throws unless the rules allow a URL. Its addresses are checked only when it is read. */
  public void check(String url) throws InvalidLocationException {
    var unused = exchanges.parse(url);
  }

  /** Returns whether a request has failed because its server does not speak TLS. */
  public static boolean lacksTls(IOException failure) {
    return failure.getCause() instanceof SSLException tls
        && String.valueOf(tls.getMessage()).contains("Unsupported or unrecognized SSL message");
  }

  /** Returns the response, whatever its status is. The caller closes it. */
  public Response get(String url, Map<String, String> headers) throws IOException {
    HttpLocation location = exchanges.parse(url);
    return new Response(location, headers, send(location, headers));
  }

  private Answer send(HttpLocation location, Map<String, String> headers) throws IOException {
    long end = System.nanoTime() + RETRY_TIME.toNanos();
    for (int retries = 0; ; retries++) {
      long pause = PAUSES.pause(retries).toNanos();
      try {
        Answer answer = exchanges.send("GET", location, headers);
        String wanted = answer.header("Retry-After");
        if (wanted.matches("\\d{1,9}")) {
          pause = Math.max(pause, TimeUnit.SECONDS.toNanos(Long.parseLong(wanted)));
        }
        if (!BUSY.contains(answer.status())
            || retries == RETRIES_MAX
            || end - System.nanoTime() < pause) {
          return answer;
        }
        answer.close();
      } catch (HttpSourceException e) {
        if (e.kind() != Kind.UNAVAILABLE
            || lacksTls(e)
            || retries == RETRIES_MAX
            || end - System.nanoTime() < pause) {
          throw e;
        }
      }
      try {
        TimeUnit.NANOSECONDS.sleep(pause);
      } catch (InterruptedException e) {
        throw Await.interrupted("to repeat a request", e);
      }
    }
  }

  /** A response, which reads as its body. For one thread. */
  public final class Response extends InputStream {
    private final HttpLocation location;
    private final Map<String, String> headers;
    private final Answer first;
    private Answer current;
    private InputStream body;
    private long position;
    private long resumedAt = -1;

    private Response(HttpLocation location, Map<String, String> headers, Answer first)
        throws IOException {
      this.location = location;
      this.headers = headers;
      this.first = first;
      this.current = first;
      this.body = bodyOf(first);
    }

    private static InputStream bodyOf(Answer answer) throws IOException {
      var entity = answer.response().getEntity();
      return entity == null ? InputStream.nullInputStream() : entity.getContent();
    }

    public int status() {
      return first.status();
    }

    /** Returns the value of a header; empty if there is none. */
    public String header(String name) {
      return first.header(name);
    }

    /** Whether it comes from another server than the one that was asked. */
    public boolean isRedirectedAway() {
      return !first.location().hasServerOf(location);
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
      while (true) {
        try {
          int bytes = body.read(target, offset, length);
          position += Math.max(0, bytes);
          return bytes;
        } catch (IOException e) {
          resume(e);
        }
      }
    }

    /** Needs a version of the file, so that two of them are never joined. */
    private void resume(IOException cause) throws IOException {
      current.close();
      String version = header("ETag").startsWith("\"") ? header("ETag") : header("Last-Modified");
      if (!version.isEmpty() && position > resumedAt && status() == 200) {
        resumedAt = position;
        Map<String, String> rest = new HashMap<>(headers);
        rest.put("Range", "bytes=" + position + "-");
        rest.put("If-Range", version);
        current = send(location, rest);
        if (current.status() == 206
            && current.header("Content-Range").startsWith("bytes " + position + "-")) {
          body = bodyOf(current);
          return;
        }
      }
      throw HttpExchanges.unavailable(
          location, "broke off after " + position + " bytes: " + cause.getMessage(), cause);
    }

    @Override
    public void close() {
      current.close();
    }
  }

  @Override
  public void close() {
    exchanges.close();
  }
}
