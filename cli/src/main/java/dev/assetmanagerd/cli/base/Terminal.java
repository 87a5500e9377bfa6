package dev.assetmanagerd.cli.base;

import com.google.common.primitives.Ints;
import dev.assetmanagerd.base.TimedProcess;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The terminal behind a standard stream, if there is one. */
public enum Terminal {
  INPUT(0),
  OUTPUT(1),
  ERROR(2);

  private static final int USUAL_WIDTH = 80;

  private final int descriptor;

  Terminal(int descriptor) {
    this.descriptor = descriptor;
  }

  public boolean exists() {
    try {
      String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
      return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty");
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  /** The number of columns: that of the terminal, else COLUMNS, else 80. */
  int width() {
    String columns = exists() ? askStty() : "";
    Integer width = Ints.tryParse(columns.isEmpty() ? UserEnvironment.get("COLUMNS") : columns);
    return width == null || width < 10 ? USUAL_WIDTH : width;
  }

  /** Java cannot ask by itself, and the C library takes longer to link than stty takes to run. */
  private String askStty() {
    ProcessBuilder stty =
        this == OUTPUT
            ? new ProcessBuilder("sh", "-c", "exec stty size <&1 >&2")
                .redirectOutput(ProcessBuilder.Redirect.INHERIT)
            : new ProcessBuilder("sh", "-c", "exec stty size <&2 2>&-")
                .redirectError(ProcessBuilder.Redirect.INHERIT);
    try (TimedProcess program = TimedProcess.start("stty", stty, Duration.ofSeconds(5))) {
      Process process = program.process();
      try (InputStream answer =
          this == OUTPUT ? process.getErrorStream() : process.getInputStream()) {
        String size = new String(answer.readAllBytes(), StandardCharsets.UTF_8).strip();
        return size.matches("\\d+ [1-9]\\d*") ? size.substring(size.indexOf(' ') + 1) : "";
      }
    } catch (IOException e) {
      return "";
    }
  }

  /** How many columns a text takes. */
  static int widthOf(String text) {
    int width = 0;
    for (int i = 0; i < text.length(); i++) {
      width += widthOf(text.charAt(i));
    }
    return width;
  }

  /** East Asian characters take two columns. So do emoji, as two chars. */
  private static int widthOf(char character) {
    return (character >= 0x2e80 && character < 0xd7a4)
            || (character >= 0xff01 && character < 0xff61)
        ? 2
        : 1;
  }

  /** Replaces the middle of a text that is too wide by a gap of one column. */
  static String truncate(String text, int width, String gap) {
    if (widthOf(text) <= width) {
      return text;
    }
    int left = width - 1;
    int tail = text.length();
    while (widthOf(text.substring(tail - 1)) <= (width - 1) / 2) {
      left -= widthOf(text.charAt(--tail));
    }
    int head = 0;
    while (widthOf(text.charAt(head)) <= left) {
      left -= widthOf(text.charAt(head++));
    }
    return TextTable.shown(text.substring(0, head) + gap + text.substring(tail));
  }

  /** Keeps the part of a text around an index, with a gap at each end that is cut. */
  static String around(String text, int index, int width, String gap) {
    int from = Math.max(0, index - (width - 2) / 3);
    StringBuilder part = new StringBuilder(from > 0 ? gap : "");
    int left = width - part.length() - 1;
    int end = from;
    while (end < text.length() && widthOf(text.charAt(end)) <= left) {
      left -= widthOf(text.charAt(end));
      part.append(text.charAt(end++));
    }
    return TextTable.shown(part + (end < text.length() ? gap : ""));
  }
}
