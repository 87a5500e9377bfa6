package dev.assetmanagerd.storage.scrub;

/** What is scrubbed. */
public enum ScrubTarget {
  /** This node's cache. */
  CACHE,
  /** The shared store. */
  STORE
}
