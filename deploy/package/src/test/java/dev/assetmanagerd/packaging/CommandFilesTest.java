package dev.assetmanagerd.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

@Tag("slow") // CI builds this module only with the slow tests
class CommandFilesTest {
  @TempDir private Path root;

  @BeforeEach
  void write() throws Exception {
    CommandFiles.main(new String[] {root.toString(), "1.2.3"});
  }

  @Test
  void everyCommandHasAPageThatNamesItsOptionsAndThoseBelowIt() throws Exception {
    assertThat(page("assetmanagerd"))
        .startsWith(".TH \"ASSETMANAGERD\" 1 \"\" \"assetmanagerd 1.2.3\"")
        .contains("\\fBassetmanagerd\\-asset\\fR(1)");
    assertThat(page("assetmanagerd-asset-upload"))
        .contains(".SH EXAMPLES", ".SH ARGUMENTS", "\\fB\\-\\-type\\fR=\\fITYPE\\fR");
  }

  @Test
  void whatIsHiddenInTheHelpIsNotInThePages() throws Exception {
    assertThat(page("assetmanagerd-serve")).contains("\\-\\-help").doesNotContain("until\\-ready");
  }

  @Test
  void bashCompletesTheCommands() throws Exception {
    Path script = root.resolve("usr/share/bash-completion/completions/assetmanagerd");

    assertThat(Files.readString(script)).contains("complete -F", "completion --line");
  }

  @Test
  void textThatLooksLikeARequestIsText() {
    CommandSpec odd = CommandSpec.create().name("odd");
    odd.usageMessage().description("Reads files.%n.hidden ones too, and C:\\new.");
    odd.addOption(OptionSpec.builder("--x").description("'quoted'").build());

    assertThat(new ManPage(new CommandLine(odd).getCommandSpec(), "1").text())
        .contains("\n\\&.hidden ones too, and C:\\enew.\n", "\n\\&'quoted'\n");
  }

  private String page(String name) throws Exception {
    return Files.readString(root.resolve("usr/share/man/man1/" + name + ".1"));
  }
}
