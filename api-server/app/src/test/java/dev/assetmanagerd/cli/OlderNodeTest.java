package dev.assetmanagerd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.transfer.v1.FindBaseRequest;
import dev.assetmanagerd.transfer.v1.FindBaseResponse;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OlderNodeTest {
  /**
   * Behind a proxy, a newer node may answer the question for a base, and an older one the upload.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nodeThatKnowsNoPackedChunksGetsPlainOnes(boolean besideANewerOne, @TempDir Path directory)
      throws IOException {
    Path zeros = Files.write(directory.resolve("zeros"), new byte[1 << 20]);
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(new OlderNode());
    if (besideANewerOne) {
      builder.addService(
          new TransferServiceGrpc.TransferServiceImplBase() {
            @Override
            public void findBase(FindBaseRequest request, StreamObserver<FindBaseResponse> none) {
              none.onCompleted();
            }
          });
    }
    Server server = builder.build().start();
    try {
      CliRun run =
          CliRun.of(
              "asset",
              "upload",
              zeros.toString(),
              "--type=rootfs",
              "--endpoint=127.0.0.1:" + server.getPort());

      assertThat(run.exitCode()).as(run.err()).isZero();
    } finally {
      server.shutdownNow();
    }
  }

  @Test
  void pullSaysThatTheNodeIsTooOld() throws IOException {
    Server server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(new OlderNode())
            .build()
            .start();
    try {
      String node = "127.0.0.1:" + server.getPort();

      CliRun run = CliRun.of("asset", "pull", "http://" + node + "/a", "--endpoint=" + node);

      assertThat(run.err()).contains("the node runs an older program, which cannot pull");
    } finally {
      server.shutdownNow();
    }
  }

  /** Answers as commits e804278 and e8447b49 do. The command compares the checksum. */
  private static final class OlderNode extends AssetManagerServiceGrpc.AssetManagerServiceImplBase {
    @Override
    public StreamObserver<UploadAssetRequest> uploadAsset(
        StreamObserver<UploadAssetResponse> response) {
      return new StreamObserver<>() {
        private ByteString bytes = ByteString.EMPTY;
        private boolean refused;

        @Override
        public void onNext(UploadAssetRequest message) {
          if (message.hasPacked() && !refused) {
            refused = true;
            response.onError(
                Status.INVALID_ARGUMENT
                    .withDescription("data: has neither metadata nor a chunk")
                    .asException());
          }
          bytes = bytes.concat(message.getChunk());
        }

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {
          if (!refused) {
            Asset.Builder asset =
                Asset.newBuilder()
                    .setChecksum(Hashing.sha256().hashBytes(bytes.toByteArray()).toString());
            response.onNext(UploadAssetResponse.newBuilder().setAsset(asset).build());
            response.onCompleted();
          }
        }
      };
    }
  }
}
