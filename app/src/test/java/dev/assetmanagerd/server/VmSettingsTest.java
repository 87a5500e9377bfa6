package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.assetmanagerd.api.v1.VmSettings;
import dev.assetmanagerd.image.Ext4Header;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.pull.BusyboxFinder;
import dev.assetmanagerd.rootfs.Ext4Writer;
import dev.assetmanagerd.rootfs.TestLayer;
import dev.assetmanagerd.rootfs.TestShell;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/** What a host does with a VM's settings and its pulled image. VmsFromImagesTest boots them. */
@Tag("slow")
@Isolated
class VmSettingsTest extends SavesFixture {
  private static final String SECRET = "hunter2-of-this-vm";
  private static final String SETTINGS = ", 'settings': {'env': {'PASSWORD': '" + SECRET + "'}}";

  private final TestWeb web = new TestWeb();

  VmSettingsTest() throws IOException {}

  @Override
  void configureNode() {
    node.set("PULL_HOSTS", web.host())
        .set("HTTP_SOURCE_ALLOW_PRIVATE", "true")
        .set("HTTP_SOURCE_ALLOW_PLAIN", "true")
        .set("BUILDER_FREE_SPACE", "1MiB");
  }

  @BeforeAll
  void pullImages() throws Exception {
    try (web) {
      assumeTrue(
          BusyboxFinder.isInstalled() && Ext4Writer.problem().isEmpty(),
          "needs BusyBox and e2fsprogs");
      web.image("app", System.getProperty("os.arch"), new TestLayer().files("sbin/init").bytes());
      node.run("asset", "pull", "oci://" + web.host() + "/app", "--init", "--id=app");
      node.run("asset", "pull", "oci://" + web.host() + "/app", "--id=bare");
    }
    ok(create("set", "{'name': 'rootfs.ext4', 'assetId': 'app', 'shared': true}"));
  }

  @Test
  void settingsReachOnlyTheVmsUserAndItsSnapshots() throws Exception {
    TestAgent agent = agent("secret", ROOMY);
    var root = (ch.qos.logback.classic.Logger) LoggerFactory.getLogger("dev.assetmanagerd");
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    var level = root.getLevel();
    log.start();
    root.setLevel(ch.qos.logback.classic.Level.DEBUG);
    root.addAppender(log);
    try {
      ok(
          prepare(
              agent,
              "set",
              "vm",
              SETTINGS + ", 'preparedFor': 'vm'",
              "Assetmanager-Lease-Ttl",
              "1h",
              "Idempotency-Key",
              "k"));
      for (String wrong :
          List.of(
              "'env': ['A=%s']",
              "'env': {'A=%s': ''}", "'command': '%s'", "'command': ['%s\\u0000']")) {
        assertThat(
                prepare(agent, "set", "other", ", 'settings': {" + wrong.formatted(SECRET) + "}")
                    .statusCode())
            .isEqualTo(400);
      }
    } finally {
      root.detachAppender(log);
      root.setLevel(level);
    }

    assertThat(List.copyOf(log.list))
        .isNotEmpty()
        .noneMatch(line -> (line.getFormattedMessage() + line.getKeyValuePairs()).contains(SECRET));
    assertThat(
            TestShell.run(
                directory, "grep -rls " + SECRET + " node secret | xargs stat -c '%a %n' || true"))
        .isEqualTo("600 secret/jails/vm/vm-settings.img\n");
    ok(VmFixture.call(agent, "Create", "secret", ", 'directory': '" + vm(agent, "vm") + "'"));
    memory(agent, bytes(1, PAGE));
    String paused = store(agent, "secret", MEMORY);
    ok(agent.prepare(paused));
    assertThat(agent.lastVm().resolve(VmSettingsFile.NAME)).content().contains(SECRET);
    ok(prepare(agent, paused, "again", ""));
    assertThat(prepare(agent, paused, "again", ", 'settings': {}").body())
        .contains("only to a boot");
    assertThat(vm(agent, "again/" + VmSettingsFile.NAME)).content().doesNotContain(SECRET);
    ok(prepare(agent, paused, "again", ""));
    assertThat(vm(agent, "again/" + VmSettingsFile.NAME)).content().contains(SECRET);
  }

