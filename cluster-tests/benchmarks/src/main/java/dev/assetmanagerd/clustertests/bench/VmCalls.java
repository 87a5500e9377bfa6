package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Suppliers;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetRequest;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.set.v1.SignSnapshotRequest;
import dev.assetmanagerd.set.v1.SignSnapshotResponse;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.OwnerServiceGrpc;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * The calls that a scheduler and the agents make to nodes for VMs of one template. Saves go
 * straight to the bucket, and their packs are random bytes. A call is repeated while the cluster is
 * unavailable. Thread-safe.
 */
final class VmCalls {
  static final String TEMPLATE = "template";

  private static final List<String> FILES = List.of("memory", "rootfs", "data");
  private static final int FILE_BYTES = 16384;
  private static final int PACK_BYTES = 200;

  private static final Set<Status.Code> PASSING =
      Set.of(
          Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED, Status.Code.RESOURCE_EXHAUSTED);

  /** A VM that runs. For one thread. */
  static final class Claim {
    private final HostState state;
    private String head;
    private int saves;

    private Claim(HostState state, String head) {
      this.state = state;
      this.head = head;
    }
  }

  private final Supplier<List<Node>> nodes;
  private final Supplier<Manifest> template = Suppliers.memoize(this::readTemplate);
  private final AtomicInteger repeated = new AtomicInteger();

  /**
   * @param nodes those that may be called at the moment
   */
  VmCalls(Supplier<List<Node>> nodes) {
    this.nodes = nodes;
  }

  /** Returns how often a call had to be repeated. */
  int repeated() {
    return repeated.get();
  }

  void uploadTemplate() {
    UploadSetRequest.Builder first = UploadSetRequest.newBuilder();
    var variant = first.getSetBuilder().setId(TEMPLATE).getManifestBuilder().addVariantsBuilder();
    FILES.forEach(name -> variant.addFilesBuilder().setName(name).setSizeBytes(FILE_BYTES));
    List<UploadSetRequest> messages = new ArrayList<>(List.of(first.build()));
    for (int i = 0; i < FILES.size(); i++) {
      byte[] content = VmFleet.text(FILE_BYTES);
      messages.add(UploadSetRequest.newBuilder().setChunk(ByteString.copyFrom(content)).build());
      messages.add(UploadSetRequest.newBuilder().setEndDigest(sha256(content)).build());
    }
    call(SetServiceGrpc.getUploadSetMethod(), messages);
  }

  private Manifest readTemplate() {
    return call(
            SetServiceGrpc.getGetSetMethod(),
            List.of(GetSetRequest.newBuilder().setId(TEMPLATE).build()))
        .getManifest();
  }

  void create(String name, String from) {
    call(
        VmServiceGrpc.getCreateVmMethod(),
        List.of(CreateVmRequest.newBuilder().setName(name).setFrom(from).build()));
  }

  void delete(String name, boolean erase) {
    call(
        VmServiceGrpc.getDeleteVmMethod(),
        List.of(DeleteVmRequest.newBuilder().setName(name).setErase(erase).build()));
  }

  /** Claims a VM, saves it and releases it. */
  void run(String name) {
    Claim claim = claim(name);
    save(claim);
    release(claim);
  }

  Claim claim(String name) {
    HostState.Builder state =
        HostState.newBuilder().setName(name).setStep(HostState.Step.STEP_CLAIM);
    state.setClaim(ThreadLocalRandom.current().nextLong() | 1);
    state.getOwnerBuilder().setHost("host").setDirectory("/vms/" + name);
    return new Claim(
        state.build(),
        call(OwnerServiceGrpc.getSyncVmMethod(), List.of(state.build())).getVm().getHead().getId());
  }

  void release(Claim claim) {
    call(
        OwnerServiceGrpc.getSyncVmMethod(),
        List.of(
            claim.state.toBuilder()
                .setStep(HostState.Step.STEP_RELEASE)
                .setLastSave(claim.head)
                .build()));
  }

