package dev.assetmanagerd.agent.snapshot.inventory;

import dev.assetmanagerd.call.ApiErrors;
import io.grpc.StatusRuntimeException;
import java.util.stream.Stream;

/** Formats the errors and warnings of a save. Each %s stands for a name, which is quoted. */
public final class SaveMessages {
  private SaveMessages() {}

  public static StatusRuntimeException rejected(String text, String... names) {
    return ApiErrors.failedPrecondition(quoting(text, names));
  }

  public static String quoting(String text, String... names) {
    return text.formatted(Stream.of(names).map(ApiErrors::quoted).toArray());
  }
}
