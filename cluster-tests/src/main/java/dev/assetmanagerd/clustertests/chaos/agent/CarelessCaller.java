package dev.assetmanagerd.clustertests.chaos.agent;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/** Makes mistakes with one VM, and goes on whatever the agent answers. For one thread. */
final class CarelessCaller {
  // The positions of the files in a request.
  private static final int MEMORY = 0;
  private static final int STATE = 1;
  private static final int DISK = 2;

  private final SaveRunContext ground;
  private final CheckedVm vm;
  private final Random random;

  CarelessCaller(SaveRunContext ground, CheckedVm vm, Random random) {
    this.ground = ground;
    this.vm = vm;
    this.random = random;
  }

  /** Makes the mistake once or twice, and then mostly a diff as if nothing had happened. */
  void make(CallerMistake mistake) throws IOException {
    if (mistake == CallerMistake.FORGETS_SOURCE || random.nextInt(4) == 0) {
      resumeAnew();
    }
    for (int left = random.nextInt(4) == 0 ? 2 : 1; left > 0; left--) {
      ground.counts().count(mistake, answerTo(mistake));
    }
    if (random.nextInt(5) > 0) {
      vm.pause(true);
    }
    vm.settle();
    if (random.nextInt(3) > 0) {
      vm.pause(false);
    }
  }

  private void resumeAnew() throws IOException {
    vm.recover();
    vm.move();
  }

  private Answer answerTo(CallerMistake mistake) throws IOException {
    boolean diff = random.nextBoolean();
    return switch (mistake) {
      case FORGETS_DIFF -> spoil(true, request -> request.getFilesBuilder(MEMORY).clearDiff());
      case FORGETS_MONITOR -> spoil(diff, request -> request.clearMonitor());
      case FORGETS_SHARED -> spoil(diff, request -> request.getFilesBuilder(MEMORY).clearShared());
      case FORGETS_ALL_FLAGS ->
          spoil(
              true,
              request -> request.clearMonitor().getFilesBuilder(MEMORY).clearDiff().clearShared());
      case FORGETS_SOURCE -> spoil(diff, request -> request.getFilesBuilder(MEMORY).clearSource());
      case FORGETS_MEMORY -> spoil(diff, request -> request.removeFiles(MEMORY));
      case FORGETS_STATE -> spoil(diff, request -> request.removeFiles(STATE));
      case FORGETS_DISK -> spoil(diff, request -> request.removeFiles(DISK));
      case BAD_LABEL -> spoil(diff, request -> request.putLabels("", "no key"));
      case EMPTY_MEMORY -> offerEmpty(Guest.SAVED_MEMORY, diff);
      case EMPTY_STATE -> offerEmpty(Guest.STATE, diff);
      case STALE_FILES -> offerStale(diff);
      case REPEATS_ID -> {
        vm.pause(false);
        yield offerWithTakenId(vm.request(vm.guest(), false));
      }
      case REUSES_ID -> offerWithTakenId(vm.runAndSave(vm.guest(), diff));
      case TWO_HOSTS -> race(diff);
      case REPEATS_PREPARE -> {
        resumeAnew();
        vm.guest().run();
        yield prepareInPlace();
      }
      case PREPARES_NEWER -> {
        vm.pause(false);
        vm.guest().run();
        yield prepareInPlace();
      }
      case PREPARES_OLDER -> prepareOlder(diff);
    };
  }

  private Answer spoil(boolean diff, Consumer<PublishSnapshotRequest.Builder> mistake)
      throws IOException {
    var request = vm.runAndSave(vm.guest(), diff);
    mistake.accept(request);
    return offer(request);
  }

  private Answer offerEmpty(String file, boolean diff) throws IOException {
    var request = vm.runAndSave(vm.guest(), diff);
    Files.write(vm.guest().directory().resolve(file), new byte[0]);
    return offer(request);
  }

  private Answer offerStale(boolean diff) throws IOException {
    vm.pause(diff);
    vm.guest().run();
    return offer(vm.request(vm.guest(), diff));
  }

  private Answer offer(PublishSnapshotRequest.Builder request) throws IOException {
    Answer answer = vm.offer(random.nextInt(3) == 0 ? request.clearMonitor() : request);
    // A warning about a dropped option leaves the snapshot good, and excuses nothing.
    if (!vm.good().id().equals(request.getId())) {
      vm.excuseDiffs();
    }
    return answer.allow(SaveRun.BY_NAME, Code.FAILED_PRECONDITION, Code.INVALID_ARGUMENT);
  }

