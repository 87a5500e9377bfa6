package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;

/** The bytes that a guest had at one save, by the names of its files. */
record GuestContentAtSave(Map<String, ByteString> files) {
  ByteString file(String name) {
    return files.getOrDefault(name, ByteString.EMPTY);
  }

  boolean hasMemory() {
    return files.containsKey(Guest.MEMORY);
  }

  GuestContentAtSave withoutMemory() {
    return new GuestContentAtSave(
        Map.of(Guest.KERNEL, file(Guest.KERNEL), Guest.DISK, file(Guest.DISK)));
  }

  /** Fails unless the directory has exactly these bytes. */
  void assertIsIn(Path directory, String snapshot) throws IOException {
    Optional<String> difference = differenceTo(directory);
    if (difference.isPresent()) {
      throw new BrokenPromise(
          SaveRun.EXACT, "%s: %s, see %s".formatted(snapshot, difference.get(), directory));
    }
  }

  Optional<String> differenceTo(Path directory) throws IOException {
    for (String name : files.keySet()) {
      Path file = directory.resolve(name);
      if (Files.notExists(file)) {
        return Optional.of(name + " is missing");
      }
      int at = Arrays.mismatch(Files.readAllBytes(file), file(name).toByteArray());
      if (at >= 0) {
        return Optional.of(name + " differs from its pause at byte " + at);
      }
    }
    return Optional.empty();
  }
}
