package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.testsupport.FakeFirecracker;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** Runs a {@link FakeFirecracker} in a VM's directory, and times the guest's pause. Thread-safe. */
final class SimulatedVmm implements Closeable {
  static final String SOCKET = "api.socket";

  /**
   * How long the guest was paused.
   *
   * @param writing the part that the VMM has spent on the snapshot
   */
  record Pause(Duration whole, Duration writing) {}

  private final FakeFirecracker vmm;
  private volatile long pausedAt;
  private volatile long resumedAt;
  private volatile Duration writing = Duration.ZERO;

  SimulatedVmm(Path directory, long memoryMib, FakeFirecracker.LargeGuest guest)
      throws IOException {
    vmm =
        new FakeFirecracker(
            directory,
            SOCKET,
            memoryMib,
            (memory, state, diff, flush) -> {
              long begin = System.nanoTime();
              guest.write(memory, state, diff, flush);
              writing = Duration.ofNanos(System.nanoTime() - begin);
            });
    vmm.version = "1.19.0";
    vmm.attach("disk");
    vmm.answers =
        (request, answer) -> {
          if (request.equals("PATCH /vm Paused")) {
            pausedAt = System.nanoTime();
          } else if (request.equals("PATCH /vm Resumed")) {
            resumedAt = System.nanoTime();
          }
          return answer;
        };
  }

  /** Returns the times of the last pause, which may still last. */
  Pause lastPause() {
    return new Pause(
        Duration.ofNanos((vmm.isPaused() ? System.nanoTime() : resumedAt) - pausedAt), writing);
  }

  @Override
  public void close() throws IOException {
    vmm.close();
  }
}
