package dev.assetmanagerd.cli.asset;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.assetmanagerd.base.TimedProcess;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLDecoder;

/** Fetches a URL with curl, which knows this machine's proxies, authorities and logins. */
final class CurlDownload {
  interface Reader<T> {
    /** Reads to the end, or throws. */
    T read(InputStream bytes) throws IOException;
  }

  private CurlDownload() {}

  static boolean isUrl(String location) {
    return location.matches("(?i)https?://.*");
  }

  /** The decoded path. curl takes more than {@link java.net.URI} does, such as brackets. */
  static String pathOf(String url) {
    String path = url.replaceFirst("^\\w+://[^/?#]*([^?#]*).*", "$1");
    return URLDecoder.decode(
        path.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"), UTF_8);
  }

  /**
   * @param field names the URL in errors, which must not show its password or signature
   */
  static <T> T read(String field, String url, Reader<T> reader) throws IOException {
    try (TimedProcess curl =
        ImportFileConverter.start(
            new ProcessBuilder(
                "curl",
                "--fail",
                "--silent",
                "--show-error",
                "--location",
                "--globoff",
                "--speed-time", // gives up after so many seconds without a byte
                "120",
                "--proto-redir",
                url.matches("(?i)https.*") ? "=https" : "=http,https",
                url),
            "curl")) {
      T result = reader.read(curl.process().getInputStream());
      if (curl.awaitExit() != 0) {
        throw new CallFailedException(
            Status.Code.FAILED_PRECONDITION,
            field
                + ": "
                + TextTable.shown(
                    new String(curl.process().getErrorStream().readAllBytes(), UTF_8).strip()));
      }
      return result;
    }
  }
}
