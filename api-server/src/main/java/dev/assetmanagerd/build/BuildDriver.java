package dev.assetmanagerd.build;

import com.google.common.collect.Comparators;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.build.BuilderdException.Meaning;
import dev.assetmanagerd.builderd.v1.BuildJob;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.BuildAdvanced;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.settings.BuildSettings;
import io.grpc.Status;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the next step of a build, depending on its state in the registry. Used only by the
 * coordinator's thread.
 *
 * <p>A leader can die at any point without losing a build: it records that it will call builderd
 * before it does. A new leader that finds such a record does not know whether builderd got the
 * request. So it first waits for the result, and then repeats the request with the same key. A
 * builderd that honours the key does not start a second build. Until builderd has answered a key,
 * the build keeps it, even if it fails and is requested again.
 */
final class BuildDriver {
  private static final Logger log = LoggerFactory.getLogger(BuildDriver.class);
  private static final Duration LONGEST_POLL_PAUSE = Duration.ofSeconds(30);
  private static final Duration PROGRESS_PAUSE = Duration.ofSeconds(2);

  /** Pause before a step that could not be recorded is proposed again. */
  private static final Duration FAIL_PAUSE = Duration.ofSeconds(1);

  /** Without a report of the upload for this long, it has not begun, or its node has died. */
  private static final Duration UPLOAD_SILENCE = Duration.ofSeconds(10);

  private static final int NOTICEABLE_PERCENT = 5;
  private static final int NOT_FOUND_TIMES = 2;

  private final BuildSettings settings;
  private final Builderd builderd;
  private final BuildProposals proposals;
  private final BuildResults results;
  private final BuildThread thread;
  private final FailPoints failPoints;
  private final LongSupplier nanoTime;

  BuildDriver(
      BuildSettings settings,
      Builderd builderd,
      BuildProposals proposals,
      BuildResults results,
      BuildThread thread,
      FailPoints failPoints,
      LongSupplier nanoTime) {
    this.settings = settings;
    this.builderd = builderd;
    this.proposals = proposals;
    this.results = results;
    this.thread = thread;
    this.failPoints = failPoints;
    this.nanoTime = nanoTime;
  }

  /**
   * Takes the next step if one is due. Returns at once, while the step may continue.
   *
   * @param clusterMillis time of the cluster clock
   */
  void drive(Build build, LeaderBuildState work, long clusterMillis) {
    if (work.entered(build)) {
      enter(build, work);
    }
    Long failingSince = work.failingSinceNanos;
    if (failingSince != null && nanoTime.getAsLong() - failingSince < FAIL_PAUSE.toNanos()) {
      return;
    }
    if (!settings.enabled()) {
      fail(build, work, "automatic builds are switched off on the leader (BUILDERD_ENABLED)");
    } else if (clusterMillis >= build.getDeadlineMillis()) {
      fail(build, work, "not finished in time" + because(work, build));
    } else if (nanoTime.getAsLong() - work.pausedUntilNanos < 0) {
      return;
    } else {
      switch (build.getState()) {
        case STATE_WANTED -> begin(build, work, clusterMillis);
        case STATE_STARTING -> ask(build, work);
        case STATE_BUILDING -> poll(build, work);
        default -> log.warn("build {} has no step in state {}", build.getKey(), build.getState());
      }
    }
  }

  private void enter(Build build, LeaderBuildState work) {
    work.pollFailures = 0;
    work.notFound = 0;
    work.doneSinceNanos = null;
    switch (build.getState()) {
      case STATE_STARTING -> {
        work.unanswered = 0;
        work.answeredBuildId = null;
        boolean certainlyNotAsked = work.begunAttempt == build.getAttempt();
        // An earlier leader may have called builderd: give the result time to arrive.
        pause(
            work,
            certainlyNotAsked || BuildRows.isUnanswered(build)
                ? Duration.ZERO
                : settings.startGrace());
      }
      case STATE_BUILDING -> pause(work, settings.pollInterval());
      default -> {
        // Counted here, because the node that has lost an upload puts the build back, too.
        work.retries += build.getError().isEmpty() ? 0 : 1;
        pause(work, Duration.ZERO);
      }
    }
  }

