package dev.assetmanagerd.storage.file;

import java.io.IOException;

/**
 * Repeats calls that fail because an NFS server no longer knows a file handle.
 *
 * <p>This happens if the client has cached the handle of a file or directory that another host
 * replaced. Repeating the call looks the path up again, so there is no need to wait.
 */
public final class StaleNfsHandleRetry {
  /** Number of attempts before the failure is thrown. */
  public static final int MAX_ATTEMPTS = 4;

  private StaleNfsHandleRetry() {}

  /** A call that may fail with a stale handle and may be repeated. */
  @FunctionalInterface
  public interface IoCall<T> {
    T run() throws IOException;
  }

  /** A call without a result. */
  @FunctionalInterface
  public interface IoAction {
    void run() throws IOException;

    default IoCall<Boolean> asCall() {
      return () -> {
        run();
        return true;
      };
    }
  }

  /**
   * Runs the call, and repeats it while the handle is stale, up to {@link #MAX_ATTEMPTS} attempts.
   */
  public static <T> T retrying(IoCall<T> call) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.run();
      } catch (IOException e) {
        if (attempt == MAX_ATTEMPTS || DiskFailure.of(e) != DiskFailure.STALE_HANDLE) {
          throw e;
        }
      }
    }
  }

  /** Like {@link #retrying(IoCall)}, for calls without a result. */
  public static void retryingAction(IoAction action) throws IOException {
    retrying(action.asCall());
  }
}
