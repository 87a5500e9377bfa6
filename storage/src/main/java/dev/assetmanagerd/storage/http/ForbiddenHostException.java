package dev.assetmanagerd.storage.http;

import dev.assetmanagerd.storage.blob.InvalidLocationException;

/** A URL is well formed, but it is at a host that is not allowed, or redirects to one. */
public final class ForbiddenHostException extends InvalidLocationException {
  private static final long serialVersionUID = 1L;

  ForbiddenHostException(String location, String rule) {
    super(location, rule);
  }
}
