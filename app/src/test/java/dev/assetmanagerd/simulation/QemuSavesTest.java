package dev.assetmanagerd.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.testsupport.QemuVersion;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Saves real QEMUs without an operating system, with unusual drives, settings and states. */
@Tag("slow")
class QemuSavesTest {
  /**
   * "start OPTION..." starts $QEMU. "qmp COMMAND [ARGUMENTS]" prints an answer from its second
   * socket, and "load" has it load the directory's state.
   */
  private static final String FUNCTIONS =
      """
      start() {
        "$QEMU" -m 16 -nodefaults -display none -daemonize -pidfile pid -drive "file=$PWD/%s,format=raw" \\
          -qmp${PRETTY:-} unix:qmp.socket,server=on,wait=off -qmp unix:own.socket,server=on,wait=off "$@"
      }
      qmp() {
        python3 -Sc 'import socket, sys
      qmp = socket.socket(socket.AF_UNIX)
      qmp.connect("own.socket")
      qmp.sendall(sys.argv[1].encode())
      print(next(line for line in qmp.makefile() if "wanted" in line))' \\
          "{'execute': 'qmp_capabilities'} {'execute': '$1', 'arguments': {${2:-}}, 'id': 'wanted'}"
      }
      enable() { qmp migrate-set-capabilities "'capabilities': [{'capability': '$1', 'state': true}]"; }
      load() {
        qmp migrate-incoming "'uri': 'exec:cat $PWD/state'"
        while status=$(qmp query-status); [[ $status == *inmigrate* ]]; do :; done
        [[ $status == *'"paused"'* ]]
      }
      """
          .formatted(Moment.ROOT);

  /** No name, size or header gives these drives away. */
  private static final String QEMU =
      """
      mkdir volumes
      for file in code volumes/app "$HOST/base" "$HOST/firmware"; do head -c 5000 /dev/urandom >"$file"; done
      head -c 2M /dev/urandom >pmem.img
      qemu-img create -q -f qcow2 top.qcow2 4096
      qemu-img create -q -f qcow2 -o data_file=split.raw split.qcow2 4096
      cp split.raw "$HOST/data"
      qemu-storage-daemon --daemonize --pidfile "$HOST/daemon" --blockdev null-co,node-name=n \\
        --export vhost-user-blk,id=e,node-name=n,writable=on,addr.type=unix,addr.path=blk.socket
      qemu-system-x86_64 -m 16,slots=1,maxmem=1G -nodefaults -display none -daemonize -pidfile pid \\
        -qmp unix:qmp.socket,server=on,wait=off -qmp unix:own.socket,server=on,wait=off \\
        -object memory-backend-file,id=p,size=2M,mem-path=pmem.img,share=on -device virtio-pmem-pci,memdev=p \\
        -chardev socket,id=c,path=blk.socket -device vhost-user-blk-pci,chardev=c,id=served \\
        -drive "if=virtio,file=$PWD/top.qcow2,backing.driver=raw,backing.file.filename=$HOST/base" \\
        -drive "if=virtio,file=$PWD/split.qcow2,data-file.filename=$HOST/data" \\
        -drive "if=virtio,format=raw,readonly=on,file=$PWD/code" \\
        -drive "if=virtio,format=raw,readonly=on,file=$PWD/volumes/app" \\
        -drive "if=virtio,format=raw,readonly=on,file=$HOST/firmware"
      enable x-ignore-shared
      """;

  private static void end(Path pidFile) throws IOException {
    if (Files.exists(pidFile)) {
      long pid = Long.parseLong(Files.readString(pidFile).strip());
      ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
      Script.await("QEMU has ended", () -> !Files.exists(Path.of("/proc/" + pid + "/cwd")));
    }
  }

  /** What a test does with a VM whose QEMU runs. */
  private interface Scene {
    void play(SimulatedHost host, VmCalls calls, Path directory) throws Exception;
  }

  private Path home;

