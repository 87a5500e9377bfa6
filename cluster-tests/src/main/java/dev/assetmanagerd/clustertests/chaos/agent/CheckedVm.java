package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * A VM that suffers mistakes and damage, with the checks of what becomes of its snapshots. It has
 * the default {@code keep}, so one bad snapshot could replace all that it has. For one thread.
 */
final class CheckedVm {
  /** A snapshot with the bytes that it must have. */
  record Snapshot(String id, GuestContentAtSave moment) {}

  private final SaveRunContext ground;
  private final Random random;
  private final String name;
  private final boolean named;
  private final String monitor;
  private final List<String> ids = new ArrayList<>();
  private SaveHost host;
  private Guest guest;
  private int requests;
  private Snapshot newest;

  /** The last snapshot that has resumed without a warning. */
  private Snapshot good;

  private boolean settled = true;

  /** Whether something has gone wrong since the last full snapshot. */
  private boolean diffsMayFail;

  /** Boots the VM. Its first call must be a full {@link #pause}. */
  CheckedVm(SaveRunContext ground, SaveHost host, boolean named, Random random) {
    this.ground = ground;
    this.host = host;
    this.named = named;
    this.random = random;
    this.name = "vm" + Long.toHexString(random.nextLong());
    this.monitor = random.nextInt(4) > 0 ? Guest.MONITOR : "";
    this.guest = ground.boot(host, name, monitor, 1, random);
    this.good = new Snapshot(SaveRunContext.TEMPLATE, guest.moment());
    this.newest = good;
  }

  SaveHost host() {
    return host;
  }

  Guest guest() {
    return guest;
  }

  Snapshot good() {
    return good;
  }

  /** Returns a careful request with a new id. */
  PublishSnapshotRequest.Builder request(Guest saved, boolean diff) {
    var request = SaveHost.request(saved, name + "-" + requests++, diff).setMonitor(monitor);
    if (named) {
      request.getVmBuilder().setName(name);
    }
    return request;
  }

  /** Lets a guest run, saves it into a new file, and returns a careful request for that. */
  PublishSnapshotRequest.Builder runAndSave(Guest running, boolean diff) throws IOException {
    running.deleteSavedMemory();
    running.run();
    running.save(diff);
    return request(running, diff);
  }

  /** Makes a careful pause. Only a diff after trouble may get a refusal or a warning. */
  void pause(boolean diff) throws IOException {
    if (random.nextInt(4) > 0) {
      guest.deleteSavedMemory();
    }
    guest.run();
    guest.save(diff);
    Answer answer = offer(request(guest, diff));
    if (diff && diffsMayFail) {
      ground
          .counts()
          .countNextDiff(
              answer.allow(SaveRun.BY_NAME, Code.FAILED_PRECONDITION, Code.INVALID_ARGUMENT));
    } else {
      answer.assertClean(SaveRun.CAREFUL);
      diffsMayFail = false;
    }
  }

  /** Gives the agent a cause to refuse diffs, until the next careful full snapshot. */
  void excuseDiffs() {
    diffsMayFail = true;
  }

  /** Makes sure that the newest snapshot is good and durable. */
  void recover() throws IOException {
    if (diffsMayFail) {
      pause(false);
    }
    settle();
  }

  /** Publishes the guest's present moment, and resumes the snapshot at once if it is accepted. */
  Answer offer(PublishSnapshotRequest.Builder request) throws IOException {
    Answer answer = host.publish(request);
    if (answer.isAccepted()) {
      accepted(request.getId(), answer);
    }
    return answer;
  }

  /** Takes the guest's present moment as the newest snapshot, and resumes it on its own host. */
  void accepted(String id, Answer published) throws IOException {
    ids.add(id);
    newest = new Snapshot(id, guest.moment());
    settled = false;
    Answer resumed = tryResume(host, id, newest).allow(SaveRun.DURABLE);
    if (published.isClean()) {
      resumed.assertClean(SaveRun.BY_NAME); // a warning must come while the guest still exists
    }
    if (resumed.isClean()) {
      good = newest;
    }
  }

  /** Until this host hears that another has discarded its save, a resume warns of that save. */
  void awaitNoPendingRival(String id) {
    Snapshot own = new Snapshot(id, guest.moment());
    await("the host forgets the rival of " + id)
        .pollInSameThread()
        .atMost(Duration.ofMinutes(4))
        .until(
            () -> tryResume(host, id, own).texts(),
            texts -> texts.stream().noneMatch(text -> text.contains("passes over")));
  }

  /** Waits until the newest snapshot is durable, and checks the VM from the other host. */
  void settle() throws IOException {
    if (!settled) {
      host.awaitDurable(newest.id()).assertClean(SaveRun.DURABLE);
      settled = true;
      checkFrom(ground.otherThan(host));
    }
  }

  /** Resumes the newest and the last good snapshot. They must be durable. */
  void checkFrom(SaveHost other) throws IOException {
    Answer resumed =
        tryResume(other, named ? "vm:" + name : newest.id(), newest).allow(SaveRun.KEPT);
    (newest.equals(good) ? resumed : tryResume(other, good.id(), good)).assertClean(SaveRun.KEPT);
    if (!newest.equals(good) && !other.isDoubtful(newest.id())) {
      throw new BrokenPromise(
          SaveRun.CAREFUL, newest.id() + " has no doubts, but has resumed with a warning");
    }
    if (named && !other.isKept(name, good.id())) {
      throw new BrokenPromise(SaveRun.KEPT, good.id() + " has expired");
    }
  }

  /** Does {@link #prepare} in a directory that it deletes again. */
  Answer tryResume(SaveHost on, String reference, Snapshot expected) throws IOException {
    Path directory = ground.newDirectory(name);
    Answer answer = prepare(on, reference, expected, directory);
    DurableFiles.deleteRecursively(directory);
    return answer;
  }

  /** Without an error or a warning, the directory must have exactly the expected bytes. */
  Answer prepare(SaveHost on, String reference, Snapshot expected, Path directory)
      throws IOException {
    Answer answer = on.prepare(reference, directory, monitor);
    if (answer.isClean()) {
      expected.moment().assertIsIn(directory, expected.id());
    }
    return answer;
  }

  /** Resumes another guest from the last good snapshot. */
  Guest copyOn(SaveHost on) throws IOException {
    Path directory = ground.newDirectory(name);
    prepare(on, good.id(), good, directory).assertClean(SaveRun.KEPT);
    return Guest.resume(directory, good.moment(), random);
  }

  /** Makes this guest the VM. The caller deletes the directory of the former one. */
  void goOnWith(SaveHost on, Guest next) {
    host = on;
    guest = next;
  }

  /** Ends the guest, and resumes the last good snapshot in a new directory on any host. */
  void move() throws IOException {
    DurableFiles.deleteRecursively(guest.directory());
    SaveHost next = ground.anyHost(random);
    goOnWith(next, copyOn(next));
  }

  /** Checks that a full snapshot ends all trouble, and deletes the VM. */
  void end() throws IOException {
    recover();
    if (named) {
      host.deleteVm(name);
    } else {
      for (String id : ids) {
        host.awaitDurable(id).assertClean(SaveRun.DURABLE);
        host.delete(id);
      }
    }
    DurableFiles.deleteRecursively(guest.directory());
  }

  @Override
  public String toString() {
    return name + (monitor.isEmpty() ? " without a monitor" : "");
  }
}
