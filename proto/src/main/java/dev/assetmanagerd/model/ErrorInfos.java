package dev.assetmanagerd.model;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Carries the reason of an error twice: in an {@link ErrorInfo} with its values, and in a trailer
 * for callers that cannot decode details. Agents of all versions pass on both.
 */
public final class ErrorInfos {
  public static final Metadata.Key<String> TRAILER =
      Metadata.Key.of("assetmanager-reason", Metadata.ASCII_STRING_MARSHALLER);

  private static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

  /** gRPC clients accept only 8 KiB of trailers, which also hold the message twice. */
  private static final int MAX_VALUE_BYTES = 1024;

  private ErrorInfos() {}

  /** Returns the reason and values of an error. Without a reason, that is the name of its code. */
  public static ErrorInfo of(StatusRuntimeException error) {
    ErrorInfo.Builder info =
        ErrorInfo.newBuilder()
            .setDomain("assetmanagerd")
            .setReason(error.getStatus().getCode().name());
    Optional.ofNullable(error.getTrailers())
        .map(trailers -> trailers.get(TRAILER))
        .ifPresent(reason -> info.setReason(reason.toUpperCase(Locale.ROOT)));
    for (Any detail : details(error)) {
      if (detail.is(ErrorInfo.class)) {
        try {
          return detail.unpack(ErrorInfo.class);
        } catch (InvalidProtocolBufferException unreadable) {
          break;
        }
      }
    }
    return info.build();
  }

  /** Returns a copy of the error that states its reason, and has these further values. */
  public static StatusRuntimeException with(
      StatusRuntimeException error, Map<String, String> values) {
    return with(error, of(error).getReason(), values);
  }

  /** Returns a copy of the error with this reason. Empty and oversized values are left out. */
  public static StatusRuntimeException with(
      StatusRuntimeException error, String reason, Map<String, String> values) {
    ErrorInfo.Builder info = of(error).toBuilder().setReason(reason);
    values.forEach(
        (key, value) -> {
          if (!value.isEmpty()
              && value.getBytes(StandardCharsets.UTF_8).length <= MAX_VALUE_BYTES) {
            info.putMetadata(key, value);
          }
        });
    var status =
        com.google.rpc.Status.newBuilder()
            .setCode(error.getStatus().getCode().value())
            .setMessage(Objects.requireNonNullElse(error.getStatus().getDescription(), ""))
            .addAllDetails(details(error).stream().filter(one -> !one.is(ErrorInfo.class)).toList())
            .addDetails(Any.pack(info.build()));
    Metadata trailers = new Metadata();
    Optional.ofNullable(error.getTrailers()).ifPresent(trailers::merge);
    trailers.discardAll(TRAILER);
    trailers.discardAll(DETAILS);
    trailers.put(TRAILER, reason.toLowerCase(Locale.ROOT));
    trailers.put(DETAILS, status.build().toByteArray());
    return error.getStatus().asRuntimeException(trailers);
  }

  private static List<Any> details(StatusRuntimeException error) {
    byte[] encoded = error.getTrailers() == null ? null : error.getTrailers().get(DETAILS);
    try {
      return encoded == null
          ? List.of()
          : com.google.rpc.Status.parseFrom(encoded).getDetailsList();
    } catch (InvalidProtocolBufferException unreadable) {
      return List.of();
    }
  }
}
