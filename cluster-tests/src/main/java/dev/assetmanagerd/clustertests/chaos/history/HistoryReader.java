package dev.assetmanagerd.clustertests.chaos.history;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Reads the files of a {@link HistoryWriter}. */
public final class HistoryReader {
  private HistoryReader() {}

  /**
   * Reads a whole history.
   *
   * @throws IOException if the file cannot be read or a line is not an event; the message names
   *     both
   */
  public static History read(Path file) throws IOException {
    List<Call> calls = new ArrayList<>();
    List<FaultEvent> faults = new ArrayList<>();
    try (BufferedReader lines = Files.newBufferedReader(file)) {
      int number = 0;
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        number++;
        HistoryEvent event = event(file, number, line);
        if (event instanceof Call call) {
          calls.add(call);
        } else {
          faults.add((FaultEvent) event);
        }
      }
    }
    return new History(calls, faults);
  }

  private static HistoryEvent event(Path file, int number, String line) throws IOException {
    try {
      return EventJson.fromJson(line);
    } catch (RuntimeException e) {
      throw new IOException("line %d of %s is no event: %s".formatted(number, file, line), e);
    }
  }
}
