package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.base.DurableFiles;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * The life of one VM with a careful caller: it runs, pauses, resumes here or on the other host, and
 * is deleted. For one thread.
 */
final class PausedVm {
  private static final int MAX_UNCHECKED = 3;

  private record Pause(String id, GuestContentAtSave moment) {}

  private final SaveRunContext ground;
  private final String name;
  private final Random random;
  private final boolean named;
  private final boolean packed;
  private final String monitor;
  private final List<Pause> unchecked = new ArrayList<>();
  private final List<String> checked = new ArrayList<>();
  private SaveHost host;
  private Guest guest;
  private int pauses;

  PausedVm(SaveRunContext ground, Random random) {
    this.ground = ground;
    this.random = random;
    this.name = "vm" + Long.toHexString(random.nextLong());
    this.named = random.nextBoolean();
    this.packed = random.nextInt(3) == 0;
    this.monitor = random.nextBoolean() ? Guest.MONITOR : "";
    this.host = ground.anyHost(random);
    this.guest = ground.boot(host, name, monitor, random.nextInt(4) == 0 ? 5 : 1, random);
  }

  /** Lets the VM run, and pauses it. */
  void pause() throws IOException {
    guest.run();
    Pause pause = new Pause(name + "-" + pauses, guest.moment());
    boolean diff = pauses++ > 0 && random.nextInt(3) > 0;
    Answer answer = publish(pause.id(), diff);
    if (diff
        && checked.isEmpty()
        && unchecked.isEmpty()
        && answer.code() == Code.FAILED_PRECONDITION) {
      answer = publish(pause.id(), false); // its parent was deleted, and the cache has lost it
    }
    answer.assertClean(answer.code() == Code.DATA_LOSS ? SaveRun.DURABLE : SaveRun.CAREFUL);
    unchecked.add(pause);
    int next = random.nextInt(4);
    if (next == 0 || unchecked.size() == MAX_UNCHECKED) {
      moveToTheOtherHost();
    } else if (next == 1) {
      resume(pause);
    }
  }

  private Answer publish(String id, boolean diff) throws IOException {
    guest.save(diff);
    var request = SaveHost.request(guest, id, diff).setPacked(packed).setMonitor(monitor);
    if (named) {
      request.getVmBuilder().setName(name).setKeep(MAX_UNCHECKED);
    }
    Answer answer = host.publish(request);
    if (!diff || random.nextInt(3) > 0) {
      guest.deleteSavedMemory();
    }
    return answer;
  }

  private void moveToTheOtherHost() throws IOException {
    deleteChecked(); // while their children may still be pending
    unchecked.forEach(pause -> host.awaitDurable(pause.id()).assertClean(SaveRun.DURABLE));
    host = ground.otherThan(host);
    for (Pause pause : unchecked) {
      resume(pause);
      checked.add(pause.id());
    }
    unchecked.clear();
    if (random.nextBoolean()) {
      deleteChecked();
    }
  }

  private void resume(Pause pause) throws IOException {
    DurableFiles.deleteRecursively(guest.directory());
    Path directory = ground.newDirectory(name);
    String reference =
        named && pause.equals(Iterables.getLast(unchecked)) ? "vm:" + name : pause.id();
    host.prepare(reference, directory, monitor).allow(SaveRun.DURABLE).assertClean(SaveRun.CAREFUL);
    pause.moment().assertIsIn(directory, pause.id());
    guest = Guest.resume(directory, pause.moment(), random);
  }

  private void deleteChecked() {
    if (!named) {
      checked.forEach(host::delete);
      checked.clear();
    }
  }

  /** Checks the last snapshots, and deletes the VM. */
  void end() throws IOException {
    moveToTheOtherHost();
    deleteChecked();
    host.deleteVm(name);
    DurableFiles.deleteRecursively(guest.directory());
  }
}
