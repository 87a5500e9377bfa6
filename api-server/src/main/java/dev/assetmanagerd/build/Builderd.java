package dev.assetmanagerd.build;

import dev.assetmanagerd.builderd.v1.BuildConfig;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.builderd.v1.CreateBuildResponse;
import java.util.concurrent.CompletableFuture;

/**
 * The service that builds images. Calls do not block. Their futures fail only with {@link
 * BuilderdException}. Thread-safe.
 */
public interface Builderd {
  /**
   * Requests a build.
   *
   * @param requestKey the same for all repetitions of one request, so that a builderd that honours
   *     it starts only one build
   */
  CompletableFuture<CreateBuildResponse> create(BuildConfig config, String requestKey);

  /** Returns the progress of a build. */
  CompletableFuture<BuildJob> get(String buildId);
}
