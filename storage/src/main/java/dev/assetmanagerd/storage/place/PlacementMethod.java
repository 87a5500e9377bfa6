package dev.assetmanagerd.storage.place;

/** How a file was placed. */
public enum PlacementMethod {
  /** A hard link to the source. */
  LINKED,
  /** A separate file that shares the source's extents. */
  REFLINKED,
  /** A separate file with all bytes copied. */
  COPIED,
  /** A ready copy, made before it was requested. */
  READY,
  /** The right file was already in place. */
  UNCHANGED
}
