package dev.assetmanagerd.clustertests.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.ImmutableMultiset;
import com.google.common.collect.Multiset;
import com.google.common.collect.Multisets;
import com.google.common.hash.Hashing;
import com.google.common.io.ByteSource;
import com.google.common.io.MoreFiles;
import com.linecorp.armeria.common.QueryParams;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.assetmanagerd.base.DurableFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;

/**
 * An S3 server that counts requests, and costs so little that it can share a machine with the
 * nodes. It checks no signatures. Keys begin with their bucket. Thread-safe.
 */
final class CountingS3 implements AutoCloseable {
  static final String STORE = "store";
  static final String BACKUPS = "backups";

  private static final String SHA256 = "x-amz-checksum-sha256";
  private static final DateTimeFormatter HTTP_DATE =
      DateTimeFormatter.ofPattern("EEE, dd MMM yyyy HH:mm:ss 'GMT'", Locale.US)
          .withZone(ZoneOffset.UTC);
  private static final int LARGEST_IN_MEMORY = 1 << 20;

  /**
   * An object.
   *
   * @param content may be computed whenever it is read
   * @param sha256 in Base64; empty if unknown
   */
  record Stored(ByteSource content, long size, String etag, String sha256, Instant modified) {}

  /** What a request is for, as far as its key shows. */
  enum Purpose {
    BACKUP,
    /** A page of the listing of all blobs. */
    BLOB_SCAN,
    /** A page of the listing of all recovery records. */
    RECORD_SCAN,
    OTHER
  }

  record Request(Purpose purpose, String verb) {}

  private record Answer(int status, Map<String, String> headers, ByteSource body, long length) {
    static Answer empty(int status, Map<String, String> headers) {
      return new Answer(status, headers, ByteSource.empty(), 0);
    }

    static Answer xml(int status, String element, CharSequence content) {
      byte[] body = ("<" + element + ">" + content + "</" + element + ">").getBytes(UTF_8);
      return new Answer(status, Map.of(), ByteSource.wrap(body), body.length);
    }

    static Answer error(int status, String code) {
      return xml(status, "Error", "<Code>" + code + "</Code>");
    }
  }

  final NavigableMap<String, Stored> objects = new ConcurrentSkipListMap<>();

  private final Map<String, Map<Integer, Stored>> uploads = new ConcurrentHashMap<>();
  private final Multiset<Request> requests = ConcurrentHashMultiset.create();
  private final AtomicLong recordsListed = new AtomicLong();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Path spool;
  private final HttpServer server;