  /** The directory of the QEMU that may be running. */
  private Path last;

  private QemuVersion version = QemuVersion.INSTALLED;

  @BeforeEach
  void findHome(@TempDir Path temporary) throws IOException {
    home = temporary.toRealPath();
  }

  @CanIgnoreReturnValue
  private String run(Path directory, String script) throws Exception {
    String variables = "HOST='%s' QEMU='%s'\n".formatted(home, version.program());
    return TestShell.run(directory, variables + FUNCTIONS + script);
  }

  private static SaveRunningVmRequest.Builder request() {
    return SaveRunningVmRequest.newBuilder().setSocket("qmp.socket");
  }

  private static String refusal(SimulatedHost host, VmCalls calls) {
    var answer = calls.save(host, request()).send();
    answer.rejected("QEMU cannot take this snapshot", ErrorReason.VMM_FAILED);
    return answer.status().getDescription();
  }

  /** Ends QEMU, and prepares its released VM again. */
  private Path prepareAgain(SimulatedHost host, VmCalls calls, Path directory) throws IOException {
    end(directory.resolve("pid"));
    var prepare = calls.prepare(host);
    assertThat(prepare.ok().getAction()).isEqualTo("resume");
    last = Path.of(prepare.request().getTargetPath());
    return last;
  }

  private void play(String qemu, Scene scene) {
    var _ = version.program(); // skips the test before it starts anything
    Script.playOneRound(script -> {
      try (SimulatedNode node = new SimulatedNode(home.resolve("node"));
          VmLife life = new VmLife(script, home, node);
          SimulatedHost host = life.newHost("a")) {
        node.start();
        host.start();
        life.hosts.add(host);
        life.create();
        VmCalls calls = life.neighbour("web", 32).calls;
        var prepare = calls.prepare(host);
        prepare.ok();
        Path directory = Path.of(prepare.request().getTargetPath());
        last = directory;
        try {
          run(directory, qemu);
          scene.play(host, calls, directory);
        } finally {
          end(last.resolve("pid"));
          end(home.resolve("daemon"));
        }
      }
    });
  }

  @ParameterizedTest
  @EnumSource
  void refusedSnapshotLeavesTheGuestAndItsSettingsAsTheyWere(QemuVersion qemu) {
    version = qemu;
    play(
        "start -object memory-backend-ram,id=m,size=1M -device ivshmem-plain,memdev=m; enable xbzrle",
        (host, calls, directory) -> {
          run(
              directory,
              "qmp drive-mirror \"'job-id': 'move', 'device': 'ide0-hd0', 'target': '$HOST/copy', 'sync': 'full', 'speed': 1\"");
          assertThat(refusal(host, calls)).contains("block job \"move\"");
          run(
              directory,
              """
              qmp block-job-cancel "'device': 'move'"
              while [[ $(qmp query-block-jobs) == *move* ]]; do :; done
              """);

          assertThat(refusal(host, calls)).contains("has refused migrate");

          assertThat(
                  run(
                      directory,
                      "for it in status migrate-{parameters,capabilities}; do qmp query-$it; done"))
              .contains(
                  "\"running\": true",
                  "\"max-bandwidth\": " + (128 << 20),
                  "{\"state\": true, \"capability\": \"xbzrle\"}");
        });
  }

