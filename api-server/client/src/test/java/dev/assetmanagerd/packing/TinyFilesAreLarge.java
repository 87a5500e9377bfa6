package dev.assetmanagerd.packing;

import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Lets the tiny files of a test class take the paths of large ones: layers, pieces, tables and
 * unread clones.
 */
public final class TinyFilesAreLarge implements BeforeAllCallback, AfterAllCallback {
  @Override
  public void beforeAll(ExtensionContext context) {
    System.setProperty(PackSizeThresholds.SMALL_PROPERTY, "256");
    System.setProperty(PackSizeThresholds.PIECE_PROPERTY, "500000");
  }

  @Override
  public void afterAll(ExtensionContext context) {
    System.clearProperty(PackSizeThresholds.SMALL_PROPERTY);
    System.clearProperty(PackSizeThresholds.PIECE_PROPERTY);
  }
}