  /**
   * @param spool a directory for large objects, which is deleted at the end
   */
  CountingS3(Path spool) throws IOException {
    this.spool = Files.createDirectories(spool);
    System.setProperty("sun.net.httpserver.nodelay", "true");
    System.setProperty("sun.net.httpserver.idleInterval", "3600");
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 512);
    server.createContext("/", this::serve);
    server.setExecutor(threads);
    server.start();
  }

  URI endpoint() {
    return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
  }

  /** Returns all requests so far. */
  Multiset<Request> requests() {
    return ImmutableMultiset.copyOf(requests);
  }

  Multiset<Request> requestsSince(Multiset<Request> earlier) {
    return Multisets.difference(requests(), earlier);
  }

  /** Returns the mean number of requests with which scans have listed all recovery records once. */
  double requestsPerRecordScan() {
    long records = objects.subMap(STORE + "/.notes/", STORE + "/.notes0").size();
    return (double) requests.count(new Request(Purpose.RECORD_SCAN, "LIST"))
        * records
        / Math.max(1, recordsListed.get());
  }

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      Answer answer = answer(exchange);
      answer.headers().forEach(exchange.getResponseHeaders()::set);
      if (exchange.getRequestMethod().equals("HEAD")) {
        exchange.getResponseHeaders().set("Content-Length", Long.toString(answer.length()));
        exchange.sendResponseHeaders(answer.status(), -1);
      } else {
        exchange.sendResponseHeaders(answer.status(), answer.length() == 0 ? -1 : answer.length());
        answer.body().copyTo(exchange.getResponseBody());
      }
    }
  }

  private Answer answer(HttpExchange exchange) throws IOException {
    String verb = exchange.getRequestMethod();
    String key = exchange.getRequestURI().getPath().substring(1);
    Headers headers = exchange.getRequestHeaders();
    QueryParams query = QueryParams.fromQueryString(exchange.getRequestURI().getRawQuery());
    byte[] body = body(exchange);
    String bucket = key.split("/", 2)[0];
    if (query.contains("list-type")) {
      return list(bucket + "/", query);
    }
    boolean ofBucket = key.length() <= bucket.length() + 1;
    requests.add(
        new Request(
            bucket.equals(BACKUPS) ? Purpose.BACKUP : Purpose.OTHER,
            ofBucket && verb.equals("GET") ? "LIST" : verb));
    if (ofBucket) {
      return Answer.xml(200, "ListMultipartUploadsResult", "<IsTruncated>false</IsTruncated>");
    }
    if (query.contains("uploads") || query.contains("uploadId")) {
      return multipart(verb, key, query, body);
    }
    return switch (verb) {
      case "PUT" -> put(key, headers, body);
      case "DELETE" -> {
        objects.remove(key);
        yield Answer.empty(204, Map.of());
      }
      default -> get(key, headers);
    };
  }

  /** Removes the framing of a body that is signed in chunks. */
  private static byte[] body(HttpExchange exchange) throws IOException {
    byte[] raw = exchange.getRequestBody().readAllBytes();
    if (!header(exchange.getRequestHeaders(), "x-amz-content-sha256").startsWith("STREAMING")) {
      return raw;
    }
    ByteArrayOutputStream body = new ByteArrayOutputStream(raw.length);
    for (int at = 0; ; ) {
      int end = at;
      while (raw[end] != '\r') {
        end++;
      }
      int size = Integer.parseInt(new String(raw, at, end - at, UTF_8).split(";", 2)[0], 16);
      if (size == 0) {
        return body.toByteArray();
      }
      body.write(raw, end + 2, size);
      at = end + size + 4;
    }
  }

  private Answer list(String bucket, QueryParams query) {
    String prefix = query.get("prefix", "");
    String after = query.get("continuation-token", query.get("start-after", ""));
    int limit = query.getInt("max-keys", 1000);
    String from = bucket + (after.compareTo(prefix) < 0 ? prefix : after + '\0');
    StringBuilder page = new StringBuilder();
    int count = 0;
    String last = "";
    boolean truncated = false;
    for (Map.Entry<String, Stored> object : objects.tailMap(from).entrySet()) {
      if (!object.getKey().startsWith(bucket + prefix)) {
        break;
      }
      if (count == limit) {
        truncated = true;
        page.append("<NextContinuationToken>").append(last).append("</NextContinuationToken>");
        break;
      }
      count++;
      last = object.getKey().substring(bucket.length());
      page.append("<Contents><Key>").append(last).append("</Key><Size>");
      page.append(object.getValue().size()).append("</Size><LastModified>");
      page.append(object.getValue().modified()).append("</LastModified></Contents>");
    }
    Purpose purpose = Purpose.OTHER;
    if (bucket.startsWith(BACKUPS)) {
      purpose = Purpose.BACKUP;
    } else if (!prefix.startsWith(".")) {
      purpose = Purpose.BLOB_SCAN;
    } else if (prefix.matches("\\.notes/(vms|erased)/[^@]*")) {
      purpose = Purpose.RECORD_SCAN;
      recordsListed.addAndGet(count);
    }
    requests.add(new Request(purpose, "LIST"));
    return Answer.xml(
        200, "ListBucketResult", page + "<IsTruncated>" + truncated + "</IsTruncated>");
  }

  private Answer multipart(String verb, String key, QueryParams query, byte[] body)
      throws IOException {
    String id = query.get("uploadId", UUID.randomUUID().toString());
    if (query.contains("uploads")) {
      return Answer.xml(200, "InitiateMultipartUploadResult", "<UploadId>" + id + "</UploadId>");
    }
    if (verb.equals("PUT")) {
      Stored part = stored(body, "");
      uploads
          .computeIfAbsent(id, any -> new ConcurrentSkipListMap<>())
          .put(query.getInt("partNumber", 0), part);
      return Answer.empty(200, Map.of("ETag", part.etag()));
    }
    Map<Integer, Stored> parts = uploads.remove(id);
    if (verb.equals("DELETE")) {
      return Answer.empty(204, Map.of());
    }
    if (parts == null) {
      return Answer.error(404, "NoSuchUpload");
    }
    ByteSource whole = ByteSource.concat(parts.values().stream().map(Stored::content).toList());
    String etag = "\"" + id + "\"";
    objects.put(key, new Stored(whole, whole.size(), etag, "", now()));
    return Answer.xml(200, "CompleteMultipartUploadResult", "<ETag>" + etag + "</ETag>");
  }

  private Answer put(String key, Headers headers, byte[] body) throws IOException {
    String source = header(headers, "x-amz-copy-source");
    if (!source.isEmpty()) {
      Stored copied = objects.get(URLDecoder.decode(source, UTF_8).replaceFirst("^/", ""));
      if (copied == null) {
        return Answer.error(404, "NoSuchKey");
      }
      objects.put(
          key, new Stored(copied.content(), copied.size(), copied.etag(), copied.sha256(), now()));
      return Answer.xml(200, "CopyObjectResult", "<ETag>" + copied.etag() + "</ETag>");
    }
    if (headers.containsKey("If-None-Match") && objects.containsKey(key)) {
      return Answer.error(412, "PreconditionFailed");
    }
    String sha256 = header(headers, SHA256);
    if (!sha256.isEmpty()
        && !Arrays.equals(
            Base64.getDecoder().decode(sha256), Hashing.sha256().hashBytes(body).asBytes())) {
      return Answer.error(400, "BadDigest");
    }
    Stored object = stored(body, sha256);
    objects.put(key, object);
    return Answer.empty(200, Map.of("ETag", object.etag()));
  }

  private Answer get(String key, Headers request) {
    Stored object = objects.get(key);
    if (object == null) {
      return Answer.error(404, "NoSuchKey");
    }
    Map<String, String> headers = new HashMap<>();
    headers.put("ETag", object.etag());
    headers.put("Last-Modified", HTTP_DATE.format(object.modified()));
    String range = header(request, "Range");
    if (range.isEmpty()) {
      if (!object.sha256().isEmpty() && request.containsKey("x-amz-checksum-mode")) {
        headers.put(SHA256, object.sha256());
      }
      return new Answer(200, headers, object.content(), object.size());
    }
    String[] ends = range.substring("bytes=".length()).split("-", 2);
    long first = Long.parseLong(ends[0]);
    long last =
        Math.min(object.size() - 1, ends[1].isEmpty() ? Long.MAX_VALUE : Long.parseLong(ends[1]));
    if (first > last) {
      return Answer.error(416, "InvalidRange");
    }
    headers.put("Content-Range", "bytes %d-%d/%d".formatted(first, last, object.size()));
    return new Answer(
        206, headers, object.content().slice(first, last - first + 1), last - first + 1);
  }

  @SuppressWarnings("deprecation") // an ETag is an MD5
  private Stored stored(byte[] body, String sha256) throws IOException {
    ByteSource content =
        body.length <= LARGEST_IN_MEMORY
            ? ByteSource.wrap(body)
            : MoreFiles.asByteSource(
                Files.write(spool.resolve(UUID.randomUUID().toString()), body));
    return new Stored(
        content, body.length, "\"" + Hashing.md5().hashBytes(body) + "\"", sha256, now());
  }

  private static Instant now() {
    return Instant.now().truncatedTo(ChronoUnit.SECONDS);
  }

  private static String header(Headers headers, String name) {
    return Objects.requireNonNullElse(headers.getFirst(name), "");
  }

  @Override
  public void close() throws IOException {
    server.stop(0);
    threads.shutdownNow();
    DurableFiles.deleteRecursively(spool);
  }
}
