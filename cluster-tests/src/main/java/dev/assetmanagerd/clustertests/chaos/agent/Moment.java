package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;

/** The bytes that a guest had at one save, by the names of its files. */
record Moment(Map<String, ByteString> files) {
  ByteString file(String name) {
    return files.getOrDefault(name, ByteString.EMPTY);
  }

  /** Fails unless the directory has exactly these bytes. */
  void assertIsIn(Path directory, String snapshot) throws IOException {
    for (String name : files.keySet()) {
      Path file = directory.resolve(name);
      if (Files.notExists(file)) {
        throw new BrokenPromise(PauseRun.EXACT, snapshot + " lacks " + name + ", see " + directory);
      }
      int at = Arrays.mismatch(Files.readAllBytes(file), file(name).toByteArray());
      if (at >= 0) {
        throw new BrokenPromise(
            PauseRun.EXACT,
            "%s of %s differs from its pause at byte %d, see %s".formatted(name, snapshot, at, directory));
      }
    }
  }
}
