package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.testsupport.QemuVersion;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/**
 * Saves a {@link SelfCheckingGuest} again and again, and moves it between two agents. Halfway, the
 * hosts upgrade from the oldest QEMU to the newest, so that one boot serves both.
 */
final class GuestJourney {
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  /** An agent, and the directory that the VM has on its host. */
  record Stop(String agent, Path directory) {}

  private final String name;
  private final Path scratch;
  private final ListMultimap<String, Integer> layers = ArrayListMultimap.create();
  private List<HashCode> savedChecksums = List.of();
  private int saves;

  GuestJourney(String name, Path scratch) {
    this.name = name;
    this.scratch = scratch;
  }

  /** Returns how many layers a file had between its base and its own pack, in each save. */
  List<Integer> layersOf(String file) {
    return layers.get(file);
  }

  /**
   * Three of four resumes are at the other agent, and the fourth is in place. Every third run also
   * has a save after which the guest continues.
   */
  void travel(Stop first, Stop second, int resumes) throws IOException {
    Stop stop = second;
    for (int run = 0; run <= resumes; run++) {
      if (run % 4 != 2) {
        stop = stop.equals(first) ? second : first;
      }
      if (run % 8 >= 4
          && run % 2 == 1) { // other arrivals find the outdated files of the last visit
        DurableFiles.deleteRecursively(stop.directory());
      }
      QemuVersion qemu = run <= resumes / 2 ? QemuVersion.INSTALLED : QemuVersion.NEWEST;
      ManagedChannel agent = ManagedChannelBuilder.forTarget(stop.agent()).usePlaintext().build();
      try {
        runOnce(agent, stop.directory(), qemu, /* saveTwice= */ run % 3 == 2);
      } finally {
        agent.shutdownNow();
      }
    }
  }

  private void runOnce(ManagedChannel agent, Path directory, QemuVersion qemu, boolean saveTwice)
      throws IOException {
    boolean resume = saves > 0;
    var prepared =
        whenAvailable(() ->
            VmServiceGrpc.newBlockingStub(agent)
                .prepareVm(
                    PrepareVmRequest.newBuilder()
                        .setName(name)
                        .setTargetPath(directory.toString())
                        .build()));
    assertThat(prepared.getAction()).isEqualTo(resume ? "resume" : "boot");
    if (resume) {
      // The guest cannot check the pages of its kernel.
      assertThat(checksums(directory))
          .as("memory and disks of save %d", saves)
          .isEqualTo(savedChecksums);
    }
    try (SelfCheckingGuest guest = new SelfCheckingGuest(directory, qemu, scratch, resume)) {
      guest.keepMemoryInItsFile();
      if (resume) {
        guest.loadState();
      } else {
        assertThat(guest.nextAnswer()).isEqualTo("ready");
      }
      for (boolean release : saveTwice ? List.of(false, true) : List.of(true)) {
        assertThat(guest.playRound()).isEqualTo("round %d is right", ++saves);
        save(agent, release);
        assertThat(guest.isRunning()).as("the guest runs after its save").isEqualTo(!release);
      }
      savedChecksums = checksums(directory);
    }
  }

  private void save(ManagedChannel agent, boolean release) {
    var vms = VmServiceGrpc.newBlockingStub(agent);
    var saved =
        vms.withDeadlineAfter(PATIENCE)
            .saveRunningVm(
                SaveRunningVmRequest.newBuilder()
                    .setName(name)
                    .setSocket(SelfCheckingGuest.SOCKET)
                    .setRelease(release)
                    .build());
    var durable =
        whenAvailable(() -> vms.awaitVm(AwaitVmRequest.newBuilder().setName(name).build()));
    assertThat(durable.getVm().getHead().getId()).isEqualTo(saved.getSaveId());
    SetServiceGrpc.newBlockingStub(agent)
        .getSet(GetSetRequest.newBuilder().setId(saved.getSaveId()).build())
        .getManifest()
        .getVariants(0)
        .getFilesList()
        .forEach(file -> layers.put(file.getName(), file.getPack().getLayersCount()));
  }

  /** An agent answers UNAVAILABLE while a slow transfer continues in the background. */
  private static <T> T whenAvailable(Callable<T> call) {
    return Awaitility.await()
        .atMost(PATIENCE)
        .pollDelay(Duration.ZERO)
        .ignoreExceptionsMatching(e -> Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE)
        .until(call, answer -> true);
  }

  private static List<HashCode> checksums(Path directory) throws IOException {
    List<HashCode> checksums = new ArrayList<>();
    for (String file : List.of("memory", "disk", "data.img")) {
      checksums.add(MoreFiles.asByteSource(directory.resolve(file)).hash(Hashing.crc32()));
    }
    return checksums;
  }
}
