package dev.assetmanagerd.clustertests.chaos.history;

/**
 * What a call is about. Each topic has its own model. Only calls with {@link Terms#CANDIDATES}
 * belong to two.
 */
public enum Topic {
  /** An asset and its leases. */
  ASSET,
  /** A channel and its target. */
  CHANNEL,
  /** The labels of a pair of assets. */
  LABELS,
  /** An asset that is deleted and brought back. */
  UNDELETING,
  /** The signatures of an asset. */
  SIGNATURES,
  /** An image that hosts prefetch, copy and evict, and whose source is damaged and restored. */
  IMAGE,
  /** A set and its members, which the clients check themselves. */
  SET,
  /** Setting up and tidying up, which no model explains. */
  NONE
}
