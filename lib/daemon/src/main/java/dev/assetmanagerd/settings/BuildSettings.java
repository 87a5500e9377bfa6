package dev.assetmanagerd.settings;

import java.net.URI;
import java.time.Duration;

/**
 * Settings for automatic builds.
 *
 * @param enabled whether missing images are built
 * @param builtIn whether the leader builds them, instead of builderd
 * @param endpoint of builderd, http or https
 * @param callTimeout of one call to builderd
 * @param timeout of one build, counted from the first request for it
 * @param autoRegister whether builderd uploads its results
 * @param maxRetries how often a build is requested again if builderd did not accept it or lost it,
 *     or if its upload broke off
 * @param retryDelay pause before the first retry; doubles for each further one
 * @param pollInterval pause between two questions for the progress of a build
 * @param startGrace how long to wait for the result if it is unknown whether builderd accepted the
 *     build; after that, the request is repeated
 * @param uploadGrace how long the asset may take to appear after builderd has reported the build as
 *     complete, if the leader cannot tell whether its upload is running
 * @param failureTtl how long requests get the failure of a build; doubles for each further failure
 *     in a row, up to an hour
 */
public record BuildSettings(
    boolean enabled,
    boolean builtIn,
    URI endpoint,
    Duration callTimeout,
    Duration timeout,
    boolean autoRegister,
    int maxRetries,
    Duration retryDelay,
    Duration pollInterval,
    Duration startGrace,
    Duration uploadGrace,
    Duration failureTtl) {}
