package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * From a real registry to a VM that boots, with the shipped launcher's "dev" as the user nobody.
 * The scripts know the addresses as {@code $registry}, {@code $node} and {@code $agent}.
 */
@Tag("slow")
@Tag("guests") // selects all its tests, because the later ones use the VMs of the first
@Timeout(420)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class VmsFromImagesTest {
  private static final Path PROJECT = Path.of("..").toAbsolutePath().normalize();
  private static final String FIRST_VM = "docs/operations/container-to-vm.md";
  private static final Duration PATIENCE = Duration.ofMinutes(3);
  private static final Map<String, String> ENVIRONMENT =
      Map.of(
          "PATH",
          System.getenv("PATH") + ":/usr/sbin:/sbin",
          "JAVA_HOME",
          System.getProperty("java.home"),
          "ASSETMANAGERD_JAVA_OPTS",
          CopiedProgram.JAVA_OPTIONS,
          "project",
          PROJECT.toString(),
          "debian",
          Objects.requireNonNullElse(System.getenv("ASSETMANAGERD_TEST_DEBIAN"), ""),
          "registry",
          "127.0.0.1:7000",
          "node",
          "127.0.0.1:7083",
          "agent",
          "127.0.0.1:7093",
          "ASSETMANAGERD_ENDPOINTS",
          "127.0.0.1:7083,127.0.0.1:7183,127.0.0.1:7283");

  private Path work;
  private @Nullable ChildProcess registry;
  private @Nullable ChildProcess dev;

  @BeforeAll
  void fillARegistryAndStartDev(@TempDir Path directory) throws Exception {
    work = directory;
    assumeThat(
            run(
                "[ $UID = 0 ] || echo root; [ -f $debian/nginx.tar ] || echo ASSETMANAGERD_TEST_DEBIAN; for tool in docker-registry skopeo umoci oras busybox qemu-system-x86_64 jq go depmod; do command -v $tool >/dev/null || echo $tool; done"))
        .as("what is missing")
        .isEmpty();
    run(
        """
        chmod 755 . && install -d -o nobody home
        echo "{version: 0.1, storage: {filesystem: {rootdirectory: $PWD/registry}}, http: {addr: '$registry'}}" >registry.yml
        cp -r $project/docs $debian/linux-image-*.deb home/
        echo '[fs_types]
          ext4 = {
            features = has_journal,extent,inline_data
          }' >mke2fs.conf
        """);
    CopiedProgram.install(work.resolve("program"));
    registry = start("registry", "exec docker-registry serve registry.yml");
    startDev();
    run(
        "$project/cluster-tests/pull/make-images . $registry busybox; $project/cluster-tests/pull/make-programs $registry $debian/nginx.tar");
    awaitDev();
    run(
        "assetmanagerd asset upload - --id init --type disk-image <overlay.tar; assetmanagerd channel move base/init init");
  }

  private void startDev() {
    dev =
        start(
            "dev",
            """
            cd home && export UNKEY_ASSETMANAGERD_{BUILDER_OVERLAY=base/init,PULL_HOSTS=$registry,REGISTRY_MIRRORS=docker.io=$registry,SCRUB_RATE=0}
            exec unshare --mount sh -c 'mount --bind ../mke2fs.conf /etc/mke2fs.conf &&
              exec setpriv --reuid=nobody --regid=nogroup --clear-groups ../program/assetmanagerd dev --agents 2 --port 7083 --metrics-port 7467'
            """);
  }

  private void awaitDev() {
    await("dev is ready")
        .atMost(PATIENCE)
        .untilAsserted(() -> assertThat(work.resolve("dev.log")).content().contains("ready after"));
  }

  @AfterAll
  void stop() throws Exception {
    run("cat home/.dev/a?/jails/*/pid | xargs -r kill || true");
    if (dev != null) {
      dev.terminate();
      assertThat(dev.await(PATIENCE)).isTrue();
    }
    if (registry != null) {
      registry.close();
    }
  }

  private ChildProcess start(String name, String script) {
    return ChildProcess.start(
        name,
        List.of("bash", "-c", "cd " + work + " && " + script),
        ENVIRONMENT,
        work.resolve(name + ".log"));
  }

  /** Returns the standard output of a script that succeeds. */
  @CanIgnoreReturnValue
  private String run(String script) throws IOException, InterruptedException {
    Path errors = work.resolve("errors");
    ProcessBuilder builder =
        new ProcessBuilder("bash", "-euo", "pipefail", "-c", "PATH=$PWD/program:$PATH\n" + script)
            .directory(work.toFile())
            .redirectError(errors.toFile());
    builder.environment().putAll(ENVIRONMENT);
    Process shell = builder.start();
    shell.getOutputStream().close();
    String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(shell.waitFor()).as("%s\n%s\n%s", script, output, Files.readString(errors)).isZero();
    return output;
  }

  private String boot(String vm) throws Exception {
    return run(
        """
        cd home/.dev/a1/jails/%s
        timeout 180 qemu-system-x86_64 -accel tcg -m 256 -nographic -no-reboot -nic none -kernel vmlinux \
          -append 'console=ttyS0 quiet no_timer_check root=/dev/nvme0n1 rw rootwait panic=-1' \
          -drive file=rootfs.ext4,format=raw,if=none,id=d -device nvme,drive=d,serial=1
        """
            .formatted(vm));
  }

  @Test
  @Order(1)
  void commandsOfThePageEndWithAnAnswerOfNginx() throws Exception {
    List<Guide.Step> steps = Guide.of(FIRST_VM).steps();
    assertThat(steps.get(1).commands()).hasLineCount(3);

    // skopeo writes the format of "docker save" without a Docker daemon.
    run(
        "docker() { [ $1 = pull ] || skopeo copy -q --insecure-policy --src-tls-verify=false docker://$registry/library/$2 docker-archive:$4:$2:latest; }\n"
            + here(steps.getFirst().commands()));
    follow(steps.get(1));
    follow(
        new Guide.Step(
            "trap '[ $? = 0 ] || cat .dev/a1/jails/nginx/{console,qemu.log}' EXIT\n"
                + steps.get(2).commands(),
            steps.get(2).shown()));
    String output =
        run(
            here(steps.get(3).commands().split("\n", 2)[0])
                + "; cd .dev/a1/jails/nginx; cat console; e2fsck -fn rootfs.ext4; dumpe2fs -h rootfs.ext4");
    assertThat(output)
        .contains("\"GET / HTTP/1.1\" 200", "init: exit status 0")
        .doesNotContain("needs_recovery");
    assertThat(output)
        .as("the nodes' mke2fs.conf has no effect")
        .contains("metadata_csum")
        .doesNotContain("inline_data");
  }

  /** nginx refuses its "listen localhost:81" if that name has the same address twice. */
  @ParameterizedTest
  @ValueSource(strings = {"ipv6.disable=0", "ipv6.disable=1"})
  @Order(2)
  void localhostHasNoAddressTwiceWhileTheNetworkDeviceLacksIpv6(String parameter) throws Exception {
    String console =
        run(
            """
            parameter=%s && vm=$PWD/home/.dev/a1/jails/$parameter
            assetmanagerd asset prepare kernel initrd nginx/stable --file-name initrd=initrd --shared rootfs.ext4 --empty disk=1GiB \
              --target $vm --endpoint $agent --command sh -c 'getent ahosts localhost; nginx -t'
            cd $vm
            # A device gets its IPv6 address only after its link has come up.
            printf 'set_link n off\\ncont\\n' |
              timeout 150 qemu-system-x86_64 -S -m 256 -no-reboot -display none -serial file:console -monitor stdio -kernel vmlinux -initrd initrd \
                -nic user,id=n,restrict=on,model=virtio-net-pci $(printf -- ' -drive file=%%s,format=raw,if=virtio' rootfs.ext4,readonly=on disk *.img) \
                -append "console=ttyS0 quiet no_timer_check panic=-1 ip=10.0.2.15::10.0.2.2:255.255.255.0 $parameter" >/dev/null
            cat console
            """
                .formatted(parameter));

    assertThat(console).contains("test is successful").containsOnlyOnce("127.0.0.1       STREAM");
    assertThat(console.contains("::1             STREAM")).isEqualTo(parameter.endsWith("0"));
  }

  /** Boots an image of the probe, presses Ctrl-Alt-Del after its report, and returns that. */
  private JsonObject probe(String image, String qemuOptions) throws Exception {
    String console =
        run(
            """
            image=%s && vm=$PWD/home/.dev/a1/jails/$image
            assetmanagerd asset pull $registry/$image --init --overlay none --free-space 0 --id $image --endpoint $agent
            assetmanagerd asset prepare kernel initrd $image --file-name initrd=initrd --extend rootfs.ext4=1GiB --target $vm --endpoint $agent
            cd $vm
            { timeout 120 sh -c 'until grep -Eqs "probe:|exit status" console; do sleep 0.1; done'; echo sendkey ctrl-alt-delete || true; } |
              timeout 150 qemu-system-x86_64 -m 256 -no-reboot -display none -serial file:console -monitor stdio -kernel vmlinux %s >/dev/null || true
            cat console
            """
                .formatted(image, qemuOptions));
    assertThat(console).contains("probe: ", "init: exit status 42");
    return JsonParser.parseString(console.replaceFirst("(?s).*probe: ([^\n]*).*", "$1"))
        .getAsJsonObject();
  }

  @Test
  @Order(2)
  @Tag("clients")
  void imageFromScratchSeesExactlyItsUserAndItsTexts() throws Exception {
    JsonObject found =
        probe(
            "scratch",
            "-nic none -drive file=rootfs.ext4,format=raw,if=none,id=d -device nvme,drive=d,serial=1"
                + " -append 'console=ttyS0 quiet no_timer_check panic=-1 root=/dev/nvme0n1 rootwait init=/usr/bin/metald-init'");

    assertThat(found)
        .isEqualTo(
            JsonParser.parseString(
                """
                {"arguments": ["probe", "two  words", "$(reboot)", "*"],
                 "variables": ["HOSTNAME=localhost", "HOME=/", "LINES=one\\ntwo\\n", "PATH=/app/bin",
                               "QUOTES='one' \\"two\\"", "a.b-c=`id` $(id) \\\\n é"],
                 "directory": "/it's here", "ids": [1234, 5678, 5678], "resolv.conf": "", "ignoresSIGINT": false}
                """));
    assertThat(run("e2fsck -fn home/.dev/a1/jails/scratch/rootfs.ext4"))
        .as("the extended root has grown")
        .contains("/262144 blocks");
  }

  @Test
  @Order(3)
  @Tag("clients")
  void programOnAReadOnlyDiskGetsItsGroupsTheKernelsParametersAndItsStopSignal() throws Exception {
    JsonObject found =
        probe(
            "member",
            "-initrd initrd -nic user,model=virtio-net-pci -drive file=rootfs.ext4,format=raw,if=virtio,readonly=on"
                + " -append 'console=ttyS0 quiet no_timer_check panic=-1 ip=dhcp workdir=/app env.LINES=\"just one\"'");

    assertThat(found.toString())
        .contains(
            "[100,101,29,44,101]",
            "HOME=/home/app",
            "LINES=just one",
            "nameserver 10.0.2.3",
            "\"directory\":\"/app\"");
  }

  @Test
  @Order(4)
  @Tag("clients")
  void queryBuildsARootFileSystemThatBootsAndEachVmHasItsOwn() throws Exception {
    run(
        """
        cp home/.dev/a1/jails/nginx/vmlinux . && oras push --plain-http $registry/kernel:6 vmlinux
        assetmanagerd asset pull oci://$registry/kernel:6 --id pushed
        rootfs=$(curl -fsS http://$node/asset.v1.AssetManagerService/QueryAssets -H 'Content-Type: application/json' -d '{
          "type": "ASSET_TYPE_ROOTFS", "label_selector": {"docker_image": "'$registry'/busybox:latest"},
          "build_options": {"enable_auto_build": true, "wait_for_completion": true, "build_timeout_seconds": 1800}}' |
          tee /dev/stderr | jq -er '.assets[0].id')
        for vm in one two; do
          assetmanagerd asset prepare pushed $rootfs --target $PWD/home/.dev/a1/jails/$vm --endpoint $agent
        done
        """);

    assertThat(boot("one")).contains("guest: from the image, boots: x.");
    assertThat(run("debugfs -R 'cat /boots' home/.dev/a1/jails/one/rootfs.ext4")).isEqualTo("x");
    assertThat(run("debugfs -R 'cat /boots' home/.dev/a1/jails/two/rootfs.ext4")).isEmpty();
    assertThat(run("jq -c '[.command, .env.GREETING, .init]' home/.dev/a1/jails/two/metadata.json"))
        .isEqualTo("[[\"/bin/sh\"],\"hello\",\"/sbin/init\"]\n");
  }

  @Test
  @Order(5)
  @Tag("clients")
  void pullWhoseLeaderIsKilledEndsInOneAssetWithTheTreeOfUmoci() throws Exception {
    run("$project/cluster-tests/pull/make-images . $registry large");
    try (ChildProcess pull =
        start(
            "pull",
            "exec program/assetmanagerd asset pull oci://$registry/large --overlay none --channel large/stable")) {
      // Only the leader has the directory of a build.
      run(
          """
          until first=$(compgen -G 'home/.dev/n?/cache/builds/*/1'); do kill -0 %d; sleep 0.01; done
          for pid in $(pgrep -u nobody -f 'Main serve'); do
            ! grep -qz "NODE_ID=$(cut -d/ -f3 <<<$first)" /proc/$pid/environ || kill -9 $pid
          done
          """
              .formatted(pull.pid()));
      run(
          "umoci unpack --image layout:large bundle && $project/cluster-tests/pull/list-tree bundle/rootfs >expected");
      assertThat(pull.await(PATIENCE)).isTrue();
      assertThat(pull.exitCode()).as(Files.readString(work.resolve("pull.log"))).isZero();
    }
    assertThat(
            run(
                "assetmanagerd build list -o json | jq '.builds[] | select(.dockerImage | test(\"large\")) | .attempt'"))
        .isEqualTo("2\n");
    run(
        """
        assetmanagerd asset download large/stable --to large.ext4
        e2fsck -fn large.ext4
        mkdir mounted && unshare --mount sh -c 'mount -o loop,ro large.ext4 mounted && $project/cluster-tests/pull/list-tree mounted >found'
        grep -vE "^..[.]/(container.env|container.cmd|proc|sys|dev)'" found | diff expected -
        """);
    assertThat(work.resolve("found"))
        .content()
        .contains("security.capability", "./opaque/file")
        .doesNotContain("./gone", "./opaque/old");
    assertThat(Long.parseLong(run("du -sm bundle/rootfs | cut -f1").strip())).isGreaterThan(100);

    Objects.requireNonNull(dev).terminate();
    assertThat(dev.await(PATIENCE)).isTrue();
    Files.delete(work.resolve("dev.log"));
    startDev();
    awaitDev();
    assertThat(run("assetmanagerd asset list -o json | jq -r '.assets[].name' | grep large"))
        .isEqualTo("large:latest\n");
    await()
        .untilAsserted(() ->
            assertThat(run("find home/.dev -path '*/cache/builds/*' -o -path '*/.staging/*'"))
                .isEmpty());
    assertThat(run("find home/.dev/blobs/?? -type f").lines())
        .hasSameSizeAs(
            run("assetmanagerd asset list -o json | jq -r '.assets[].location' | sort -u")
                .lines()
                .toList());
  }

  @Test
  @Order(2)
  @Tag("clients")
  void commandsOfThePageOnSettingsPrintWhatItShows() throws Exception {
    Guide.Step step = Guide.of("docs/operations/vm-settings.md").steps().getFirst();

    assertThat(run(here(step.commands())).replace("\r", "")).endsWith(step.shown());
  }

  private static final String MICROVM =
      """
      export MACHINE=microvm ASSETMANAGERD_ENDPOINTS=$agent PATH=$project/docs/examples:$PATH
      jails=$PWD/home/.dev/a1/jails
      trap '[ $? = 0 ] || tail -n 20 $jails/*/console' EXIT
      prepare() { assetmanagerd asset prepare kernel initrd $2 --file-name initrd=initrd --target $jails/$1 --shared rootfs.ext4 --empty disk=1GiB "${@:3}" >&2; }
      await_line() { timeout 200 sh -c 'until grep -Eqs "$1|init: exit|panic" $0; do sleep 0.1; done' $jails/$1/console "$2"; }
      get() { curl -fs --retry 90 --retry-delay 1 --retry-all-errors -m9 127.0.0.1:$1; }
      """;

  @Test
  @Order(6)
  @Tag("clients")
  void twoVmsOfOneSharedImageHaveTheirOwnSettingsAndOneResumes() throws Exception {
    StringBuilder text = new StringBuilder();
    IntStream.range(1, 0x500).forEach(text::appendCodePoint);
    String secret = text + "{\"a\":\"b\"} it's $(reboot) `id` \\n * ${x}\r\n\n".repeat(1600) + ".";
    assertThat(Files.size(Files.writeString(work.resolve("secret"), secret)))
        .isGreaterThan(64 << 10);

    String output =
        run(
            MICROVM
                + """
                export SECRET=$(<secret)
                assetmanagerd set create vmlinux=kernel initrd=initrd rootfs.ext4=nginx/stable --shared={vmlinux,initrd,rootfs.ext4} --empty disk=1GiB --id shared
                assetmanagerd asset prepare shared --target $jails/server -e SECRET --process-one \
                  --command sh -c 'printf %s "$SECRET" >/dev/shm/secret; echo $$ >/dev/shm/pid; exec nginx -g "daemon off;"'
                prepare job nginx/stable -e SECRET -u www-data -w '/new dir' --entrypoint bash \
                  --command -c 'echo "$(id) $HOME $PWD $0 $(cat /sys/kernel/reboot/type)"; printf %s "$SECRET" | sha256sum; exit 7' @secret
                truncate -s 4G $jails/job/disk
                qemu-vm boot $jails/server 7061; qemu-vm boot $jails/job 7062
                [ $jails/server/rootfs.ext4 -ef $jails/job/rootfs.ext4 ]
                head -c 4 $jails/job/vmlinux | grep -q ELF
                await_line job 'exit status'; cat $jails/job/console
                dumpe2fs -h $jails/job/disk | grep '^Block count: *1048576$'
                echo "process $(get 7061/dev/shm/pid)"
                assetmanagerd vm create server --directory $jails/server
                assetmanagerd vm save server --socket qmp.socket --release
                qemu-vm stop $jails/server
                clone=${jails/a1/a2}/server
                assetmanagerd asset prepare vm:server --target $clone --endpoint 127.0.0.1:7193
                MACHINE=pc qemu-vm resume $clone 7063 2>&1 || echo refused
                qemu-vm resume $clone 7064
                get 7064/dev/shm/secret | cmp - secret
                qemu-vm stop $clone
                """);

    assertThat(output)
        .contains(
            "uid=33(www-data) gid=33(www-data) groups=33(www-data) /var/www /new dir @secret kbd",
            Sha256Sum.of(work.resolve("secret")),
            "init: exit status 7",
            "process 1\n",
            "a resume needs the disks, the MACHINE",
            "refused");
  }

  @Test
  @Order(7)
  @Tag("clients")
  @Timeout(900)
  void postgresHasExactlyItsRowsAfterAMoveARestoreAForkAKillAndAnUpdate() throws Exception {
    assumeThat(System.getenv("ASSETMANAGERD_TEST_POSTGRES")).isNotNull();

    assertThat(
            run(
                "$project/cluster-tests/pull/postgres-life home/.dev $registry $agent 127.0.0.1:7193"))
        .isEqualTo(
            """
            new: boot
            release 1, 0 GiB for data, 1 GiB for the root
            moved: resume
            first 5000, second 5000
            restored: resume
            first 5000
            fork: resume
            first 5000, forked 5000, fourth 5000
            original: resume
            first 5000, fourth 5000
            updated: boot
            first 5000, fourth 5000, killed 5000
            release 2, 63 GiB for data, 4 GiB for the root
            first 5000, fourth 5000, grown 5000, killed 5000
            {"labels":{"team":"data"},"keep":3,"ttlSeconds":"2592000","monitor":"qemu"}
            """);
  }

  @Test
  @Order(8)
  @Tag("clients")
  void firecrackerTourMovesAVmAndResumesTwoForks() throws Exception {
    assertThat(
            withFirecracker(
                "AGENT=$agent OTHER_AGENT=127.0.0.1:7193 OTHER_JAILS=.dev/a2/jails docs/examples/firecracker-tour .dev/a1/jails"))
        .contains("first answers 200", "moved answers 200", "one answers 200", "two answers 200");
    assertThat(run("ip netns; ls home/.dev/a?/jails/firecracker; assetmanagerd vm list"))
        .doesNotContain("tour-");
  }

  @Test
  @Order(8)
  @Tag("clients")
  void pageOnFirecrackerPrintsWhatItShowsAndAUsedJailIsRejected() throws Exception {
    Guide page = Guide.of("docs/operations/firecracker.md");
    String secondStart = "! bash docs/examples/firecracker-vm resume $there\n";
    // The guest changes a page between the two saves.
    String script =
        page.script()
            .replace(
                "there=",
                "ip netns exec site curl -fs --noproxy '*' -o /dev/null 172.16.0.2\nthere=");

    String output = withFirecracker(script.replace("sudo rm ", secondStart + "sudo rm "));

    page.steps().forEach(step -> step.check(output));
    assertThat(output).contains("has been used").doesNotContain("killed");
  }

  /** A real Firecracker on the PATH comes before the stand-in. */
  private String withFirecracker(String commands) throws Exception {
    return run("PATH=$PATH:$project/cluster-tests/pull/firecracker-stand-in\n" + here(commands));
  }

  @Test
  @Order(9)
  void commandsOfThePageWorkAgainAfterItsCleanUp() throws Exception {
    List<Guide.Step> steps = Guide.of(FIRST_VM).steps();
    // The first test has stopped the VM.
    follow(new Guide.Step(steps.get(3).commands().split("\n", 2)[1], "deleted nginx"));
    follow(new Guide.Step(steps.get(1).commands(), "boot nginx from these files:"));
  }

  /** Gives the commands of a page this test's directory and ports. */
  private static String here(String commands) {
    return "cd home; exec 2>&1\n"
        + commands.replaceAll("\\b8(\\d{3})\\b", "7$1").replace("sudo ", "");
  }

  private static Guide.Step ofSnapshots(int number) throws IOException {
    return Guide.of("docs/operations/snapshots.md").steps().get(number);
  }

  private void follow(Guide.Step step) throws Exception {
    String user =
        step.commands().contains("sudo ")
            ? ""
            : "setpriv --reuid=nobody --regid=nogroup --clear-groups env HOME=$PWD/home";
    step.check(run(user + " bash -e <<'.'\n" + here(step.commands()) + "."));
  }

  private void resume(String prepare, String clone, int port) throws Exception {
    run(
        here(ofSnapshots(2).commands())
            .replace("vm prepare web", prepare)
            .replace("/second", "/" + clone)
            .replace("7082", "" + port));
  }

  private void write(int port, String file, String text) throws Exception {
    run("curl -fsS -m60 -X PUT 127.0.0.1:%d%s -d %s".formatted(port, file, text));
  }

  private String memoryAndDisk(int port) throws Exception {
    return run("curl -fsSm60 -w ' ' 127.0.0.1:" + port + "/{dev/shm,var/tmp}/value").strip();
  }

  @Test
  @Order(10)
  void clonesAtAnotherAgentShareTheMemoryButNotTheirWritesAndNeedNoNode() throws Exception {
    follow(ofSnapshots(0));
    write(7081, "/dev/shm/value", "only-in-memory");
    write(7081, "/var/tmp/value", "first");
    follow(ofSnapshots(1));

    follow(ofSnapshots(2));
    write(7082, "/dev/shm/value", "too-late");
    follow(ofSnapshots(3));
    run("assetmanagerd set download vm:web --to downloaded");
    run("assetmanagerd vm create other --from vm:web");
    resume("vm prepare copy", "one", 7071);
    resume("vm prepare other", "two", 7072);
    String inClones = "cd home/.dev/a2/jails; ";
    assertThat(run(inClones + "grep -l only-in-memory one/{memory,state}"))
        .isEqualTo("one/memory\n");
    assertThat(memoryAndDisk(7071)).isEqualTo("only-in-memory first");
    write(7071, "/dev/shm/value", "one");
    write(7071, "/var/tmp/value", "one");
    assertThat(memoryAndDisk(7072)).isEqualTo("only-in-memory first");
    write(7072, "/var/tmp/value", "two");
    assertThat(memoryAndDisk(7071)).isEqualTo("one one");

    for (String clone : List.of("one", "two")) {
      String inClone = inClones + "cd " + clone + "; ";
      run(inClone + "$project/docs/examples/qemu-vm stop .; grep 'exit status 0' console");
      assertThat(run(inClone + "e2fsck -fn disk; dumpe2fs -h disk")).doesNotContain("not clean");
      assertThat(run(inClone + "debugfs -R 'cat /upper/var/tmp/value' disk")).isEqualTo(clone);
    }

    String save = run("assetmanagerd vm get web -o json | jq -j '(.vm // .).head.id'");
    String nodes = run("pgrep -f 'Main serve' -P " + Objects.requireNonNull(dev).pid());
    assertThat(nodes).hasLineCount(3);
    run("kill -STOP " + nodes.replace('\n', ' '));
    try {
      resume("asset prepare --monitor qemu " + save, "offline", 7073);
    } finally {
      run("kill -CONT " + nodes.replace('\n', ' '));
    }
    assertThat(memoryAndDisk(7073)).isEqualTo("only-in-memory first");
    assertThat(run(inClones + "stat -c %i {one,two,offline}/memory | uniq")).hasLineCount(1);
    run("cmp downloaded/memory home/.dev/a2/jails/one/memory");

    run("assetmanagerd vm release copy --endpoint 127.0.0.1:7193");
    // The page's next commands need an agent that has noticed the end of the outage.
    run("assetmanagerd vm wait copy --endpoint 127.0.0.1:7193");
    follow(ofSnapshots(4));
    follow(ofSnapshots(5));
  }

  @Test
  @Order(11)
  @Tag("clients")
  void kernelWithoutOverlayfsIsNamedOnTheConsole() throws Exception {
    assertThat(
            run(
                """
                cd home/.dev/a2/jails/one
                timeout 120 qemu-system-x86_64 -m 256 -nographic -no-reboot -nic none -kernel vmlinux -snapshot \
                  -append 'console=ttyS0 quiet no_timer_check panic=-1 root=/dev/nvme0n2 ro rootwait' -device nvme,serial=1 \
                  -drive file=disk,format=raw,if=none,id=a -device nvme-ns,drive=a \
                  -drive file=rootfs.ext4,format=raw,if=none,id=b -device nvme-ns,drive=b
                """))
        .contains("init: the kernel lacks overlayfs", "init: exit status 125");
  }

  @Test
  @Order(12)
  @Tag("clients")
  void kernelScriptTakesTheFourPackagesOfNewerDebian() throws Exception {
    String output =
        run(
            """
            mkdir split && cd split && dpkg-deb -x $debian/linux-image-*.deb modules && version=$(ls modules/lib/modules)
            mkdir -p image binary base/lib/modules/$version && mv modules/boot binary/
            mv modules/lib/modules/$version/modules.{builtin*,order} base/lib/modules/$version/
            for part in image base binary modules; do
              [ $part = image ] || ! bash $project/docs/examples/upload-debian-kernel 2>&1
              install -d -m 755 $part/DEBIAN
              printf 'Package: linux-%s\\nVersion: 1\\nArchitecture: all\\n' $part >$part/DEBIAN/control
              dpkg-deb -Znone -b $part linux-$part-${version}_1_all.deb >/dev/null 2>&1
            done
            ASSETMANAGERD_ENDPOINTS=$node bash $project/docs/examples/upload-debian-kernel 2>&1
            """);

    assertThat(output)
        .containsSubsequence("add its linux-base", "add its linux-binary", "add its linux-modules")
        .doesNotContain("WARNING");
  }

  @Test
  @Order(13)
  @Timeout(900)
  void guestThatChecksItsMemoryAndDiskSurvivesLayeredSavesMovesAndAnUpgradeOfQemu()
      throws Exception {
    int resumes = Integer.getInteger("guest.resumes", 3);
    GuestJourney journey = new GuestJourney("checked", work);
    try (LoopXfs xfs = new LoopXfs(work.resolve("xfs"), 16 << 10);
        ChildProcess agent =
            start(
                "xfs-agent",
                """
                export UNKEY_ASSETMANAGERD_{CLUSTER_ID=dev,HOST_ID=xfs,AGENT_NODES=$node,AGENT_PORT=7293,TLS_MODE=disabled}
                export UNKEY_ASSETMANAGERD_{AGENT_DIR=$PWD/xfs,PREPARE_ROOTS=$PWD/xfs/jails,OTEL_ENABLED=false,OTEL_PROMETHEUS_PORT=7668}
                mkdir xfs/jails && exec program/assetmanagerd agent
                """)) {
      run(
          """
          curl -fsI $node/assets/initrd || (cd home && bash docs/examples/upload-debian-kernel)
          mkdir -p self-check/dev && CGO_ENABLED=0 go build -o self-check/sbin/init $project/cluster-tests/pull/self-check/main.go
          mke2fs -q -t ext4 -d self-check self-check.ext4 8M
          curl -fsS -T self-check.ext4 "$node/assets/self-check?type=rootfs"
          assetmanagerd set create vmlinux=kernel initrd=initrd rootfs.ext4=self-check --shared={vmlinux,initrd,rootfs.ext4} --empty={disk=64MiB,data.img=16MiB} --id checked
          assetmanagerd vm create checked --from checked --monitor qemu
          until curl -fs 127.0.0.1:7293/readyz; do kill -0 %d || { cat xfs-agent.log; exit 1; }; sleep 0.2; done
          """
              .formatted(agent.pid()));

      journey.travel(
          new GuestJourney.Stop("127.0.0.1:7093", work.resolve("home/.dev/a1/jails/checked")),
          new GuestJourney.Stop("127.0.0.1:7293", xfs.directory().resolve("jails/checked")),
          resumes);
    }

    for (String file : List.of("memory", "disk")) {
      List<Integer> layers = journey.layersOf(file);
      System.out.println("layers of " + file + ": " + layers);
      assertThat(layers).as("layers of %s", file).anyMatch(count -> count > 0);
      if (resumes >= 12) {
        // A new base would leave no layer at all.
        assertThat(IntStream.range(1, layers.size()))
            .as("a merge among the layers of %s: %s", file, layers)
            .anyMatch(save -> layers.get(save) > 0 && layers.get(save) < layers.get(save - 1));
      }
    }
  }
}
