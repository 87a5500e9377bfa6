package dev.assetmanagerd.testsupport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import org.junit.jupiter.api.Test;

class NoSkippedTestsTest {
  @Test
  void missingToolFailsTheTest() {
    assertThat(NoSkippedTests.asFailure(catchThrowable(() -> assumeTrue(false, "needs curl"))))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("needs curl");
    assertThat(
            NoSkippedTests.asFailure(catchThrowable(() -> assumeThat("nobody").isEqualTo("root"))))
        .isInstanceOf(AssertionError.class);
  }

  @Test
  void caseThatDoesNotApplyIsStillSkipped() {
    Throwable skipped = catchThrowable(() -> assumeTrue(false, "does not apply to root"));

    assertThat(NoSkippedTests.asFailure(skipped)).isSameAs(skipped);
  }
}
