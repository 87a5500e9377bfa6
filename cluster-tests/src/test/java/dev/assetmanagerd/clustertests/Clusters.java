package dev.assetmanagerd.clustertests;

import com.google.common.io.Closer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Starts clusters for tests, prints their nodes' output when a test fails, and stops them after the
 * test (in an instance field) or after the class (in a static field). Only the cluster that tests
 * share keeps running, until a test starts another one.
 */
final class Clusters
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  private static final Path ROOT = Path.of("target", "clusters").toAbsolutePath();

  /** A cluster from an earlier test, for the next test that calls {@link #running}. */
  private static @Nullable TestCluster spare;

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(Clusters::endSpare));
  }

  private final List<TestCluster> open = new ArrayList<>();
  private @Nullable TestCluster shared;
  private @Nullable String testName;
  private boolean perClass;
  private boolean failed;

  /** Starts a cluster with the product's defaults. */
  TestCluster start(int nodes) {
    return start(nodes, options -> options);
  }

  /** Starts a cluster with other settings. */
  TestCluster start(int nodes, UnaryOperator<ClusterOptions> change) {
    endSpare(); // idle nodes would soon cost more than starting them again
    TestCluster cluster = TestCluster.start(change.apply(ClusterOptions.of(nodes, directory())));
    open.add(cluster);
    return cluster;
  }

  /**
   * Returns three nodes with the product's defaults. Earlier tests may have used them, so there may
   * be assets. The test must leave all three running as voters.
   */
  TestCluster running() {
    TestCluster left = spare;
    spare = null;
    if (left != null) {
      open.add(left);
    }
    shared = left != null && isWhole(left) ? left : start(3);
    return shared;
  }

  private static boolean isWhole(TestCluster cluster) {
    return cluster.nodes().stream().allMatch(node -> node.isResponsive() && node.isReady())
        && new Membership(cluster).roles().equals(List.of("n1 voter", "n2 voter", "n3 voter"));
  }

  private static void endSpare() {
    if (spare != null) {
      spare.close();
      spare.discardData();
      spare = null;
    }
  }

  /** Prepares a cluster whose nodes the test starts itself. */
  TestCluster prepare(int nodes) {
    return prepare(nodes, options -> options);
  }

  /** Does the same with other settings. */
  TestCluster prepare(int nodes, UnaryOperator<ClusterOptions> change) {
    endSpare();
    TestCluster cluster = TestCluster.prepare(change.apply(ClusterOptions.of(nodes, directory())));
    open.add(cluster);
    return cluster;
  }

  private Path directory() {
    return ROOT.resolve(testName + "-" + open.size() + "-" + System.nanoTime());
  }

  /** Returns the class's only cluster, which is started at the first call. For a static field. */
  TestCluster shared(int nodes, UnaryOperator<ClusterOptions> change) {
    return open.isEmpty() ? start(nodes, change) : open.getFirst();
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    perClass = true;
    testName = context.getRequiredTestClass().getSimpleName();
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    if (!perClass) {
      testName =
          context.getRequiredTestClass().getSimpleName()
              + "-"
              + context.getRequiredTestMethod().getName();
    }
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    if (context.getExecutionException().isPresent()) {
      failed = true;
      System.out.println("FAILED " + context.getDisplayName());
      open.forEach(cluster -> System.out.println(cluster.evidence()));
    }
    if (!perClass) {
      closeAll();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    closeAll();
  }

  private void closeAll() throws IOException {
    if (shared != null && !failed) {
      open.remove(shared);
      spare = shared;
    }
    shared = null;
    try {
      try (Closer all = Closer.create()) {
        open.forEach(cluster -> all.register(cluster::close));
      }
      if (!failed) {
        open.forEach(TestCluster::discardData);
      }
    } finally {
      open.clear(); // or a repeated test would start with them
    }
  }
}
