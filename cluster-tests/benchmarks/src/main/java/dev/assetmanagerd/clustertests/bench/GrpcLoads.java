package dev.assetmanagerd.clustertests.bench;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.clustertests.etcd.KVGrpc;
import dev.assetmanagerd.clustertests.etcd.PutRequest;
import dev.assetmanagerd.clustertests.etcd.RangeRequest;
import io.grpc.MethodDescriptor;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** gRPC loads over a few connections per address, whose I/O threads handle the answers. */
final class GrpcLoads implements AutoCloseable {
  private static final int CONNECTIONS_PER_ADDRESS = 4;

  private final List<LightGrpc> channels = new ArrayList<>();

  /** Connects to each address ({@code host:port}), and spreads the callers over them. */
  GrpcLoads(List<String> addresses) {
    for (int i = 0; i < CONNECTIONS_PER_ADDRESS; i++) {
      for (String address : addresses) {
        channels.add(new LightGrpc(address));
      }
    }
  }

  /** Each caller acquires and releases a lease, again and again. */
  Load leases(List<String> assetIds) {
    List<AcquireAssetRequest> acquires =
        assetIds.stream()
            .map(id -> AcquireAssetRequest.newBuilder().setAssetId(id).setAcquiredBy("bench"))
            .map(AcquireAssetRequest.Builder::build)
            .toList();
    AtomicReferenceArray<@Nullable String> held = new AtomicReferenceArray<>(assetIds.size());
    return (slot, done) -> {
      String lease = held.getAndSet(slot, null);
      if (lease == null) {
        call(
            slot,
            AssetManagerServiceGrpc.getAcquireAssetMethod(),
            acquires.get(slot),
            response -> held.set(slot, response.getLeaseId()),
            done);
      } else {
        call(
            slot,
            AssetManagerServiceGrpc.getReleaseAssetMethod(),
            ReleaseAssetRequest.newBuilder().setLeaseId(lease).build(),
            response -> {},
            done);
      }
    };
  }

  /** Each caller reads its asset. */
  Load reads(List<String> assetIds) {
    List<GetAssetRequest> gets =
        assetIds.stream().map(id -> GetAssetRequest.newBuilder().setId(id).build()).toList();
    return (slot, done) ->
        call(
            slot,
            AssetManagerServiceGrpc.getGetAssetMethod(),
            gets.get(slot),
            response -> {},
            done);
  }

  /** Each caller puts a value of this size under its own key into etcd, again and again. */
  Load etcdPuts(int callers, int valueBytes) {
    ByteString value = ByteString.copyFrom(new byte[valueBytes]);
    List<PutRequest> puts = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      puts.add(PutRequest.newBuilder().setKey(etcdKey(i)).setValue(value).build());
    }
    return (slot, done) -> call(slot, KVGrpc.getPutMethod(), puts.get(slot), response -> {}, done);
  }

  /** Each caller reads its key from etcd. These reads are linearizable, which is etcd's default. */
  Load etcdReads(int callers) {
    List<RangeRequest> ranges = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      ranges.add(RangeRequest.newBuilder().setKey(etcdKey(i)).build());
    }
    return (slot, done) ->
        call(slot, KVGrpc.getRangeMethod(), ranges.get(slot), response -> {}, done);
  }

  private static ByteString etcdKey(int caller) {
    return ByteString.copyFromUtf8("bench/" + caller);
  }

  private <Q extends Message, R> void call(
      int slot, MethodDescriptor<Q, R> method, Q request, Consumer<R> answer, Load.Done done) {
    CompletableFuture<InputStream> body = new CompletableFuture<>();
    var _ =
        body.whenComplete((bytes, why) -> {
          if (why == null) {
            answer.accept(method.parseResponse(bytes));
            done.succeeded();
          } else {
            done.failed(why);
          }
        });
    channels
        .get(slot % channels.size())
        .call(method.getFullMethodName(), request.toByteArray(), body);
  }

  @Override
  public void close() {
    channels.forEach(LightGrpc::close);
  }
}