  private void begin(Build build, LeaderBuildState work, long clusterMillis) {
    if (work.retries > settings.maxRetries()) {
      fail(build, work, build.getError());
      return;
    }
    if (clusterMillis < build.getNotBeforeMillis()) {
      return;
    }
    work.begunAttempt = build.getAttempt() + 1;
    thread.then(
        work,
        proposals.starting(build, work.term),
        advanced -> {
          if (advanced.getAdvanced()) {
            failPoints.hit(FailPoint.BUILD_AFTER_STARTING);
            work.entered(advanced.getBuild());
            enter(advanced.getBuild(), work);
            ask(advanced.getBuild(), work);
          }
        });
  }

  private void ask(Build build, LeaderBuildState work) {
    String answered = work.answeredBuildId;
    if (answered != null) {
      started(build, work, answered);
      return;
    }
    if (work.unanswered > settings.maxRetries()) {
      fail(
          build,
          work,
          "it is not known whether builderd accepted the build" + because(work, build));
      return;
    }
    boolean firstRequest = work.begunAttempt == build.getAttempt();
    work.begunAttempt = -1;
    work.unanswered++;
    pause(work, settings.startGrace());
    log.info(
        "asking builderd for {} (build {}, attempt {})",
        build.getImage(),
        build.getKey(),
        build.getAttempt());
    thread.then(
        work,
        builderd.create(
            BuilderdRequests.of(results.withLabels(build)), BuilderdRequests.requestKey(build)),
        created -> {
          failPoints.hit(FailPoint.BUILD_AFTER_CREATE);
          work.answeredBuildId = created.getBuildId();
          started(build, work, created.getBuildId());
        },
        failure ->
            onCreateFailure(build, work, firstRequest, BuilderdErrors.withoutAnswer(failure)));
  }

  private void started(Build build, LeaderBuildState work, String buildId) {
    pause(work, FAIL_PAUSE);
    thread.then(
        work,
        proposals.started(build, buildId, work.term),
        advanced -> failPoints.hit(FailPoint.BUILD_AFTER_STARTED));
  }

  private void onCreateFailure(
      Build build, LeaderBuildState work, boolean firstRequest, BuilderdException failure) {
    String why = String.valueOf(failure.getMessage());
    work.lastProblem = why;
    log.warn(
        "call to builderd failed: cannot build {}: {} ({})",
        build.getImage(),
        why,
        failure.meaning());
    // A new attempt has a new key, so it is safe only if no earlier request can have arrived.
    if (failure.meaning() == Meaning.NOT_TAKEN && firstRequest) {
      retry(build, work, why);
    } else if (failure.meaning() == Meaning.REFUSED) {
      // A proxy that turns this request away says nothing about an earlier one.
      fail(build, work, why, /* unanswered= */ !firstRequest && !failure.isAboutTheRequest());
    }
    // Otherwise builderd may have accepted the build. After the pause, either its result is there,
    // or the request is repeated.
  }

  private void poll(Build build, LeaderBuildState work) {
    pause(work, settings.pollInterval());
    thread.then(
        work,
        builderd.get(build.getBuildId()),
        job -> {
          work.pollFailures = 0;
          work.notFound = 0;
          onProgress(build, work, job);
        },
        failure -> onPollFailure(build, work, BuilderdErrors.withoutAnswer(failure)));
  }

  private void onProgress(Build build, LeaderBuildState work, BuildJob job) {
    switch (job.getState()) {
      case BUILD_STATE_COMPLETED -> complete(build, work, job);
      case BUILD_STATE_FAILED -> {
        String why = BuilderdErrors.clean(job.getErrorMessage());
        fail(build, work, "builderd could not build the image" + (why.isEmpty() ? "" : ": " + why));
      }
      case BUILD_STATE_CANCELLED -> fail(build, work, "the build was cancelled at builderd");
      default -> progress(build, work, job);
    }
  }

