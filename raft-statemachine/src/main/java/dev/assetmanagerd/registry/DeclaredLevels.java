package dev.assetmanagerd.registry;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.assetmanagerd.options.ProtoOptions;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Reads the options {@code (since)} and {@code (value_since)}, with which fields and enum values
 * declare their format level. Thread-safe.
 */
final class DeclaredLevels {
  /** The fields of each type that lead to a declaration. Commands are checked only for these. */
  private static final Map<Descriptor, List<FieldDescriptor>> FIELDS = new ConcurrentHashMap<>();

  private DeclaredLevels() {}

  /**
   * Returns the highest level that is declared for a field or enum value that the message contains
   * at any depth, or 0 if there is none.
   */
  static int neededBy(Message message) {
    int level = 0;
    for (FieldDescriptor field :
        FIELDS.computeIfAbsent(message.getDescriptorForType(), DeclaredLevels::selectFields)) {
      if (field.isRepeated() ? message.getRepeatedFieldCount(field) > 0 : message.hasField(field)) {
        level = Math.max(level, Math.max(since(field), neededByValue(message.getField(field))));
      }
    }
    return level;
  }

  private static int neededByValue(Object value) {
    return switch (value) {
      case Message message -> neededBy(message);
      case EnumValueDescriptor constant -> since(constant);
      case List<?> list -> list.stream().mapToInt(DeclaredLevels::neededByValue).max().orElse(0);
      default -> 0;
    };
  }

  private static List<FieldDescriptor> selectFields(Descriptor type) {
    return type.getFields().stream().filter(field -> leadsToLevel(field, new HashSet<>())).toList();
  }

  private static boolean leadsToLevel(FieldDescriptor field, Set<Descriptor> visited) {
    return since(field) > 0
        || switch (field.getJavaType()) {
          case ENUM -> field.getEnumType().getValues().stream().anyMatch(value -> since(value) > 0);
          case MESSAGE ->
              visited.add(field.getMessageType())
                  && field.getMessageType().getFields().stream()
                      .anyMatch(inner -> leadsToLevel(inner, visited));
          default -> false;
        };
  }

  static int since(FieldDescriptor field) {
    return field.getOptions().getExtension(ProtoOptions.since);
  }

  static int since(EnumValueDescriptor value) {
    return value.getOptions().getExtension(ProtoOptions.valueSince);
  }
}
