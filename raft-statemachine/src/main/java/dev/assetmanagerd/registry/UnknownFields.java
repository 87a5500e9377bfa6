package dev.assetmanagerd.registry;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import dev.assetmanagerd.log.v1.LogEntry;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds fields that this program does not support in a log message.
 *
 * <p>A node with a newer program uses such a field, so ignoring it would make this node differ.
 * Normally the entry's format level prevents this; this check helps if somebody forgot to raise the
 * level. It takes a few hundred nanoseconds per command, because it visits only fields with
 * messages, which are listed in advance.
 */
final class UnknownFields {
  /** The fields of a message type that contain messages. */
  private record Shape(List<FieldDescriptor> fields, List<OneofDescriptor> oneofs) {}

  private static final Map<Descriptor, Shape> SHAPES = shapes();

  private UnknownFields() {}

  private static Map<Descriptor, Shape> shapes() {
    Map<Descriptor, Shape> shapes = new HashMap<>();
    add(LogEntry.getDescriptor(), shapes);
    return Map.copyOf(shapes);
  }

  private static void add(Descriptor type, Map<Descriptor, Shape> shapes) {
    if (shapes.containsKey(type)) {
      return;
    }
    shapes.put(
        type,
        new Shape(
            type.getFields().stream()
                .filter(field -> holdsMessages(field) && field.getRealContainingOneof() == null)
                .toList(),
            type.getRealOneofs().stream()
                .filter(oneof -> oneof.getFields().stream().anyMatch(UnknownFields::holdsMessages))
                .toList()));
    type.getFields().stream()
        .filter(UnknownFields::holdsMessages)
        .forEach(field -> add(field.getMessageType(), shapes));
  }

  /**
   * Whether a field contains messages. Maps do not count, because protobuf keeps no unknown fields
   * in their entries.
   */
  private static boolean holdsMessages(FieldDescriptor field) {
    return field.getJavaType() == FieldDescriptor.JavaType.MESSAGE && !field.isMapField();
  }

  /** The first unknown field, as the message's name and the field's number. */
  static Optional<String> in(Message message) {
    return Optional.ofNullable(find(message));
  }

  private static @Nullable String find(Message message) {
    if (!message.getUnknownFields().asMap().isEmpty()) {
      return "%s field %s"
          .formatted(
              message.getDescriptorForType().getName(),
              message.getUnknownFields().asMap().keySet().iterator().next());
    }
    Shape shape = SHAPES.get(message.getDescriptorForType());
    if (shape == null) {
      throw new IllegalArgumentException(
          message.getDescriptorForType().getFullName() + " is not a message of the log");
    }
    for (OneofDescriptor oneof : shape.oneofs()) {
      FieldDescriptor set = message.getOneofFieldDescriptor(oneof);
      String found = set == null ? null : find(message, set);
      if (found != null) {
        return found;
      }
    }
    for (FieldDescriptor field : shape.fields()) {
      String found = find(message, field);
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  private static @Nullable String find(Message message, FieldDescriptor field) {
    if (!field.isRepeated()) {
      boolean present = holdsMessages(field) && message.hasField(field);
      return present ? find((Message) message.getField(field)) : null;
    }
    for (int i = 0; i < message.getRepeatedFieldCount(field); i++) {
      String found = find((Message) message.getRepeatedField(field, i));
      if (found != null) {
        return found;
      }
    }
    return null;
  }
}
