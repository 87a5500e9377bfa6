package dev.assetmanagerd.agent.save.vmm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.storage.place.VmFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * What {@code /proc} shows of the process that listens on a VMM's socket.
 *
 * @param pid 0 if the process is outside this agent's PID namespace
 */
record VmmProcess(int pid) {
  private static final Pattern FILE_SIZE_LIMIT = Pattern.compile("Max file size +(\\S+) .*");

  /** A line of "maps" has addresses, permissions, an offset, a device and then the inode. */
  private static final Pattern MAPPED_INODE = Pattern.compile("(?s)(?:\\S+ ){4}([0-9]+).*");

  /** The size of the largest file that it may write. Empty if the process is hidden. */
  Optional<Long> maxFileBytes() {
    try (Stream<String> limits = valuesOf("limits", FILE_SIZE_LIMIT)) {
      return limits
          .findFirst()
          .map(bytes -> Optional.ofNullable(Longs.tryParse(bytes)).orElse(Long.MAX_VALUE));
    } catch (IOException | UncheckedIOException e) {
      return Optional.empty();
    }
  }

  /**
   * Returns false if the process certainly does not map a file. The mappings of another user are
   * hidden without CAP_SYS_PTRACE, but a lease still shows whether any process uses the file.
   */
  boolean mayMap(VmFile file) {
    // Btrfs and overlayfs show another device here than in stat(2), so only inodes are compared.
    try (Stream<String> inodes = valuesOf("maps", MAPPED_INODE)) {
      return inodes.anyMatch(Long.toUnsignedString(file.inodeNumber())::equals);
    } catch (IOException | UncheckedIOException e) {
      return !file.isUnused();
    }
  }

  @SuppressWarnings("StreamResourceLeak") // the caller closes it
  private Stream<String> valuesOf(String file, Pattern line) throws IOException {
    return Files.lines(Path.of("/proc/" + pid, file), ISO_8859_1)
        .map(line::matcher)
        .filter(Matcher::matches)
        .map(match -> match.group(1));
  }
}
