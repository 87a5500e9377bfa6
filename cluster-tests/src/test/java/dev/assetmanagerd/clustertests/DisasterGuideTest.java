package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Follows the guides to disaster recovery and to moving the store, on a node without systemd. */
@Tag("slow")
@Tag("failures")
@Timeout(900)
@ExtendWith(DefaultPorts.class)
final class DisasterGuideTest {
  /** Stands in for systemd, and creates a VM that is newer than the last backup. */
  private static final String HOST =
      """
      PATH=$PWD:$PATH
      trap 'jobs -pr | xargs -r kill' EXIT
      mkdir -p /etc/assetmanagerd /var/lib/assetmanagerd /mnt/vm-assets image
      printf 'UNKEY_ASSETMANAGERD_%s\\n' CLUSTER_ID=dev TLS_MODE=disabled {,RAFT_}ADDRESS=127.0.0.1 SHUTDOWN_DELAY=0s \\
        CLUSTER_PEERS=n1=127.0.0.1:8084/127.0.0.1:8083 {BUILDERD,OTEL,OTEL_PROMETHEUS}_ENABLED=false \\
        DATA_DIR=/var/lib/assetmanagerd LOCAL_STORAGE_PATH=$PWD/.dev/blobs CACHE_DIR=$PWD/cache \\
        PREPARE_ROOTS=$PWD/jails > /etc/assetmanagerd/assetmanagerd.env
      systemd-tmpfiles() { mkdir /var/lib/assetmanagerd; }
      systemd-run() { env $(cat "${6#EnvironmentFile=}") "${@:7}"; }
      systemctl() {
        if [ $1 != enable ]; then kill $service; wait $service; fi
        # If the first backup caught half of the upload, a later one has the VM.
        [ $1 != disable ] || ls .dev/blobs/.notes/backups/*.tar.gz | tail -n +2 | xargs -r rm
        if [ $1 != disable ]; then
          env $(cat /etc/assetmanagerd/assetmanagerd.env) assetmanagerd serve &
          service=$!
          curl -fs --retry 90 --retry-delay 1 --retry-all-errors 127.0.0.1:8083/readyz
        fi
      }
      systemctl enable
      echo data > image/disk
      assetmanagerd set upload image --id image
      until ls .dev/blobs/.notes/backups/*.tar.gz 2>/dev/null; do sleep 1; done
      assetmanagerd vm create demo --from image
      """;

  @TempDir Path work;

  @Test
  void guidesRunAsWritten() throws IOException {
    assumeThat(List.of(8083, 8084, 8583, 8584, 8593))
        .as("ports of the guides")
        .allMatch(FreePorts::isFree);
    List<String> program = new ArrayList<>(ProductProgram.command(List.of()));
    program.add(1, VmRecoveryTest.FAST_POLLS);
    Path launcher =
        Files.writeString(
            work.resolve("assetmanagerd"),
            "#!/bin/sh\nexec '" + String.join("' '", program) + "' \"$@\"\n");
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
    Guide recovery = Guide.of("docs/operations/disaster-recovery.md", "Rehearse");
    Guide move = Guide.of("docs/operations/storage.md", "Moving the store");
    String script =
        (HOST + recovery.script() + move.script() + "systemctl disable")
            .replaceAll("(?<=[ =])/(etc|var|mnt)/", work + "$0");
    Path log = work.resolve("log");

    try (ChildProcess shell =
        ChildProcess.start(
            "guides",
            List.of("bash", "-euo", "pipefail", "-c", "cd " + work + "\n" + script),
            Map.of(),
            log)) {
      assertThat(shell.await(Duration.ofMinutes(12))).as(Files.readString(log)).isTrue();
      assertThat(shell.exitCode()).as(Files.readString(log)).isZero();
    }

    for (Guide.Step step : Iterables.concat(recovery.steps(), move.steps())) {
      step.check(Files.readString(log));
    }
    assertThat(work.resolve(".dev/trial/jails/demo/disk")).hasContent("data");
  }
}
