package dev.assetmanagerd.cli.base;

import com.google.common.base.Strings;
import java.nio.file.Path;

/** The variables of the user's shell that are not the default of an option. */
public final class UserEnvironment {
  private UserEnvironment() {}

  /** Empty if the variable is not set. */
  public static String get(String name) {
    return Strings.nullToEmpty(System.getenv(name));
  }

  /** Expands a leading {@code ~/}, as a shell would. */
  public static String withHome(String path) {
    String home = get("HOME").isEmpty() ? System.getProperty("user.home") : get("HOME");
    return path.startsWith("~/") ? Path.of(home, path.substring(2)).toString() : path;
  }
}
