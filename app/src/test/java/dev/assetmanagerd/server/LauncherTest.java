package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the launcher with a real JVM, and a program that prints the options of that JVM. */
@Tag("slow")
class LauncherTest {
  private static final String OWN = "ASSETMANAGERD_JAVA_OPTS";
  private static final List<String> VARIABLES =
      List.of(OWN, "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS");
  private static final String JAR = "app/target/program/assetmanagerd-app-1.jar";
  private static final String LIBRARY = "app/target/program/lib/assetmanagerd-proto-1.jar";

  @TempDir Path home;
  private String javaHome = System.getProperty("java.home");

  /** Stands in for {@link Main}. Its {@code dev} starts one node, as the real one does. */
  public static final class Program {
    private Program() {}

    public static void main(String[] arguments) throws Exception {
      if (!arguments[0].equals("dev")) {
        ManagementFactory.getRuntimeMXBean().getInputArguments().forEach(System.out::println);
        System.out.println("--- " + String.join(" ", arguments));
        return;
      }
      List<String> node = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java"));
      node.addAll(List.of(System.getProperty("assetmanagerd.node.jvm").strip().split(" +")));
      node.addAll(List.of("-cp", System.getProperty("java.class.path")));
      node.addAll(List.of(Program.class.getName(), "serve"));
      System.exit(new ProcessBuilder(node).inheritIO().start().waitFor());
    }
  }

  @BeforeEach
  void layOutABuiltSourceTree() throws IOException {
    Files.writeString(
        home.resolve("assetmanagerd"),
        Files.readString(Path.of("../assetmanagerd"))
            .replace(Main.class.getName(), "'" + Program.class.getName() + "'"));
    Files.createSymbolicLink(
        Files.createDirectory(home.resolve("deploy")).resolve("launcher"),
        Path.of("../deploy/launcher").toRealPath());
    Files.createDirectories(home.resolve("lib/runtime")); // a package has a folder "lib" too
    Files.createDirectories(home.resolve(LIBRARY).getParent());
    String name = Program.class.getName().replace('.', '/') + ".class";
    try (JarOutputStream jar = new JarOutputStream(Files.newOutputStream(home.resolve(JAR)));
        InputStream bytes = Program.class.getResourceAsStream("/" + name)) {
      jar.putNextEntry(new JarEntry(name));
      bytes.transferTo(jar);
    }
    Files.copy(home.resolve(JAR), home.resolve(LIBRARY));
  }

  @Test
  void collectorAndHeapOfTheNodeBreakNoCommand() throws Exception {
    Map<String, String> options = Map.of(OWN, "-XX:+UseG1GC -Xms512m -Xlog:gc");
    for (String command : List.of("doctor", "asset")) {
      assertThat(launch(options, command))
          .contains("-XX:+UseSerialGC")
          .doesNotContain("-Xms512m")
          .allMatch(line -> line.startsWith("-"), "is no line of a log");
    }
    for (String command : List.of("serve", "dev")) {
      assertThat(launch(options, command))
          .containsSubsequence("-Xms64m", "-XX:+UseG1GC", "-Xms512m");
    }
  }

  @Test
  void collectorInAVariableOfJavaReplacesOurs() throws Exception {
    for (String variable : List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")) {
      for (String command : List.of("asset", "serve", "dev")) {
        assertThat(launch(Map.of(variable, "-XX:+UseG1GC"), command)).contains("-XX:+UseG1GC");
      }
    }
  }

  @Test
  void commandsGetTheTrustStoreOfTheNodeButNotItsAgents() throws Exception {
    String trust = "-Djavax.net.ssl.trustStore=/etc/trust.p12";

    assertThat(launch(Map.of(OWN, "-javaagent:node.jar -Dother=1 " + trust), "backup restore"))
        .contains(trust)
        .doesNotContain("-Dother=1");
  }

  @Test
  void transfersStartWithASmallHeapAndBothCompilers() throws Exception {
    for (String command : List.of("asset upload", "asset download", "set upload", "set download")) {
      assertThat(launch(Map.of("ASSETMANAGERD_COMMAND_JAVA_OPTS", "-Xmx24m"), command))
          .containsSubsequence("-Xmx128m", "-Xmx24m")
          .contains("-Dio.netty.transport.noNative=true")
          .doesNotContain("-XX:TieredStopAtLevel=1");
    }
  }

  @Test
  void javaReadsTheOptionsInAFile() throws Exception {
    Files.writeString(home.resolve("options"), "# the node's\n-Da=\"b c\"\n");
    for (String command : List.of("dev", "serve")) {
      assertThat(launch(Map.of(OWN, "@options"), command)).contains("-Da=b c");
    }
  }

