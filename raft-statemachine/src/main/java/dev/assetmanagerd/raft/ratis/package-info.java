/**
 * Configures Apache Ratis, exports its metrics, and works around bugs in version 3.3.0.
 *
 * <p>Start with {@code RatisConfig}. Each workaround says what goes wrong without it, where the bug
 * is reported or which tests reproduce it, and when the workaround can be deleted.
 *
 * <p>Most of this code runs on Ratis's gRPC and log appender threads. The node's timers drive
 * {@code EarlyElection}, {@code ConnectionWatchdog} and {@code StateMachinePauseWatchdog}.
 */
@NullMarked
package dev.assetmanagerd.raft.ratis;

import org.jspecify.annotations.NullMarked;
