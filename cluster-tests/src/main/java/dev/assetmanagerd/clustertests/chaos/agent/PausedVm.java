package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.collect.Iterables;
import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.set.v1.AwaitSnapshotRequest;
import dev.assetmanagerd.set.v1.DeleteVmRequest;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * The life of one VM: it runs, pauses, resumes here or on the other host, and is deleted. Two
 * arrays are the model of its memory and its disk. For one thread.
 */
final class PausedVm {
  static final String TEMPLATE = "template";
  static final Map<String, String> LABELS = Map.of("team", "vms");
  static final int DISK_BYTES = 256 << 10;
  private static final int PAGE = 4096;
  private static final int MAX_UNCHECKED = 3;
  private static final Duration PATIENCE = Duration.ofMinutes(3);

  /** The files that a snapshot must have. */
  private record Pause(String id, Map<String, ByteString> files) {}

  private final List<? extends Channel> hosts;
  private final Path jails;
  private final String name;
  private final Random random;
  private final boolean named;
  private final boolean packed;
  private final ByteString kernel;
  private final byte[] memory;
  private final byte[] disk;
  private final BitSet dirty = new BitSet();
  private final List<Pause> unchecked = new ArrayList<>();
  private final List<String> checked = new ArrayList<>();
  private int host;
  private int pauses;
  private Path directory;

  /**
   * @param template the bytes of both the kernel and the first disk
   */
  PausedVm(List<? extends Channel> hosts, Path jails, ByteString template, long seed) {
    this.hosts = hosts;
    this.jails = jails;
    this.name = "vm" + Long.toHexString(seed);
    this.random = new Random(seed);
    this.named = random.nextBoolean();
    this.packed = random.nextInt(3) == 0;
    this.kernel = template;
    this.memory = new byte[random.nextInt(4) == 0 ? 5 << 20 : 1 << 20];
    this.disk = template.toByteArray();
    this.host = random.nextInt(hosts.size());
    this.directory = prepare(TEMPLATE);
  }

  /** Lets the VM run, and pauses it. */
  void pause() throws IOException {
    run(pauses == 0 ? 100 : 20);
    String id = name + "-" + pauses;
    boolean diff = pauses++ > 0 && random.nextInt(3) > 0;
    try {
      publish(id, diff);
    } catch (StatusRuntimeException e) {
      if (!diff
          || !checked.isEmpty()
          || !unchecked.isEmpty()
          || !String.valueOf(e.getMessage()).contains("publish a full snapshot")) {
        throw e;
      }
      publish(id, false); // its parent was deleted, and the cache has lost it
    }
    Pause pause =
        new Pause(
            id,
            Map.of(
                "memory",
                ByteString.copyFrom(memory),
                "disk",
                ByteString.copyFrom(disk),
                "vmlinux",
                kernel));
    unchecked.add(pause);
    int next = random.nextInt(4);
    if (next == 0 || unchecked.size() == MAX_UNCHECKED) {
      moveToTheOtherHost();
    } else if (next == 1) {
      resume(pause, named ? "vm:" + name : id);
    }
  }

  private void run(int pages) throws IOException {
    byte[] page = new byte[PAGE];
    dirty.clear();
    for (int i = 0; i < pages; i++) {
      int number = random.nextInt(256) * (memory.length >> 20);
      random.nextBytes(page);
      ByteBuffer.wrap(memory).put(number * PAGE, i % 5 == 0 ? new byte[PAGE] : page);
      dirty.set(number);
    }
    ByteBuffer.wrap(disk).put(random.nextInt(disk.length - PAGE), page);
    Files.write(directory.resolve("disk"), disk, StandardOpenOption.WRITE);
  }