  @Test
  void settingsThatCannotWorkAreRefusedAndLeaveNothing() throws Exception {
    TestAgent agent = agent("refusing", ROOMY);
    Map<String, String> wrong =
        Map.of(
            "'env': {'BIG': '" + "x".repeat(128 << 10) + "'}",
            "BIG",
            "'entrypoint': ['']",
            "settings.command",
            "'user': 'a b'",
            "USER:GROUP",
            "'workingDir': 'app'",
            "absolute",
            "'mounts': [{'disk': '/srv/data', 'path': '/data'}]",
            "directory of its host",
            "'mounts': [{'disk': '/dev/vdb', 'path': '/a'}, {'disk': '/dev/vdc', 'path': '/a/'}]",
            "another disk");

    for (var one : wrong.entrySet()) {
      assertThat(prepare(agent, "app", "vm", ", 'settings': {" + one.getKey() + "}").body())
          .contains("invalid_argument", one.getValue());
    }
    assertThat(prepare(agent, "bare", "vm", SETTINGS).body())
        .contains("failed_precondition", "--init");
    assertThat(vm(agent, "vm")).doesNotExist();
  }

  @Test
  void volumeStaysWhenALaterPrepareDoesNotMountIt() throws Exception {
    TestAgent agent = agent("volume", ROOMY);
    String disk = ", 'disks': [{'name': 'data', 'emptyBytes': 16777216}]";
    String mount = ", 'settings': {'mounts': [{'disk': 'data', 'path': '/data'}]}";
    assertThat(prepare(agent, "set", "vm", disk + mount).body()).contains("no empty disk is left");
    write(vm(agent, "vm/data"), 15 * MIB, new byte[] {7});

    ok(prepare(agent, "set", "vm", disk));
    ok(prepare(agent, "set", "vm", disk + mount));
    assertThat(prepare(agent, "set", "vm", disk.replace("16777216", "33554432") + mount).body())
        .contains("placed as an empty disk of 16777216 bytes", "To keep its data")
        .doesNotContain("empty this one");

    assertThat(Files.readAllBytes(vm(agent, "vm/data"))[15 * MIB]).isEqualTo((byte) 7);
    ok(prepare(agent, "set", "late", disk));
    assertThat(prepare(agent, "set", "late", disk + mount).body())
        .contains("that the settings mount", "this one file");
  }

