package dev.assetmanagerd.pull;

import dev.assetmanagerd.oci.Platform;
import dev.assetmanagerd.rootfs.Program;
import org.jspecify.annotations.Nullable;

/** The configuration of a container image, as far as it is needed. Gson fills it. */
record ImageConfig(
    @Nullable String os,
    @Nullable String architecture,
    @Nullable String variant,
    @Nullable Program config) {
  Platform platform() {
    return new Platform(os, architecture, variant);
  }

  Program program() {
    return config == null ? Program.NONE : config;
  }
}
