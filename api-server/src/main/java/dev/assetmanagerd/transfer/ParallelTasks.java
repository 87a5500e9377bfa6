package dev.assetmanagerd.transfer;

import dev.assetmanagerd.base.Await;
import io.grpc.Context;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;

/** Runs requests to the store side by side. */
final class ParallelTasks {
  private ParallelTasks() {}

  /**
   * Returns the results in order. Waits for all tasks even after a failure, because the caller then
   * deletes their files.
   */
  static <T> List<T> runAll(Executor threads, List<Callable<T>> tasks) throws IOException {
    List<FutureTask<T>> running = tasks.stream().map(FutureTask::new).toList();
    running.stream()
        .skip(1)
        .forEach(task -> threads.execute(Context.current().wrap((Runnable) task)));
    running.forEach(FutureTask::run); // takes those that no other thread has begun
    running.forEach(task -> Await.failure(task, Await.FOREVER));
    List<T> results = new ArrayList<>();
    for (FutureTask<T> task : running) {
      results.add(Await.result(task, Await.FOREVER, Await::asIoOrThrow));
    }
    return results;
  }
}
