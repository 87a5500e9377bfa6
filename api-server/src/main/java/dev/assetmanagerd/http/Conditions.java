package dev.assetmanagerd.http;

import com.google.common.base.Splitter;
import com.linecorp.armeria.common.HttpHeaderNames;
import com.linecorp.armeria.common.RequestHeaders;
import dev.assetmanagerd.api.v1.Asset;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Compares the conditions of a request (RFC 9110, section 13) with an asset, whose ETag is its
 * SHA-256.
 */
record Conditions(RequestHeaders request, Asset asset) {
  /** Empty if the asset has no checksum. */
  static Optional<String> etag(Asset asset) {
    return asset.getChecksum().isEmpty()
        ? Optional.empty()
        : Optional.of('"' + asset.getChecksum() + '"');
  }

  boolean failsIfMatch() {
    return request.contains(HttpHeaderNames.IF_MATCH)
        && tags(HttpHeaderNames.IF_MATCH).noneMatch(tag -> tag.equals("*") || isCurrent(tag));
  }

  boolean isNotModified() {
    return tags(HttpHeaderNames.IF_NONE_MATCH)
        .anyMatch(
            tag -> tag.equals("*") || isCurrent(tag.startsWith("W/") ? tag.substring(2) : tag));
  }

  /** A date never matches, because a channel can move to an older asset. */
  boolean allowsRange() {
    return request.getAll(HttpHeaderNames.IF_RANGE).stream().allMatch(this::isCurrent);
  }

  /** Whether the client has said that it expects these very bytes. */
  boolean namesChecksum() {
    return Stream.concat(tags(HttpHeaderNames.IF_MATCH), tags(HttpHeaderNames.IF_RANGE))
        .anyMatch(this::isCurrent);
  }

  private boolean isCurrent(String tag) {
    return etag(asset).filter(tag::equals).isPresent();
  }

  private Stream<String> tags(CharSequence header) {
    return request.getAll(header).stream().flatMap(Splitter.on(',').trimResults()::splitToStream);
  }
}
