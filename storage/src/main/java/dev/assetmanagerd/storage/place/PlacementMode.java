package dev.assetmanagerd.storage.place;

/** How a placed file will be used. */
public enum PlacementMode {
  /** Writable: never shares an inode with the source, but shares extents if the file system can. */
  COPY,

  /**
   * Read-only: a hard link to the source if the file system and the source's permissions allow it,
   * else a read-only clone or copy.
   */
  LINK,

  /**
   * Read-only, but never a hard link, because permissions do not stop a VMM that runs as root.
   * Everybody can read it, as with a link.
   */
  READ_ONLY_COPY
}
