package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.image.ImageCheck;
import java.time.Duration;

/**
 * Settings for registering assets.
 *
 * @param backend the backend that assets in the configured store are recorded with
 * @param maxBytes size of the largest asset
 * @param fetchTimeout how long to wait for an asset's bytes if the caller sent no deadline
 * @param check what to do about files that cannot boot
 */
public record AssetSettings(
    StorageBackend backend, long maxBytes, Duration fetchTimeout, ImageCheck check) {}
