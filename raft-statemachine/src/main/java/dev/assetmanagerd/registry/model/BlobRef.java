package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.api.v1.StorageBackend;

/**
 * The location of an asset's bytes.
 *
 * @param location path, key or URL, depending on the backend
 */
public record BlobRef(StorageBackend backend, String location) {}
