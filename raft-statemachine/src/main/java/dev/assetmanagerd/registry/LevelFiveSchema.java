package dev.assetmanagerd.registry;

import java.util.List;

/** The migration from format level 4 to 5. */
final class LevelFiveSchema {
  static final int LEVEL = 5;

  static final List<List<String>> STEPS = List.of();

  private LevelFiveSchema() {}
}
