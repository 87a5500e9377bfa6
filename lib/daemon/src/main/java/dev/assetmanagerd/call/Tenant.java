package dev.assetmanagerd.call;

import com.google.common.base.Strings;
import io.grpc.Metadata;

/**
 * For whom a caller says that it acts, in the headers that metald sends. Nothing proves it, so it
 * only labels builds, and gives the caller no rights.
 *
 * @param id may be empty
 * @param customerId may be empty
 */
public record Tenant(String id, String customerId) {
  private static final Metadata.Key<String> ID =
      Metadata.Key.of("x-tenant-id", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> CUSTOMER =
      Metadata.Key.of("x-customer-id", Metadata.ASCII_STRING_MARSHALLER);

  static Tenant of(Metadata headers) {
    return new Tenant(
        Strings.nullToEmpty(headers.get(ID)), Strings.nullToEmpty(headers.get(CUSTOMER)));
  }
}
