package dev.assetmanagerd.oci;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.ByteSource;
import com.google.gson.Gson;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;

/** Reads what registries send as JSON. */
public final class RegistryJson {
  private static final int MAX_BYTES = 4 << 20;

  private RegistryJson() {}

  public static byte[] read(InputStream in) throws IOException {
    byte[] bytes = in.readNBytes(MAX_BYTES + 1);
    if (bytes.length > MAX_BYTES) {
      throw ImageSourceErrors.unusable(
          "the registry or the archive has more than %d MiB of JSON".formatted(MAX_BYTES >> 20));
    }
    return bytes;
  }

  static <T> T parse(ByteSource file, Class<T> type) throws IOException {
    try (InputStream in = file.openStream()) {
      return parse(read(in), type);
    }
  }

  static ByteSource write(Object value) {
    return ByteSource.wrap(new Gson().toJson(value).getBytes(UTF_8));
  }

  public static <T> T parse(byte[] json, Class<T> type) {
    try {
      return Objects.requireNonNull(new Gson().fromJson(new String(json, UTF_8), type));
    } catch (RuntimeException e) { // Gson wraps what a constructor throws in a plain one
      throw ImageSourceErrors.unusable(
          "the registry or the archive has an invalid " + type.getSimpleName());
    }
  }
}
