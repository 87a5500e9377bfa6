package dev.assetmanagerd.storage.http;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP source did not deliver an object. The message is for the caller who chose the address: it
 * names the source and the reason, but no secrets.
 */
public final class HttpSourceException extends IOException {
  private static final long serialVersionUID = 1L;

  public enum Kind {
    /** The source cannot be reached, broke off, or is overloaded. Trying again may help. */
    UNAVAILABLE,
    /** The object has changed during the transfer. */
    CHANGED,
    /** The source answered, but without the object, or in a form that cannot be used. */
    REFUSED
  }

  private final Kind kind;

  HttpSourceException(Kind kind, HttpLocation location, String reason, @Nullable Throwable cause) {
    super(location.shown() + " " + reason, cause);
    this.kind = kind;
  }

  public Kind kind() {
    return kind;
  }
}
