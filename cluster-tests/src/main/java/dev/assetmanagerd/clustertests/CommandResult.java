package dev.assetmanagerd.clustertests;

/**
 * The result of a finished command.
 *
 * @param output everything that the command printed
 */
public record CommandResult(int exitCode, String output) {}