  void save(Claim claim) {
    SignSnapshotRequest.Builder request = SignSnapshotRequest.newBuilder();
    CreateSetRequest.Builder save = request.getSetBuilder();
    save.addAncestors(claim.head)
        .setPublication(HexFormat.of().formatHex(VmFleet.text(16)))
        .setClaim(claim.state.getClaim())
        .setSaveNumber(++claim.saves);
    save.getVmBuilder().setName(claim.state.getName());
    var variant = save.getManifestBuilder().addVariantsBuilder();
    List<byte[]> packs = new ArrayList<>();
    for (var base : template.get().getVariants(0).getFilesList()) {
      byte[] pack = VmFleet.text(PACK_BYTES);
      packs.add(pack);
      request.addChecksums(sha256(pack));
      variant
          .addFilesBuilder()
          .setName(base.getName())
          .setSizeBytes(FILE_BYTES)
          .setSecret(true)
          .getPackBuilder()
          .setSizeBytes(PACK_BYTES)
          .setDataBytes(VmFleet.PAGE)
          .setSparseDigest(sha256(VmFleet.text(16)))
          .setBaseId(base.getAssetId())
          .setBaseChecksum(base.getChecksum());
    }
    SignSnapshotResponse signed =
        call(SetServiceGrpc.getSignSnapshotMethod(), List.of(request.build()));
    for (int i = 0; i < signed.getPutsCount(); i++) {
      put(signed.getPuts(i), packs.get(i));
    }
    claim.head =
        call(
                SetServiceGrpc.getUploadSnapshotMethod(),
                List.of(
                    UploadSetRequest.newBuilder().setSet(save).build(),
                    UploadSetRequest.newBuilder().setStored(signed.getStored()).build()))
            .getAsset()
            .getId();
  }

  private static void put(SignedRequest signed, byte[] pack) {
    try {
      HttpURLConnection http =
          (HttpURLConnection) URI.create(signed.getUrl()).toURL().openConnection(Proxy.NO_PROXY);
      http.setRequestMethod("PUT");
      http.setDoOutput(true);
      signed.getHeadersMap().forEach(http::setRequestProperty);
      http.getOutputStream().write(pack);
      http.getInputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @CanIgnoreReturnValue
  private <Q, S> S call(MethodDescriptor<Q, S> method, List<Q> messages) {
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("idempotency-key", Metadata.ASCII_STRING_MARSHALLER),
        UUID.randomUUID().toString());
    Deadline end = Deadline.after(LargeFleet.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    while (true) {
      List<Node> some = nodes.get();
      Channel channel =
          some.get(ThreadLocalRandom.current().nextInt(some.size())).failFastChannel();
      ClientCall<Q, S> call =
          MetadataUtils.newAttachHeadersInterceptor(headers)
              .interceptCall(method, CallOptions.DEFAULT.withDeadline(end), channel);
      try {
        return send(call, messages);
      } catch (CompletionException e) {
        if (!PASSING.contains(Status.fromThrowable(e).getCode()) || end.isExpired()) {
          throw new IllegalStateException(method.getBareMethodName() + ": " + e.getMessage(), e);
        }
        repeated.incrementAndGet();
        Await.pauseUninterruptibly(Duration.ofMillis(250));
      }
    }
  }

  private static <Q, S> S send(ClientCall<Q, S> call, List<Q> messages) {
    CompletableFuture<S> answer = new CompletableFuture<>();
    StreamObserver<Q> stream =
        ClientCalls.asyncClientStreamingCall(
            call,
            new StreamObserver<S>() {
              @Override
              public void onNext(S message) {
                answer.complete(message);
              }

              @Override
              public void onError(Throwable failure) {
                answer.completeExceptionally(failure);
              }

              @Override
              public void onCompleted() {
                answer.completeExceptionally(
                    Status.INTERNAL.asException()); // unless it has answered
              }
            });
    messages.forEach(stream::onNext);
    stream.onCompleted();
    return answer.join();
  }

  private static String sha256(byte[] bytes) {
    return Hashing.sha256().hashBytes(bytes).toString();
  }
}
