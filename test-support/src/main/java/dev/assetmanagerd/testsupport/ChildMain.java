package dev.assetmanagerd.testsupport;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;

/**
 * Main class of the server's process. Runs the server's own main method, and ends the process when
 * its parent has ended for any reason.
 */
final class ChildMain {
  /** With this property, the process also waits until its working directory is deleted. */
  static final String OUTLIVES_PARENT = "outlives-parent";

  private ChildMain() {}

  public static void main(String[] args) throws ReflectiveOperationException {
    Thread watch = new Thread(ChildMain::endWithParent, "parent-watch");
    watch.setDaemon(true);
    watch.start();
    try {
      Class.forName(args[0])
          .getMethod("main", String[].class)
          .invoke(null, (Object) Arrays.copyOfRange(args, 1, args.length));
    } catch (InvocationTargetException e) {
      System.err.println("The server failed: " + e.getCause());
      System.exit(1);
    }
  }

  private static void endWithParent() {
    try {
      while (System.in.read() >= 0) {
        // Nothing is ever sent.
      }
    } catch (IOException e) {
      System.err.println("The parent is gone: " + e);
    }
    while (Boolean.getBoolean(OUTLIVES_PARENT) && Files.exists(Path.of("").toAbsolutePath())) {
      LockSupport.parkNanos(500_000_000);
    }
    Runtime.getRuntime().halt(0);
  }
}
