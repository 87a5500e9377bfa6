package dev.assetmanagerd.cli;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.help.CompletionCommand;
import dev.assetmanagerd.server.Main;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What commands do to the files that the user names, and if their output cannot be written. */
class OutputTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final String ACL = "system.posix_acl_access";
  private static final String FULL =
      "error: cannot write standard output: No space left on device\n";
  private static final byte[] BYTES = new byte[700_000];

  private static CliFixture node;

  @TempDir Path directory;

  @BeforeAll
  static void start(@TempDir Path home) throws IOException {
    node = CliFixture.in(home);
    new Random(1).nextBytes(BYTES);
    Arrays.fill(BYTES, 100_000, 400_000, (byte) 0);
    String image = Files.write(home.resolve("image"), BYTES).toString();
    for (String id : List.of("a", "b", "c")) {
      CliRun.of(node, "asset", "upload", image, "--type=rootfs", "--id=" + id, "-ojson").json();
    }
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @Test
  void deviceIsWrittenToAndStays() throws Exception {
    Path sink = device("null", 3);
    Path full = device("full", 7);

    download(sink);
    CliRun failed = tryDownload(full);

    assertThat(isSpecial(sink)).as("still a device").isTrue();
    assertThat(isSpecial(full)).as("still a device").isTrue();
    assertThat(failed.exitCode()).isEqualTo(ExitCodes.INTERNAL);
    assertThat(failed.err()).contains("cannot write " + full);
  }

  @Test
  void fifoGetsAllBytesAndStays() throws Exception {
    assertThat(shell("mkfifo fifo").exitCode()).isZero();
    Path fifo = directory.resolve("fifo");
    FutureTask<byte[]> read = new FutureTask<>(() -> Files.readAllBytes(fifo));
    Thread reader = new Thread(read);
    reader.setDaemon(true);
    reader.start();

    download(fifo);

    assertThat(isSpecial(fifo)).as("still a FIFO").isTrue();
    assertThat(read).succeedsWithin(TIMEOUT).isEqualTo(BYTES);
  }

  @Test
  void symbolicLinkIsFollowedAlsoIfItsTargetIsMissing() throws Exception {
    Path real = Files.createDirectory(directory.resolve("images")).resolve("real");
    Path link = Files.createSymbolicLink(directory.resolve("link"), Path.of("images/real"));
    for (int run = 0; run < 2; run++) {
      download(link);

      assertThat(link).isSymbolicLink();
      assertThat(real).hasBinaryContent(BYTES);
      Files.writeString(real, "older");
    }
  }

  @Test
  void partThatIsNoRegularFileIsRefusedByName() throws Exception {
    Path other = Files.writeString(directory.resolve("other"), "precious");
    Path part = Files.createSymbolicLink(directory.resolve("image.part"), other);

    CliRun ran = tryDownload(directory.resolve("image"));

    assertThat(ran.err()).contains(part + ": is not a regular file");
    assertThat(ran.exitCode()).isEqualTo(ExitCodes.INTERNAL);
    assertThat(other).hasContent("precious");
  }

  @Test
  void stateOfAnUploadDoesNotReplaceADevice() throws Exception {
    Path sink = device("null", 3);
    Path image = Files.writeString(directory.resolve("image"), "bytes");

    CliRun ran =
        CliRun.of(
            node,
            "asset",
            "upload",
            image.toString(),
            "--type=rootfs",
            "--resumable",
            "--state=" + sink);

    assertThat(ran.err()).contains(sink + ": is not a regular file");
    assertThat(isSpecial(sink)).as("still a device").isTrue();
  }

  @Test
  void replacedFileKeepsItsMode() throws Exception {
    Path target = Files.createFile(directory.resolve("image"));
    for (String mode : List.of("rw-------", "rwxrwxr-x", "r--r-----")) {
      Files.setPosixFilePermissions(target, PosixFilePermissions.fromString(mode));

      download(target);

      assertThat(mode(target)).isEqualTo(mode);
      assertThat(target).hasBinaryContent(BYTES);
    }
  }

  @Test
  void replacedFileKeepsItsOwnerAndGroup() throws Exception {
    assumeTrue(shell("touch image && chown 1234:2345 image").exitCode() == 0, "needs root");

    download(directory.resolve("image"));

    assertThat(Files.readAttributes(directory.resolve("image"), "unix:uid,gid"))
        .containsEntry("uid", 1234)
        .containsEntry("gid", 2345);
  }

  @Test
  void newFileGetsTheDefaultAclAndAReplacedOneKeepsItsOwn() throws Exception {
    Path without = Files.createFile(directory.resolve("without"));
    Path with = Files.createFile(directory.resolve("with"));
    byte[] own = setAcl(with, ACL, 1234);
    byte[] inherited = setAcl(directory, "system.posix_acl_default", 2345);
    Path fresh = directory.resolve("fresh");

    List.of(without, with, fresh).forEach(OutputTest::download);

    assertThat(mode(fresh)).isEqualTo("rw-rw----");
    assertThat(acl(fresh)).isEqualTo(inherited);
    assertThat(acl(with)).isEqualTo(own);
    assertThat(acl(without)).isEmpty();
  }

  @Test
  void reportDoesNotReplaceTheDatabase() throws Exception {
    Path database = directory.resolve("assets.db");
    try (OldDaemonFile old = OldDaemonFile.create(database)) {
      old.asset("old");
    }
    byte[] before = Files.readAllBytes(database);

    CliRun ran = CliRun.of(node, "import", database.toString(), "--report=" + database);

    assertThat(Arrays.equals(Files.readAllBytes(database), before)).as("unchanged").isTrue();
    assertThat(ran.exitCode()).isEqualTo(ExitCodes.USAGE);
  }

  @Test
  void listAsksForNoFurtherPageOnceItsOutputHasFailed() {
    StringBuilder tried = new StringBuilder();
    Writer failing =
        new Writer() {
          @Override
          public void write(char[] text, int offset, int length) throws IOException {
            tried.append(text, offset, length);
            throw new IOException("full");
          }

          @Override
          public void flush() {}

          @Override
          public void close() {}
        };

    CliRun.execute(
        new PrintWriter(failing),
        new PrintWriter(new StringWriter()),
        ("asset list --all --page-size=1 -ojson --endpoint=127.0.0.1:" + node.port()).split(" "));

    assertThat(tried).containsOnlyOnce("\"checksum\"");
  }

  @Test
  @Tag("slow")
  void newFileGetsTheUmask() throws Exception {
    CliRun ran = shell("umask 027; am asset download a --to image");

    assertThat(ran.exitCode()).as(ran.err()).isZero();
    assertThat(mode(directory.resolve("image"))).isEqualTo("rw-r-----");
  }

  @Test
  @Tag("slow")
  void linkToStandardOutputGetsOnlyTheBytes() throws Exception {
    CliRun ran =
        shell("ln -s /proc/self/fd/1 link; echo >log; am asset download a --to link >>log");

    assertThat(ran.exitCode()).as(ran.err()).isZero();
    assertThat(directory.resolve("link")).isSymbolicLink();
    assertThat(directory.resolve("log"))
        .hasBinaryContent(ByteBuffer.allocate(1 + BYTES.length).put((byte) 10).put(BYTES).array());
  }

  @Test
  @Tag("slow")
  void fullDiskIsAnErrorOfEveryKindOfCommand() throws Exception {
    device("full", 7);
    for (String command :
        List.of(
            "asset download a --to -", "asset list", "token create t --role reader", "--help")) {
      assertThat(shell("am " + command + " >full")).as(command).isEqualTo(new CliRun(1, "", FULL));
    }
  }

  @Test
  @Tag("slow")
  void closedPipeEndsACommandQuietly() throws Exception {
    assertThat(shell("am asset download a --to - | head -c 1 >first"))
        .isEqualTo(new CliRun(0, "", ""));
  }

  @Test
  @Tag("slow")
  void tablesAndProgressFitTheTerminal() throws Exception {
    String name = "ubuntu-24.04-server-cloudimg-amd64-日本語-with-a-very-long-name.ext4";
    Files.write(directory.resolve("file"), BYTES);
    Files.writeString(directory.resolve("name"), name);

    String upload =
        inTerminal(
            80,
            "am asset upload file --type rootfs --id long-%s --name \"$(cat name)\" --label team=data >id"
                .formatted("x".repeat(50)));
    String list = inTerminal(170, "am asset list");
    String asked = inTerminal(80, "am asset delete --label team=data");

    assertThat(upload.lines())
        .filteredOn(line -> line.contains("%"))
        .isNotEmpty()
        .allMatch(line -> line.length() < 80)
        .last()
        .asString()
        .startsWith("ubuntu-24")
        .contains("100%");
    assertThat(list).contains("ubuntu-24.04-server", "team=data");
    assertThat(asked.lines())
        .as("one long id does not widen the table")
        .filteredOn(line -> line.contains("rootfs"))
        .isNotEmpty()
        .allMatch(line -> line.length() <= 80);
    assertThat(asked).contains("Delete this asset? [y/N]", "xx deleted");
  }

  /** Runs a command in a terminal, in which somebody types "y". */
  private String inTerminal(int columns, String command) throws Exception {
    CliRun ran =
        shell(
            "export -f am; echo y | LC_ALL=C.UTF-8 SHELL=$BASH script -qec 'stty cols %d; %s' /dev/null"
                .formatted(columns, command));
    assertThat(ran.exitCode()).as(ran.out()).isZero();
    return ran.out();
  }

  @Test
  @Tag("slow")
  void bashCompletesAValue() throws Exception {
    Files.writeString(
        directory.resolve("script"), CompletionCommand.script(CompletionCommand.Shell.bash));

    CliRun ran =
        shell(
            ". ./script; COMP_LINE='am asset list --type=r' COMP_POINT=99; _assetmanagerd am r; echo ${COMPREPLY[*]}");

    assertThat(ran.out()).isEqualTo("rootfs\n");
  }

  @Test
  @Tag("slow")
  void checkOfBlobsSaysThatItNeedsTheNodesVariables() throws Exception {
    CliRun ran =
        shell(
            "touch backup; UNKEY_ASSETMANAGERD_LOCAL_STORAGE_PATH=$PWD/none am backup verify backup --blobs");

    assertThat(ran.err()).contains("--blobs needs the node's environment variables");
  }

  private static CliRun tryDownload(Path target) {
    return CliRun.of(node, "asset", "download", "a", "--to=" + target);
  }

  private static void download(Path target) {
    CliRun ran = tryDownload(target);
    assertThat(ran.exitCode()).as(ran.err()).isZero();
  }

  private Path device(String name, int minor) throws Exception {
    assumeTrue(
        shell("mknod %s c 1 %d && : >%s".formatted(name, minor, name)).exitCode() == 0,
        "needs root, and a temporary directory that allows devices");
    return directory.resolve(name);
  }

  private static boolean isSpecial(Path file) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class, NOFOLLOW_LINKS).isOther();
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  /** Lets only the owner and this user read and write. Returns the ACL as the kernel has it. */
  private static byte[] setAcl(Path file, String name, int user) {
    ByteBuffer acl = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    int[][] entries = {{1, 6, -1}, {2, 6, user}, {4, 0, -1}, {16, 6, -1}, {32, 0, -1}};
    for (int[] entry : entries) {
      acl.putShort((short) entry[0]).putShort((short) entry[1]).putInt(entry[2]);
    }
    assumeTrue(
        LibC.LSETXATTR.succeeds(file, name, acl.array(), 44, 0), "needs a file system with ACLs");
    return acl.array();
  }

  private static byte[] acl(Path file) {
    byte[] acl = new byte[100];
    try {
      return Arrays.copyOf(acl, (int) LibC.LGETXATTR.call(file, ACL, acl, acl.length));
    } catch (LibC.Failure _) {
      return new byte[0];
    }
  }

  @Test
  @Tag("slow")
  void librariesPrintNothingOnAHostWithOnlyLoopback() throws Exception {
    assumeTrue(shell("unshare --net true").exitCode() == 0, "needs a network namespace");
    // The launcher turns SLF4J off for some commands.
    for (String provider :
        List.of(
            "org.slf4j.helpers.NOP_FallbackServiceProvider",
            "ch.qos.logback.classic.spi.LogbackServiceProvider")) {
      CliRun ran =
          shell(
              "export -f am; touch socket; OPTIONS='-Dslf4j.internal.verbosity=WARN -Dslf4j.provider="
                  + provider
                  + "' unshare --net bash -c 'am asset list --spiffe-socket socket --timeout 1s'");

      assertThat(ran.err()).startsWith("error: ").hasLineCount(1);
    }
  }

  /** Runs a script in the test's directory. In it, {@code am} is the program. */
  private CliRun shell(String script) throws Exception {
    // Logback warns on standard output if it finds several logback-test.xml.
    String program =
        "am() { \"$JAVA\" %s -Dlogback.configurationFile= $OPTIONS %s \"$@\"; }; "
            .formatted(String.join(" ", TestJvm.options(TestJvm.QUICK)), Main.class.getName());
    Path out = directory.resolve("shell.out");
    Path err = directory.resolve("shell.err");
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-o", "pipefail", "-c", program + script)
            .directory(directory.toFile())
            .redirectOutput(out.toFile())
            .redirectError(err.toFile());
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().put("JAVA", System.getProperty("java.home") + "/bin/java");
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    builder.environment().put("ASSETMANAGERD_ENDPOINTS", "127.0.0.1:" + node.port());
    Process process = builder.start();
    try {
      assertThat(process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).as(script).isTrue();
    } finally {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
    // Later JDKs warn of libraries, unless the launcher tells them not to.
    String errors = Files.readString(err).replaceAll("(?m)^(WARNING: .*)?\n", "");
    return new CliRun(process.exitValue(), Files.readString(out), errors);
  }
}
