package dev.assetmanagerd.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.testsupport.FakeFirecracker.Mishap;
import dev.assetmanagerd.testsupport.FakeFirecrackerMain;
import dev.assetmanagerd.testsupport.TestJvm;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmResponse;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The agent drives a Firecracker that fails, hangs, restarts or lies. Its guest writes to memory
 * and disk whenever it is not paused, so a save of any other moment than the pause is wrong.
 */
@Tag("slow")
class RunningVmSavesTest {
  private static final int PAGES = 32;
  private static final String SOCKET = "run/api.socket";

  /** A successful save sends this many requests. */
  private static final int REQUESTS = 8;

  private Path home;
  private Script script;
  private VmLife other;
  private SimulatedNode cluster;
  private SimulatedHost host;
  private VmCalls calls;
  private Path directory;
  private FakeFirecracker vmm;
  private int pages = PAGES;
  private int writes;

  /** The guest at the last request for a snapshot. */
  private volatile List<ByteString> atSnapshot;

  private volatile Function<String, Mishap> mishaps = _ -> Mishap.NONE;

  @BeforeEach
  void findHome(@TempDir Path temporary) throws IOException {
    home = temporary.toRealPath();
  }

  private void play(String timeout, Script.Action test) {
    Script.playOneRound(round -> {
      script = round;
      try (SimulatedNode node = new SimulatedNode(home.resolve("node"));
          VmLife life = new VmLife(script, home, node);
          SimulatedHost agent = life.newHost("a")) {
        node.start();
        cluster = node;
        host = agent;
        host.set("VMM_TIMEOUT", timeout);
        host.start();
        other = life;
        other.hosts.add(host);
        other.create();
        calls = other.neighbour("web", PAGES).calls;
        start();
        test.run();
      }
    });
  }

  /** Prepares the VM, and boots or resumes it. */
  private void start() throws IOException {
    directory = prepare();
    startVmm(Files.exists(directory.resolve("state")));
  }

  private Path prepare() {
    var prepare = calls.prepare(host);
    prepare.ok();
    return Path.of(prepare.request().getTargetPath());
  }

  private void startVmm(boolean resumes) throws IOException {
    startVmm(
        resumes ? Files.readAllBytes(directory.resolve("memory")) : new byte[pages * Pages.BYTES]);
  }

  private void startVmm(byte[] memory) throws IOException {
    vmm = host.closedAtTheEnd(new FakeFirecracker(directory, SOCKET, memory));
    vmm.attach(Moment.ROOT);
    vmm.guest = this::work;
    vmm.mishaps =
        request -> {
          if (request.startsWith("PUT")) {
            atSnapshot = List.of(ByteString.copyFrom(vmm.memory()), read(directory, Moment.ROOT));
          }
          return mishaps.apply(request);
        };
  }

