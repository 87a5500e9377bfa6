package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.log.v1.Outcome;

/**
 * The outcome of a command.
 *
 * @param outcome the reply of the state machine
 * @param index log index of the command's entry
 */
public record CommittedOutcome(Outcome outcome, long index) {}
