package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.SSLContext;
import org.apache.hc.client5.http.utils.DateUtils;

/**
 * Reads objects at HTTP addresses as blobs. A location is a URL; the one in {@link BlobStat} is in
 * canonical form.
 *
 * <p>A location that is forbidden, or redirects to a forbidden one, causes an {@link
 * dev.assetmanagerd.storage.blob.InvalidLocationException}; a source that fails, an {@link
 * HttpSourceException}. The content is not verified: callers compare the digest. Thread-safe;
 * blocks for I/O.
 */
public final class HttpSource implements BlobReader, AutoCloseable {
  /** Status codes that suggest that a server does not support HEAD. */
  private static final Set<Integer> NO_HEAD = Set.of(400, 403, 405, 501);

  private final HttpExchanges exchanges;

  /** Creates a source that trusts the certificate authorities of the Java runtime. */
  public HttpSource(HttpSourceOptions options) {
    this(
        options,
        new FilteringDnsResolver(
            InetAddress::getAllByName, new AllowedAddressRules(options.allowPrivate())::objection),
        systemTls());
  }

  HttpSource(HttpSourceOptions options, FilteringDnsResolver resolver, SSLContext tls) {
    this.exchanges =
        new HttpExchanges(
            options, HostAllowlist.parse(options.hosts()), resolver, tls, Optional.empty());
  }

  @Override
  public Optional<BlobStat> stat(String location) throws IOException {
    HttpLocation parsed = exchanges.parse(location);
    try {
      HttpContentVersion version = ask(parsed);
      return Optional.of(
          new BlobStat(parsed.toString(), version.sizeBytes(), time(version.lastModified())));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  @Override
  public ReadableByteChannel open(String location, long offset) throws IOException {
    return open(location, offset, Long.MAX_VALUE);
  }

  @Override
  public WebResponse open(String location, long offset, long length) throws IOException {
    if (offset < 0 || length < 0) {
      throw new IllegalArgumentException(
          "negative byte range: offset " + offset + ", length " + length);
    }
    long end = length > Long.MAX_VALUE - offset ? Long.MAX_VALUE : offset + length;
    return WebResponse.ofBlob(
        new HttpBlobRequests(exchanges, exchanges.parse(location)), offset, end);
  }

  @Override
  public boolean hasRanges(String location) throws IOException {
    try (WebResponse probe = open(location, 0, 1)) {
      return probe.status() == 206;
    }
  }

  /** Always empty, because the objects are not on this host. */
  @Override
  public Optional<Path> localFile(String location) throws IOException {
    if (stat(location).isEmpty()) {
      throw new NoSuchFileException(exchanges.parse(location).shown());
    }
    return Optional.empty();
  }

  private HttpContentVersion ask(HttpLocation location) throws IOException {
    try (Answer answer = exchanges.send("HEAD", location, Map.of())) {
      if (answer.status() == 200 && HttpContentVersion.length(answer).isPresent()) {
        return HttpContentVersion.of(answer);
      }
      if (answer.status() != 200 && !NO_HEAD.contains(answer.status())) {
        throw HttpExchanges.failure(answer);
      }
    }
    try (Answer answer = exchanges.send("GET", location, Map.of("Range", "bytes=0-0"))) {
      return HttpContentVersion.of(answer);
    }
  }

  private static Instant time(String lastModified) {
    Instant time = DateUtils.parseStandardDate(lastModified);
    return time == null ? Instant.EPOCH : time;
  }

  static SSLContext systemTls() {
    try {
      return SSLContext.getDefault();
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java runtime has TLS", e);
    }
  }

  @Override
  public void close() {
    exchanges.close();
  }
}
