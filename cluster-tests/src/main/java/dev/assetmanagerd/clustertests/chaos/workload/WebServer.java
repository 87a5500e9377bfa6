package dev.assetmanagerd.clustertests.chaos.workload;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Serves images from memory. Nodes cache such images with every blob store. Thread-safe. */
public final class WebServer implements Closeable {
  private static final Pattern RANGE = Pattern.compile("bytes=(\\d+)-(\\d*)");

  private final HttpServer server;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Map<String, byte[]> files = new ConcurrentHashMap<>();

  private WebServer(HttpServer server) {
    this.server = server;
  }

  /** Listens on a free port of an address of this process. */
  public static WebServer start(String address) throws IOException {
    WebServer web = new WebServer(HttpServer.create(new InetSocketAddress(address, 0), 0));
    web.server.createContext("/", web::answer);
    web.server.setExecutor(web.threads);
    web.server.start();
    return web;
  }

  /** Returns {@code address:port}. */
  public String host() {
    return server.getAddress().getHostString() + ":" + server.getAddress().getPort();
  }

  String url(String name) {
    return "http://" + host() + "/" + name;
  }

  /** Adds or replaces a file. The array must not change. */
  void put(String name, byte[] bytes) {
    files.put("/" + name, bytes);
  }

  private void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      byte[] bytes = files.get(exchange.getRequestURI().getPath());
      if (bytes == null) {
        exchange.sendResponseHeaders(404, -1);
      } else if (exchange.getRequestMethod().equals("HEAD")) {
        exchange.getResponseHeaders().set("Content-Length", Integer.toString(bytes.length));
        exchange.sendResponseHeaders(200, -1);
      } else {
        send(exchange, bytes);
      }
    }
  }

  private static void send(HttpExchange exchange, byte[] bytes) throws IOException {
    Matcher range = RANGE.matcher(String.valueOf(exchange.getRequestHeaders().getFirst("Range")));
    int from = 0;
    int last = bytes.length - 1;
    if (range.matches()) {
      from = Integer.parseInt(range.group(1));
      last = range.group(2).isEmpty() ? last : (int) Math.min(last, Long.parseLong(range.group(2)));
      exchange
          .getResponseHeaders()
          .set("Content-Range", "bytes %d-%d/%d".formatted(from, last, bytes.length));
    }
    exchange.sendResponseHeaders(range.matches() ? 206 : 200, last - from + 1);
    // The server copies each write into a buffer that it keeps for the connection.
    for (int at = from; at <= last; at += 1 << 16) {
      exchange.getResponseBody().write(bytes, at, Math.min(1 << 16, last + 1 - at));
    }
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
