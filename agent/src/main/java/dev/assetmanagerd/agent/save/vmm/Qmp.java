package dev.assetmanagerd.agent.save.vmm;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.storage.file.LibC;
import java.time.Duration;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** A session of QEMU's machine protocol. For one thread. */
final class Qmp {
  record Request(String command, String id) {}

  private final VmmConnection connection;
  private final long majorVersion;

  /** A late answer to an earlier client must not pass for ours. */
  private final String idPrefix = UUID.randomUUID() + "-";

  private int requests;

  /**
   * @param firstLine of QEMU's greeting
   */
  Qmp(VmmConnection connection, String firstLine) {
    this.connection = connection;
    this.majorVersion = message(firstLine).get("QMP").get("version").get("qemu").number("major");
    call("qmp_capabilities", "");
  }

  long majorVersion() {
    return majorVersion;
  }

  /** How long QEMU may take for one request. */
  Duration timeout() {
    return connection.timeout;
  }

  /**
   * @param arguments the members of a JSON object
   */
  @CanIgnoreReturnValue
  Json call(String command, String arguments) {
    return await(send(command, arguments, null));
  }

  Request send(String command, String arguments, LibC.@Nullable Descriptor passed) {
    Request request = new Request(command, idPrefix + requests++);
    connection.send(
        "{\"execute\": \"%s\", \"arguments\": {%s}, \"id\": \"%s\"}\n"
            .formatted(command, arguments, request.id()),
        passed);
    return request;
  }

  /** Returns the result of a request, and skips events and the answers to earlier requests. */
  Json await(Request request) {
    connection.allow(timeout());
    while (true) {
      Json answer = message(connection.line());
      if (answer.text("id").equals(request.id())) {
        if (!answer.has("return")) {
          throw VmmConnection.refused(request.command(), answer.get("error").text("desc"));
        }
        return answer.get("return");
      }
    }
  }

  /** With -qmp-pretty, a message has many lines, and only its outer braces are not indented. */
  private Json message(String firstLine) {
    StringBuilder text = new StringBuilder(firstLine);
    for (String line = firstLine; firstLine.equals("{") && !line.equals("}"); text.append(line)) {
      line = connection.line();
    }
    return Json.parse(text.toString());
  }
}
