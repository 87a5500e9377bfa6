package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.channel.v1.Note;
import picocli.CommandLine.Option;

/** What the history of a channel or an image name says about a move. */
final class NoteOptions {
  @Option(
      names = "--reason",
      paramLabel = "TEXT",
      description = "The reason to record in the history.")
  private String reason = "";

  @Option(
      names = "--by",
      paramLabel = "WHO",
      description = "The author to record in the history. Default: the name of the user.")
  private String movedBy = System.getProperty("user.name", "");

  Note note() {
    return Note.newBuilder().setMovedBy(movedBy).setReason(reason).build();
  }
}
