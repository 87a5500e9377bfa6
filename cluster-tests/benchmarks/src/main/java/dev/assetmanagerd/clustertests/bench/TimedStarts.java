package dev.assetmanagerd.clustertests.bench;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn.Vm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Times the calls that a VM waits for, without metald's probe. Not thread-safe. */
final class TimedStarts {
  private static final String IMAGE = "example/app:1";

  /** The labels by which metald finds the root file system. */
  static final Map<String, String> IMAGE_LABELS = Map.of("docker_image", IMAGE);

  /**
   * What a VM waited for, in milliseconds.
   *
   * @param query the mean of the queries
   */
  record Wait(double query, double prepare, double whole) {}

  private final LightHttp node;
  private final MetaldStandIn metald;

  /** The time of the last VM's calls, by method. */
  private final Map<String, Double> millis = new HashMap<>();

  TimedStarts(LightHttp node, Path jails) {
    this.node = node;
    this.metald = new MetaldStandIn(this::call, jails);
  }

  /** Creates a VM from the newest kernel and root file system, and deletes it. */
  Wait vm() throws IOException {
    millis.clear();
    run(List.of(metald.findKernel(), metald.findImage(IMAGE)));
    double queries = millisOf("QueryAssets");
    double prepare = millisOf("PrepareAssets");
    return new Wait(queries / 2, prepare, queries + prepare);
  }

  /** The same, but the whole path also counts the two leases, which are writes. */
  Wait vmWithLeases() throws IOException {
    Wait wait = vm();
    return new Wait(wait.query(), wait.prepare(), wait.whole() + millisOf("AcquireAsset"));
  }

  /** Creates a VM from a set, as other orchestrators do. */
  Wait vmOfSet(String id) throws IOException {
    double prepare = prepare(List.of(id));
    return new Wait(0, prepare, prepare);
  }

  /** Creates a VM from these assets, and deletes it. Returns the milliseconds of the prepare. */
  double prepare(List<String> ids) throws IOException {
    millis.clear();
    run(ids);
    return millisOf("PrepareAssets");
  }

  private void run(List<String> ids) throws IOException {
    Vm vm = metald.prepare(ids);
    for (Path file : vm.files().values()) {
      if (Files.size(file) == 0) {
        throw new IOException(file + " is empty");
      }
    }
    metald.delete(vm, metald.lease(vm));
  }

  private double millisOf(String method) {
    return millis.getOrDefault(method, 0.0);
  }

  /** Encoding and decoding are not timed, because this JVM is as cold as the nodes. */
  private ByteString call(String method, Message request) throws IOException {
    byte[] bytes = request.toByteArray();
    long begin = System.nanoTime();
    byte[] body = node.post(MetaldStandIn.SERVICE + method, bytes);
    long end = System.nanoTime();
    millis.merge(method, (end - begin) / 1e6, Double::sum);
    return UnsafeByteOperations.unsafeWrap(body);
  }
}
