package dev.assetmanagerd.clustertests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.nio.file.Path;

/**
 * A copy of the launcher and the jars, which every user can read. It has the tests' class archives
 * and their order of the jars, because making the launcher's own archives takes minutes.
 */
final class CopiedProgram {

  /** The value for ASSETMANAGERD_JAVA_OPTS. */
  static final String JAVA_OPTIONS =
      String.join(" ", TestJvm.options()) + " -XX:-AOTReplayTraining";

  private static final String SCRIPT =
      """
      mkdir "$0"
      cp -r --preserve=timestamps ../assetmanagerd ../app/target/program/{lib,assetmanagerd-app-*.jar} "$0"
      cp -r ../deploy/launcher "$0/lib"
      cd "$0"
      jars=$(ls $PWD/*.jar $PWD/lib/*.jar | LC_ALL=C sort | paste -sd:)
      ln *.jar lib/
      sed -i "/^find_archives$/a class_path=$jars node_classes=$PWD/nodes.jsa client_classes=$PWD/commands.jsa" assetmanagerd
      echo -XX:-BytecodeVerificationRemote >>lib/launcher/command.options
      [ -z "$1" ] || install -m 644 "$1" nodes.jsa
      [ -z "$2" ] || install -m 644 "$2" commands.jsa
      """;

  private CopiedProgram() {}

  /** Creates the directory, with the launcher as "assetmanagerd". */
  static void install(Path directory) throws IOException {
    Process shell =
        new ProcessBuilder(
                "bash",
                "-euc",
                SCRIPT,
                directory.toString(),
                ClassArchive.NODES.forCopiedJars().map(Path::toString).orElse(""),
                ClassArchive.COMMANDS.forCopiedJars().map(Path::toString).orElse(""))
            .redirectErrorStream(true)
            .start();
    String output = new String(shell.getInputStream().readAllBytes(), UTF_8);
    assertThat(shell.onExit().join().exitValue()).as(output).isZero();
  }
}