  private Answer offerWithTakenId(PublishSnapshotRequest.Builder request) throws IOException {
    vm.settle();
    vm.excuseDiffs();
    return lose(vm.host(), request.setId(vm.good().id()))
        .allow(
            SaveRun.BY_NAME, Code.ALREADY_EXISTS, Code.FAILED_PRECONDITION, Code.INVALID_ARGUMENT);
  }

  /** Publishes a snapshot that must not become durable, and returns its error. */
  private Answer lose(SaveHost host, PublishSnapshotRequest.Builder request) throws IOException {
    Answer answer = outcome(host, request.getId(), host.publish(request));
    if (answer.isAccepted()) {
      throw new BrokenPromise(SaveRun.KEPT, request.getId() + " has replaced " + vm.good().id());
    }
    vm.checkFrom(host);
    return answer;
  }

  /** Without the cluster, an agent accepts a publish that only its upload shows to be wrong. */
  private static Answer outcome(SaveHost host, String id, Answer published) {
    if (!published.isAccepted()) {
      return published;
    }
    Answer answer = host.awaitDurable(id);
    if (!answer.isAccepted()) {
      host.discard(id);
    }
    return answer;
  }

  /** A guest that races another, with its pause. */
  private record Rival(SaveHost host, Guest guest, PublishSnapshotRequest.Builder request) {}

  private Answer race(boolean diff) throws IOException {
    vm.recover();
    SaveHost other = ground.otherThan(vm.host());
    Guest copy = vm.copyOn(other);
    Rival first = new Rival(vm.host(), vm.guest(), vm.runAndSave(vm.guest(), diff));
    Rival second = new Rival(other, copy, vm.runAndSave(copy, false));
    if (random.nextBoolean()) {
      second.request().setId(first.request().getId());
    }
    Answer ofFirst = first.host().publish(first.request());
    Answer ofSecond = second.host().publish(second.request());
    ofFirst =
        outcome(first.host(), first.request().getId(), ofFirst)
            .allow(SaveRun.BY_NAME, Code.ABORTED, Code.ALREADY_EXISTS);
    ofSecond =
        outcome(second.host(), second.request().getId(), ofSecond)
            .allow(SaveRun.BY_NAME, Code.ABORTED, Code.ALREADY_EXISTS);
    if (ofFirst.isAccepted() == ofSecond.isAccepted()) {
      throw new BrokenPromise(
          SaveRun.KEPT, "exactly one host must win: " + List.of(ofFirst, ofSecond));
    }
    Rival winner = ofFirst.isAccepted() ? first : second;
    Rival loser = ofFirst.isAccepted() ? second : first;
    vm.goOnWith(winner.host(), winner.guest());
    vm.awaitNoPendingRival(winner.request().getId());
    vm.accepted(winner.request().getId(), ofFirst.isAccepted() ? ofFirst : ofSecond);
    Answer answer = lose(loser.host(), vm.runAndSave(loser.guest(), false));
    DurableFiles.deleteRecursively(loser.guest().directory());
    return answer.allow(SaveRun.BY_NAME, Code.ABORTED);
  }

  /** The newer snapshot names no VM, so the VM may still go on from the older one. */
  private Answer prepareOlder(boolean diff) throws IOException {
    resumeAnew();
    var newer = vm.runAndSave(vm.guest(), diff).clearVm().setPacked(true);
    SaveHost host = vm.host();
    host.publish(newer).allow(SaveRun.CAREFUL);
    for (String file : List.of(Guest.DISK, Guest.STATE)) {
      Files.delete(vm.guest().directory().resolve(file));
    }
    Answer answer = prepareInPlace();
    vm.pause(true);
    host.awaitDurable(newer.getId()).assertClean(SaveRun.DURABLE);
    host.delete(newer.getId());
    return answer;
  }

  /** Ends the guest, and resumes it in its used directory if it can, also after a warning. */
  private Answer prepareInPlace() throws IOException {
    Path used = vm.guest().directory();
    vm.guest().deleteSavedMemory();
    Answer answer =
        vm.prepare(vm.host(), vm.good().id(), vm.good(), used)
            .allow(SaveRun.BY_NAME, Code.FAILED_PRECONDITION);
    if (answer.isAccepted() && vm.good().moment().differenceTo(used).isEmpty()) {
      vm.goOnWith(vm.host(), Guest.resume(used, vm.good().moment(), random));
      vm.excuseDiffs();
    } else {
      resumeAnew();
    }
    return answer;
  }
}
