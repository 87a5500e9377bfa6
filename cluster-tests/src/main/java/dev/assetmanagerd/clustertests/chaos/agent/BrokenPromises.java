package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.base.Throwables;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

/** Collects the failed checks of a run. Thread-safe. */
final class BrokenPromises {
  interface Step {
    void run() throws Exception;
  }

  private final List<Verdict> broken = new CopyOnWriteArrayList<>();

  List<Verdict> all() {
    return List.copyOf(broken);
  }

  boolean isEmpty() {
    return broken.isEmpty();
  }

  /** The step may add to the story, which tells what has led to a failure. */
  void noteFailure(List<String> story, Step step) {
    try {
      step.run();
    } catch (BrokenPromise e) {
      note(e.check, story + "\n" + e.getMessage());
    } catch (StatusRuntimeException e) {
      note(SaveRun.CAREFUL, story + "\n" + e);
    } catch (Exception e) {
      note("the run itself", story + "\n" + Throwables.getStackTraceAsString(e));
    }
  }

  void note(String check, String failure) {
    System.out.println(check + ": " + failure); // the recap cuts long lines
    broken.add(Verdict.of(check, List.of(new Finding(failure, List.of())), Map.of()));
  }
}
