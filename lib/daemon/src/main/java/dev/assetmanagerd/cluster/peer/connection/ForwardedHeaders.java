package dev.assetmanagerd.cluster.peer.connection;

import io.grpc.Metadata;
import java.util.Set;

/** Chooses the headers that go with a call from one process to the next. */
public final class ForwardedHeaders {
  private static final String OUR_PREFIX = "assetmanager-";
  private static final Set<String> OTHERS =
      Set.of("idempotency-key", "x-tenant-id", "x-customer-id");
  public static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

  private ForwardedHeaders() {}

  /** Returns the headers that belong to this service, not to its transport. */
  public static Metadata ours(Metadata all) {
    Metadata kept = new Metadata();
    for (String name : all.keys()) {
      if (name.startsWith(OUR_PREFIX) || OTHERS.contains(name)) {
        copy(all, kept, name);
      }
    }
    return kept;
  }

  /** Returns the trailers that belong to this service, with the details of an error. */
  public static Metadata ourTrailers(Metadata all) {
    Metadata trailers = ours(all);
    byte[] details = all.get(DETAILS);
    if (details != null) {
      trailers.put(DETAILS, details);
    }
    return trailers;
  }

  private static void copy(Metadata from, Metadata to, String name) {
    if (name.endsWith(Metadata.BINARY_HEADER_SUFFIX)) {
      return; // this service has none
    }
    Metadata.Key<String> key = Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    Iterable<String> values = from.getAll(key);
    if (values != null) {
      values.forEach(value -> to.put(key, value));
    }
  }
}
