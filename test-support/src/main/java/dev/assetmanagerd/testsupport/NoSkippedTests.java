package dev.assetmanagerd.testsupport;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.opentest4j.TestAbortedException;

/**
 * Fails a test that lacks a tool or a right, if ASSETMANAGERD_TEST_STRICT is set. A test may still
 * be skipped with a reason that has the words "does not apply". JUnit finds this class by itself.
 */
public final class NoSkippedTests
    implements TestExecutionExceptionHandler, LifecycleMethodExecutionExceptionHandler {
  private static final boolean STRICT = System.getenv("ASSETMANAGERD_TEST_STRICT") != null;

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    throw STRICT ? asFailure(thrown) : thrown;
  }

  @Override
  public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  @Override
  public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    handleTestExecutionException(context, thrown);
  }

  static Throwable asFailure(Throwable thrown) {
    return thrown instanceof TestAbortedException && !thrown.toString().contains("does not apply")
        ? new AssertionError("CI skips no test: " + thrown.getMessage(), thrown)
        : thrown;
  }
}
