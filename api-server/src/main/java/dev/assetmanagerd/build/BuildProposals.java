package dev.assetmanagerd.build;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.AdvanceBuild;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.BuildAdvanced;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.settings.BuildSettings;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Proposes the steps of builds as commands. A leader's step is valid only in its term. Thread-safe.
 */
final class BuildProposals {

  private static final Duration LONGEST_PAUSE = Duration.ofHours(1);

  /** For the steps that any node may report. Their attempt keeps them from counting too late. */
  static final long ANY_TERM = 0;

  private final RegistryAccess registry;
  private final BuildSettings settings;

  BuildProposals(RegistryAccess registry, BuildSettings settings) {
    this.registry = registry;
    this.settings = settings;
  }

  CompletableFuture<BuildAdvanced> starting(Build build, long term) {
    return propose(step(build).setStarting(AdvanceBuild.Starting.getDefaultInstance()), term);
  }

  CompletableFuture<BuildAdvanced> started(Build build, String buildId, long term) {
    return propose(
        step(build).setStarted(AdvanceBuild.Started.newBuilder().setBuildId(buildId)), term);
  }

  CompletableFuture<BuildAdvanced> progress(Build build, int percent, String step, long term) {
    return propose(
        step(build)
            .setProgress(
                AdvanceBuild.Progress.newBuilder().setPercent(percent).setCurrentStep(step)),
        term);
  }

  /**
   * @param retries number of earlier retries
   */
  CompletableFuture<BuildAdvanced> retry(Build build, int retries, String why, long term) {
    return propose(
        step(build)
            .setRetry(
                AdvanceBuild.Retry.newBuilder()
                    .setAfterMillis(doubled(settings.retryDelay(), retries).toMillis())
                    .setError(why)),
        term);
  }

  /** Puts back a build whose attempt was interrupted, to be tried again at once. */
  CompletableFuture<BuildAdvanced> restart(Build build, String why, long term) {
    return propose(step(build).setRetry(AdvanceBuild.Retry.newBuilder().setError(why)), term);
  }

  CompletableFuture<BuildAdvanced> complete(Build build, String assetId, long term) {
    return propose(
        step(build).setComplete(AdvanceBuild.Complete.newBuilder().setAssetId(assetId)), term);
  }

  CompletableFuture<BuildAdvanced> fail(Build build, String why, long term) {
    return fail(build, why, /* unanswered= */ false, term);
  }

  /**
   * @param unanswered whether the next request for the build must have the same key
   */
  CompletableFuture<BuildAdvanced> fail(Build build, String why, boolean unanswered, long term) {
    Duration keep = doubled(settings.failureTtl(), build.getFailures());
    return propose(step(build).setFail(failure(why, keep).setUnanswered(unanswered)), term);
  }

  /** Fails a build that queries must not start again soon. */
  CompletableFuture<BuildAdvanced> giveUp(Build build, String why, long term) {
    Duration keep = Comparators.max(settings.failureTtl(), LONGEST_PAUSE);
    return propose(step(build).setFail(failure(why, keep)), term);
  }

  private static AdvanceBuild.Fail.Builder failure(String why, Duration keep) {
    return AdvanceBuild.Fail.newBuilder().setError(why).setKeepMillis(keep.toMillis());
  }

  /**
   * Doubles a duration so many times, up to one hour, or up to its first value if that is longer.
   */
  static Duration doubled(Duration first, int times) {
    return new Backoff(first, Comparators.max(first, LONGEST_PAUSE)).pause(times);
  }

  private static AdvanceBuild.Builder step(Build build) {
    return AdvanceBuild.newBuilder().setKey(build.getKey()).setAttempt(build.getAttempt());
  }

  private CompletableFuture<BuildAdvanced> propose(AdvanceBuild.Builder step, long term) {
    Command.Builder command = Command.newBuilder().setOnlyInTerm(term).setAdvanceBuild(step);
    return registry
        .proposeToAnswer(
            CallScope.ofThisNode(), command, Deadlines.after(RegistryAccess.STEP_TIMEOUT))
        .thenApply(Outcome::getBuildAdvanced);
  }
}
