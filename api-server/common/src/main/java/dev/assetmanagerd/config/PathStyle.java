package dev.assetmanagerd.config;

/** Whether requests to an object store name the bucket in their path. */
public enum PathStyle {
  AUTO,
  TRUE,
  FALSE
}
