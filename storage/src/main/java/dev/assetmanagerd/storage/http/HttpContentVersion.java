package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.storage.http.HttpExchanges.Answer;
import dev.assetmanagerd.storage.http.HttpSourceException.Kind;
import java.io.IOException;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies a version of the content at an address.
 *
 * @param sizeBytes size of the whole content
 * @param etag strong ETag, or empty
 * @param lastModified as the server writes it, or empty
 */
record HttpContentVersion(long sizeBytes, String etag, String lastModified) {
  private static final Pattern CONTENT_RANGE =
      Pattern.compile(
          "bytes ((?<from>[0-9]{1,18})-(?<to>[0-9]{1,18})|\\*)/((?<total>[0-9]{1,18})|\\*)");
  private static final Pattern LENGTH = Pattern.compile("[0-9]{1,18}");

  /**
   * Reads the version from a response. Throws if the response is an error or does not state the
   * size.
   */
  static HttpContentVersion of(Answer answer) throws IOException {
    if (answer.status() != 200 && answer.status() != 206 && answer.status() != 416) {
      throw HttpExchanges.failure(answer);
    }
    OptionalLong sizeBytes = size(answer);
    if (sizeBytes.isEmpty()) {
      throw new HttpSourceException(
          Kind.REFUSED, answer.location(), "does not say how many bytes it has", null);
    }
    String etag = answer.header("ETag");
    return new HttpContentVersion(
        sizeBytes.getAsLong(), etag.startsWith("\"") ? etag : "", answer.header("Last-Modified"));
  }

  /**
   * Returns whether both may describe the same content: the sizes match, and so do the ETags and
   * modification times where both are known.
   */
  boolean agreesWith(HttpContentVersion other) {
    return sizeBytes == other.sizeBytes
        && (etag.isEmpty() || other.etag.isEmpty() || etag.equals(other.etag))
        && (lastModified.isEmpty()
            || other.lastModified.isEmpty()
            || lastModified.equals(other.lastModified));
  }

  /** Returns the length of the body, if the response has it. */
  static OptionalLong length(Answer answer) {
    String length = answer.header("Content-Length");
    return LENGTH.matcher(length).matches()
        ? OptionalLong.of(Long.parseLong(length))
        : OptionalLong.empty();
  }

  /** Returns the size of the whole content, even if the response has only a part of it. */
  static OptionalLong size(Answer answer) {
    return answer.status() == 200 ? length(answer) : group(answer, "total");
  }

  /** Returns the offset of the first byte in the response's {@code Content-Range}, if any. */
  static OptionalLong from(Answer answer) {
    return group(answer, "from");
  }

  /** Returns the offset of the last byte in the response's {@code Content-Range}, if any. */
  static OptionalLong to(Answer answer) {
    return group(answer, "to");
  }

  private static OptionalLong group(Answer answer, String name) {
    Matcher matcher = CONTENT_RANGE.matcher(answer.header("Content-Range"));
    return matcher.matches() && matcher.group(name) != null
        ? OptionalLong.of(Long.parseLong(matcher.group(name)))
        : OptionalLong.empty();
  }
}
