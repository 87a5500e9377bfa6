package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import dev.assetmanagerd.storage.http.HttpSourceException.Kind;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests for one download. Every response must state the size and describe the same
 * version.
 */
final class HttpBlobRequests implements WebResponse.Request {
  private final HttpExchanges exchanges;
  private final HttpLocation location;
  private @Nullable HttpContentVersion version;

  HttpBlobRequests(HttpExchanges exchanges, HttpLocation location) {
    this.exchanges = exchanges;
    this.location = location;
  }

  @Override
  public Answer send(Map<String, String> headers, HttpRetries retries) throws IOException {
    Map<String, String> all = new HashMap<>(headers);
    if (all.containsKey("Range") && version != null && !version.etag().isEmpty()) {
      all.put("If-Range", version.etag());
    }
    Answer answer = retries.send(() -> exchanges.send("GET", location, all));
    try {
      check(answer);
      return answer;
    } catch (IOException e) {
      answer.close();
      throw e;
    }
  }

  private void check(Answer answer) throws IOException {
    HttpContentVersion found = HttpContentVersion.of(answer);
    if (answer.status() != 416 && !answer.header("Content-Encoding").matches("(?i)(identity)?")) {
      throw new HttpSourceException(
          Kind.REFUSED, location, "sends the bytes in another encoding", null);
    }
    if (version == null) {
      version = found;
    } else if (!version.agreesWith(found)) {
      throw HttpExchanges.changed(location);
    }
  }
}