  private void work() {
    byte[] bytes = ("write " + ++writes).getBytes(UTF_8);
    vmm.write(writes % PAGES * Pages.BYTES, bytes);
    try (var disk = new RandomAccessFile(directory.resolve(Moment.ROOT).toFile(), "rw")) {
      disk.seek(Pages.BYTES);
      disk.write(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ByteString read(Path directory, String name) {
    try {
      return ByteString.copyFrom(Files.readAllBytes(directory.resolve(name)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static SaveRunningVmRequest.Builder request() {
    return SaveRunningVmRequest.newBuilder().setSocket(SOCKET).setAllowDiff(true);
  }

  private Call<SaveRunningVmRequest, SaveVmResponse> save(SaveRunningVmRequest.Builder request) {
    return calls.save(host, request);
  }

  /** Checks a save against the guest at its pause, and returns whether it was a diff. */
  @CanIgnoreReturnValue
  private boolean verify(SaveVmResponse save) {
    var place = calls.place(host, PrepareAssetsRequest.newBuilder().addAssetIds(save.getSaveId()));
    place.ok();
    Path files = Path.of(place.request().getTargetPath());
    assertThat(List.of(read(files, "memory"), read(files, Moment.ROOT)))
        .as("the memory and the disk of the pause")
        .isEqualTo(atSnapshot);
    return save.getDiff();
  }

  /** With a short VMM_TIMEOUT, a busy machine can fail any save. */
  @CanIgnoreReturnValue
  private boolean saveEventually() {
    AtomicReference<Call.Answer<SaveVmResponse>> answer = new AtomicReference<>();
    Script.await(
        "a save succeeds",
        () -> {
          vmm.unblock();
          answer.set(save(request()).send());
          return answer.get().isOk();
        });
    return verify(answer.get().ok());
  }

  private void awaitCleanUp(boolean paused) {
    Script.await(
        "the guest is as it was found, and the snapshot is deleted",
        () -> {
          vmm.unblock();
          return ChecksummedFiles.list(host.root.resolve("agent/pauses")).isEmpty()
              && DurableFiles.list(directory, "assetmanagerd-*").isEmpty();
        });
    assertThat(vmm.isPaused()).as("paused").isEqualTo(paused);
  }

  private void failRequest(int index, Mishap mishap) {
    AtomicInteger seen = new AtomicInteger();
    mishaps = _ -> seen.getAndIncrement() == index ? mishap : Mishap.NONE;
  }

  @Test
  void everyAcceptedSaveIsThePauseWhicheverRequestFailsOrRestarts() {
    play(
        "1m",
        () -> {
          assertThat(verify(save(request()).ok())).as("a diff after a boot").isFalse();
          assertThat(vmm.requests()).hasSize(REQUESTS);
          for (Mishap mishap : List.of(Mishap.FAIL, Mishap.DISCONNECT, Mishap.RESTART)) {
            for (int index = 0; index < REQUESTS; index++) {
              boolean resuming = index == REQUESTS - 1;
              failRequest(index, mishap);
              var answer = save(request()).send();
              if (resuming) {
                verify(answer.ok());
              } else {
                answer.rejected(mishap + " at request " + index, ErrorReason.VMM_FAILED);
              }
              awaitCleanUp(false);
              verify(save(request()).ok());
            }
          }
          assertThat(verify(save(request()).ok())).isEqualTo(host.disk.hasExactHoles());
        });
  }

  @Test
  void fullSnapshotIsCopiedWhileTheGuestRunsAndRefusedIfItChanges() {
    play(
        "1m",
        () -> {
          mishaps =
              request -> {
                if (request.contains("Resumed")) {
                  appendToSnapshot();
                }
                return Mishap.NONE;
              };
          save(request().setAllowDiff(false))
              .rejected("the snapshot has changed", ErrorReason.SNAPSHOT_INCONSISTENT);
          awaitCleanUp(false);

          mishaps = _ -> Mishap.NONE;
          verify(save(request().setAllowDiff(false)).ok());
        });
  }

  private void appendToSnapshot() {
    try {
      for (Path file : DurableFiles.list(directory, "assetmanagerd-*.memory")) {
        Files.write(file, new byte[Pages.BYTES], StandardOpenOption.APPEND);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void guestIsResumedOnceItsVmmAnswersAgain() {
    play(
        "300ms",
        () -> {
          saveEventually();
          for (Mishap mishap : List.of(Mishap.HANG_BEFORE, Mishap.HANG_AFTER)) {
            for (int index = 0; index < REQUESTS; index++) {
              failRequest(index, mishap);
              var answer = save(request()).send();
              mishaps = _ -> Mishap.NONE;
              if (answer.isOk()) {
                assertThat(
                        Call.warning(
                            answer.ok().getWarningDetailsList(), WarningReason.GUEST_PAUSED))
                    .isPresent();
                verify(answer.ok());
              } else {
                answer.rejected(mishap + " at request " + index, ErrorReason.VMM_FAILED);
              }
              if (index == REQUESTS / 2 && mishap == Mishap.HANG_BEFORE) {
                awaitCleanUp(false); // without the help of another save
              }
              saveEventually();
              awaitCleanUp(false);
            }
          }
        });
  }

  @Test
  void failedSaveSaysWhetherItsGuestMayStillBePaused() {
    play(
        "1m",
        () -> {
          for (String failing : List.of("PUT.*", "PUT.*|.*Resumed")) {
            mishaps = request -> request.matches(failing) ? Mishap.FAIL : Mishap.NONE;
            var answer = save(request()).send();
            answer.rejected("the snapshot fails", ErrorReason.VMM_FAILED);
            assertThat(answer.status().toString().contains("may still be paused"))
                .isEqualTo(vmm.isPaused());
          }
          mishaps = _ -> Mishap.NONE;
          awaitCleanUp(false);
        });
  }

  @Test
  void startingAgentResumesTheGuestUnlessItWasFoundPausedOrReleased() {
    play(
        "1m",
        () -> {
          for (String kind : List.of("running", "release", "paused")) {
            for (FailPoint step : SimulatedHost.SAVE_STEPS) {
              verify(save(request()).ok());
              vmm.setPaused(kind.equals("paused"));
              var call = save(request().setRelease(kind.equals("release")));
              call.stopAt(host, step);
              host.kill();
              host.start();

              boolean released = kind.equals("release") && step == FailPoint.PUBLISH_AFTER_JOURNAL;
              awaitCleanUp(released || kind.equals("paused"));
              verify(call.ok());
              if (kind.equals("release")) {
                awaitCleanUp(true);
                vmm.close();
                start();
              }
              vmm.setPaused(false);
            }
          }
        });
  }

  @Test
  void startingAgentDoesNotResumeAGuestASecondTime() {
    play(
        "1m",
        () -> {
          save(request()).stopAt(host, FailPoint.PUBLISH_AFTER_COPY);
          host.kill();
          assertThat(vmm.isPaused()).isFalse();

          vmm.setPaused(true);
          host.start();

          awaitCleanUp(true);
        });
  }

  @Test
  void startingAgentResumesInAnOutageButNotAfterAForcedRelease() {
    play(
        "1m",
        () -> {
          save(request()).stopAt(host, FailPoint.SAVE_AFTER_PAUSE);
          host.kill();
          host.start(/* connected= */ false);
          awaitCleanUp(false);
          host.reconnect();

          save(request()).stopAt(host, FailPoint.SAVE_AFTER_PAUSE);
          host.kill();
          calls.release(cluster, ReleaseVmRequest.newBuilder().setForce(true)).ok();
          host.start();
          awaitCleanUp(true);
        });
  }

  @Test
  void orderlyStopWaitsUntilTheGuestRunsAgain() {
    play(
        "1m",
        () -> {
          Script.await("nothing is uploaded", () -> !host.isSaving());
          mishaps = request -> request.startsWith("PUT") ? Mishap.HANG_BEFORE : Mishap.NONE;
          var save = save(request()).sendConcurrently();
          Script.await("the VMM writes its snapshot", vmm::isBlocked);

          assertThat(host.isSaving()).isTrue();

          vmm.unblock();
          save.join().ok();
          Script.await("the stop may go on", () -> !host.isSaving());
          assertThat(vmm.isPaused()).isFalse();
        });
  }

  @Test
  void failedSnapshotFreesItsSpaceBeforeTheGuestRunsAgain() {
    play(
        "1m",
        () -> {
          List<Long> atResume = new CopyOnWriteArrayList<>();
          AtomicReference<Mishap> snapshot = new AtomicReference<>(Mishap.FAIL);
          mishaps =
              request -> {
                if (request.endsWith("Resumed")) {
                  atResume.add(snapshotBytes());
                }
                return request.startsWith("PUT") ? snapshot.get() : Mishap.NONE;
              };
          save(request()).rejected("the disk is full", ErrorReason.VMM_FAILED);
          snapshot.set(Mishap.NONE);
          save(request()).stopAt(host, FailPoint.SAVE_AFTER_SNAPSHOT);
          host.kill();
          host.start();
          awaitCleanUp(false);

          assertThat(atResume).hasSizeGreaterThan(1).containsOnly(0L);
        });
  }

  @Test
  void snapshotThatMayNotFitIsRefusedBeforeThePause() {
    play(
        "1m",
        () -> {
          long mebibytes = (2 * directory.toFile().getTotalSpace()) >> 20;
          vmm.answers =
              (request, answer) ->
                  request.equals("GET /vm/config")
                      ? FakeFirecracker.answer(
                          200, "{\"machine-config\": {\"mem_size_mib\": " + mebibytes + "}}")
                      : answer;
          save(request()).rejected("the memory exceeds the free space", ErrorReason.HOST_FULL);
          assertThat(vmm.requests()).allMatch(sent -> sent.startsWith("GET"));
          awaitCleanUp(false);
        });
  }

  /** Includes the files that are deleted, but still open. */
  private long snapshotBytes() {
    long bytes = 0;
    for (Path parent : List.of(directory, Path.of("/proc/self/fd"))) {
      for (String name : parent.toFile().list()) {
        Path file = parent.resolve(name);
        try {
          Path target = Files.isSymbolicLink(file) ? Files.readSymbolicLink(file) : file;
          if (target.toString().startsWith(directory + "/assetmanagerd-")) {
            bytes += Files.size(file);
          }
        } catch (IOException closed) {
          // It belonged to another thread.
        }
      }
    }
    return bytes;
  }

  @Test
  void diffIsTakenOnlyIfItsBaseIsKnown() {
    play(
        "1m",
        () -> {
          assumeTrue(host.disk.hasExactHoles(), "needs ext4, XFS or Btrfs");
          Map<String, Script.Action> spoilers = new LinkedHashMap<>();
          spoilers.put("another process", () -> vmm.restart());
          spoilers.put(
              "a save of a guest that was paused already",
              () -> {
                vmm.setPaused(true);
                assertThat(verify(save(request()).ok())).isFalse();
                awaitCleanUp(true);
                vmm.setPaused(false);
              });
          spoilers.put(
              "a refused snapshot of the caller",
              () ->
                  calls
                      .save(host, SaveVmRequest.newBuilder())
                      .rejected("it runs", ErrorReason.VM_RUNNING));
          spoilers.put(
              "a restart of the agent",
              () -> {
                host.kill();
                host.start();
              });
          verify(save(request()).ok());
          for (var spoiler : spoilers.entrySet()) {
            spoiler.getValue().run();
            assertThat(verify(save(request()).ok()))
                .as("a diff after " + spoiler.getKey())
                .isFalse();
            assertThat(verify(save(request()).ok())).isTrue();
          }
          assertThat(verify(save(request().setAllowDiff(false)).ok())).isFalse();
          vmm.version = "1.14.2";
          assertThat(verify(save(request()).ok())).isFalse();
          vmm.version = "1.15.0";
          vmm.tracksDirtyPages = false;
          assertThat(verify(save(request()).ok())).isFalse();
          vmm.tracksDirtyPages = true;
          vmm.version = "1.17.0";

          // A replay takes no snapshot, so it loses no page.
          var last = save(request());
          last.abandonAt(host, FailPoint.SAVE_AFTER_SNAPSHOT);
          assertThat(verify(last.ok())).isTrue();
          assertThat(verify(save(request()).ok())).isTrue();
          assertThat(verify(save(request().setRelease(true)).ok())).isTrue();
          vmm.close();
          start();
          last.rejected("the key is of an earlier run", ErrorReason.STALE_TOKEN);
          assertThat(verify(save(request()).ok())).as("a diff after a resume").isTrue();
        });
  }

  @Test
  void vmmThatHasLoadedOtherMemoryGetsAFullSnapshot() {
    play(
        "1m",
        () -> {
          for (boolean replacesFile : List.of(false, true)) {
            byte[] older = vmm.memory();
            vmm.write(PAGES / 2 * Pages.BYTES + 100, ("later " + writes).getBytes(UTF_8));
            verify(save(request().setRelease(true)).ok());
            vmm.close();
            directory = prepare();
            if (replacesFile) {
              Files.delete(directory.resolve("memory"));
              Files.write(directory.resolve("memory"), older);
            }
            startVmm(older);

            assertThat(verify(save(request()).ok())).as("a diff").isFalse();
          }
          // The prepared file is mapped, which is all that an agent sees if a fork has loaded it.
          for (String reported : List.of("memory", "../older/memory", "")) {
            verify(save(request().setRelease(true)).ok());
            vmm.close();
            start();
            vmm.version = "1.19.0";
            vmm.loadedMemory = reported;

            assertThat(verify(save(request()).ok()))
                .as("a diff after the load of \"%s\"", reported)
                .isEqualTo(reported.equals("memory"));
          }
        });
  }

  @Test
  void driveWithAnAbsolutePathIsRefusedBeforeThePause() {
    play(
        "1m",
        () -> {
          Files.writeString(directory.resolve("code"), "a fork would read the original's");
          vmm.readOnlyDrives = List.of(directory + "/./code");
          requireRefusalOfPath();
          vmm.readOnlyDrives = List.of("/code"); // the root of the jailer's chroot
          verify(save(request().addOmit("code")).ok());

          vmm.attach(directory.resolve(Moment.ROOT).toString());
          requireRefusalOfPath();
        });
  }

  @Test
  void snapshotThatExceedsTheLimitOfFileSizeIsRefusedUntilThatIsRaised() {
    play(
        "1m",
        () -> {
          vmm.close();
          Path configuration = Files.writeString(home.resolve("vm.json"), "{}");
          List<String> command = new ArrayList<>(List.of("prlimit", "--fsize=1048575:unlimited"));
          command.addAll(TestJvm.command("-cp", System.getProperty("java.class.path")));
          command.add(FakeFirecrackerMain.class.getName());
          command.addAll(List.of("127.0.0.1", "0", "run/own.socket", configuration.toString()));
          Process limited = new ProcessBuilder(command).directory(directory.toFile()).start();
          try {
            Script.await("it listens", () -> Files.exists(directory.resolve("run/own.socket")));
            var answer = save(request().setSocket("run/own.socket")).send();
            answer.rejected("the memory is one byte too large", ErrorReason.VMM_FAILED);
            String remedy = "prlimit --pid %d --fsize=1048576".formatted(limited.pid());
            assertThat(answer.status().getDescription()).contains(remedy);

            TestShell.run(directory, remedy);
            save(request().setSocket("run/own.socket")).ok();
          } finally {
            limited.destroyForcibly().waitFor();
          }
        });
  }

  private void requireRefusalOfPath() {
    int before = vmm.requests().size();
    var answer = save(request()).send();
    answer.rejected("the snapshot would keep the path", ErrorReason.VMM_FAILED);
    assertThat(answer.status().toString()).contains("absolute path", "path_on_host");
    assertThat(vmm.requests().stream().skip(before)).allMatch(sent -> sent.startsWith("GET"));
  }

  @Test
  void vmmThatBootsInsteadOfResumingGetsAFullSnapshot() {
    play(
        "1m",
        () -> {
          pages = 1024;
          for (int run = 0; run < 2; run++) {
            vmm.close();
            startVmm(false);
            // What Firecracker's source writes at a boot on x86, and a kernel on arm64.
            for (int offset : List.of(0x500, 0x7000, 0x2_0000, 0x9_fc00, 0xe_0000)) {
              vmm.write(offset, new byte[] {1});
            }
            vmm.write(2 << 20, new byte[3 << 19]);
            vmm.write((1000 + run) * Pages.BYTES, "only in this run".getBytes(UTF_8));
            assertThat(verify(save(request().setRelease(true)).ok())).isFalse();
            vmm.close();
            start();
          }
          assertThat(verify(save(request()).ok())).isEqualTo(host.disk.hasExactHoles());
        });
  }

  @Test
  void repeatGetsTheFirstAnswerUnlessItsFilesHaveChanged() {
    play(
        "1m",
        () -> {
          vmm.guest = () -> vmm.write(0, ("only memory changes: " + ++writes).getBytes(UTF_8));
          var running = save(request());
          running.abandonAt(host, FailPoint.SAVE_AFTER_SNAPSHOT);
          SaveVmResponse first = running.ok();
          verify(first);
          assertThat(running.ok()).as("a repeat after a lost answer").isEqualTo(first);
          assertThat(vmm.requests()).filteredOn(sent -> sent.startsWith("PUT")).hasSize(1);

          vmm.close();
          host.disk.awaitLaterTimestamp();
          work();
          var stopped = calls.save(host, SaveVmRequest.newBuilder());
          assertThat(stopped.ok()).isEqualTo(stopped.ok());
          host.disk.awaitLaterTimestamp();
          work();
          stopped.rejected("the disk has changed since the answer", ErrorReason.STALE_TOKEN);

          Path stream = Files.writeString(directory.resolve("stream"), "a caller's snapshot");
          var state = SnapshotFile.newBuilder().setName("state").setSource("stream").build();
          var own = calls.save(host, VmCalls.saving(List.of(state)));
          assertThat(own.ok()).isEqualTo(own.ok());
          host.disk.awaitLaterTimestamp();
          Files.writeString(stream, "a later snapshot");
          own.rejected("only a file that the call names has changed", ErrorReason.STALE_TOKEN);
          Files.delete(stream);
          own.ok();
        });
  }

  @Test
  void restartedAgentKnowsWhichKeysItHasAnswered() {
    play(
        "1m",
        () -> {
          vmm.close();
          work();
          var stopped = calls.save(host, SaveVmRequest.newBuilder());
          stopped.ok();
          startVmm(false);
          var answered = save(request());
          SaveVmResponse first = answered.ok();
          verify(first);
          var unanswered = save(request());
          unanswered.stopAt(host, FailPoint.PUBLISH_AFTER_JOURNAL);
          host.kill();
          host.start();

          stopped.rejected("the disk has changed since the answer", ErrorReason.STALE_TOKEN);
          assertThat(answered.ok()).as("a repeat after later saves").isEqualTo(first);
          verify(unanswered.ok());
        });
  }

  @Test
  void adoptedDirectoryBeginsWithAFullSnapshot() {
    play(
        "1m",
        () -> {
          String paused = save(request()).ok().getSaveId();
          var place = calls.place(host, PrepareAssetsRequest.newBuilder().addAssetIds(paused));
          calls.await(host).ok();
          place.ok();
          calls = new VmCalls(script, "adopted");
          directory = Path.of(place.request().getTargetPath());
          calls.create(host, CreateVmRequest.newBuilder().setDirectory(directory.toString())).ok();
          startVmm(true);

          assertThat(verify(save(request()).ok())).isFalse();
        });
  }

  @Test
  void adoptedGuestThatHasNotRunLosesItsMemoryOnlyOnRequest() {
    play(
        "1m",
        () -> {
          String paused = save(request()).ok().getSaveId();
          for (String name : List.of("kept", "booted")) {
            var place = calls.place(host, PrepareAssetsRequest.newBuilder().addAssetIds(paused));
            place.ok();
            VmCalls adopted = new VmCalls(script, name);
            String target = place.request().getTargetPath();
            adopted.create(host, CreateVmRequest.newBuilder().setDirectory(target)).ok();
            var save = SaveVmRequest.newBuilder().setRelease(true);

            var refusal =
                adopted.save(host, save).rejected("it has memory", ErrorReason.FILE_NOT_SAVED);

            if (name.equals("kept")) {
              save.addFilesBuilder().setName("memory");
              save.addFilesBuilder().setName("state");
              verify(adopted.save(host, save.setAssumeConsistent(true)).ok());
            } else {
              adopted.save(host, save.addOmit(refusal.get("file"))).ok();
              assertThat(adopted.prepare(host).ok().getAction()).isEqualTo("boot");
            }
          }
        });
  }

  @Test
  void driveOutsideTheSaveIsRefusedBeforeThePause() {
    play(
        "1m",
        () -> {
          Files.createDirectories(directory.resolve("volumes/db"));
          Path outside = Files.writeString(home.resolve(Moment.DATA), "of another VM");
          Files.writeString(directory.resolve("volumes/db/data.img"), "deep");
          Files.writeString(directory.resolve("late"), "attached later");
          Files.writeString(directory.resolve("replaced"), "old");
          vmm.attach("./late");
          var request = request();
          for (String drive : List.of("volumes/db/data.img", outside.toString(), "replaced")) {
            vmm.attach(drive);
            Files.delete(directory.resolve("replaced"));
            Files.writeString(directory.resolve("replaced"), "new");
            int before = vmm.requests().size();
            assertThat(save(request).rejected("the drive is left out", ErrorReason.FILE_NOT_SAVED))
                .containsEntry("file", drive);
            assertThat(vmm.requests().stream().skip(before))
                .allMatch(sent -> sent.startsWith("GET"));
            request.addOmit(drive);
          }
          save(request.setRelease(true)).ok();

          assertThat(calls.prepare(host).ok().getFilePathsMap())
              .hasEntrySatisfying(
                  "late", path -> assertThat(Path.of(path)).hasContent("attached later"))
              .doesNotContainKey("replaced");
        });
  }

  @Test
  void vmmThatHangsDelaysNoOtherVm() {
    play(
        "1h",
        () -> {
          mishaps = request -> request.startsWith("PUT") ? Mishap.HANG_BEFORE : Mishap.NONE;
          List<FakeFirecracker> hung = new ArrayList<>();
          List<CompletableFuture<Call.Answer<SaveVmResponse>>> saves = new ArrayList<>();
          // More than the agent copies at once.
          for (int i = 0; i < 33; i++) {
            calls = new VmCalls(script, "hung" + i);
            calls
                .create(host, CreateVmRequest.newBuilder().setFrom("vm:" + other.calls.name()))
                .ok();
            start();
            hung.add(vmm);
            saves.add(save(request()).sendConcurrently());
            Script.await("the VMM hangs", vmm::isBlocked);
          }

          other.running();
          other.free();

          assertThat(saves).noneMatch(CompletableFuture::isDone);
          for (FakeFirecracker one : hung) {
            one.close();
          }
          saves.forEach(save -> save.join().rejected("the VMM has ended", ErrorReason.VMM_FAILED));
        });
  }

  @Test
  void vmmThatLiesReachesNothingOutsideItsDirectory() {
    play(
        "1m",
        () -> {
          Path secret = Files.writeString(home.resolve("secret"), "of another VM");
          Files.createSymbolicLink(directory.resolve("link.log"), secret);
          for (String path :
              List.of(secret.toString(), "../../../secret", "link.log", "\\u0000", "/")) {
            vmm.answers =
                (request, answer) ->
                    request.equals("GET /vm/config")
                        ? FakeFirecracker.answer(
                            200, "{\"drives\": [{\"path_on_host\": \"" + path + "\"}]}")
                        : answer;
            save(request()).rejected("the drive is " + path, ErrorReason.FILE_NOT_SAVED);
          }
          for (String lie :
              List.of(
                  "SSH-2.0\n",
                  "{]\n",
                  FakeFirecracker.answer(200, "[".repeat(100_000)),
                  FakeFirecracker.answer(200, "\"" + "x".repeat(1 << 20) + "\""),
                  FakeFirecracker.answer(200, "{\"state\": \"Not started\"}"))) {
            vmm.answers = (_, _) -> lie;
            save(request()).rejected("the answer is no guest's", ErrorReason.VMM_FAILED);
          }
          vmm.answers = (_, answer) -> answer;

          // It puts links in the place of the snapshot's files, and writes elsewhere.
          vmm.workingDirectory = Files.createDirectory(home.resolve("elsewhere"));
          vmm.answers =
              (request, answer) -> {
                if (request.startsWith("PUT")) {
                  assertThatCode(
                          () -> {
                            for (Path file : DurableFiles.list(directory, "assetmanagerd-*")) {
                              Files.delete(file);
                              Files.createSymbolicLink(file, secret);
                            }
                          })
                      .doesNotThrowAnyException();
                }
                return answer;
              };
          save(request()).rejected("the snapshot's files are empty", ErrorReason.VMM_FAILED);
          awaitCleanUp(false);
          assertThat(secret).hasContent("of another VM");

          Guest neighbour = other.running();
          var _ = neighbour.live();
          Path socket = neighbour.directory.resolve(Guest.SOCKET);
          Files.createSymbolicLink(directory.resolve("linked.socket"), socket);
          Files.createSymbolicLink(directory.resolve("linked.log"), socket.getParent());
          Files.createLink(directory.resolve("hard.socket"), socket);
          for (String path :
              List.of("linked.socket", "linked.log/api.socket", "hard.socket", "disk", "absent")) {
            save(request().setSocket(path)).rejected(path, ErrorReason.VMM_UNREACHABLE);
          }
          for (String path :
              List.of("", ".", socket.toString(), directory.relativize(socket).toString())) {
            assertThat(save(request().setSocket(path)).begin(Script.PATIENCE))
                .failsWithin(Script.PATIENCE)
                .withThrowableThat()
                .withMessageContaining("INVALID_ARGUMENT: socket");
          }
          assertThat(neighbour.vmm().requests()).isEmpty();
        });
  }
}
