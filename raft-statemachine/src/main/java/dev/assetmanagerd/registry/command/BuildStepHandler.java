package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.log.v1.AdvanceBuild;
import dev.assetmanagerd.log.v1.AdvanceBuild.StepCase;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.log.v1.Build.State;
import dev.assetmanagerd.log.v1.BuildAdvanced;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetStatusChecks;
import dev.assetmanagerd.registry.table.BuildRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Applies the state transitions of a build.
 *
 * <pre>
 *            ┌──────────── retry ────────────┐
 *            ▼                               │
 *   WANTED ──starting──▶ STARTING ──started──▶ BUILDING ──complete──▶ COMPLETED
 *                          │ ▲ └─starting┘       │                       ▲
 *                          └─────────────────────┴── an asset comes ─────┘
 *   any of the three ──fail──▶ FAILED
 * </pre>
 *
 * <p>Each step names its attempt. A late or repeated step does not match, and changes nothing.
 */
record BuildStepHandler(Transaction tx) {
  private static final Set<State> ASKED = EnumSet.of(State.STATE_STARTING, State.STATE_BUILDING);
  private static final Set<State> UNFINISHED =
      EnumSet.of(State.STATE_WANTED, State.STATE_STARTING, State.STATE_BUILDING);

  static final RegistryFeature<BuildStepHandler> FEATURE =
      new RegistryFeature<>(
          BuildStepHandler::new,
          List.of(
              command(
                  AdvanceBuild.class,
                  FormatFeature.BASE,
                  AuditEventDefinition.noIds(),
                  BuildStepHandler::advance)),
          List.of());

  Outcome advance(AdvanceBuild command) {
    Outcome malformed = malformed(command);
    if (malformed != null) {
      return malformed;
    }
    Optional<Build> found = tx.builds().find(command.getKey());
    if (found.isEmpty()) {
      return Rejections.rejected(
          Rule.RULE_BUILD_NOT_FOUND, "key", "no build has the key \"" + command.getKey() + "\"");
    }
    Build before = found.get();
    if (before.getAttempt() != command.getAttempt() || !fits(before, command)) {
      return advanced(before, false);
    }
    if (command.hasComplete()) {
      Outcome missing = AssetStatusChecks.notAvailable(tx.sql, command.getComplete().getAssetId());
      if (missing != null) {
        return missing;
      }
    }
    Build after = after(before.toBuilder(), command);
    tx.builds().update(after);
    tx.counters().buildMoved(after.getState());
    return advanced(after, true);
  }

  private static @Nullable Outcome malformed(AdvanceBuild command) {
    return switch (command.getStepCase()) {
      case STARTED ->
          command.getStarted().getBuildId().isEmpty()
              ? Rejections.invalid("started.build_id", "the build id from builderd is missing")
              : null;
      case PROGRESS -> {
        int percent = command.getProgress().getPercent();
        yield percent < 0 || percent > 100
            ? Rejections.invalid("progress.percent", percent + " is not between 0 and 100")
            : null;
      }
      case RETRY -> notNegative("retry.after_millis", command.getRetry().getAfterMillis());
      case FAIL -> notNegative("fail.keep_millis", command.getFail().getKeepMillis());
      case STEP_NOT_SET -> Rejections.invalid("step", "the command has no step");
      case STARTING, COMPLETE -> null;
    };
  }

  private static @Nullable Outcome notNegative(String field, long millis) {
    return millis < 0 ? Rejections.invalid(field, millis + " is negative") : null;
  }

  private boolean fits(Build build, AdvanceBuild command) {
    State state = build.getState();
    return switch (command.getStepCase()) {
      case STARTING ->
          state == State.STATE_STARTING
              || (state == State.STATE_WANTED && tx.clockMillis() >= build.getNotBeforeMillis());
      case STARTED -> state == State.STATE_STARTING;
      case PROGRESS -> state == State.STATE_BUILDING;
      case RETRY, COMPLETE -> ASKED.contains(state);
      case FAIL -> UNFINISHED.contains(state);
      case STEP_NOT_SET -> false;
    };
  }

  private Build after(Build.Builder build, AdvanceBuild command) {
    build.setChangedAt(tx.wallSeconds());
    if (command.getStepCase() != StepCase.PROGRESS) {
      build.setSinceMillis(tx.clockMillis());
    }
    return switch (command.getStepCase()) {
      case STARTING ->
          build
              .setState(State.STATE_STARTING)
              .setAttempt(Math.addExact(build.getAttempt(), 1))
              .clearBuildId()
              .clearPercent()
              .clearCurrentStep()
              .clearNotBeforeMillis()
              .build();
      case STARTED ->
          build
              .setState(State.STATE_BUILDING)
              .setBuildId(command.getStarted().getBuildId())
              .clearCurrentStep()
              .clearError()
              .build();
      case PROGRESS ->
          build
              .setPercent(command.getProgress().getPercent())
              .setCurrentStep(command.getProgress().getCurrentStep())
              .build();
      case RETRY -> retried(build, command.getRetry());
      case COMPLETE -> new BuildHandler(tx).completed(build, command.getComplete().getAssetId());
      case FAIL -> failed(build, command.getFail());
      case STEP_NOT_SET -> throw new IllegalStateException("the step was not checked");
    };
  }

  /**
   * Returns the build to the WANTED state for another attempt. Keeps builderd's build id, which
   * identifies the abandoned attempt's result if that still arrives.
   */
  private Build retried(Build.Builder build, AdvanceBuild.Retry retry) {
    if (build.getState() == State.STATE_STARTING) {
      build.clearCurrentStep();
    }
    return build
        .setState(State.STATE_WANTED)
        .setError(retry.getError())
        .setNotBeforeMillis(tx.after(retry.getAfterMillis()))
        .build();
  }

  private Build failed(Build.Builder build, AdvanceBuild.Fail fail) {
    if (build.getState() == State.STATE_STARTING) {
      build.setCurrentStep(fail.getUnanswered() ? BuildRows.UNANSWERED : "");
    }
    return build
        .setState(State.STATE_FAILED)
        .setError(fail.getError())
        .setFailures(Math.addExact(build.getFailures(), 1))
        .setNotBeforeMillis(tx.after(fail.getKeepMillis()))
        .build();
  }

  private static Outcome advanced(Build build, boolean advanced) {
    return Outcome.newBuilder()
        .setBuildAdvanced(BuildAdvanced.newBuilder().setBuild(build).setAdvanced(advanced))
        .build();
  }
}
