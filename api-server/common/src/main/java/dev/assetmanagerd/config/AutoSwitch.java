package dev.assetmanagerd.config;

/** A switch whose default follows from other options. */
public enum AutoSwitch {
  AUTO,
  TRUE,
  FALSE
}
