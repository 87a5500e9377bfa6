package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/** A blob is larger than allowed. */
public final class BlobTooLargeException extends IOException {
  private static final long serialVersionUID = 1L;

  private final long limitBytes;

  public BlobTooLargeException(long limitBytes) {
    super("the blob is larger than the limit of " + limitBytes + " bytes");
    this.limitBytes = limitBytes;
  }

  public long limitBytes() {
    return limitBytes;
  }
}