  @Test
  void commandsHaveAVariableOfTheirOwn() throws Exception {
    Map<String, String> options = Map.of("ASSETMANAGERD_COMMAND_JAVA_OPTS", "-XX:+UseG1GC");

    assertThat(launch(options, "import")).contains("-XX:+UseG1GC");
    assertThat(launch(options, "serve")).doesNotContain("-XX:+UseG1GC");
  }

  @Test
  void javaGetsNoAotCacheBesideAnotherOptionForArchives() throws Exception {
    Path java = Files.createDirectories(home.resolve("jdk/bin")).resolve("java");
    assertThat(Files.writeString(java, "#!/bin/sh\necho \"$@\"\n").toFile().setExecutable(true))
        .isTrue();
    Files.writeString(home.resolve("jdk/release"), "JAVA_VERSION=\"25\"\n");
    Files.createFile(Files.createDirectories(home.resolve("jdk/lib/server")).resolve("libjvm.so"));
    javaHome = home.resolve("jdk").toString();
    run(Map.of(), "touch \"$node\" \"$client\"");

    assertThat(launch(Map.of(), "serve").getFirst()).contains("-XX:AOTCache=");
    for (String variable : VARIABLES) {
      for (String option : List.of("-Xshare:off", "-XX:SharedArchiveFile=x")) {
        assertThat(launch(Map.of(variable, option), "serve").getFirst()).doesNotContain("AOTCache");
      }
    }
    assertThat(launch(Map.of(), "upload").getFirst()).contains("/client-");
    for (String transfer : List.of("asset upload", "set download")) {
      assertThat(launch(Map.of(), transfer).getFirst()).contains("-XX:-AOTReplayTraining");
    }
    run(
        Map.of(),
        "touch \"${client/client/agent}\"; echo lib/own.jar >app/target/program/lib/agent.classpath");
    assertThat(launch(Map.of(), "agent").getFirst())
        .contains("/agent-", "/program/lib/own.jar:", "AgentMain agent")
        .doesNotContain("lib/* ");
  }

  @Test
  void olderJavaIsRefusedInOneLine() throws Exception {
    Path java = Files.createDirectories(home.resolve("jdk/bin")).resolve("java");
    assertThat(Files.createFile(java).toFile().setExecutable(true)).isTrue();
    Files.writeString(home.resolve("jdk/release"), "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"17.0.9\"\n");

    assertThat(run(Map.of(), "! JAVA_HOME=jdk bash assetmanagerd serve 2>&1"))
        .containsExactly(
            "assetmanagerd: JAVA_HOME is jdk, which has Java 17; 25 or newer is needed");
  }

  @Test
  void connectionOptionsMayStandBeforeTheCommand() throws Exception {
    assertThat(launch(Map.of(), "--endpoint a:1 -ojson asset --context=p download x --to y"))
        .endsWith("--- asset download --endpoint a:1 -ojson --context=p x --to y")
        .doesNotContain("-XX:TieredStopAtLevel=1");
    assertThat(launch(Map.of(), "--timeout 1m gc --dry-run"))
        .endsWith("--- gc --timeout 1m --dry-run");
  }

  /** Marks the archives as begun, so that the launcher makes none in the background. */
  private List<String> launch(Map<String, String> variables, String command) throws Exception {
    return run(
        variables,
        "mkdir -p \"$node.begun\" \"$client.begun\"; exec bash assetmanagerd " + command);
  }

  /** Runs a script that has the names of the archives, and returns the lines that it prints. */
  private List<String> run(Map<String, String> variables, String script) throws Exception {
    String names =
        "key=$(stat -c %s.%Z \"$JAVA_HOME/lib/server/libjvm.so\" "
            + (JAR + " " + LIBRARY)
            + " | paste -sd-); node=app/target/program/classes-$key.jsa;"
            + " client=app/target/program/client-$key.jsa; ";
    Path out = home.resolve("out");
    Path err = home.resolve("err");
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-c", names + script)
            .directory(home.toFile())
            .redirectOutput(out.toFile())
            .redirectError(err.toFile());
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().put("JAVA_HOME", javaHome);
    builder.environment().putAll(variables);
    Process process = builder.start();
    try {
      assertThat(process.waitFor(1, TimeUnit.MINUTES)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(process.exitValue())
        .as("%s %s: %s%s", variables, script, Files.readString(out), Files.readString(err))
        .isZero();
    return Files.readAllLines(out);
  }
}
