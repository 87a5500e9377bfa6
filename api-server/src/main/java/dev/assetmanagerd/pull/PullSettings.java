package dev.assetmanagerd.pull;

import dev.assetmanagerd.storage.http.HttpSourceOptions;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * Settings for pulls and the built-in builder.
 *
 * @param anyHost whether all hosts are allowed, whatever {@code web} lists
 * @param authFile a config.json of Docker
 * @param mirrors host, optional port and optional path, by registry
 * @param overlay an id or a channel, or "none"
 * @param directory holds the files of running builds
 */
public record PullSettings(
    HttpSourceOptions web,
    boolean anyHost,
    Optional<Path> authFile,
    Map<String, String> mirrors,
    String overlay,
    long freeBytes,
    long maxBytes,
    Path directory) {}