  private void complete(Build build, LeaderBuildState work, BuildJob job) {
    Long since = work.doneSinceNanos;
    if (since == null) {
      failPoints.hit(FailPoint.BUILD_BEFORE_COMPLETE);
    }
    String progress = build.getChangedAt() + " " + build.getPercent();
    if (since == null || !progress.equals(work.uploadProgress)) {
      since = nanoTime.getAsLong();
      work.doneSinceNanos = since;
      work.uploadProgress = progress;
    }
    // At a lower level, some nodes may not report the uploads that they receive.
    Duration patience =
        settings.autoRegister() && results.has(FormatFeature.REBUILDS)
            ? Comparators.min(UPLOAD_SILENCE, settings.uploadGrace())
            : settings.uploadGrace();
    boolean late = nanoTime.getAsLong() - since > patience.toNanos();
    thread.then(
        work,
        results.find(build, job, work.term),
        asset -> {
          if (asset.isPresent()) {
            thread.then(
                work,
                proposals.complete(build, asset.get(), work.term),
                advanced -> logComplete(build));
          } else if (late) {
            String why =
                "builderd reported that build %s is complete, but uploaded no asset, and no node has received its upload for %d s; see builderd's log"
                    .formatted(build.getBuildId(), patience.toSeconds());
            log.warn("the build of {} ({}): {}", build.getImage(), build.getKey(), why);
            thread.then(work, proposals.restart(build, why, work.term), advanced -> {});
          }
        },
        failure -> {
          work.lastProblem = BuilderdErrors.clean(Await.cause(failure).getMessage());
          log.warn("cannot get the result of build {}: {}", build.getBuildId(), work.lastProblem);
          if (BuildResults.isFinal(failure) || late) {
            fail(build, work, "cannot register the result: " + work.lastProblem);
          }
        });
  }

  private static void logComplete(Build build) {
    log.info("build {} of {} is complete", build.getBuildId(), build.getImage());
  }

  private void progress(Build build, LeaderBuildState work, BuildJob job) {
    int percent = Math.clamp(job.getProgressPercent(), 0, 100);
    String step = BuilderdErrors.clean(job.getCurrentStep());
    boolean noticeable =
        Math.abs(percent - build.getPercent()) >= NOTICEABLE_PERCENT
            || !step.equals(build.getCurrentStep());
    if (noticeable && nanoTime.getAsLong() - work.progressNanos >= PROGRESS_PAUSE.toNanos()) {
      work.progressNanos = nanoTime.getAsLong();
      thread.then(work, proposals.progress(build, percent, step, work.term), advanced -> {});
    }
  }

  private void onPollFailure(Build build, LeaderBuildState work, BuilderdException failure) {
    String why = String.valueOf(failure.getMessage());
    work.lastProblem = why;
    if (failure.code() == Status.Code.NOT_FOUND) {
      work.notFound++;
      // One NOT_FOUND may come from a builderd that forgets a build as soon as it has uploaded the
      // result.
      if (work.notFound >= NOT_FOUND_TIMES) {
        retry(build, work, "builderd does not know build " + build.getBuildId());
      }
      return;
    }
    if (work.pollFailures == 0) {
      log.warn(
          "call to builderd failed: cannot get the progress of build {}: {}",
          build.getBuildId(),
          why);
    }
    work.pollFailures++;
    pause(work, new Backoff(settings.pollInterval(), LONGEST_POLL_PAUSE).pause(work.pollFailures));
  }

  private void retry(Build build, LeaderBuildState work, String why) {
    if (work.retries >= settings.maxRetries()) {
      fail(build, work, why, /* unanswered= */ false);
      return;
    }
    thread.then(work, proposals.retry(build, work.retries, why, work.term), advanced -> {});
  }

  private void fail(Build build, LeaderBuildState work, String why) {
    boolean asked = build.getState() == Build.State.STATE_STARTING;
    fail(build, work, why, /* unanswered= */ asked);
  }

  private void fail(Build build, LeaderBuildState work, String why, boolean unanswered) {
    log.warn("the build of {} ({}) failed: {}", build.getImage(), build.getKey(), why);
    work.failingSinceNanos = nanoTime.getAsLong();
    thread.then(
        work,
        proposals.fail(
            build,
            BuilderdErrors.clean(why),
            unanswered && results.has(FormatFeature.REBUILDS),
            work.term),
        (BuildAdvanced advanced) -> {});
  }

  private static String because(LeaderBuildState work, Build build) {
    String problem = work.lastProblem.isEmpty() ? build.getError() : work.lastProblem;
    return problem.isEmpty() ? "" : "; last: " + problem;
  }

  private void pause(LeaderBuildState work, Duration duration) {
    work.pausedUntilNanos = nanoTime.getAsLong() + duration.toNanos();
  }
}
