package dev.assetmanagerd.model;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Message;
import com.google.protobuf.MessageOrBuilder;
import dev.assetmanagerd.api.v1.Warning;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Keeps the fields warnings and warning_details of a response in step. */
public final class Warnings {
  private static final String TEXTS = "warnings";
  private static final String DETAILS = "warning_details";

  private Warnings() {}

  /** Whether the calls with this response promise a reason for each warning and error. */
  public static boolean haveReasons(Descriptor response) {
    return response.findFieldByName(DETAILS) != null;
  }

  @CanIgnoreReturnValue
  public static <B extends Message.Builder> B add(B response, Warning warning) {
    Descriptor type = response.getDescriptorForType();
    response.addRepeatedField(type.findFieldByName(TEXTS), warning.getMessage());
    if (haveReasons(type)) {
      response.addRepeatedField(type.findFieldByName(DETAILS), warning);
    }
    return response;
  }

  @CanIgnoreReturnValue
  public static <B extends Message.Builder> B add(B response, List<Warning> warnings) {
    warnings.forEach(warning -> add(response, warning));
    return response;
  }

  /**
   * Returns all warnings of a response, including those for which an older program gave no reason.
   */
  public static List<Warning> of(MessageOrBuilder response) {
    Map<String, Warning> details = new HashMap<>();
    values(response, DETAILS, Warning.class).forEach(one -> details.put(one.getMessage(), one));
    return values(response, TEXTS, String.class)
        .map(text -> details.getOrDefault(text, WarningReason.OTHER.of(text)))
        .toList();
  }

  private static <T> Stream<T> values(MessageOrBuilder response, String field, Class<T> type) {
    return ((List<?>) response.getField(response.getDescriptorForType().findFieldByName(field)))
        .stream().map(type::cast);
  }
}