  @Test
  void commandLinePassesTextAsItIs() throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("env"), "\uFEFF# comment\r\nA=first\r\n\r\n B=\"b\" # c\r\n");
    Path vm = directory.resolve("node/jails/text");

    assertThat(
            run(
                "asset",
                "prepare",
                "app",
                "--target=" + vm,
                "--env-file=" + file,
                "-e",
                "A=it's\n$(id)",
                "--command",
                "--help",
                "@" + file,
                "",
                "${sys:user.name}"))
        .contains(VmSettingsFile.NAME);

    assertThat(
            TestShell.run(
                vm,
                "kernel_variables() { printf '[%s]' \"$@\"; }; . ./vm-settings.img; with_command own_variables"))
        .isEqualTo("[A=it's\n$(id)][B=\"b\" # c][--help][@" + file + "][][${sys:user.name}]");
    assertThat(run("set", "upload", vm.toString())).contains("may hold secrets");
  }

  @ParameterizedTest
  @CsvSource({"app, false", "bare, true"})
  void extendedImageGetsAWarningUnlessItsInitGrowsIt(String image, boolean warned) {
    assertThat(
            run(
                "asset",
                "prepare",
                image,
                "--target=" + directory.resolve("node/jails/long-" + image),
                "--extend=rootfs.ext4=4GiB"))
        .matches(said -> said.contains("warning:") == warned)
        .matches(said -> said.contains("--free-space") == warned);
  }

  @ParameterizedTest
  @CsvSource({
    "grows, app, '', ''",
    "own-init, bare, '', pull the image again with --init",
    "older-init, bare, -L vm-init rootfs.ext4, pull the image again with --init",
    "older-volume, app, -L vm-volume -O sparse_super2 data, add a larger volume",
    "foreign, app, -L mine data, the guest must grow it"
  })
  void largerDiskThatWillNotGrowGetsAWarningThatNamesTheWay(
      String name, String image, String format, String advice) throws Exception {
    TestAgent agent = agent(name, ROOMY);
    run("set", "create", "rootfs.ext4=" + image, "--empty=data=16MiB", "--id=" + name);
    ok(VmFixture.call(agent, "Create", name, ", 'from': '" + name + "'"));
    ok(VmFixture.prepareVm(agent, name, "small", ""));
    if (!format.isEmpty()) {
      var _ = TestShell.run(vm(agent, "small"), "/sbin/mke2fs -q -F -t ext4 " + format);
    }
    VmFixture.save(agent, name, VmFixture.RELEASE);
    ok(VmFixture.call(agent, "Update", name, ", 'diskBytes': {'data': 33554432}"));

    assertThat(ok(VmFixture.prepareVm(agent, name, "large", "")).toString())
        .contains(advice)
        .matches(said -> said.contains("is longer now") != advice.isEmpty());
    assertThat(vm(agent, "large/data")).hasSize(32 << 20);
  }

  @Test
  void settingThatAPrepareLeavesOutKeepsItsValue() throws Exception {
    TestAgent agent = agent("merging", ROOMY);
    ok(VmFixture.call(agent, "Create", "merged", ", 'from': 'set'"));
    ok(
        VmFixture.prepareVm(
            agent,
            "merged",
            "1",
            ", 'disks': [{'name': 'data', 'emptyBytes': 16777216}], 'settings': {'env': {'A': '1', 'N': '1'}, 'user': '7', 'command': ['run'], 'mounts': [{'disk': 'data', 'path': '/data'}]}"));
    VmSettings.Builder expected = settingsIn(vm(agent, "1")).toBuilder();
    VmFixture.save(agent, "merged", VmFixture.RELEASE);

    ok(VmFixture.prepareVm(agent, "merged", "2", ", 'settings': {'env': {'N': '2'}}"));
    ok(VmFixture.prepareVm(agent, "merged", "2", ", 'settings': {'user': '8'}"));
    ok(VmFixture.prepareVm(agent, "merged", "2", ""));
    assertThat(settingsIn(vm(agent, "2")))
        .isEqualTo(expected.putEnv("N", "2").setUser("8").build());

    cutOff(agent);
    ok(VmFixture.call(agent, "Save", "merged", VmFixture.RELEASE));
    ok(VmFixture.prepareVm(agent, "merged", "3", ", 'settings': {'env': {'N': '3'}}"));
    assertThat(settingsIn(vm(agent, "3"))).isEqualTo(expected.putEnv("N", "3").build());

    ok(
        VmFixture.prepareVm(
            agent, "merged", "3", ", 'settings': {'user': '9'}, 'replaceSettings': true"));
    assertThat(settingsIn(vm(agent, "3"))).isEqualTo(VmSettings.newBuilder().setUser("9").build());
  }

  private static VmSettings settingsIn(Path vm) throws IOException {
    return VmSettingsFile.read(Files.readAllBytes(vm.resolve(VmSettingsFile.NAME))).orElseThrow();
  }

  @ParameterizedTest
  @CsvSource({
    "by-name, data, false",
    "by-label, LABEL=seed, false",
    "by-device, /dev/vdc, false",
    "uploaded, data, true"
  })
  void newImageKeepsAMountedDiskOfTheSetAndResetsTheOverlay(
      String name, String mount, boolean uploaded) throws Exception {
    TestAgent agent = agent(name, ROOMY);
    var _ = TestShell.run(directory, "/sbin/mke2fs -q -F -t ext4 -L seed seed.img 16M");
    upload(name + ".seed", Files.readAllBytes(directory.resolve("seed.img")), "--type=disk-image");
    run(
        "set",
        "create",
        "root=app",
        "data=" + name + ".seed",
        "--shared=root",
        "--empty=disk=16MiB",
        "--id=" + name);
    String settings = ", 'settings': {'mounts': [{'disk': '" + mount + "', 'path': '/data'}]}";
    if (uploaded) {
      ok(prepare(agent, name, "vm", settings));
    } else {
      ok(VmFixture.call(agent, "Create", name, ", 'from': '" + name + "'"));
      ok(VmFixture.prepareVm(agent, name, "vm", settings));
    }
    write(vm(agent, "vm/data"), 15 * MIB, new byte[] {7});
    write(vm(agent, "vm/disk"), 15 * MIB, new byte[] {7});
    if (uploaded) {
      run(
          "set",
          "upload",
          vm(agent, "vm").toString(),
          "--snapshot",
          "--packed",
          "--id=" + name + ".1");
      ok(VmFixture.call(agent, "Create", name, ", 'from': '" + name + ".1'"));
      ok(VmFixture.prepareVm(agent, name, "owner", ""));
      ok(VmFixture.call(agent, "Release", name, ""));
    } else {
      VmFixture.save(agent, name, VmFixture.RELEASE);
    }

    ok(VmFixture.call(agent, "Update", name, ", 'image': '" + name + "'"));
    ok(VmFixture.prepareVm(agent, name, "new", ""));

    assertThat(Files.readAllBytes(vm(agent, "new/data"))[15 * MIB]).isEqualTo((byte) 7);
    assertThat(Files.readAllBytes(vm(agent, "new/disk"))[15 * MIB]).isZero();
  }

  @Test
  void newImageKeepsAMountedDiskThatIsNamedLikeAKernel() throws Exception {
    TestAgent agent = agent("sources", ROOMY);
    run("set", "create", "root=app", "--empty=kernel-src.ext4=16MiB", "--id=sources");
    ok(VmFixture.call(agent, "Create", "sources", ", 'from': 'sources'"));
    ok(
        VmFixture.prepareVm(
            agent,
            "sources",
            "vm",
            ", 'settings': {'mounts': [{'disk': '/dev/vdb', 'path': '/src'}]}"));
    write(vm(agent, "vm/kernel-src.ext4"), 15 * MIB, new byte[] {7});
    VmFixture.save(agent, "sources", VmFixture.RELEASE);

    ok(VmFixture.call(agent, "Update", "sources", ", 'image': 'sources'"));
    ok(VmFixture.prepareVm(agent, "sources", "new", ""));

    assertThat(Files.readAllBytes(vm(agent, "new/kernel-src.ext4"))[15 * MIB]).isEqualTo((byte) 7);
  }

  @Test
  void savedMountFindsAVolumeThatIsCreatedAgain() throws Exception {
    TestAgent agent = agent("emptied", ROOMY);
    String volume = ", 'disks': [{'name': 'data', 'emptyBytes': 16777216}]";
    run("set", "create", "root=app", "--id=emptied");
    ok(VmFixture.call(agent, "Create", "emptied", ", 'from': 'emptied'"));
    ok(
        VmFixture.prepareVm(
            agent,
            "emptied",
            "vm",
            volume + ", 'settings': {'mounts': [{'disk': 'data', 'path': '/data'}]}"));
    VmFixture.save(agent, "emptied", VmFixture.RELEASE + ", 'omit': ['data']");

    ok(VmFixture.prepareVm(agent, "emptied", "new", volume));

    Ext4Header disk = Ext4Header.of(vm(agent, "new/data")).orElseThrow();
    assertThat(disk.label()).isEqualTo(Ext4Header.VOLUME_LABEL);
    assertThat(vm(agent, "new/" + VmSettingsFile.NAME)).content().contains("UUID=" + disk.uuid());
  }

  @Test
  void repeatedPrepareDoesNotCopyTheLinkedSettingsOfAnotherVm() throws Exception {
    TestAgent agent = agent("linking", ROOMY);
    ok(prepare(agent, "set", "other", SETTINGS));
    ok(VmFixture.call(agent, "Create", "linking", ", 'from': 'set'"));
    ok(VmFixture.prepareVm(agent, "linking", "vm", ""));
    assertThat(vm(agent, "vm").toFile().setWritable(true, /* ownerOnly= */ false)).isTrue();
    Path link =
        Files.createLink(
            vm(agent, "vm/" + VmSettingsFile.NAME), vm(agent, "other/" + VmSettingsFile.NAME));

    ok(VmFixture.prepareVm(agent, "linking", "vm", ""));
    assertThat(Files.getAttribute(link, "unix:nlink")).isEqualTo(2);

    ok(VmFixture.prepareVm(agent, "linking", "vm", ", 'settings': {'hostname': 'linking'}"));
    assertThat(link).content().doesNotContain(SECRET);
  }

  @Test
  void enlargedOverlayKeepsItsSizeUnderNewImages() throws Exception {
    TestAgent agent = agent("overlay", ROOMY);
    run("set", "create", "root=app", "--shared=root", "--empty=disk=16MiB", "--id=overlaid");
    ok(VmFixture.call(agent, "Create", "overlaid", ", 'from': 'overlaid'"));
    ok(VmFixture.prepareVm(agent, "overlaid", "small", ""));
    VmFixture.save(agent, "overlaid", VmFixture.RELEASE);
    for (String change :
        List.of("'diskBytes': {'disk': 33554432}", "'image': 'overlaid'", "'image': 'set'")) {
      ok(VmFixture.call(agent, "Update", "overlaid", ", " + change));
    }
    ok(VmFixture.prepareVm(agent, "overlaid", "large", ""));

    assertThat(vm(agent, "large/disk")).hasSize(32 << 20);
  }

  @Test
  void pulledImageHasItsMetadataInASetAlsoWithoutTheCluster() throws Exception {
    TestAgent agent = agent("metadata", ROOMY);
    ok(prepare(agent, "set", "online", ""));
    soon(() -> assertThat(agent.savedIds()).contains("set", "app"));
    cutOff(agent);
    ok(prepare(agent, "set", "offline", ""));

    assertThat(vm(agent, "online/metadata.json")).content().contains("original_image");
    assertThat(vm(agent, "offline/metadata.json")).content().contains("original_image");
  }

  @Test
  void sharedDiskThatAVmHasWrittenToIsNotLinkedAgain() throws Exception {
    byte[] disk = upload("base", 8 * PAGE, "--type=rootfs");
    TestAgent agent = agent("written");
    String shared = ", 'disks': [{'name': 'rootfs.ext4', 'shared': true}]";
    ok(prepare(agent, "base", "first", shared));
    writeAsRoot(vm(agent, "first/rootfs.ext4"));

    ok(prepare(agent, "base", "second", shared));
    assertThat(vm(agent, "second/rootfs.ext4")).hasBinaryContent(disk);

    writeAsRoot(blob(asset("base")));
    assertThat(
            run(
                "asset",
                "prepare",
                "base",
                "--shared=rootfs.ext4",
                "--target=" + directory.resolve("node/jails/third")))
        .contains("error", "checksum");
  }

  private static void writeAsRoot(Path file) throws IOException {
    assertThat(file.toFile().setWritable(true)).isTrue();
    write(file, PAGE, bytes(9, PAGE));
    assertThat(file.toFile().setWritable(false)).isTrue();
  }

  @Test
  void prepareAtANodeMentionsTheAgent() {
    assertThat(run("asset", "prepare", "app", "--target=" + directory.resolve("agent/jails/vm")))
        .contains("call the agent", "8093");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {'name': 'a',}                     | line 2, column 15               | comma too many
          {'name': 'a'},                     | line 2, column 16               | comma too many
          {'name': 'a', 'sizeBytes': '1GiB'} | variants[0].files[0].sizeBytes  | 1073741824
          {'name': 'a', 'size': 1}           | variants[0].files[0].size       | sizeBytes
          """)
  void mistakeInSetJsonHasAPlaceAndARemedy(
      String file, String place, String remedy, @TempDir Path set) throws IOException {
    Files.writeString(
        set.resolve("set.json"),
        ("{'variants': [{'files': [\n" + file + "]}]}").replace('\'', '"'));

    assertThat(run("set", "upload", set.toString())).contains("set.json", place, remedy);
  }

  /** Returns all output of a command at the node. */
  private String run(String... words) {
    List<String> line = new ArrayList<>(List.of(words));
    line.add(2, "--endpoint=127.0.0.1:" + node.port);
    String[] arguments = line.toArray(String[]::new);
    StringWriter all = new StringWriter();
    Main.commandLineFor(arguments)
        .setOut(new PrintWriter(all))
        .setErr(new PrintWriter(all))
        .execute(arguments);
    return all.toString();
  }
}