  @ParameterizedTest
  @EnumSource
  void saveLoadsWithDefaultSettingsWhateverEarlierMigrationsHaveLeft(QemuVersion qemu) {
    version = qemu;
    play(
        "PRETTY=-pretty start -uuid 11111111-2222-3333-4444-555555555555",
        (host, calls, directory) -> {
          run(directory, "qmp migrate-set-parameters \"'tls-creds': 'old'\"");
          assertThat(refusal(host, calls)).contains("{\"tls-creds\": \"\"}");
          run(directory, "qmp migrate-set-parameters \"'tls-creds': ''\"");
          if (run(directory, "qmp migrate-set-parameters \"'mode': 'cpr-reboot'\"")
              .contains("return")) {
            assertThat(refusal(host, calls)).contains("{\"mode\": \"normal\"}");
            run(directory, "qmp migrate-set-parameters \"'mode': 'normal'\"");
          }
          // QEMU refuses those that it lacks, or that conflict with an earlier one.
          String enabled =
              run(
                  directory,
                  """
                  for it in compress mapped-ram multifd postcopy-ram return-path pause-before-switchover validate-uuid; do
                    enable $it >/dev/null
                  done
                  qmp query-migrate-capabilities
                  """);

          calls.save(host, request().setRelease(true)).ok();

          assertThat(run(directory, "qmp query-migrate-capabilities")).isEqualTo(enabled);
          run(
              prepareAgain(host, calls, directory),
              "start -incoming defer -uuid 99999999-2222-3333-4444-555555555555; load");
        });
  }

  @ParameterizedTest
  @EnumSource
  void guestThatHasNotRunIsSavedOrRefusedWithRemediesThatWork(QemuVersion qemu) {
    version = qemu;
    play(
        "start; qmp stop",
        (host, calls, directory) -> {
          calls.save(host, request()).ok();
          assertThat(refusal(host, calls)).contains("vm release");
          calls.release(host, ReleaseVmRequest.newBuilder()).ok();

          Path resumed = prepareAgain(host, calls, directory);
          run(resumed, "start -incoming defer; enable late-block-activate; load");
          var answer = calls.save(host, request()).send();
          assertThat(answer.status().toString()).containsAnyOf("code=OK", "\"cont\"");
          assertThat(run(resumed, "qmp cont; qmp stop")).doesNotContain("error");
          calls.save(host, request()).ok();
        });
  }

  @ParameterizedTest
  @EnumSource
  void qemuThatCannotOpenItsDrivesAgainNamesTheirPermissions(QemuVersion qemu) throws IOException {
    assumeTrue(Files.getAttribute(home, "unix:uid").equals(0), "needs root");
    version = qemu;
    play(
        """
        chmod 600 %s
        if [[ $("$QEMU" -help) == *-runas* ]]; then start -runas nobody; else start -run-with user=nobody; fi
        """
            .formatted(Moment.ROOT),
        (host, calls, directory) -> {
          var answer = calls.save(host, request()).send();

          assertThat(answer.status().toString()).containsAnyOf("code=OK", "permission");
          assertThat(run(directory, "qmp query-status")).contains("\"running\": true");
        });
  }

  @Test
  void noFileBehindADriveIsLeftOutSilently() {
    play(
        QEMU,
        (host, calls, directory) -> {
          var request = request();
          for (String file :
              List.of(
                  home + "/data",
                  "/machine/peripheral/served",
                  home + "/base",
                  "code",
                  directory + "/volumes/app")) {
            assertThat(calls.save(host, request).rejected(file, ErrorReason.FILE_NOT_SAVED))
                .containsEntry("file", file);
            var _ = file.equals("code") ? request.addDisks(file) : request.addOmit(file);
          }
          calls.save(host, request).ok();

          Files.delete(directory.resolve("code"));
          Files.writeString(directory.resolve("code"), "a version that the guest has never read");
          assertThat(
                  calls.save(host, request).rejected("it is replaced", ErrorReason.FILE_NOT_SAVED))
              .containsEntry("file", "code");
          end(directory.resolve("pid"));

          Files.writeString(directory.resolve(Moment.ROOT), "the guest has shut down");
          String stopped =
              calls
                  .save(host, SaveVmRequest.newBuilder().setAssumeConsistent(true))
                  .ok()
                  .getSaveId();
          var place = calls.place(host, PrepareAssetsRequest.newBuilder().addAssetIds(stopped));
          place.ok();
          assertThat(Path.of(place.request().getTargetPath()).toFile().list())
              .contains("code", "pmem.img", "top.qcow2")
              .doesNotContain("state");
        });
  }
}
