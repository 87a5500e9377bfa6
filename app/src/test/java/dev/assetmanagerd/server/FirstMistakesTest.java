package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Makes the mistakes of a new user, and runs the command that each error suggests. TourTest does
 * the same for a cluster that is not running.
 */
@Tag("slow")
class FirstMistakesTest extends VmFixture {
  private static final Pattern SUGGESTION =
      Pattern.compile("(?:run: |did you mean \")assetmanagerd ([^\"\n]*)");
  private static final Pattern WORD = Pattern.compile("'([^']*)'|\\S+");

  private TestAgent a;
  private TestAgent b;
  private HttpServer web;

  @Override
  void configureNode() throws IOException {
    web = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    web.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, PAGE);
            exchange.getResponseBody().write(bytes(1, PAGE));
          }
        });
    web.start();
    node.set("HTTP_SOURCE_HOSTS", webHost())
        .set("HTTP_SOURCE_ALLOW_PRIVATE", "true")
        .set("HTTP_SOURCE_ALLOW_PLAIN", "true");
  }

  private String webHost() {
    return "127.0.0.1:" + web.getAddress().getPort();
  }

  @BeforeAll
  void startAgentsAndUploadAnImage() throws Exception {
    a = servers.agent(directory, "a", node).start();
    b = servers.agent(directory, "b", node).start();
    upload("kernel", "the kernel".getBytes(UTF_8));
    upload("initrd", "the initrd".getBytes(UTF_8), "--type=initrd");
    upload("nginx", "the image".getBytes(UTF_8), "--type=rootfs");
    run(node, "channel move nginx/stable nginx");
    soon(() -> assertThat(run(node, "host list -o name")).contains("a\nb\n"));
  }

  @AfterAll
  void stopWeb() {
    web.stop(0);
  }

  private static String execute(int exitCode, String line) {
    assertThat(line)
        .as("a command keeps to this test's cluster")
        .contains("--endpoint 127.0.0.1:")
        .doesNotContain(":8093");
    String[] words =
        WORD.matcher(line)
            .results()
            .map(word -> word.group(word.group(1) == null ? 0 : 1))
            .toArray(String[]::new);
    StringWriter text = new StringWriter();
    PrintWriter both = new PrintWriter(text);
    int actual = Main.commandLineFor(words).setOut(both).setErr(both).execute(words);
    System.out.println("$ " + line + "\n" + text);
    assertThat(actual).as("%s: %s", line, text).isEqualTo(exitCode);
    return text.toString();
  }

  @CanIgnoreReturnValue
  private static String run(TestServer<?> at, String line) {
    return run(0, at, line);
  }

  @CanIgnoreReturnValue
  private static String run(int exitCode, TestServer<?> at, String line) {
    return execute(exitCode, line + " --endpoint 127.0.0.1:" + at.port);
  }

  /** Makes a mistake, and returns the output of the suggested commands, which must succeed. */
  @CanIgnoreReturnValue
  private static String follow(int exitCode, TestServer<?> at, String mistake) {
    String error = run(exitCode, at, mistake);
    Matcher suggestion = SUGGESTION.matcher(error);
    assertThat(error).hasLineCount(1);
    assertThat(suggestion.find()).as(error).isTrue();
    StringBuilder output = new StringBuilder();
    Splitter.on(" && assetmanagerd ")
        .split(suggestion.group(1))
        .forEach(line -> output.append(execute(0, line)));
    return output.toString();
  }

  private void newVm(String name) {
    run(node, "vm create " + name + " --from nginx/stable --kernel kernel");
  }

  private void prepareAt(TestAgent agent, String name) {
    run(agent, "vm prepare " + name + " --target " + vm(agent, name));
  }

  @Test
  void aSingleImageGetsAKernelAndAnInitrd() throws Exception {
    follow(4, node, "vm create single --from nginx/stable --label 'note=two words'");
    upload("next", "the next image".getBytes(UTF_8), "--type=rootfs");
    follow(4, node, "vm update single --image next");
    prepareAt(a, "single");

    assertThat(vm(a, "single/vmlinux")).hasContent("the kernel");
    assertThat(vm(a, "single/initrd")).hasContent("the initrd");
    assertThat(vm(a, "single/rootfs.ext4")).hasContent("the next image");
    assertThat(run(node, "vm get single")).contains("note=two words");
  }

  @Test
  void vmsOfOneImageShareASetAndARejectedCreateLeavesNone() throws Exception {
    newVm("twin1");
    newVm("twin2");
    assertThat(get(a, "twin1").get("origin")).isNotNull().isEqualTo(get(a, "twin2").get("origin"));

    List<String> sets = run(node, "set list -o name").lines().toList();
    String rest = " --from nginx --empty data=16MiB --kernel ";
    follow(5, node, "vm create twin1" + rest + "kernel");
    run(2, node, "vm create bad/name" + rest + "kernel");
    assertThat(run(2, node, "vm create twin3" + rest + "initrd")).contains("of type kernel");
    assertThat(run(4, node, "vm create twin3" + rest + "absent")).contains("--kernel: ");
    run(4, node, "vm update absent --image nginx --empty data=16MiB --kernel kernel");
    run(2, node, "vm create twin3 --from vm:twin1 --kernel kernel");
    // The list can shrink, because the leader deletes the saves of other tests' deleted VMs.
    assertThat(run(node, "set list -o name").lines()).isNotEmpty().isSubsetOf(sets);
  }

  @Test
  void misspelledAndForeignCommandsAreTranslated() {
    follow(2, node, "vm craete typo --from nginx --kernel kernel");
    follow(2, node, "vm fork typo forked");
    assertThat(follow(2, node, "ls")).contains("typo", "forked");
    assertThat(follow(2, node, "rm forked")).contains("deleted forked");
    assertThat(follow(2, node, "vm ls")).doesNotContain("forked");
    follow(2, node, "pull http://" + webHost() + "/d.img --type disk-image --id pulled");
    assertThat(follow(2, node, "images list")).contains("pulled");
    assertThat(follow(2, node, "images")).contains("pulled");
    prepareAt(a, "typo");
    follow(2, a, "vm snapshot typo installed");
    assertThat(run(node, "vm get typo")).contains("installed");
    assertThat(run(2, node, "vm frobnicate")).doesNotContain("did you mean");
  }

  @Test
  void habitsFromContainersLeadToPullAndPrepare() {
    for (String kernel : new String[] {"", " --kernel kernel"}) {
      assertThat(run(2, node, "vm create habit --from nginx:latest" + kernel))
          .contains("run: assetmanagerd asset pull nginx:latest --init");
    }
    for (String line :
        new String[] {
          "create habit -e KEY=hunter2",
          "create habit --env=KEY=hunter2",
          "start habit -e KEY=hunter2"
        }) {
      assertThat(run(2, node, "vm " + line))
          .contains("assetmanagerd vm prepare")
          .doesNotContain("hunter2");
    }
    newVm("habit");
    assertThat(run(2, a, "vm start habit")).contains("vm prepare habit --target DIR");
    assertThat(follow(2, a, "vm start habit --target " + vm(a, "habit"))).contains("rootfs.ext4");
  }

  @Test
  void diskImagesAreSentToAssetImport() throws Exception {
    byte[] disk = new byte[MIB];
    ByteBuffer.wrap(disk)
        .order(ByteOrder.LITTLE_ENDIAN)
        .put(450, (byte) 0x83)
        .putInt(454, 1)
        .putInt(458, 2047)
        .putShort(510, (short) 0xAA55);
    Path raw = Files.write(directory.resolve("my disk.raw"), disk);
    Path ova = directory.resolve("a.ova");
    assertThat(exec("tar", "-cf", ova.toString(), "-C", directory.toString(), "my disk.raw"))
        .isZero();

    follow(2, node, "import '" + raw + "'");
    follow(2, node, "vm import " + ova);
    follow(4, node, "vm create appliance --from name:a");
    prepareAt(a, "appliance");
    assertThat(vm(a, "appliance/disk.img")).hasBinaryContent(disk);
  }

  @Test
  void aSaveIsDirectedToAPrepareAndThenToTheOwner() {
    newVm("early");
    assertThat(follow(5, b, "vm save early")).contains(vm(b, "early").toString());
    assertThat(follow(5, a, "vm save early")).contains("durable");
    assertThat(follow(5, node, "vm save early")).contains("durable");
    follow(5, a, "vm release early");
  }

  @Test
  void aWordAfterTheNameBecomesACheckpoint() {
    newVm("marked");
    prepareAt(a, "marked");
    follow(4, a, "vm save marked before-upgrade");
    assertThat(run(node, "vm get marked")).contains("before-upgrade");
  }

  @Test
  void anotherVmAsTheSourceBecomesAFork() {
    newVm("parent");
    follow(4, node, "vm create child --from parent");
    assertThat(run(node, "vm get child")).containsPattern("origin +vm:parent");
  }

  @Test
  void aPrepareIsDirectedToAnAllowedDirectoryAndItsAgent() {
    newVm("stray");
    String prepare = "vm prepare stray --target ";
    Path outside = directory.resolve("outside");
    String allowed = vm(b, "stray").toString();
    assertThat(run(6, b, prepare + outside + " -e PASSWORD=hunter2"))
        .contains(allowed)
        .doesNotContain("hunter2");
    assertThat(follow(6, b, prepare + outside)).contains(allowed);
    assertThat(follow(6, a, prepare + allowed)).contains(allowed);
    assertThat(follow(5, node, prepare + allowed)).contains(allowed);
    assertThat(outside).doesNotExist();
  }

  @Test
  void aRepeatedPrepareAfterASaveLeadsToTheSavedFiles() throws Exception {
    newVm("again");
    prepareAt(a, "again");
    Path disk = Files.writeString(vm(a, "again/rootfs.ext4"), "was saved");
    run(a, "vm save again");
    Files.writeString(disk, "not saved");
    follow(5, a, "vm prepare again --target " + vm(a, "again"));
    assertThat(vm(a, "again-2/rootfs.ext4")).hasContent("was saved");

    Files.writeString(vm(a, "again-2/rootfs.ext4"), "has moved");
    follow(5, b, "vm prepare again --target " + vm(b, "again"));
    prepareAt(b, "again");
    assertThat(vm(b, "again/rootfs.ext4")).hasContent("has moved");
  }

  @Test
  void aSuggestedDirectoryStillSuitsTheJailer() throws Exception {
    newVm("jailed");
    String jail = "firecracker/j/root";
    follow(6, a, "vm prepare jailed --target " + directory.resolve("outside/" + jail));
    Files.writeString(vm(a, jail + "/rootfs.ext4"), "was saved");
    run(a, "vm save jailed");
    follow(5, a, "vm prepare jailed --target " + vm(a, jail));

    assertThat(vm(a, "firecracker/j-2/root/rootfs.ext4")).hasContent("was saved");
  }

  @Test
  void onlyASavedVmHasASaveTime() {
    newVm("fresh");
    assertThat(run(node, "vm list fresh --owned=false -o csv")).contains("fresh,free,,,");
    prepareAt(a, "fresh");
    run(a, "vm save fresh");
    assertThat(run(node, "vm list fresh --owned -o csv")).contains("fresh,owned,a,20");
    assertThat(run(node, "vm list fresh --owned=false -o name")).isEmpty();
    assertThat(run(a, "vm pending -o name")).isEmpty();
  }
}
