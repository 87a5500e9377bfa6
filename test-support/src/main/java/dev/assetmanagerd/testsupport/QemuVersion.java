package dev.assetmanagerd.testsupport;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

/** The versions of QEMU that saves are tested with. */
public enum QemuVersion {
  /** The one on the PATH. In CI, it is that of Debian 12, the oldest that is supported. */
  INSTALLED,
  /** That of Debian's testing suite, as {@code cluster-tests/pull/fetch-newest-qemu} unpacks it. */
  NEWEST;

  /** Returns the executable. Skips the test if the newest version has not been fetched. */
  public String program() {
    if (this == INSTALLED) {
      return "qemu-system-x86_64";
    }
    String directory = System.getenv("ASSETMANAGERD_TEST_NEWEST_QEMU");
    assumeTrue(directory != null, "needs ASSETMANAGERD_TEST_NEWEST_QEMU");
    return directory + "/qemu-system-x86_64";
  }
}
