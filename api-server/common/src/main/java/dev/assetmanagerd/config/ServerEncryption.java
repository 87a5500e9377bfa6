package dev.assetmanagerd.config;

/** The encryption that requests ask of an object store. */
public enum ServerEncryption {
  BUCKET,
  AES256,
  KMS
}
