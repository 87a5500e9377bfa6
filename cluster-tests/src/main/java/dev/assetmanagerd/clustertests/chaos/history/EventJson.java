package dev.assetmanagerd.clustertests.chaos.history;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializationContext;
import com.google.gson.JsonDeserializer;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonSerializationContext;
import com.google.gson.JsonSerializer;
import java.lang.reflect.Type;
import java.util.Objects;

/** Converts events to and from lines of JSON, whose fields are those of the records. */
final class EventJson {
  /** Equal strings share one object. Otherwise half an hour of events would not fit into memory. */
  private static final JsonDeserializer<String> INTERNED =
      (json, type, context) -> json.getAsString().intern();

  private static final Gson GSON =
      new GsonBuilder()
          .disableHtmlEscaping()
          .registerTypeAdapter(String.class, INTERNED)
          .registerTypeAdapter(HistoryEvent.class, new SealedInterface())
          .registerTypeAdapter(Outcome.class, new SealedInterface())
          .create();

  private EventJson() {}

  static String toJson(HistoryEvent event) {
    return GSON.toJson(event, HistoryEvent.class);
  }

  static HistoryEvent fromJson(String line) {
    return Objects.requireNonNull(GSON.fromJson(line, HistoryEvent.class));
  }

  /** Puts a value under the name of its class, as in <code>{"Fail": {"code": ...}}</code>. */
  private static final class SealedInterface
      implements JsonSerializer<Object>, JsonDeserializer<Object> {
    @Override
    public JsonElement serialize(Object value, Type type, JsonSerializationContext context) {
      JsonObject json = new JsonObject();
      json.add(value.getClass().getSimpleName(), context.serialize(value));
      return json;
    }

    @Override
    public Object deserialize(JsonElement json, Type type, JsonDeserializationContext context) {
      var value = json.getAsJsonObject().entrySet().iterator().next();
      for (Class<?> permitted : ((Class<?>) type).getPermittedSubclasses()) {
        if (permitted.getSimpleName().equals(value.getKey())) {
          return context.deserialize(value.getValue(), permitted);
        }
      }
      throw new JsonParseException(value.getKey() + " is no " + type.getTypeName());
    }
  }
}
