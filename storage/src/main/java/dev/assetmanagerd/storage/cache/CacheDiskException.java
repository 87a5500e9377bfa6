package dev.assetmanagerd.storage.cache;

import java.io.IOException;

/** The cache's own disk failed, so trying another source is useless. */
public final class CacheDiskException extends IOException {
  private static final long serialVersionUID = 1L;

  public CacheDiskException(String message, IOException cause) {
    super(message, cause);
  }
}