  /** Like Firecracker, it adds a diff to the file that is there. */
  private void publish(String id, boolean diff) throws IOException {
    Path saved = directory.resolve("memory.new");
    try (RandomAccessFile out = new RandomAccessFile(saved.toFile(), "rw")) {
      out.setLength(memory.length);
      for (int page = 0; page < memory.length / PAGE; page++) {
        if (!diff || dirty.get(page)) {
          out.seek((long) page * PAGE);
          out.write(memory, page * PAGE, PAGE);
        }
      }
    }
    var request =
        PublishSnapshotRequest.newBuilder()
            .setId(id)
            .setDirectory(directory.toString())
            .setPacked(packed)
            .putAllLabels(LABELS);
    request
        .addFilesBuilder()
        .setName("memory")
        .setSource("memory.new")
        .setShared(true)
        .setDiff(diff);
    request.addFilesBuilder().setName("disk");
    if (named) {
      request.getVmBuilder().setName(name).setKeep(MAX_UNCHECKED);
    }
    var unused = call(SetServiceGrpc.getPublishSnapshotMethod(), request.build());
    if (!diff || random.nextInt(3) > 0) {
      Files.delete(saved);
    }
  }

  private void moveToTheOtherHost() throws IOException {
    deleteChecked(); // while their children may still be pending
    for (Pause pause : unchecked) {
      var unused =
          call(
              SetServiceGrpc.getAwaitSnapshotMethod(),
              AwaitSnapshotRequest.newBuilder().setId(pause.id()).build());
    }
    host = (host + 1) % hosts.size();
    for (Pause pause : unchecked) {
      resume(
          pause, named && pause.equals(Iterables.getLast(unchecked)) ? "vm:" + name : pause.id());
      checked.add(pause.id());
    }
    unchecked.clear();
    if (random.nextBoolean()) {
      deleteChecked();
    }
  }

  private void resume(Pause pause, String reference) throws IOException {
    DurableFiles.deleteRecursively(directory);
    directory = prepare(reference);
    for (var file : pause.files().entrySet()) {
      int at =
          Arrays.mismatch(
              Files.readAllBytes(directory.resolve(file.getKey())), file.getValue().toByteArray());
      if (at >= 0) {
        throw new AssertionError(
            "%s of %s differs from its pause at byte %d, see %s"
                .formatted(file.getKey(), pause.id(), at, directory));
      }
    }
  }

  private Path prepare(String reference) {
    Path target = jails.resolve(name + "-" + UUID.randomUUID());
    var unused =
        call(
            AssetManagerServiceGrpc.getPrepareAssetsMethod(),
            PrepareAssetsRequest.newBuilder()
                .addAssetIds(reference)
                .setTargetPath(target.toString())
                .build());
    return target;
  }

  private void deleteChecked() {
    if (!named) {
      checked.forEach(
          id ->
              call(
                  AssetManagerServiceGrpc.getDeleteAssetMethod(),
                  DeleteAssetRequest.newBuilder().setId(id).build()));
      checked.clear();
    }
  }

  /** Checks the last snapshots, and deletes the VM. */
  void end() throws IOException {
    moveToTheOtherHost();
    deleteChecked();
    var unused =
        call(
            SetServiceGrpc.getDeleteVmMethod(), DeleteVmRequest.newBuilder().setName(name).build());
    DurableFiles.deleteRecursively(directory);
  }

  /** Retries with one idempotency key, as the manual says. */
  private <Q, S> S call(MethodDescriptor<Q, S> method, Q request) {
    Metadata key = new Metadata();
    key.put(CallHeaders.IDEMPOTENCY_KEY, UUID.randomUUID().toString());
    Channel channel =
        ClientInterceptors.intercept(
            hosts.get(host), MetadataUtils.newAttachHeadersInterceptor(key));
    Deadline giveUp = Deadline.after(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    while (true) {
      try {
        return ClientCalls.blockingUnaryCall(
            channel, method, CallOptions.DEFAULT.withDeadlineAfter(30, TimeUnit.SECONDS), request);
      } catch (StatusRuntimeException e) {
        boolean temporary =
            e.getCause() instanceof IOException
                || Set.of(
                        Status.Code.UNAVAILABLE,
                        Status.Code.DEADLINE_EXCEEDED,
                        Status.Code.RESOURCE_EXHAUSTED)
                    .contains(e.getStatus().getCode());
        if (!temporary || giveUp.isExpired()) {
          throw e.getStatus()
              .augmentDescription("in " + method.getBareMethodName() + " " + request)
              .asRuntimeException();
        }
        Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(300));
      }
    }
  }
}
