package dev.assetmanagerd.packaging;

import dev.assetmanagerd.cli.help.CompletionCommand;
import dev.assetmanagerd.server.Main;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine;

/** Writes the manual pages of all commands, and the completion of them for bash. */
public final class CommandFiles {
  private CommandFiles() {}

  /**
   * Writes them all.
   *
   * @param arguments the directory that stands for the root of a host, and the program's version
   */
  public static void main(String[] arguments) throws IOException {
    Path share = Path.of(arguments[0], "usr", "share");
    CommandLine program = Main.commandLine();
    Path completions = Files.createDirectories(share.resolve("bash-completion/completions"));
    Files.writeString(
        completions.resolve(program.getCommandName()),
        CompletionCommand.script(CompletionCommand.Shell.bash));
    Path pages = Files.createDirectories(share.resolve("man/man1"));
    write(new ManPage(program.getCommandSpec(), arguments[1]), pages);
  }

  private static void write(ManPage page, Path directory) throws IOException {
    Files.writeString(directory.resolve(page.name() + ".1"), page.text());
    for (ManPage below : page.below()) {
      write(below, directory);
    }
  }
}
